//! A broker that acknowledges all records and stores none. A load on it measures the client alone.

use std::net::TcpListener;
use std::{io, thread};

use bytes::{Buf as _, Bytes, BytesMut};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_util::sync::{CancellationToken, DropGuard};

use klog_base::{Cursor, TopicId};
use klog_wire::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use klog_wire::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use klog_wire::metadata::{
    MetadataRequest, MetadataResponse, MetadataResponseBroker, MetadataResponsePartition,
    MetadataResponseTopic,
};
use klog_wire::produce::{
    PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceResponse,
};
use klog_wire::{Api, Encoder, Request, RequestHeader, decode_client_id, encode_response_header};

/// Bytes requested by one read.
const READ: usize = 256 << 10;
/// A longer frame ends the connection.
const MAX_FRAME: usize = 64 << 20;
/// The supported APIs.
const SERVED: [Api; 4] = [
    ProduceRequest::API,
    MetadataRequest::API,
    ApiVersionsRequest::API,
    InitProducerIdRequest::API,
];

/// Listens on a free port of 127.0.0.1 until it is dropped. Every topic exists.
pub struct AckServer {
    address: String,
    _stop: DropGuard,
}

#[derive(Clone, Copy)]
struct FakeCluster {
    port: i32,
    partitions: i32,
}

impl AckServer {
    /// Starts the server in its own thread. Each topic has `partitions` partitions.
    ///
    /// # Errors
    /// If the system has no port or thread left.
    pub fn start(partitions: i32) -> io::Result<AckServer> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        let at = listener.local_addr()?;
        let cluster = FakeCluster { port: at.port().into(), partitions };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let serve =
            move || runtime.block_on(stopped.run_until_cancelled_owned(cluster.accept(listener)));
        thread::Builder::new().name("ack-server".into()).spawn(serve)?;
        Ok(AckServer { address: at.to_string(), _stop: stop.drop_guard() })
    }

    /// The address as `HOST:PORT`.
    pub fn address(&self) -> &str {
        &self.address
    }
}

impl FakeCluster {
    async fn accept(self, listener: TcpListener) -> io::Result<()> {
        let listener = tokio::net::TcpListener::from_std(listener)?;
        loop {
            let (stream, _) = listener.accept().await?;
            tokio::spawn(async move {
                if let Err(error) = self.serve(stream).await {
                    tracing::debug!(%error, "a connection to the ack server has ended");
                }
            });
        }
    }

    async fn serve(self, mut stream: TcpStream) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut buffer = BytesMut::new();
        let mut answers = Vec::new();
        loop {
            buffer.reserve(READ);
            if stream.read_buf(&mut buffer).await? == 0 {
                return Ok(());
            }
            while let Some(frame) = whole_frame(&mut buffer)? {
                self.answer(frame, &mut answers)?;
            }
            stream.write_all(&answers).await?;
            answers.clear();
        }
    }

    fn answer(self, frame: Bytes, answers: &mut Vec<u8>) -> io::Result<()> {
        let mut input = Cursor::new(frame);
        let header = RequestHeader::decode(&mut input).map_err(io::Error::other)?;
        let found = SERVED.iter().find(|api| api.key == header.api_key);
        let api =
            found.ok_or_else(|| io::Error::other("the ack server does not support this API"))?;
        let flexible = api.flexible(header.api_version);
        decode_client_id(flexible, &mut input).map_err(io::Error::other)?;
        let body = input.rest().clone();
        match header.api_key {
            key if key == ProduceRequest::API.key => {
                let request = ProduceRequest::decode(header.api_version, body);
                let request = request.map_err(io::Error::other)?;
                if request.acks == 0 {
                    return Ok(());
                }
                put::<ProduceRequest>(header, &acknowledged(request), answers)
            }
            key if key == MetadataRequest::API.key => {
                let request = MetadataRequest::decode(header.api_version, body);
                let metadata = self.metadata(request.map_err(io::Error::other)?);
                put::<MetadataRequest>(header, &metadata, answers)
            }
            key if key == InitProducerIdRequest::API.key => {
                let identity = InitProducerIdResponse { producer_id: 1, ..Default::default() };
                put::<InitProducerIdRequest>(header, &identity, answers)
            }
            _ => put::<ApiVersionsRequest>(header, &served(), answers),
        }
    }

    fn metadata(self, request: MetadataRequest) -> MetadataResponse {
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_epoch: 0,
            replica_nodes: vec![0],
            isr_nodes: vec![0],
            ..Default::default()
        };
        let topics = request.topics.into_iter().flatten().map(|topic| MetadataResponseTopic {
            name: topic.name,
            topic_id: TopicId([1; 16]),
            partitions: (0..self.partitions).map(partition).collect(),
            ..Default::default()
        });
        let broker = MetadataResponseBroker {
            host: "127.0.0.1".into(),
            port: self.port,
            ..Default::default()
        };
        let topics = topics.collect();
        MetadataResponse { brokers: vec![broker], controller_id: 0, topics, ..Default::default() }
    }
}

fn served() -> ApiVersionsResponse {
    let served = SERVED.iter().map(|api| ApiVersion {
        api_key: api.key,
        min_version: api.versions.min,
        max_version: api.versions.max,
        ..Default::default()
    });
    ApiVersionsResponse { api_keys: served.collect(), ..Default::default() }
}

fn acknowledged(request: ProduceRequest) -> ProduceResponse {
    let responses = request.topic_data.into_iter().map(|topic| TopicProduceResponse {
        name: topic.name,
        topic_id: topic.topic_id,
        partition_responses: topic
            .partition_data
            .iter()
            .map(|data| PartitionProduceResponse { index: data.index, ..Default::default() })
            .collect(),
        ..Default::default()
    });
    ProduceResponse { responses: responses.collect(), ..Default::default() }
}

/// Appends a response with its length.
fn put<R: Request>(
    header: RequestHeader,
    response: &R::Response,
    out: &mut Vec<u8>,
) -> io::Result<()> {
    let mut body = Encoder::with_capacity(128);
    encode_response_header(R::API, header.api_version, header.correlation_id, &mut body);
    R::encode_response(response, header.api_version, &mut body).map_err(io::Error::other)?;
    let body = body.into_bytes().ok_or_else(|| io::Error::other("the response is incomplete"))?;
    out.extend_from_slice(&(body.len() as u32).to_be_bytes());
    out.extend_from_slice(&body);
    Ok(())
}

/// Removes the first frame from the buffer, without its length.
fn whole_frame(buffer: &mut BytesMut) -> io::Result<Option<Bytes>> {
    let Some(length) = buffer.first_chunk::<4>().map(|bytes| u32::from_be_bytes(*bytes) as usize)
    else {
        return Ok(None);
    };
    if length > MAX_FRAME {
        return Err(io::Error::other("the frame is too long"));
    }
    if buffer.len() < 4 + length {
        return Ok(None);
    }
    buffer.advance(4);
    Ok(Some(buffer.split_to(length).freeze()))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::{Payload, ProduceLoad, RunLength, SendRate, Summary, produce};
    use klog_base::TopicName;
    use klog_client::{Client, ClientConfig, ProducerConfig};

    #[tokio::test]
    async fn ack_server_acknowledges_all_records() {
        let server = AckServer::start(3).unwrap();
        let bootstrap = vec![server.address().to_owned()];
        let client = Client::connect(ClientConfig { bootstrap, ..Default::default() });
        let client = client.await.unwrap();
        let load = ProduceLoad {
            topic: TopicName::new("any").unwrap(),
            producer: ProducerConfig::default(),
            rate: SendRate::Max,
            length: RunLength { warm_up: Duration::ZERO, records: Some(5001), duration: None },
            payload: Payload::Random(100),
            transaction_size: None,
        };
        let mut run = produce(&[client.clone(), client], &load).await.unwrap();
        let mut summary = Summary::default();
        while let Some(interval) = run.next().await {
            summary.add(interval);
        }
        run.outcome().unwrap();
        assert_eq!((summary.counts.records, summary.counts.failed()), (5001, 0));
        assert_eq!((summary.counts.bytes, summary.counts.latencies.len()), (500_100, 5001));
    }
}
