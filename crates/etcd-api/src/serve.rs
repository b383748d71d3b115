//! Connects the API with `etcd_http`.

use http::{Request, Response};
use hyper::body::Incoming;

pub(crate) use etcd_http::Remote;
use etcd_http::{Client, Service};

use crate::body::RequestBody;
use crate::grpc::Body;
use crate::{Api, CommonName};

impl Api {
    /// Returns the service for [`etcd_http::serve`].
    pub fn into_service(self) -> impl Service {
        ApiService(self)
    }
}

#[derive(Clone)]
struct ApiService(Api);

impl Service for ApiService {
    type Body = Body;

    fn handle(
        &self,
        mut request: Request<Incoming>,
        client: &Client,
    ) -> impl Future<Output = Response<Body>> + Send + use<> {
        if let Some(name) = &client.common_name {
            request.extensions_mut().insert(CommonName(name.clone()));
        }
        self.0.respond(request.map(RequestBody::Incoming), client)
    }
}
