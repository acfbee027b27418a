//! The logins of clients whose credentials come from elsewhere: Amazon's IAM, Google, Microsoft
//! Entra, other OAuth issuers, and programs.
//!
//! [`LoginProperties`] chooses the source that a client file describes; `klog_oauth` keeps and renews
//! its credentials. A machine's metadata service is asked only if a property says so.
//! [`Placeholders`] fills in the secrets that a file keeps in variables or other files.
//! [`ChainedKey`] and [`KeyFile`] give a bucket its keys from the places where MSK's login finds them.

mod assertion;
mod aws;
mod azure;
mod google;
mod grant;
mod placeholders;
mod program;
mod properties;
mod source;
mod strimzi;

pub use aws::bucket::{ChainedKey, KeyFile};
pub use placeholders::Placeholders;
pub use properties::{
    AWS_MSK_IAM, LoginFault, LoginProperties, TOKEN_COMMAND, is_handler, parse_extensions,
    parse_token_url,
};
pub use source::variable;
