use std::io::Write as _;
use std::os::fd::OwnedFd;

use super::*;

/// An input that reads from the returned socket.
fn piped(delimiter: &'static str, limit: usize) -> (UnixStream, Input) {
    let (ours, theirs) = UnixStream::pair().expect("a pair of sockets");
    let delimiter = Bytes::from_static(delimiter.as_bytes());
    let framing = Framing::Delimited { delimiter, is_text: true, lone_cr: LoneCr::Data };
    let files = std::iter::once(Ok(File::from(OwnedFd::from(theirs))));
    (ours, Input::of_files(Box::new(files), framing, limit).expect("a thread"))
}

/// Feeds `pieces` to an input one by one, and returns its blocks, and its errors in brackets.
async fn read(pieces: &[&[u8]], delimiter: &'static str, limit: usize) -> Vec<String> {
    let (mut ours, mut input) = piped(delimiter, limit);
    let pieces: Vec<Vec<u8>> = pieces.iter().map(|p| p.to_vec()).collect();
    let writer = std::thread::spawn(move || pieces.iter().all(|it| ours.write_all(it).is_ok()));
    let mut found = Vec::new();
    while let Some(block) = input.next().await {
        found.push(match block {
            Ok(block) => String::from_utf8_lossy(&block.bytes).into_owned(),
            Err(error) => format!("[{error}]"),
        });
    }
    writer.join().expect("the writer is done");
    found.retain(|text| !text.is_empty());
    found
}

#[tokio::test]
async fn blocks_hold_complete_records_in_order() {
    let line = "x".repeat(1000) + "\n";
    let all = line.repeat(2000) + "no end";
    let blocks = read(&[all.as_bytes()], "\n", 1 << 20).await;
    assert_eq!(blocks.concat(), all);
    assert!(blocks.iter().all(|text| text.ends_with('\n') || text.ends_with("no end")));
}

#[tokio::test]
async fn delimiter_may_be_split_between_two_reads() {
    for split in 1..6 {
        let text = b"ab\r\ncd\r\n";
        let blocks = read(&[&text[..split], &text[split..]], "\r\n", 100).await;
        assert_eq!(blocks.concat(), "ab\r\ncd\r\n");
        assert!(blocks.iter().all(|text| text.ends_with("\r\n")));
    }
}

#[tokio::test]
async fn long_line_becomes_one_error_in_its_place() {
    let long = "y".repeat(900_000);
    let blocks = read(&[b"one\ntwo\n", long.as_bytes(), b"\nthree\n"], "\n", 1000).await;
    assert_eq!(blocks.concat(), "one\ntwo\n[the line is too long]three\n");
}

#[tokio::test]
async fn stopped_input_ends_after_the_last_complete_record() {
    let (mut ours, mut input) = piped("\n", 1000);
    ours.write_all(b"whole\nhalf").expect("the reader is there");
    let block = input.next().await.expect("a block").expect("no error");
    assert_eq!(&block.bytes[..], b"whole\n");
    input.stop.shutdown(std::net::Shutdown::Both).expect("it is open");
    assert!(input.next().await.is_none());
}

#[tokio::test]
async fn invalid_utf16_is_reported_after_the_valid_lines() {
    let text = b"\xff\xfea\0\n\0b\0\n\0\0\xd8c\0\n\0";
    let read = read(&[text], "\n", 1000).await.concat();
    assert!(read.starts_with("a\nb\n[has invalid bytes for UTF-16"), "{read}");
}
