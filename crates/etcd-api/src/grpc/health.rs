//! The service `grpc.health.v1.Health`, implemented by tonic.

use axum::Router;
use http::{HeaderMap, Method, Request, Response, Uri, Version};
use tokio::sync::Mutex;
use tonic::Code;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use tracing::info;

use super::{Body, Call, refuse, route};
use crate::body::RequestBody;
use crate::limits::SMALL;
use crate::metrics::Count as _;

/// The service and its current status.
pub(crate) struct HealthService {
    router: Router,
    reporter: HealthReporter,
    state: Mutex<HealthState>,
}

/// The reasons why the member does not serve.
#[derive(Default)]
struct HealthState {
    is_stopping: bool,
    /// Defragmentations that are running, if they count.
    defragmentations: usize,
}

impl HealthService {
    /// Creates the service. Its first status is "serving".
    pub(crate) fn new() -> Self {
        let (reporter, service) = tonic_health::server::health_reporter();
        let service = service.max_decoding_message_size(SMALL);
        let router = tonic::service::Routes::new(service).prepare().into_axum_router();
        Self { router, reporter, state: Mutex::default() }
    }

    pub(crate) async fn set_serving(&self, serving: bool) {
        self.change(|state| state.is_stopping = !serving).await;
    }

    /// The member does not serve from this call until that of [`HealthService::defragmentation_ended`].
    pub(crate) async fn defragmentation_begins(&self) {
        self.change(|state| state.defragmentations += 1).await;
    }

    pub(crate) async fn defragmentation_ended(&self) {
        self.change(|state| state.defragmentations -= 1).await;
    }

    async fn change(&self, change: impl FnOnce(&mut HealthState)) {
        // Held until the status is changed, so that the last change counts.
        let mut state = self.state.lock().await;
        change(&mut state);
        let is_serving = !state.is_stopping && state.defragmentations == 0;
        let status = if is_serving { ServingStatus::Serving } else { ServingStatus::NotServing };
        info!(status = if is_serving { "SERVING" } else { "NOT_SERVING" }, "grpc service status changed");
        self.reporter.set_service_status("", status).await;
    }
}

/// Handles a call of the service.
pub(crate) async fn health(call: &Call, headers: &HeaderMap, body: &mut RequestBody) -> Response<Body> {
    let mut ongoing = call.metrics.ongoing(call.rpc);
    let stream = call.admit(headers, false).and_then(|()| match call.rpc.is_stream() {
        true => call.open_stream().map(Some),
        false => Ok(None),
    });
    let stream = match stream {
        Ok(stream) => stream,
        Err(error) => return refuse(ongoing, error.into()),
    };
    let mut request = Request::new(std::mem::take(body));
    *request.version_mut() = Version::HTTP_2;
    *request.method_mut() = Method::POST;
    *request.uri_mut() = Uri::from_static(call.rpc.path());
    request.headers_mut().clone_from(headers);
    let response = route(call.health.router.clone(), request).await;
    let code = response.headers().get("grpc-status").map_or(Code::Ok, |v| Code::from_bytes(v.as_bytes()));
    ongoing.done(code);
    match stream {
        Some(stream) => response.map(|body| body.counted(stream)),
        None => response,
    }
}

#[cfg(test)]
mod tests {
    use etcd_proto::prost::Message as _;
    use http::HeaderValue;
    use http::header::CONTENT_TYPE;
    use http_body_util::BodyExt as _;
    use tonic_health::pb::health_check_response::ServingStatus as Reply;
    use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

    use super::*;

    async fn handle(service: &HealthService) -> Option<Reply> {
        let mut frame = vec![0; 5];
        HealthCheckRequest::default().encode(&mut frame).ok()?;
        let mut request = Request::new(RequestBody::Local(frame.into()));
        *request.method_mut() = Method::POST;
        *request.uri_mut() = Uri::from_static("/grpc.health.v1.Health/Check");
        request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        let body = route(service.router.clone(), request).await.into_body().collect().await.ok()?.to_bytes();
        Some(HealthCheckResponse::decode(body.get(5..)?).ok()?.status())
    }

    #[tokio::test]
    async fn a_member_that_stops_does_not_serve_again_after_a_defragmentation() {
        let service = HealthService::new();
        assert_eq!(handle(&service).await, Some(Reply::Serving));
        service.defragmentation_begins().await;
        assert_eq!(handle(&service).await, Some(Reply::NotServing));
        service.defragmentation_ended().await;
        assert_eq!(handle(&service).await, Some(Reply::Serving));

        service.defragmentation_begins().await;
        service.set_serving(false).await;
        service.defragmentation_ended().await;
        assert_eq!(handle(&service).await, Some(Reply::NotServing));
    }
}
