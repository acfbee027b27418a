//! The broker's side of a login. It needs the keytab, and never the KDC.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::error::explanation;
use crate::gss::SecurityContext;
use crate::identity::Keytab;
use crate::krb5::default_realm;
use crate::library::LoginThreads;
use crate::{Identity, KerberosError, LocalNameRules, NO_SECURITY_LAYER};
use klog_auth::{LoggedIn, ServerToken};

/// Java's name for every principal of a keytab.
const ANY_PRINCIPAL: &str = "*";
/// A KDC may give this name to anyone (RFC 8062).
const ANONYMOUS: &str = "WELLKNOWN/ANONYMOUS@";

/// The keys and rules of a listener.
#[derive(Debug)]
pub struct Acceptor {
    keytab: Keytab,
    rules: LocalNameRules,
    /// Empty if krb5.conf has none.
    default_realm: String,
    threads: LoginThreads,
}

/// A refused login.
#[derive(Debug)]
pub struct TicketRefusal {
    /// For the client.
    pub message: String,
    /// The library's words, only for the log: they name files and keys.
    pub detail: Option<String>,
}

/// The state of one login.
pub struct Acceptance {
    acceptor: Arc<Acceptor>,
    /// `None` until the client has shown its ticket.
    client: Option<TicketHolder>,
    waiting: Bytes,
    answer: Option<Result<ServerToken, KerberosError>>,
}

struct TicketHolder {
    context: SecurityContext,
    principal: String,
    has_offer: bool,
}

impl Acceptor {
    /// Loads the library and reads the keytab. `None` for an identity without a keytab. Blocks.
    ///
    /// # Errors
    /// The library is missing, or the keytab has no key of the principal.
    pub fn new(identity: Identity, rules: LocalNameRules) -> Result<Option<Self>, KerberosError> {
        let Some(keytab) = identity.keytab else { return Ok(None) };
        let default_realm = default_realm()?.unwrap_or_default();
        let acceptor = Acceptor { keytab, rules, default_realm, threads: LoginThreads::new() };
        acceptor.context()?;
        Ok(Some(acceptor))
    }

    /// The user that the listener's own principal becomes.
    ///
    /// # Errors
    /// No rule maps the principal, or it is `*`.
    pub fn own_user(&self) -> Result<String, KerberosError> {
        match &*self.keytab.principal {
            ANY_PRINCIPAL => Err(KerberosError::BadName(ANY_PRINCIPAL.into())),
            name if name.contains('@') => self.user(name),
            name => self.user(&format!("{name}@{}", self.default_realm)),
        }
    }

    fn user(&self, principal: &str) -> Result<String, KerberosError> {
        // Rules would take an escaped `/` or `@` for a separator.
        if principal.contains('\\') || principal.starts_with(ANONYMOUS) {
            return Err(KerberosError::BadName(principal.into()));
        }
        Ok(self.rules.apply(principal, &self.default_realm)?)
    }

    /// Each login reads the keytab, so new keys need no restart.
    fn context(&self) -> Result<SecurityContext, KerberosError> {
        let principal = Some(&*self.keytab.principal).filter(|it| *it != ANY_PRINCIPAL);
        self.keytab.open(|name| SecurityContext::of_broker(name, principal))
    }

    fn step(
        &self,
        client: Option<TicketHolder>,
        token: &[u8],
    ) -> Result<(ServerToken, Option<TicketHolder>), KerberosError> {
        let (mut client, proof) = match client {
            Some(client) if client.has_offer => return Ok((self.finish(client, token)?, None)),
            Some(client) => (client, Vec::new()),
            None if !Acceptance::is_ticket(token) => {
                return Err(KerberosError::Protocol("the first message must be a Kerberos ticket"));
            }
            None => {
                let mut context = self.context()?;
                let (principal, proof) = context.accept(token)?;
                (TicketHolder { context, principal, has_offer: false }, proof)
            }
        };
        // librdkafka asks for the broker's proof, and Java does not.
        client.has_offer = proof.is_empty();
        let token = if client.has_offer { client.context.sign(&NO_SECURITY_LAYER)? } else { proof };
        Ok((ServerToken { token, login: None }, Some(client)))
    }

    fn finish(&self, mut client: TicketHolder, token: &[u8]) -> Result<ServerToken, KerberosError> {
        // An authorization id may follow. As in Kafka, only the ticket identifies the client.
        let choice = client.context.verify(token)?;
        if !matches!(choice[..], [layer, _, _, _, ..] if layer == NO_SECURITY_LAYER[0]) {
            return Err(KerberosError::Protocol("the broker offers no security layer"));
        }
        let user = self.user(&client.principal)?;
        let login = LoggedIn { user, is_token: false, max_session: None };
        Ok(ServerToken { token: Vec::new(), login: Some(login) })
    }
}

impl Acceptance {
    pub fn new(acceptor: Arc<Acceptor>) -> Acceptance {
        Acceptance { acceptor, client: None, waiting: Bytes::new(), answer: None }
    }

    /// Whether a message begins like the first token of GSSAPI (RFC 2743, 3.1).
    pub fn is_ticket(message: &[u8]) -> bool {
        message.first() == Some(&0x60)
    }

    /// The answer to a token. After `None`, await [`Self::prepare`] and pass the same token again.
    pub fn respond(&mut self, token: &Bytes) -> Option<Result<ServerToken, TicketRefusal>> {
        if self.answer.is_none() {
            self.waiting = token.clone();
        }
        Some(self.answer.take()?.map_err(TicketRefusal::from))
    }

    /// Computes the answer on a blocking thread.
    pub fn prepare(&mut self) -> BoxFuture<'_, ()> {
        let (acceptor, client) = (self.acceptor.clone(), self.client.take());
        let token = std::mem::take(&mut self.waiting);
        Box::pin(async move {
            let stepped = self.acceptor.threads.run(move || acceptor.step(client, &token)).await;
            self.answer = Some(stepped.map(|(answer, client)| {
                self.client = client;
                answer
            }));
        })
    }
}

impl From<KerberosError> for TicketRefusal {
    fn from(error: KerberosError) -> TicketRefusal {
        let text = error.to_string();
        let (cause, detail) = match error {
            KerberosError::Library { code, text } => {
                (explanation(code).unwrap_or("the broker cannot verify the ticket"), Some(text))
            }
            KerberosError::Keytab { .. } => ("the broker cannot use its keytab", Some(text)),
            _ => (&*text, None),
        };
        TicketRefusal { message: format!("authentication failed: {cause}"), detail }
    }
}
