//! Tells `klog --version` which of the two builds this is.

fn main() {
    let is_full = std::env::var("PROFILE").is_ok_and(|profile| profile == "release");
    let remark = if is_full { "" } else { " (everyday build)" };
    println!("cargo::rustc-env=KLOG_VERSION={}{remark}", env!("CARGO_PKG_VERSION"));
    println!("cargo::rerun-if-changed=build.rs");
}
