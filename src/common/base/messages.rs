//! Parts of log lines and error messages: causes, and commands to copy into a shell.

use std::borrow::Cow;
use std::error::Error;
use std::path::Path;

/// An error with all its causes, in one line.
pub fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text.push_str(": ");
        text.push_str(&error.to_string());
        cause = error.source();
    }
    text
}

/// The beginning of a long text, with the text's length.
pub fn shortened(text: &str, max_bytes: usize) -> Cow<'_, str> {
    match text.len() > max_bytes {
        true => format!("{}… ({} bytes)", &text[..text.floor_char_boundary(max_bytes)], text.len())
            .into(),
        false => text.into(),
    }
}

/// The command that repairs the partition in `folder` in place, keeping its undamaged batches.
pub fn repair_command(folder: &Path) -> String {
    format!("klog dump-segment --repair --in-place {}", quoted(folder))
}

/// A path or word, quoted for a shell where necessary. An empty path is the current directory.
pub fn quoted(path: impl AsRef<Path>) -> String {
    let text = path.as_ref().display().to_string();
    let plain = |c: char| c.is_ascii_alphanumeric() || "/._-+:@%,".contains(c);
    match text.is_empty() {
        true => ".".to_owned(),
        false if text.chars().all(plain) => text,
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

/// A time in ms from a config or a request. A negative one is no time.
pub fn millis(ms: impl Into<i64>) -> std::time::Duration {
    std::time::Duration::from_millis(ms.into().max(0).unsigned_abs())
}

/// A size in binary units: `512 B`, `1.5 MiB`.
pub fn size(bytes: u64) -> String {
    const UNITS: [&str; 6] = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
    if bytes < 1024 {
        return format!("{bytes} B");
    }
    let mut value = bytes as f64;
    let mut unit = "";
    for name in UNITS {
        // 1023.95 would be rounded to 1024.0.
        if value < 1023.95 && !unit.is_empty() {
            break;
        }
        value /= 1024.0;
        unit = name;
    }
    format!("{value:.1} {unit}")
}

/// A number with its noun: `1 file`, `2 files`.
pub fn count<N: std::fmt::Display + PartialEq + From<u8>>(number: N, thing: &str) -> String {
    let s = if number == N::from(1) { "" } else { "s" };
    format!("{number} {thing}{s}")
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("orders-0: write failed")]
    struct Failed(#[source] io::Error);

    #[test]
    fn sizes_have_one_decimal_of_the_largest_fitting_unit() {
        let shown = [0, 1023, 1024, 1536, (1 << 20) - 1, 1 << 20, 5 << 40, u64::MAX].map(size);
        let wanted =
            ["0 B", "1023 B", "1.0 KiB", "1.5 KiB", "1.0 MiB", "1.0 MiB", "5.0 TiB", "16.0 EiB"];
        assert_eq!(shown, wanted);
    }

    #[test]
    fn error_text_includes_the_causes() {
        let error = Failed(io::Error::from_raw_os_error(28));
        let told = with_causes(&error);
        assert_eq!(told, "orders-0: write failed: No space left on device (os error 28)");
    }

    #[test]
    fn quoted_path_is_one_word_for_a_shell() {
        for (path, word) in [
            ("/data/orders-0", "/data/orders-0"),
            ("my data/orders-0", "'my data/orders-0'"),
            ("it's", r"'it'\''s'"),
            ("", "."),
        ] {
            assert_eq!(quoted(Path::new(path)), word);
        }
    }
}
