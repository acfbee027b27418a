//! The thread that sends the requests of [`LogReader`], applies the committed records, and publishes
//! the image.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::leader::LeaderTracker;
use super::log_reader::{Committed, LogReader, NextRequest, ReadProblem, address};
use crate::base::with_causes;
use crate::meta::Image;
use crate::net::{ConnectionError, ConnectionSettings, RequestConnection};
use crate::quorum::StartError;
use crate::quorum::published::Published;
use crate::quorum::replay::{ApplyError, apply_batch};
use crate::quorum::snapshot;
use crate::record::control::{ControlRecord, Voter};

/// Time limit of a request. It decides how soon the loss of a controller that still accepts data is
/// noticed (Kafka's `controller.quorum.request.timeout.ms`).
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause after repeated failures.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// Failures in a row that are worth a warning; an election costs fewer.
const MANY_FAILURES: u32 = 100;

pub(super) struct ReaderThread {
    reader: LogReader,
    settings: ConnectionSettings,
    connection: Option<Arc<RequestConnection>>,
    published: Arc<Published>,
    image: Image,
    end: i64,
    has_seen_twin: bool,
}

impl ReaderThread {
    pub(super) fn new(
        reader: LogReader,
        settings: ConnectionSettings,
        published: Arc<Published>,
    ) -> ReaderThread {
        let settings = ConnectionSettings {
            request_timeout: REQUEST_TIMEOUT,
            connect_timeout: REQUEST_TIMEOUT,
            ..settings
        };
        let image = Image::default();
        ReaderThread {
            reader,
            settings,
            connection: None,
            published,
            image,
            end: 0,
            has_seen_twin: false,
        }
    }

    /// Reads until `stop`. Reports to `complete` once the image has all committed records, or that
    /// it never will.
    pub(super) fn start(
        mut self,
        stop: CancellationToken,
        complete: oneshot::Sender<Result<(), StartError>>,
    ) -> Result<(), StartError> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(StartError::Thread)?;
        let run = move || {
            runtime.block_on(stop.run_until_cancelled(self.run(complete)));
        };
        std::thread::Builder::new()
            .name("metadata".into())
            .spawn(run)
            .map_err(StartError::Thread)?;
        Ok(())
    }

    async fn run(&mut self, complete: oneshot::Sender<Result<(), StartError>>) {
        let mut complete = Some(complete);
        loop {
            let read = self.step().await;
            if let Err(error) = read {
                match complete.take() {
                    Some(complete) => drop(complete.send(Err(error))),
                    None => end_process(&error),
                }
                return;
            }
            if self.reader.is_caught_up()
                && let Some(complete) = complete.take()
            {
                let _ = complete.send(Ok(())); // the caller may have given up
            }
            match self.reader.leaders.failures() {
                0 | 1 => {}
                _ => tokio::time::sleep(RETRY_PAUSE).await,
            }
        }
    }

    /// Sends one request and applies its response. Fails only if no other attempt can help.
    async fn step(&mut self) -> Result<(), StartError> {
        let (server, request) = self.reader.next();
        let committed = match self.ask(&server, request).await {
            Ok(Ok(committed)) => committed,
            Ok(Err(problem)) if problem.is_final() => return Err(problem.into()),
            Ok(Err(problem)) => {
                self.warn(&server, &problem);
                Vec::new()
            }
            Err(error) => {
                self.reader.on_lost_response();
                self.warn(&server, &error);
                Vec::new()
            }
        };
        // A leader does not answer a fetch with its own id.
        if let Some(twin) = self.reader.leader().filter(|leader| leader.id == self.reader.id.node)
            && !std::mem::replace(&mut self.has_seen_twin, true)
        {
            tracing::warn!(
                "another node has this node.id: the active controller at {}; stop this one, or give it a new id and directory",
                twin.address
            );
        }
        let mut has_changed = false;
        for part in committed {
            has_changed |= self.apply(part)?;
        }
        self.publish(has_changed);
        Ok(())
    }

    async fn ask(
        &mut self,
        server: &str,
        request: NextRequest,
    ) -> Result<Result<Vec<Committed>, ReadProblem>, ConnectionError> {
        let open = self.connection.take().filter(|it| it.is_open() && it.address() == server);
        let connection = match open {
            Some(open) => open,
            None => RequestConnection::open(server, &self.settings).await?,
        };
        self.connection = Some(connection.clone());
        Ok(match request {
            NextRequest::Fetch(request) => {
                let response = connection.call(&request, REQUEST_TIMEOUT).await?;
                self.reader.on_fetch(server, response)
            }
            NextRequest::Snapshot(request) => {
                let response = connection.call(&request, REQUEST_TIMEOUT).await?;
                self.reader.on_snapshot(server, response).map(|whole| whole.into_iter().collect())
            }
        })
    }

    fn warn(&self, server: &str, error: &dyn std::error::Error) {
        if self.reader.leaders.failures() == MANY_FAILURES {
            let error = with_causes(error);
            tracing::warn!(server, error, "cannot read the cluster's metadata; retrying");
        }
    }

    /// Applies committed metadata. Returns whether the image may have changed.
    fn apply(&mut self, committed: Committed) -> Result<bool, StartError> {
        match committed {
            Committed::Batch(batch) => {
                let (leaders, published) = (&mut self.reader.leaders, &self.published);
                let note = |control| note_quorum(leaders, published, &control);
                let has_changed = apply_batch(&mut self.image, &batch, self.end, note)?;
                self.end = batch.header().last_offset() + 1;
                Ok(has_changed)
            }
            Committed::Snapshot { id, content } => {
                let mut image = Image::default();
                let content = snapshot::decode(content)?;
                content
                    .quorum
                    .iter()
                    .for_each(|it| note_quorum(&mut self.reader.leaders, &self.published, it));
                for record in content.records {
                    let offset = id.end_offset;
                    let replayed = image.replay(&record);
                    replayed.map_err(|source| ApplyError::Replay { offset, source })?;
                }
                (self.image, self.end) = (image, id.end_offset);
                Ok(true)
            }
        }
    }

    fn publish(&self, has_changed: bool) {
        let high_watermark = self.reader.high_watermark().unwrap_or(0);
        self.published.quorum.store(Arc::new((self.reader.epoch(), high_watermark)));
        self.published.set_leader(self.reader.leader());
        if self.published.applied.load().end != self.end {
            self.published.apply(has_changed.then_some(&self.image), self.end);
        }
    }
}

fn note_quorum(leaders: &mut LeaderTracker, published: &Published, control: &ControlRecord) {
    if let ControlRecord::KraftVersion { version } = control {
        published.kraft_version.store(*version, Ordering::Relaxed);
    }
    if let ControlRecord::Voters(voters) = control {
        // The quorum's listener comes first.
        let first = |voter: &Voter| {
            let (_, host, port) = voter.endpoints.first()?;
            Some(address(host, (*port).into()))
        };
        leaders.set_voters(voters.iter().filter_map(first).collect());
    }
}

/// A node that continues with a gap in its metadata serves wrong data, and nobody notices.
pub(in crate::quorum) fn end_process(error: &StartError) -> ! {
    tracing::error!(
        error = with_causes(error),
        "stopping this node at once: the cluster's metadata cannot be applied"
    );
    std::process::exit(1)
}
