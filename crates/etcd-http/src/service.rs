//! The interface between a port and the code that handles its requests.

use std::convert::Infallible;
use std::error::Error;

use axum::Router;
use axum::extract::ConnectInfo;
use bytes::Bytes;
use futures_util::FutureExt as _;
use http::{Request, Response};
use hyper::body::Incoming;
use tower::ServiceExt as _;

use crate::client::{Client, Remote};

/// Handles the requests of a port. Clones must be cheap.
pub trait Service: Clone + Send + Sync + 'static {
    /// The body of a response.
    type Body: http_body::Body<Data = Bytes, Error: Into<Box<dyn Error + Send + Sync>>>
        + Send
        + Unpin
        + 'static;

    /// Handles a request from `client`.
    fn handle(
        &self,
        request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response<Self::Body>> + Send + use<Self>;
}

/// An axum router as a service. Handlers can get the client's address with [`ConnectInfo`] of a
/// [`SocketAddr`](std::net::SocketAddr).
#[derive(Debug, Clone)]
pub struct Routes(pub Router);

impl Service for Routes {
    type Body = axum::body::Body;

    fn handle(
        &self,
        mut request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response<Self::Body>> + Send + use<> {
        if let Remote::Tcp(address) = client.remote {
            request.extensions_mut().insert(ConnectInfo(address));
        }
        self.0.clone().oneshot(request).map(|response: Result<_, Infallible>| {
            let Ok(response) = response;
            response
        })
    }
}
