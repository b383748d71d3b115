//! Finds the function that handles a request.

use etcd_http::Remote;
use etcd_proto::etcdserverpb::*;
use etcd_proto::v3electionpb::{CampaignRequest, LeaderRequest, ProclaimRequest, ResignRequest};
use etcd_proto::v3lockpb::{LockRequest, UnlockRequest};
use futures_util::future::BoxFuture;
use http::{HeaderMap, Request, Response};
use tonic::Status;

use super::Api;
use crate::body::RequestBody;
use crate::grpc::unary::handle;
use crate::grpc::{self, Body, Call, handle_stream, health};
use crate::rpc::{Rpc, with_table};
use crate::services::{RangeStream, Snapshot, handle_range, keep_alive, observe, watch};

macro_rules! dispatch {
    ($($service:literal {
        $($name:ident $(($method:literal))? $kind:ident $access:ident $label:tt $handler:path [$($json:literal)*];)*
    })*) => {
        /// Runs the function that the table of calls names.
        async fn dispatch(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
            match call.rpc {
                $($(Rpc::$name => $handler(call, headers, body).await,)*)*
            }
        }
    };
}

with_table!(dispatch);

/// The destination of a request.
pub(super) enum Route {
    /// A gRPC call. It is not boxed, because most requests are gRPC calls.
    Grpc {
        call: Call,
        headers: HeaderMap,
        body: RequestBody,
    },
    /// A plain HTTP request.
    Http(BoxFuture<'static, Response<Body>>),
    Refused(Status),
}

impl Route {
    pub(super) async fn handle(self) -> Response<Body> {
        match self {
            Self::Grpc { call, headers, mut body } => dispatch(&call, &headers, &mut body).await,
            Self::Http(response) => response.await,
            Self::Refused(status) => status.into_http(),
        }
    }
}

impl Api {
    /// Finds the call for a gRPC request.
    pub(super) fn route_grpc(&self, request: Request<RequestBody>, remote: Remote) -> Route {
        if !grpc::is_post(&request) {
            return Route::Refused(Status::internal("grpc: only POST is a gRPC call"));
        }
        let Some(rpc) = Rpc::of_path(request.uri().path()) else {
            return Route::Refused(unknown(request.uri().path()));
        };
        let (parts, body) = request.into_parts();
        let call = Call::new(&self.shared, rpc, &parts.headers, &parts.extensions, remote);
        Route::Grpc { call, headers: parts.headers, body }
    }
}

/// Returns the error for an unknown call. The text is the same as in grpc-go.
fn unknown(path: &str) -> Status {
    match path.strip_prefix('/').and_then(|path| path.rsplit_once('/')) {
        Some((service, method)) if Rpc::ALL.iter().any(|rpc| rpc.labels()[1] == service) => {
            Status::unimplemented(format!("unknown method {method} for service {service}"))
        }
        Some((service, _)) => Status::unimplemented(format!("unknown service {service}")),
        None => Status::unimplemented(format!("malformed method name: {path:?}")),
    }
}

#[cfg(test)]
mod tests;
