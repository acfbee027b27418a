//! Describes the machine of a test.

use klog_os::platform::read_proc;

/// Names and values. Leaves out unknown values.
pub fn describe() -> Vec<(String, String)> {
    let processor = first_of("cpuinfo", "model name");
    let memory = first_of("meminfo", "MemTotal").and_then(|text| kib(&text));
    let cores = std::thread::available_parallelism().ok().map(|cores| cores.to_string());
    let kernel = read_proc("sys/kernel/osrelease");
    let known = [
        ("klog", Some(env!("CARGO_PKG_VERSION").to_owned())),
        ("processor", processor),
        ("cores", cores),
        ("memory", memory.map(klog_console::output::size)),
        ("kernel", kernel.map(|text| format!("Linux {}", text.trim()))),
    ];
    known.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

/// Finds the first `name : value` in a file of /proc.
fn first_of(path: &str, name: &str) -> Option<String> {
    let text = read_proc(path)?;
    let line = text.lines().find(|line| line.starts_with(name))?;
    Some(line.split_once(':')?.1.trim().to_owned())
}

fn kib(text: &str) -> Option<u64> {
    let number: u64 = text.strip_suffix("kB")?.trim().parse().ok()?;
    number.checked_mul(1024)
}
