//! Reads the options of Java's `Krb5LoginModule` and librdkafka's properties.

use crate::KerberosError;
use crate::java_options::expand;
use klog_auth::JaasLogin;

pub const KEYTAB: &str = "sasl.kerberos.keytab";
pub const PRINCIPAL: &str = "sasl.kerberos.principal";
pub const SERVICE_NAME: &str = "sasl.kerberos.service.name";

/// A principal with the place of its keys or tickets.
#[derive(Clone, Debug)]
pub struct Identity {
    /// `None` for the owner of the cache.
    pub(crate) principal: Option<String>,
    pub(crate) keytab: Option<Keytab>,
    pub(crate) uses_cache: bool,
    /// `None` for the user's default cache.
    pub(crate) cache: Option<String>,
    /// The first component of the brokers' principals.
    pub(crate) service: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Keytab {
    /// `None` for the system's default keytab.
    path: Option<String>,
    pub(crate) principal: String,
}

impl Identity {
    /// `property` looks up the keys `sasl.kerberos.*`, which override the JAAS options. `None` without
    /// a source of tickets: the cache, or a keytab with a principal.
    pub fn new(
        jaas: Option<&JaasLogin>,
        property: &dyn Fn(&str) -> Option<String>,
    ) -> Option<Identity> {
        let property = |name| property(name).filter(|it| !it.is_empty());
        let option = |name| Some(expand(jaas?.option(name)?.expose())).filter(|it| !it.is_empty());
        let switch = |name| option(name).map(|it| it.eq_ignore_ascii_case("true"));
        let principal = property(PRINCIPAL).or(option("principal"));
        let path = property(KEYTAB).or(option("keyTab")).map(|path| {
            let plain = ["FILE:", "file:"].iter().find_map(|kind| path.strip_prefix(kind));
            plain.unwrap_or(&path).to_owned()
        });
        let uses_keytab =
            property(KEYTAB).is_some() || switch("useKeyTab").unwrap_or(path.is_some());
        let uses_cache = switch("useTicketCache").unwrap_or(!uses_keytab);
        let keytab =
            principal.clone().filter(|_| uses_keytab).map(|principal| Keytab { path, principal });
        let service = property(SERVICE_NAME).or(option("serviceName")).unwrap_or("kafka".into());
        let cache = option("ticketCache");
        (uses_cache || keytab.is_some()).then_some(Identity {
            principal,
            keytab,
            uses_cache,
            cache,
            service,
        })
    }
}

impl Keytab {
    /// Calls `work` with the library's name of the keytab, and names the file in an error.
    pub(crate) fn open<T>(
        &self,
        work: impl FnOnce(Option<&str>) -> Result<T, KerberosError>,
    ) -> Result<T, KerberosError> {
        let name = self.path.as_ref().map(|path| format!("FILE:{path}"));
        work(name.as_deref()).map_err(|cause| {
            // The library reports a file that it cannot read as a missing key.
            let cause = match (cause, self.path.as_ref().map(std::fs::File::open)) {
                (cause @ KerberosError::NoLibrary(_), _) => return cause,
                (_, Some(Err(cause))) => {
                    KerberosError::Library { code: 0, text: cause.to_string() }
                }
                (cause, _) => cause,
            };
            let keytab = self.path.clone().unwrap_or("the default keytab".into());
            KerberosError::Keytab { keytab, principal: self.principal.clone(), cause: cause.into() }
        })
    }
}
