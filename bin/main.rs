//! The `klog` program. The commands are in the crate `klog-cli`, so that they compile beside the
//! other crates instead of after them.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The allocator starts before `main`, and would take 4 MiB in huge pages for its first bytes. The
/// number in the section's name puts this function before that start.
#[cfg(target_os = "linux")]
#[unsafe(link_section = ".init_array.00100")]
#[used]
static BEFORE_ALLOCATOR: extern "C" fn() = {
    extern "C" fn run() {
        klog_os::platform::disable_huge_pages();
    }
    run
};

fn main() -> std::process::ExitCode {
    klog_cli::main()
}
