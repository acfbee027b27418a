//! A user's machine, where port 9092 is free and `localhost` is `::1` first. Needs root.

use std::process::Command;

const SETUP: &str = r#"
hosts=$(mktemp)
printf '::1 localhost\n127.0.0.1 localhost\n' > "$hosts"
mount --bind "$hosts" /etc/hosts
rm "$hosts"
ip link set lo up
exec "$@"
"#;

/// Runs a command in a new network and mount namespace.
pub fn on_own_machine(command: &Command) -> Command {
    wrapped(&["unshare", "--net", "--mount", "sh", "-ec", SETUP, "setup"], command)
}

/// Runs a command on the machine of a process that [`on_own_machine`] has started.
pub fn beside(pid: u32, command: &Command) -> Command {
    wrapped(&["nsenter", "--net", "--mount", "--target", &pid.to_string()], command)
}

/// Runs a command through another one, which takes it as its last arguments.
pub fn wrapped(wrapper: &[&str], command: &Command) -> Command {
    let mut wrapped = Command::new(wrapper[0]);
    wrapped.args(&wrapper[1..]).arg(command.get_program()).args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => wrapped.env(name, value),
            None => wrapped.env_remove(name),
        };
    }
    wrapped
}
