//! The `klog` program. The commands are in the crate `klog-cli`, so that they compile beside the
//! other crates instead of after them.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    klog_cli::main()
}
