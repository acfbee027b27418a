//! The commands with managed clusters, cloud logins and tunnels, against stand-ins.

mod apis;
mod logins;
mod tunnels;
