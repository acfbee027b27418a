//! Loads MIT's GSSAPI library, declares its functions, and runs them on blocking threads.

use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::RwLock;
use tokio::sync::Semaphore;

use crate::KerberosError;
use crate::gss::{Buffer, Oid, OidSet, Store};
use crate::krb5::Creds;

/// No setting changes this name, so no file can make klog load other code. The functions of
/// libkrb5 come with it.
const FILE: &CStr = c"libgssapi_krb5.so.2";
const RTLD_NOW: c_int = 2;
/// A call that takes longer is asleep, waiting for a KDC.
const EXIT_WAIT: Duration = Duration::from_millis(500);
const THREADS: usize = 8;

/// An object that only the library looks into.
pub(crate) type Handle = *mut c_void;
type Text = *const c_char;

unsafe extern "C" {
    fn dlopen(file: Text, flags: c_int) -> Handle;
    fn dlsym(library: Handle, name: Text) -> Handle;
    fn dlerror() -> Text;
    fn atexit(handler: extern "C" fn()) -> c_int;
}

/// Each call holds this lock for reading.
static CALLS: RwLock<()> = RwLock::new(());

/// The library destroys its locks when the process exits, and aborts if a thread still uses one.
extern "C" fn end_calls() {
    std::mem::forget(CALLS.try_write_for(EXIT_WAIT));
}

macro_rules! functions {
    ($($name:ident($($argument:ident: $kind:ty),*) $(-> $result:ty)?;)*) => {
        /// The functions of `gssapi.h`, `gssapi_ext.h` and `krb5.h`, with the contracts of those.
        pub(crate) struct Library {
            $($name: unsafe extern "C" fn($($kind),*) $(-> $result)?,)*
        }

        #[allow(clippy::too_many_arguments, clippy::missing_transmute_annotations, reason = "C's signatures")]
        impl Library {
            fn resolve(library: Handle) -> Result<Library, String> {
                // SAFETY: the library stays loaded, and each type is the one of its header.
                unsafe {
                    Ok(Library {$($name: {
                        let name = concat!(stringify!($name), "\0");
                        std::mem::transmute(found(dlsym(library, name.as_ptr().cast()))?)
                    },)*})
                }
            }

            $(pub(crate) unsafe fn $name(&self, $($argument: $kind),*) $(-> $result)? {
                let _running = CALLS.read();
                // SAFETY: the caller keeps the function's contract.
                unsafe { (self.$name)($($argument),*) }
            })*
        }
    };
}

functions! {
    gss_import_name(minor: *mut u32, text: *const Buffer, kind: *const Oid, name: *mut Handle) -> u32;
    gss_display_name(minor: *mut u32, name: Handle, text: *mut Buffer, kind: *mut Handle) -> u32;
    gss_release_name(minor: *mut u32, name: *mut Handle) -> u32;
    gss_acquire_cred_from(minor: *mut u32, name: Handle, seconds: u32, mechanisms: *const OidSet,
        usage: c_int, store: *const Store, credential: *mut Handle, got_mechanisms: *mut Handle,
        got_seconds: *mut u32) -> u32;
    gss_release_cred(minor: *mut u32, credential: *mut Handle) -> u32;
    gss_init_sec_context(minor: *mut u32, credential: Handle, context: *mut Handle, target: Handle,
        mechanism: *const Oid, flags: u32, seconds: u32, bindings: Handle, input: *const Buffer,
        got_mechanism: *mut Handle, output: *mut Buffer, got_flags: *mut u32,
        got_seconds: *mut u32) -> u32;
    gss_accept_sec_context(minor: *mut u32, context: *mut Handle, credential: Handle,
        input: *const Buffer, bindings: Handle, client: *mut Handle, got_mechanism: *mut Handle,
        output: *mut Buffer, got_flags: *mut u32, got_seconds: *mut u32,
        delegated: *mut Handle) -> u32;
    gss_delete_sec_context(minor: *mut u32, context: *mut Handle, output: *mut Buffer) -> u32;
    gss_wrap(minor: *mut u32, context: Handle, encrypts: c_int, quality: u32, input: *const Buffer,
        encrypted: *mut c_int, output: *mut Buffer) -> u32;
    gss_unwrap(minor: *mut u32, context: Handle, input: *const Buffer, output: *mut Buffer,
        encrypted: *mut c_int, quality: *mut u32) -> u32;
    gss_display_status(minor: *mut u32, status: u32, kind: c_int, mechanism: *const Oid,
        more: *mut u32, text: *mut Buffer) -> u32;
    gss_release_buffer(minor: *mut u32, buffer: *mut Buffer) -> u32;

    krb5_init_context(context: *mut Handle) -> i32;
    krb5_free_context(context: Handle);
    krb5_get_error_message(context: Handle, code: i32) -> Text;
    krb5_free_error_message(context: Handle, text: Text);
    krb5_get_time_offsets(context: Handle, seconds: *mut i32, micros: *mut i32) -> i32;
    krb5_get_default_realm(context: Handle, realm: *mut Text) -> i32;
    krb5_free_default_realm(context: Handle, realm: Text);
    krb5_get_host_realm(context: Handle, host: Text, realms: *mut *const Text) -> i32;
    krb5_free_host_realm(context: Handle, realms: *const Text) -> i32;
    krb5_parse_name(context: Handle, text: Text, principal: *mut Handle) -> i32;
    krb5_free_principal(context: Handle, principal: Handle);
    krb5_unparse_name(context: Handle, principal: Handle, text: *mut Text) -> i32;
    krb5_free_unparsed_name(context: Handle, text: Text);
    krb5_kt_default(context: Handle, keytab: *mut Handle) -> i32;
    krb5_kt_resolve(context: Handle, name: Text, keytab: *mut Handle) -> i32;
    krb5_kt_close(context: Handle, keytab: Handle) -> i32;
    krb5_get_init_creds_keytab(context: Handle, creds: *mut Creds, client: Handle, keytab: Handle,
        delay: i32, service: Text, options: Handle) -> i32;
    krb5_get_renewed_creds(context: Handle, creds: *mut Creds, client: Handle, cache: Handle,
        service: Text) -> i32;
    krb5_free_cred_contents(context: Handle, creds: *mut Creds);
    krb5_cc_default(context: Handle, cache: *mut Handle) -> i32;
    krb5_cc_resolve(context: Handle, name: Text, cache: *mut Handle) -> i32;
    krb5_cc_cache_match(context: Handle, client: Handle, cache: *mut Handle) -> i32;
    krb5_cc_new_unique(context: Handle, kind: Text, hint: Text, cache: *mut Handle) -> i32;
    krb5_cc_initialize(context: Handle, cache: Handle, client: Handle) -> i32;
    krb5_cc_store_cred(context: Handle, cache: Handle, creds: *mut Creds) -> i32;
    krb5_cc_get_type(context: Handle, cache: Handle) -> Text;
    krb5_cc_get_name(context: Handle, cache: Handle) -> Text;
    krb5_cc_get_principal(context: Handle, cache: Handle, client: *mut Handle) -> i32;
    krb5_cc_start_seq_get(context: Handle, cache: Handle, cursor: *mut Handle) -> i32;
    krb5_cc_next_cred(context: Handle, cache: Handle, cursor: *mut Handle, creds: *mut Creds) -> i32;
    krb5_cc_end_seq_get(context: Handle, cache: Handle, cursor: *mut Handle) -> i32;
    krb5_cc_close(context: Handle, cache: Handle) -> i32;
    krb5_cc_destroy(context: Handle, cache: Handle) -> i32;
}

pub(crate) fn library() -> Result<&'static Library, KerberosError> {
    static LOADED: OnceLock<Result<Library, String>> = OnceLock::new();
    // SAFETY: the name ends with NUL. Exit handlers run before the destructors of libraries.
    let load = || unsafe {
        let library = Library::resolve(found(dlopen(FILE.as_ptr(), RTLD_NOW))?)?;
        atexit(end_calls);
        Ok(library)
    };
    LOADED.get_or_init(load).as_ref().map_err(|cause| KerberosError::NoLibrary(cause.clone()))
}

fn found(address: Handle) -> Result<Handle, String> {
    // SAFETY: the text is valid until this thread's next call of the loader.
    if address.is_null() { Err(unsafe { from_c(dlerror()) }) } else { Ok(address) }
}

/// # Safety
/// `text` is null, or ends with NUL.
pub(crate) unsafe fn from_c(text: Text) -> String {
    match text.is_null() {
        true => String::new(),
        // SAFETY: the caller's promise.
        false => unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned(),
    }
}

pub(crate) fn to_c(text: &str) -> Result<CString, KerberosError> {
    CString::new(text).map_err(|_| KerberosError::BadName(text.to_owned()))
}

/// A share of the runtime's blocking threads, so that neither a flood of logins nor a silent KDC
/// takes them all.
#[derive(Clone, Debug)]
pub(crate) struct LoginThreads(Arc<Semaphore>);

impl LoginThreads {
    pub(crate) fn new() -> LoginThreads {
        LoginThreads(Arc::new(Semaphore::new(THREADS)))
    }

    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, KerberosError> + Send + 'static,
    ) -> Result<T, KerberosError> {
        let permit = self.0.clone().acquire_owned().await;
        let running = klog_os::blocking(move || {
            let _permit = permit;
            work()
        });
        running.await.unwrap_or(Err(KerberosError::Interrupted))
    }
}
