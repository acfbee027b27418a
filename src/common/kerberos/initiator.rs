//! The client's side of a login: a ticket, an empty answer to the broker's proof, and the choice of
//! no security layer.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use crate::error::UNKNOWN_SERVICE;
use crate::gss::{SecurityContext, ServiceName};
use crate::krb5::{realm_in, realm_of};
use crate::library::LoginThreads;
use crate::tickets::{Ticket, Tickets};
use crate::{Identity, KerberosError, NO_SECURITY_LAYER};
use klog_net::{KerberosExchange, KerberosLogin, KerberosStep, SecurityError};

/// Shorter than the limits for a connection's setup, which would blame the broker. The request to
/// the KDC continues, and the next attempt finds its ticket.
const KDC_WAIT: Duration = Duration::from_secs(4);

/// The logins of one client. Clones share their tickets.
#[derive(Clone)]
pub struct Initiator {
    tickets: Arc<Tickets>,
    /// The hosts that the KDC knows only by their canonical names.
    aliases: Arc<Mutex<BTreeSet<String>>>,
    threads: LoginThreads,
}

struct Initiation {
    context: SecurityContext,
    ticket: Arc<Ticket>,
    service: String,
    awaited: Awaited,
    threads: LoginThreads,
}

/// The broker's next message.
enum Awaited {
    Proof,
    Offer,
    Verdict,
}

impl Initiator {
    /// Touches neither the library nor a file before the first login.
    pub fn new(identity: Identity) -> Initiator {
        let tickets = Arc::new(Tickets::new(identity));
        Initiator { tickets, aliases: Arc::default(), threads: LoginThreads::new() }
    }

    fn first_step(self, host: String) -> Result<KerberosStep, KerberosError> {
        if host.contains(['/', '@', '\\']) {
            return Err(KerberosError::BadName(host));
        }
        let (ticket, name) = (self.tickets.current()?, &self.tickets.identity.service);
        let realm = realm_of(&host)?.unwrap_or(realm_in(&ticket.cache.principal).to_owned());
        let (exact, host_based) = (format!("{name}/{host}@{realm}"), format!("{name}@{host}"));
        let ask = |service| -> Result<_, KerberosError> {
            let mut context = SecurityContext::of_client(&ticket.cache, service)?;
            Ok((context.initiate(&[])?.bytes, context))
        };
        // Java asks for the host as it is written, and librdkafka for its name in DNS.
        let is_alias = self.aliases.lock().contains(&host);
        let as_written = (!is_alias).then(|| ask(ServiceName::Exact(&exact)));
        let is_unknown = |cause: &KerberosError| cause.code() == Some(UNKNOWN_SERVICE);
        let (asked, service) = match as_written {
            Some(asked) if !asked.as_ref().is_err_and(is_unknown) => (asked, exact.clone()),
            _ => {
                let asked = ask(ServiceName::HostBased(&host_based));
                let service = format!("{name} at the canonical name of {host}");
                match asked {
                    Ok(_) => self.aliases.lock().insert(host),
                    Err(_) => self.aliases.lock().remove(&host),
                };
                (asked, service)
            }
        };
        let (token, context) = asked.map_err(|cause| {
            // The KDC may have revoked the ticket, or the user has replaced the cache.
            ticket.has_failed.fetch_or(!is_unknown(&cause) && !cause.is_outage(), Relaxed);
            KerberosError::Service { service: exact, cause: cause.into() }
        })?;
        let (awaited, threads) = (Awaited::Proof, self.threads);
        Ok(KerberosStep::Send(
            token,
            Box::new(Initiation { context, ticket, service, awaited, threads }),
        ))
    }
}

impl fmt::Debug for Initiator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.tickets.identity.fmt(f)
    }
}

impl KerberosLogin for Initiator {
    fn begin(&self, host: &str) -> BoxFuture<'_, Result<KerberosStep, SecurityError>> {
        let (login, host) = (self.clone(), host.trim_end_matches('.').to_ascii_lowercase());
        Box::pin(async move {
            let step = tokio::time::timeout(KDC_WAIT, self.threads.run(|| login.first_step(host)));
            Ok(step.await.unwrap_or(Err(KerberosError::SilentKdc(KDC_WAIT)))?)
        })
    }
}

impl Initiation {
    fn step(mut self: Box<Self>, token: &[u8]) -> Result<KerberosStep, KerberosError> {
        let answer = match self.awaited {
            Awaited::Proof => {
                if token.is_empty() || !self.context.initiate(token)?.is_complete {
                    return Err(KerberosError::Protocol("the broker did not prove its identity"));
                }
                self.awaited = Awaited::Offer;
                Vec::new()
            }
            Awaited::Offer => {
                let offer = self.context.verify(token)?;
                if !matches!(offer[..], [layers, _, _, _] if layers & NO_SECURITY_LAYER[0] != 0) {
                    return Err(KerberosError::Protocol("the broker requires a security layer"));
                }
                self.awaited = Awaited::Verdict;
                self.context.sign(&NO_SECURITY_LAYER)?
            }
            Awaited::Verdict => {
                self.ticket.was_accepted.store(true, Relaxed);
                return Ok(KerberosStep::Done);
            }
        };
        Ok(KerberosStep::Send(answer, self))
    }
}

impl KerberosExchange for Initiation {
    fn respond(
        self: Box<Self>,
        token: Bytes,
    ) -> BoxFuture<'static, Result<KerberosStep, SecurityError>> {
        Box::pin(async move { Ok(self.threads.clone().run(move || self.step(&token)).await?) })
    }

    fn refused(&self, message: &str) -> SecurityError {
        self.ticket.has_failed.store(true, Relaxed);
        let (principal, service) = (&self.ticket.cache.principal, &self.service);
        let ticket = format!("the ticket of {principal} for {service}: {message}");
        // The broker may have a new key. Only the refusal of a new ticket is final.
        match self.ticket.was_accepted.load(Relaxed) {
            true => SecurityError::LoginDeferred(ticket),
            false => SecurityError::Kerberos {
                detail: format!("the broker refused {ticket}"),
                may_recover: false,
            },
        }
    }
}
