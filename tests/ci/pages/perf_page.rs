//! The pages of `klog perf-test --html` in a browser.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use harness::server::fresh;

/// Possible names of an installed Chromium. `tests/run` installs one.
const BROWSERS: [&str; 5] =
    ["chromium", "chromium-headless-shell", "chromium-browser", "google-chrome", "chrome"];

fn browser() -> PathBuf {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders: Vec<PathBuf> = std::env::split_paths(&path).collect();
    let all = BROWSERS.iter().flat_map(|name| folders.iter().map(move |dir| dir.join(name)));
    all.into_iter().find(|file| file.exists()).expect("tests/run installs a Chromium")
}

/// Opens the page in a window of this width with a colour scheme, and returns the result of
/// `measure_page.js`.
fn measure(page: &Path, width: u32, dark: bool) -> Value {
    let text = std::fs::read_to_string(page).expect("the page is there");
    let (text, measured) = (text.as_str(), page.with_extension("measured.html"));
    let script = format!("<script>{}</script></body>", include_str!("measure_page.js"));
    std::fs::write(&measured, text.replace("</body>", &script)).expect("it can be written");
    let profile = tempfile::tempdir().expect("a folder");
    let output = Command::new(browser())
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--dump-dom"])
        .arg(format!("--user-data-dir={}", profile.path().display()))
        .arg(format!("--window-size={width},1400"))
        .arg(format!("--blink-settings=preferredColorScheme={}", u8::from(!dark)))
        .arg(format!("file://{}", measured.display()))
        .output()
        .expect("the browser starts");
    let dom = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    let json =
        dom.split("<pre id=\"measured\">").nth(1).and_then(|rest| rest.split("</pre>").next());
    let json = json.unwrap_or_else(|| panic!("the browser shows nothing:\n{dom}\n{errors}"));
    let json = json.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
    serde_json::from_str(&json).unwrap_or_else(|error| panic!("{error}: {json}"))
}

/// Checks the page in several widths and both colour schemes: no text is cut off, covered or too
/// faint, and the page loads no external content.
fn assert_readable(page: &Path, charts: usize) {
    let mut backgrounds = Vec::new();
    for dark in [false, true] {
        for width in [500, 800, 1280] {
            let result = measure(page, width, dark);
            let how = format!("{width} wide, dark: {dark}: {result:#}");
            assert_eq!((&result["width"], &result["dark"]), (&json!(width), &json!(dark)), "{how}");
            assert!(result["tooWide"].as_i64().is_some_and(|pixels| pixels <= 0), "{how}");
            assert_eq!((&result["fetched"], &result["faint"]), (&json!([]), &json!([])), "{how}");
            let drawn = result["charts"].as_array().expect("a list");
            assert_eq!(drawn.len(), charts, "{how}");
            for chart in drawn {
                assert!(
                    chart["drawn"].as_u64() > Some(0) && chart["texts"].as_u64() > Some(3),
                    "{how}"
                );
                for wrong in ["outside", "overlapping"] {
                    assert_eq!(chart[wrong], json!([]), "{how}");
                }
                assert_eq!(chart["linesOutside"], 0, "{how}");
            }
            backgrounds.push(result["background"].clone());
        }
    }
    assert_ne!(backgrounds.first(), backgrounds.last(), "the page ignores the colour scheme");
}

#[test]
fn page_of_a_run_is_readable_in_every_window() {
    let (server, data) = fresh();
    let page = data.path().join("page.html");
    let load = ["end-to-end", "--topic", "t", "--partitions", "1", "--rate", "1000"];
    let path = page.to_str().expect("a path");
    server.perf_test(&[&load[..], &["--duration", "3s", "--html", path]].concat());
    assert_readable(&page, 3);
}

#[test]
fn page_of_a_comparison_is_readable_in_every_window() {
    let (server, data) = fresh();
    let page = data.path().join("page.html");
    let path = page.to_str().expect("a path");
    let brokers = ["--a", &server.address, "--b", &server.address];
    let runs = ["--duration", "300ms", "--warmup", "0s", "--html", path];
    let args = [&["perf-test", "compare"], &brokers[..], &runs, &["--case", "produce-10k"]];
    server.output_of(args.concat());
    assert_readable(&page, 3);
}
