//! Serves the schema registry (`klog.schema.registry.listener`). The registry has the certificate,
//! the logins and the ACLs of one of the broker's listeners.

mod login;
mod store;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

use rustls::ServerConfig;

use self::login::Logins;
use self::store::SchemasTopic;
use super::start_error::StartError;
use klog_auth::{CLUSTER_NAME, Operation, ResourceType};
use klog_config::{BrokerConfig, Topology};
use klog_http::{Api, ApiRequest, BodyError, Page, Server};
use klog_net::{BindError, ConnectionPermit};
use klog_node::{Access, Node, Right};
use klog_registry::api::{ApiError, Body, Request, Resource, Rights};
use klog_registry::{MAX_RECORD_BYTES, Registry, TOPIC};

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// Listens, so that a taken port stops the start early. A node without a broker has no registry.
pub async fn bind(config: &BrokerConfig) -> Result<Option<Server>, StartError> {
    let is_broker = config.topology() != Topology::ControllerOnly;
    let Some(at) = config.registry_listener.as_ref().filter(|_| is_broker) else { return Ok(None) };
    let failed = |source| StartError::Registry(BindError { address: at.address(), source });
    Server::bind(&at.host, at.port).await.map(Some).map_err(failed)
}

/// The topic that the controller gives more replicas when brokers join.
pub fn replicas(config: &BrokerConfig) -> Vec<(&'static str, usize)> {
    config.registry_listener.iter().map(|_| (TOPIC, store::MOST_REPLICAS)).collect()
}

/// Serves until the broker stops.
pub fn start(node: &Arc<Node>, server: Server) {
    let (registry, logins) = (Registry::new(SchemasTopic(node.clone())), Logins::new(node));
    let service = Arc::new(Service { node: node.clone(), registry, logins });
    if let Ok(address) = server.local_addr() {
        let scheme = if service.logins.tls.is_some() { "https" } else { "http" };
        tracing::info!("serving the schema registry on {scheme}://{address}");
    }
    node.tasks.spawn(server.serve_api(service.clone()));
    // The first request creates the topic, when more brokers are there to hold its replicas.
    if node.image().topic(TOPIC).is_some() {
        node.tasks.spawn(async move {
            let start = Instant::now();
            match service.registry.load().await {
                Ok(state) => {
                    let (versions, took) = (state.version_count(), start.elapsed());
                    tracing::info!(versions, ?took, "loaded the schema registry");
                }
                Err(error) => tracing::warn!("{error}; the next request to the registry retries"),
            }
        });
    }
}

struct Service {
    node: Arc<Node>,
    registry: Registry<SchemasTopic>,
    logins: Logins,
}

impl Service {
    async fn serve(&self, request: &mut ApiRequest) -> Result<Body, ApiError> {
        let principal = self.logins.principal(&self.node, request).await?;
        // A web page can make a browser send forms and text to any address, but not JSON.
        let is_json = |kind: &str| {
            let kind = kind.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
            kind.ends_with("json") || kind == "application/octet-stream"
        };
        let is_typed =
            request.header("content-type").map_or(request.header("origin").is_none(), is_json);
        if !is_typed && matches!(request.head.method.as_str(), "POST" | "PUT") {
            return Err(ApiError::WrongContentType);
        }
        let body = request.read_body(MAX_RECORD_BYTES).await.map_err(|error| match error {
            BodyError::TooLong => ApiError::RequestTooLarge,
            BodyError::Incomplete => ApiError::BadRequest("the body is incomplete".to_owned()),
        })?;
        let asked = Request {
            method: request.head.method.to_string(),
            path: request.head.uri.path().to_owned(),
            query: request.head.uri.query().unwrap_or_default().to_owned(),
            body,
            accepts_new_fields: request.header("confluent-accept-unknown-properties").is_some(),
        };
        let access = Access::of_registry(&self.node, principal, request.peer.ip());
        self.registry.answer(asked, Arc::new(Acls(access))).await
    }
}

impl Api for Service {
    type Permit = ConnectionPermit;

    fn admit(&self, peer: SocketAddr) -> Option<ConnectionPermit> {
        self.node.server.connection_limits.accept(peer.ip()).ok()
    }

    fn tls(&self) -> Option<Arc<ServerConfig>> {
        self.logins.tls.as_ref().map(|tls| tls.config())
    }

    async fn answer(self: Arc<Self>, mut request: ApiRequest) -> Page {
        let (status, text) = match self.serve(&mut request).await {
            Ok(Body::Json(json)) => (200, json.to_string()),
            Ok(Body::Text(text)) => (200, text),
            Err(error) => (error.status(), error.body().to_string()),
        };
        Page { status, content_type: CONTENT_TYPE, text: text.into() }
    }
}

/// `None` without an authorizer.
struct Acls(Option<Access>);

fn right(operation: Operation, resource: Resource<'_>) -> (Right, &str) {
    match resource {
        Resource::Cluster => (Right { operation, resource: ResourceType::Cluster }, CLUSTER_NAME),
        Resource::Topic(name) => (Right { operation, resource: ResourceType::Topic }, name),
    }
}

impl Rights for Acls {
    fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let (right, name) = right(operation, resource);
        self.0.as_ref().is_none_or(|access| access.allows(right, name))
    }

    fn shows(&self, resource: Resource<'_>) -> bool {
        let (right, name) = right(Operation::Describe, resource);
        self.0.as_ref().is_none_or(|access| access.permits(right, name))
    }
}
