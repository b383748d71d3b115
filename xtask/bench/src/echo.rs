//! A gRPC server of tonic that does no work. It shows which rate the load client, gRPC and the kernel allow.

use std::convert::Infallible;
use std::future::ready;
use std::net::SocketAddr;

use etcd_proto::etcdserverpb::{RangeRequest, RangeResponse};
use etcd_proto::mvccpb::KeyValue;
use hyper::server::conn::http2::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tonic::server::Grpc;
use tonic::{Request, Response};
use tonic_prost::ProstCodec;

/// A server in this process. It answers each read with its key and a constant value, until it is dropped.
#[derive(Debug)]
pub(crate) struct Echo {
    pub(crate) address: SocketAddr,
    _runtime: Runtime,
}

impl Echo {
    pub(crate) fn start(value: bytes::Bytes) -> anyhow::Result<Self> {
        let runtime = Runtime::new()?;
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
        let address = listener.local_addr()?;
        runtime.spawn(async move {
            // The load client reports connections that fail.
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, value.clone()));
            }
        });
        Ok(Self { address, _runtime: runtime })
    }
}

async fn serve(stream: TcpStream, value: bytes::Bytes) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let range = tower::service_fn(move |request: Request<RangeRequest>| {
        let pair = KeyValue { key: request.into_inner().key, value: value.clone(), ..KeyValue::default() };
        ready(Ok(Response::new(RangeResponse { kvs: vec![pair], count: 1, ..RangeResponse::default() })))
    });
    let service = service_fn(move |request| {
        let (range, mut grpc) =
            (range.clone(), Grpc::new(ProstCodec::<RangeResponse, RangeRequest>::default()));
        async move { Ok::<_, Infallible>(grpc.unary(range, request).await) }
    });
    Ok(Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), service).await?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connection::Client;

    #[test]
    fn the_load_client_can_read() {
        let echo = Echo::start("value".into()).unwrap();
        let read = Runtime::new().unwrap().block_on(async {
            let mut client = Client::connect(&echo.address.to_string(), false).await.unwrap();
            client.range(RangeRequest { key: "key".into(), ..RangeRequest::default() }).await.unwrap()
        });
        assert!(read.kvs[0].key == "key" && read.kvs[0].value == "value", "{read:?}");
    }
}
