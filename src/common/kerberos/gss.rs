//! A safe security context of GSSAPI (RFC 2744), for the Kerberos mechanism only. All calls block.

use std::ffi::{CStr, c_char, c_int};
use std::ptr::{null, null_mut};

use crate::KerberosError;
use crate::krb5::TicketCache;
use crate::library::{Handle, Library, library, to_c};

#[repr(C)]
pub(crate) struct Buffer(usize, *const u8);
#[repr(C)]
pub(crate) struct Oid(u32, *const u8);
#[repr(C)]
pub(crate) struct OidSet(usize, *const Oid);
/// Pairs of key and value.
#[repr(C)]
pub(crate) struct Store(u32, *const [*const c_char; 2]);

const fn oid(der: &'static [u8]) -> Oid {
    Oid(der.len() as u32, der.as_ptr())
}

const KERBEROS: &Oid = &oid(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02");
const PRINCIPAL_NAME: &Oid = &oid(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01");
const HOST_BASED_NAME: &Oid = &oid(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04");
const INITIATE: c_int = 1;
const ACCEPT: c_int = 2;
const MUTUAL: u32 = 2;
const SEQUENCE: u32 = 8;
const INTEGRITY: u32 = 32;
const CONTINUE_NEEDED: u32 = 1;
const ERROR_BITS: u32 = 0xffff_0000;
/// The major status that leaves the cause to the minor one.
const FAILURE: u32 = 13 << 16;
const NO_CREDENTIAL: u32 = 7 << 16;
const MAJOR_STATUS: c_int = 1;
const MINOR_STATUS: c_int = 2;

impl Buffer {
    fn of(bytes: &[u8]) -> Buffer {
        Buffer(bytes.len(), bytes.as_ptr())
    }
}

/// The name of a broker.
pub(crate) enum ServiceName<'a> {
    /// `SERVICE/HOST@REALM`, as it is.
    Exact(&'a str),
    /// `SERVICE@HOST`; krb5.conf says whether DNS changes the host.
    HostBased(&'a str),
}

/// The client's or the broker's side of a login. Each handle is null, or belongs to this value.
pub(crate) struct SecurityContext {
    library: &'static Library,
    credential: Handle,
    service: Handle,
    client: Handle,
    context: Handle,
}

// SAFETY: the library's objects may move between threads, if only one uses them at a time.
unsafe impl Send for SecurityContext {}
// SAFETY: every use of a handle needs `&mut self`.
unsafe impl Sync for SecurityContext {}

impl SecurityContext {
    /// A client with the tickets in `cache`.
    pub(crate) fn of_client(
        cache: &TicketCache,
        service: ServiceName,
    ) -> Result<Self, KerberosError> {
        let mut new = SecurityContext::new(Some(service))?;
        // With the name, the library refuses a cache that has changed its owner.
        new.client = import(new.library, &cache.principal, PRINCIPAL_NAME)?;
        new.acquire(new.client, INITIATE, c"ccache", Some(&cache.name))?;
        Ok(new)
    }

    /// A broker. `None` stands for the default keytab, and for any principal in the keytab.
    pub(crate) fn of_broker(
        keytab: Option<&str>,
        principal: Option<&str>,
    ) -> Result<Self, KerberosError> {
        let mut new = SecurityContext::new(principal.map(ServiceName::Exact))?;
        new.acquire(new.service, ACCEPT, c"keytab", keytab)?;
        Ok(new)
    }

    fn new(service: Option<ServiceName>) -> Result<Self, KerberosError> {
        let (library, none) = (library()?, null_mut());
        let service = match service {
            Some(ServiceName::Exact(text)) => import(library, text, PRINCIPAL_NAME)?,
            Some(ServiceName::HostBased(text)) => import(library, text, HOST_BASED_NAME)?,
            None => none,
        };
        Ok(SecurityContext { library, credential: none, service, client: none, context: none })
    }

    fn acquire(
        &mut self,
        name: Handle,
        usage: c_int,
        key: &CStr,
        value: Option<&str>,
    ) -> Result<(), KerberosError> {
        let value = value.map(to_c).transpose()?;
        let pair = value.as_ref().map(|value| [key.as_ptr(), value.as_ptr()]);
        let store = pair.as_ref().map(|pair| Store(1, pair));
        // SAFETY: the store and its texts outlive the call; null declines an optional output.
        let acquired = call(self.library, |minor, _| unsafe {
            self.library.gss_acquire_cred_from(
                minor,
                name,
                u32::MAX,
                &OidSet(1, KERBEROS),
                usage,
                store.as_ref().map_or(null(), std::ptr::from_ref),
                &mut self.credential,
                null_mut(),
                null_mut(),
            )
        });
        acquired.map(drop)
    }

    /// The client's next token. The login is mutual: it completes with the broker's proof.
    pub(crate) fn initiate(&mut self, input: &[u8]) -> Result<Produced, KerberosError> {
        // SAFETY: the handles are this value's; null declines an optional input or output.
        call(self.library, |minor, output| unsafe {
            self.library.gss_init_sec_context(
                minor,
                self.credential,
                &mut self.context,
                self.service,
                KERBEROS,
                MUTUAL | SEQUENCE | INTEGRITY,
                0,
                null_mut(),
                &Buffer::of(input),
                null_mut(),
                output,
                null_mut(),
                null_mut(),
            )
        })
    }

    /// Checks a ticket, once. Returns the client's principal, and the broker's proof if the client
    /// asks for one.
    pub(crate) fn accept(&mut self, input: &[u8]) -> Result<(String, Vec<u8>), KerberosError> {
        // SAFETY: as in `initiate`.
        let proof = call(self.library, |minor, output| unsafe {
            self.library.gss_accept_sec_context(
                minor,
                &mut self.context,
                self.credential,
                &Buffer::of(input),
                null_mut(),
                &mut self.client,
                null_mut(),
                output,
                null_mut(),
                null_mut(),
                null_mut(),
            )
        })?;
        if !proof.is_complete {
            return Err(KerberosError::Protocol("the first message must be a Kerberos ticket"));
        }
        // SAFETY: as in `initiate`.
        let name = call(self.library, |minor, output| unsafe {
            self.library.gss_display_name(minor, self.client, output, null_mut())
        })?;
        let name = String::from_utf8(name.bytes);
        Ok((name.map_err(|_| KerberosError::Protocol("the principal is not UTF-8"))?, proof.bytes))
    }

    /// Adds a checksum with the session's key.
    pub(crate) fn sign(&mut self, message: &[u8]) -> Result<Vec<u8>, KerberosError> {
        let input = Buffer::of(message);
        // SAFETY: as in `initiate`.
        let signed = call(self.library, |minor, output| unsafe {
            self.library.gss_wrap(minor, self.context, 0, 0, &input, null_mut(), output)
        });
        Ok(signed?.bytes)
    }

    /// The message in a token that the peer has signed.
    pub(crate) fn verify(&mut self, token: &[u8]) -> Result<Vec<u8>, KerberosError> {
        // The library rotates some tokens in place.
        let mut token = token.to_vec();
        let input = Buffer(token.len(), token.as_mut_ptr());
        // SAFETY: as in `initiate`.
        let message = call(self.library, |minor, output| unsafe {
            self.library.gss_unwrap(minor, self.context, &input, output, null_mut(), null_mut())
        });
        Ok(message?.bytes)
    }
}

impl Drop for SecurityContext {
    fn drop(&mut self) {
        // SAFETY: each handle is released once, and these functions accept null handles.
        unsafe {
            self.library.gss_delete_sec_context(&mut 0, &mut self.context, null_mut());
            self.library.gss_release_name(&mut 0, &mut self.client);
            self.library.gss_release_name(&mut 0, &mut self.service);
            self.library.gss_release_cred(&mut 0, &mut self.credential);
        }
    }
}

fn import(library: &Library, text: &str, kind: &Oid) -> Result<Handle, KerberosError> {
    let mut name = null_mut();
    // SAFETY: the library copies the text.
    call(library, |minor, _| unsafe {
        library.gss_import_name(minor, &Buffer::of(text.as_bytes()), kind, &mut name)
    })?;
    Ok(name)
}

/// The output of a call.
pub(crate) struct Produced {
    pub(crate) bytes: Vec<u8>,
    pub(crate) is_complete: bool,
}

/// Gives a function the places for its minor status and its output.
fn call(
    library: &Library,
    function: impl FnOnce(&mut u32, &mut Buffer) -> u32,
) -> Result<Produced, KerberosError> {
    let (mut minor, mut output) = (0, Buffer(0, null()));
    let major = function(&mut minor, &mut output);
    // SAFETY: only the library fills the buffer.
    let bytes = unsafe { take(library, output) };
    let (status, kind) = match major & ERROR_BITS {
        0 => return Ok(Produced { bytes, is_complete: major & CONTINUE_NEEDED == 0 }),
        FAILURE | NO_CREDENTIAL if minor != 0 => (minor, MINOR_STATUS),
        _ => (major, MAJOR_STATUS),
    };
    let mut text = Buffer(0, null());
    // SAFETY: only the library fills the buffer.
    let text = unsafe {
        library.gss_display_status(&mut 0, status, kind, KERBEROS, &mut 0, &mut text);
        take(library, text)
    };
    // The text may quote names from the peer's token.
    let text = String::from_utf8_lossy(&text);
    let text = text.chars().filter(|it| !it.is_control()).take(500).collect();
    Err(KerberosError::Library { code: minor.cast_signed(), text })
}

/// # Safety
/// The buffer is null, or the library has allocated it.
unsafe fn take(library: &Library, mut buffer: Buffer) -> Vec<u8> {
    if buffer.1.is_null() {
        return Vec::new();
    }
    // SAFETY: the caller's promise.
    unsafe {
        let bytes = std::slice::from_raw_parts(buffer.1, buffer.0).to_vec();
        library.gss_release_buffer(&mut 0, &mut buffer);
        bytes
    }
}
