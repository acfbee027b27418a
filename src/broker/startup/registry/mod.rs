//! Serves the schema registry (`klog.schema.registry.listener`). The registry has the certificate,
//! the logins and the ACLs of one of the broker's listeners.

mod browsers;
mod login;
mod store;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::ServerConfig;

use self::login::Logins;
use self::store::SchemasTopic;
use super::start_error::StartError;
use klog_auth::{CLUSTER_NAME, Operation, Principal, ResourceType};
use klog_config::{BrokerConfig, Topology};
use klog_dispatch::{Access, Node, Right};
use klog_handlers::apis::create_topics::may_create;
use klog_http_server::{Api, ApiRequest, BodyError, Page, Server};
use klog_net::{ConnectionPermit, bind_host};
use klog_os::Instant;
use klog_registry::api::{ApiError, Body, Request, Resource, Rights};
use klog_registry::{MAX_RECORD_BYTES, Registry};

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// Listens, so that a taken port stops the start early. A node without a broker has no registry.
pub(crate) fn bind(config: &BrokerConfig) -> Result<Option<Server>, StartError> {
    let is_broker = config.topology() != Topology::ControllerOnly;
    let Some(at) = config.registry_listener.as_ref().filter(|_| is_broker) else { return Ok(None) };
    let sockets = bind_host(&at.host, at.port, config.backlog).map_err(StartError::Registry)?;
    Ok(Some(Server::new(sockets)))
}

/// The topic that the controller gives more replicas when brokers join.
pub(crate) fn replicas(config: &BrokerConfig) -> Vec<(String, usize)> {
    config
        .registry_listener
        .iter()
        .map(|_| (config.registry_topic.clone(), store::MOST_REPLICAS))
        .collect()
}

/// Serves until the broker stops.
pub(crate) fn start(node: &Arc<Node>, server: Server) {
    let (registry, logins) = (Registry::new(SchemasTopic(node.clone())), Logins::new(node));
    let service = Arc::new(Service { node: node.clone(), registry, logins });
    if let Ok(address) = server.local_addr() {
        let scheme = if service.logins.tls.is_some() { "https" } else { "http" };
        tracing::info!("serving the schema registry on {scheme}://{address}");
    }
    node.tasks.spawn(server.serve_api(service.clone()));
    // The first request creates the topic, when more brokers are there to hold its replicas.
    if node.image().topic(&node.config.registry_topic).is_some() {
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
    async fn serve(&self, request: &mut ApiRequest) -> Result<Page, ApiError> {
        let principal = self.logins.principal(&self.node, request).await?;
        let address = request.peer.ip();
        request.log_in(match principal == Principal::ANONYMOUS {
            true => address.to_string(),
            false => principal.to_string(),
        });
        browsers::check_content_type(request)?;
        if self.logins.is_open() && !self.node.config.allow_anonymous {
            browsers::check_host(request)?;
        }
        let mut asked = Request {
            method: request.head.method.to_string(),
            path: request.head.uri.path().to_owned(),
            query: request.head.uri.query().unwrap_or_default().to_owned(),
            body: Default::default(),
            cluster_id: self.node.cluster_id.clone(),
            accepts_new_fields: request.header("confluent-accept-unknown-properties").is_some(),
        };
        let acls = || Arc::new(Acls(Access::of_registry(&self.node, principal.clone(), address)));
        // Every route checks the right on its subject before it looks at the body.
        if request.has_large_body()
            && let Err(error @ ApiError::Forbidden { .. }) =
                self.registry.preview(asked.clone(), acls(), request.user()).await
        {
            return Err(error);
        }
        asked.body = request.read_body(MAX_RECORD_BYTES).await.map_err(|error| match error {
            BodyError::TooLong => ApiError::RequestTooLarge,
            BodyError::Incomplete => ApiError::BadRequest("the body is incomplete".to_owned()),
            BodyError::NoMemory => ApiError::Overloaded,
        })?;
        let make = || async { page(self.ask(asked.clone(), acls(), request.user()).await) };
        request.counted(make).await.ok_or(ApiError::Overloaded)
    }

    /// Only a client that CreateTopics would allow, or one with a permitted change to store, creates
    /// the topic. The client chooses neither its name nor its configs.
    async fn ask(&self, asked: Request, acls: Arc<Acls>, user: &str) -> Result<Body, ApiError> {
        let topic = &self.node.config.registry_topic;
        if acls
            .0
            .as_ref()
            .is_some_and(|it| it.image.topic(topic).is_none() && !may_create(it, topic))
        {
            match self.registry.preview(asked.clone(), acls.clone(), user).await {
                Ok(outcome) if !outcome.changes.is_empty() => {}
                Err(error @ ApiError::Forbidden { .. }) => return Err(error),
                // The schemas in the trash are unknown, not absent.
                _ if self.node.is_in_trash(topic) => {}
                outcome => return outcome.map(|outcome| outcome.body),
            }
        }
        self.registry.answer(asked, acls, user).await
    }
}

fn page(answer: Result<Body, ApiError>) -> Page {
    let (status, text) = match answer {
        Ok(Body::Json(json)) => (200, json.to_string()),
        Ok(Body::Text(text)) => (200, text),
        Err(error) => (error.status(), error.body().to_string()),
    };
    Page { status, content_type: CONTENT_TYPE, text: text.into() }
}

impl Api for Service {
    type Permit = ConnectionPermit;

    fn admit(&self, peer: SocketAddr) -> Option<ConnectionPermit> {
        self.node.server.connection_limits.accept(peer.ip()).ok()
    }

    fn tls(&self) -> Option<Arc<ServerConfig>> {
        self.logins.tls.as_ref().map(|tls| tls.config())
    }

    fn login_time(&self) -> Option<Duration> {
        (!self.logins.is_open()).then_some(klog_connections::LOGIN_TIME)
    }

    async fn answer(&self, request: &mut ApiRequest) -> Page {
        self.serve(request).await.unwrap_or_else(|error| page(Err(error)))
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
