//! The commands with managed clusters, cloud logins and tunnels, against stand-ins.

mod logins;
mod tunnels;
