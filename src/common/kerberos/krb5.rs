//! Safe calls of libkrb5 for the work of `kinit` and `klist`, which GSSAPI lacks. All calls block.

use std::ptr::{null, null_mut};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::KerberosError;
use crate::library::{Handle, Library, from_c, library, to_c};

/// `krb5_creds`: a ticket with its session key.
#[repr(C)]
#[derive(Default)]
pub(crate) struct Creds {
    magic: i32,
    client: Handle,
    server: Handle,
    key: KeyBlock,
    auth_time: u32,
    start_time: u32,
    end_time: u32,
    renew_until: u32,
    is_user_to_user: u32,
    flags: i32,
    addresses: Handle,
    tickets: [Data; 2],
    authorization_data: Handle,
}

#[repr(C)]
#[derive(Default)]
struct KeyBlock([u32; 3], Handle);
#[repr(C)]
#[derive(Default)]
struct Data([u32; 2], Handle);

#[cfg(target_pointer_width = "64")]
const _: () = assert!(size_of::<Creds>() == 120);

/// A context of libkrb5. Each other handle is null, or belongs to this value.
struct Krb5 {
    library: &'static Library,
    context: Handle,
    client: Handle,
    cache: Handle,
    /// Whether the cache is in this process's memory, and ends with this value.
    owns_cache: bool,
}

/// A ticket cache, with the times of its ticket-granting ticket by this machine's clock.
pub(crate) struct TicketCache {
    /// `TYPE:NAME`
    pub(crate) name: String,
    pub(crate) principal: String,
    pub(crate) start: SystemTime,
    pub(crate) end: SystemTime,
    pub(crate) is_renewable: bool,
    _handles: Krb5,
}

// SAFETY: only `drop` uses the handles, which may move between threads.
unsafe impl Send for TicketCache {}
// SAFETY: the same.
unsafe impl Sync for TicketCache {}

impl TicketCache {
    /// Reads the cache of this name, else the user's cache for the principal, else the default one.
    pub(crate) fn read(name: Option<&str>, principal: Option<&str>) -> Result<Self, KerberosError> {
        let mut krb5 = Krb5::new(principal)?;
        krb5.open_cache(name)?;
        let wanted = principal.map(|_| krb5.name_of(krb5.client)).transpose()?;
        let cache = krb5.describe_cache()?;
        match wanted.filter(|wanted| *wanted != cache.principal) {
            Some(principal) => Err(KerberosError::OtherOwner {
                cache: cache.name,
                owner: cache.principal,
                principal,
            }),
            None => Ok(cache),
        }
    }

    /// Asks the KDC for a new ticket, and keeps it in memory. `None` is the default keytab.
    pub(crate) fn from_keytab(name: Option<&str>, principal: &str) -> Result<Self, KerberosError> {
        let krb5 = Krb5::new(Some(principal))?;
        let Krb5 { library, context, client, .. } = krb5;
        let (mut keytab, mut creds) = (null_mut(), Creds::default());
        // SAFETY: the keytab is closed once, after its use; null selects the defaults.
        unsafe {
            krb5.check(match name {
                Some(name) => library.krb5_kt_resolve(context, to_c(name)?.as_ptr(), &mut keytab),
                None => library.krb5_kt_default(context, &mut keytab),
            })?;
            let asked = krb5.check(library.krb5_get_init_creds_keytab(
                context,
                &mut creds,
                client,
                keytab,
                0,
                null(),
                null_mut(),
            ));
            library.krb5_kt_close(context, keytab);
            asked?;
        }
        krb5.keep(creds)
    }

    /// Asks the KDC to extend the ticket, and keeps the result in memory.
    pub(crate) fn renew(&self) -> Result<Self, KerberosError> {
        let mut krb5 = Krb5::new(Some(&self.principal))?;
        krb5.open_cache(Some(&self.name))?;
        let (Krb5 { library, context, client, cache, .. }, mut creds) = (&krb5, Creds::default());
        // SAFETY: the handles are open; null selects the ticket-granting ticket.
        krb5.check(unsafe {
            library.krb5_get_renewed_creds(*context, &mut creds, *client, *cache, null())
        })?;
        krb5.keep(creds)
    }
}

/// `default_realm` of krb5.conf.
pub(crate) fn default_realm() -> Result<Option<String>, KerberosError> {
    let (krb5, mut text) = (Krb5::new(None)?, null());
    // SAFETY: the text is copied before it is freed.
    unsafe {
        Ok((krb5.library.krb5_get_default_realm(krb5.context, &mut text) == 0).then(|| {
            let realm = from_c(text);
            krb5.library.krb5_free_default_realm(krb5.context, text);
            realm
        }))
    }
}

/// The realm of a host in `[domain_realm]` of krb5.conf.
pub(crate) fn realm_of(host: &str) -> Result<Option<String>, KerberosError> {
    let (krb5, host, mut list) = (Krb5::new(None)?, to_c(host)?, null());
    // SAFETY: the list ends with null, and its first text is copied before it is freed.
    unsafe {
        krb5.check(krb5.library.krb5_get_host_realm(krb5.context, host.as_ptr(), &mut list))?;
        let realm = from_c(*list);
        krb5.library.krb5_free_host_realm(krb5.context, list);
        Ok(Some(realm).filter(|realm| !realm.is_empty()))
    }
}

impl Krb5 {
    fn new(client: Option<&str>) -> Result<Krb5, KerberosError> {
        let (library, none) = (library()?, null_mut());
        let mut new = Krb5 { library, context: none, client: none, cache: none, owns_cache: false };
        // SAFETY: a failed call leaves its handle null.
        unsafe {
            let mut code = library.krb5_init_context(&mut new.context);
            if let (0, Some(client)) = (code, client) {
                code =
                    library.krb5_parse_name(new.context, to_c(client)?.as_ptr(), &mut new.client);
            }
            new.check(code)?;
        }
        Ok(new)
    }

    fn check(&self, code: i32) -> Result<(), KerberosError> {
        if code == 0 {
            return Ok(());
        }
        // SAFETY: both functions accept a null context. The text is copied before it is freed.
        unsafe {
            let message = self.library.krb5_get_error_message(self.context, code);
            let text = from_c(message);
            self.library.krb5_free_error_message(self.context, message);
            Err(KerberosError::Library { code, text })
        }
    }

    fn name_of(&self, principal: Handle) -> Result<String, KerberosError> {
        let mut text = null();
        // SAFETY: the principal is the library's. The text is copied before it is freed.
        unsafe {
            self.check(self.library.krb5_unparse_name(self.context, principal, &mut text))?;
            let name = from_c(text);
            self.library.krb5_free_unparsed_name(self.context, text);
            Ok(name)
        }
    }

    fn open_cache(&mut self, name: Option<&str>) -> Result<(), KerberosError> {
        let Krb5 { library, context, client, ref mut cache, .. } = *self;
        // SAFETY: a failed call leaves the handle null.
        let code = unsafe {
            if let Some(name) = name {
                library.krb5_cc_resolve(context, to_c(name)?.as_ptr(), cache)
            } else if !client.is_null() && library.krb5_cc_cache_match(context, client, cache) == 0
            {
                0
            } else {
                library.krb5_cc_default(context, cache)
            }
        };
        self.check(code)
    }

    /// Moves a ticket from the KDC into a new cache in memory.
    fn keep(mut self, mut creds: Creds) -> Result<TicketCache, KerberosError> {
        self.close_cache();
        self.owns_cache = true;
        let Krb5 { library, context, ref mut cache, .. } = self;
        // SAFETY: the library has filled `creds`, and the cache copies them before they are freed.
        let code = unsafe {
            let mut code = library.krb5_cc_new_unique(context, c"MEMORY".as_ptr(), null(), cache);
            if code == 0 {
                code = library.krb5_cc_initialize(context, *cache, creds.client);
            }
            if code == 0 {
                code = library.krb5_cc_store_cred(context, *cache, &mut creds);
            }
            library.krb5_free_cred_contents(context, &mut creds);
            code
        };
        self.check(code)?;
        self.describe_cache()
    }

    fn describe_cache(self) -> Result<TicketCache, KerberosError> {
        let Krb5 { library, context, cache, .. } = self;
        let (mut owner, mut cursor, mut creds) = (null_mut(), null_mut(), Creds::default());
        let (mut best, mut kdc_ahead_s) = (None, 0);
        // SAFETY: the cache is open. The owner, the cursor and each ticket are freed after their use.
        let (name, principal) = unsafe {
            self.check(library.krb5_cc_get_principal(context, cache, &mut owner))?;
            let principal = self.name_of(owner);
            library.krb5_free_principal(context, owner);
            let principal = principal?;
            let granting = format!("krbtgt/{0}@{0}", realm_in(&principal));
            self.check(library.krb5_cc_start_seq_get(context, cache, &mut cursor))?;
            while library.krb5_cc_next_cred(context, cache, &mut cursor, &mut creds) == 0 {
                let grants = self.name_of(creds.server).is_ok_and(|name| name == granting);
                let start = creds.start_time.max(creds.auth_time);
                best = best.max(Some((grants, creds.end_time, start, creds.renew_until)));
                library.krb5_free_cred_contents(context, &mut creds);
            }
            library.krb5_cc_end_seq_get(context, cache, &mut cursor);
            library.krb5_get_time_offsets(context, &mut kdc_ahead_s, &mut 0);
            let kind = from_c(library.krb5_cc_get_type(context, cache));
            (format!("{kind}:{}", from_c(library.krb5_cc_get_name(context, cache))), principal)
        };
        let Some((grants, end, start, renew_until)) = best else {
            return Err(KerberosError::EmptyCache(name));
        };
        let is_renewable = grants && renew_until > end;
        let [start, end] = [start, end].map(|time| {
            UNIX_EPOCH + Duration::from_secs(time.saturating_sub_signed(kdc_ahead_s).into())
        });
        Ok(TicketCache { name, principal, start, end, is_renewable, _handles: self })
    }

    fn close_cache(&mut self) {
        let cache = std::mem::take(&mut self.cache);
        if cache.is_null() {
            return;
        }
        // SAFETY: the handle is open, and has no other copy.
        unsafe {
            match self.owns_cache {
                true => self.library.krb5_cc_destroy(self.context, cache),
                false => self.library.krb5_cc_close(self.context, cache),
            };
        }
    }
}

impl Drop for Krb5 {
    fn drop(&mut self) {
        self.close_cache();
        // SAFETY: both functions accept null, and the context goes last.
        unsafe {
            self.library.krb5_free_principal(self.context, self.client);
            self.library.krb5_free_context(self.context);
        }
    }
}

pub(crate) fn realm_in(principal: &str) -> &str {
    principal.rsplit_once('@').map_or("", |(_, realm)| realm)
}
