//! Errors in the command line, and missing brokers.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::Stdio;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use harness::assert_speed;
use harness::checkout;
use harness::mirror::{command, klog_in};
use harness::server::{Server, fresh, klog_assert, refusing, stderr};

use super::terminal::Terminal;

/// The error of a command line that klog refuses.
fn refused(args: &[&str]) -> String {
    let assert = klog_assert(args).assert().code(2);
    assert!(assert.get_output().stdout.is_empty());
    stderr(&assert)
}

#[test]
fn typing_error_is_answered_with_the_nearest_name() {
    let said = refused(&["produce", "t", "--partitio", "1"]);
    assert!(said.starts_with("klog: unexpected argument '--partitio'"), "{said}");
    assert!(said.contains("hint: "), "{said}");
    assert!(said.contains("--partition"), "{said}");
    let said = refused(&["comsume", "t"]);
    assert!(said.contains("consume"), "{said}");
}

#[test]
fn duration_without_unit_is_refused() {
    assert!(
        refused(&["produce", "t", "--linger", "5"])
            .contains("it needs a unit, for example 5ms or 5s")
    );
    assert!(refused(&["topics", "list", "--timeout", "30"]).contains("30s"));
}

#[test]
fn missing_arguments_print_the_help() {
    let assert = klog_assert::<&str>([]).assert().code(2);
    assert!(stderr(&assert).contains("Usage: klog"));
}

#[test]
fn refused_property_is_explained() {
    let said = refused(&["topics", "list", "-X", "request.timeout=5"]);
    assert!(said.contains("request.timeout.ms"), "{said}");
    let said = refused(&["topics", "list", "-X", "sasl.mechanism=GSSAPI"]);
    assert!(said.contains("security.protocol"), "{said}");
    let said = refused(&["produce", "t", "-X", "lingerms=5", "-X", "acks=7"]);
    assert!(said.contains("linger.ms") && said.contains("acks"), "both are named: {said}");
}

#[test]
fn host_alone_means_port_9092() {
    let home = tempfile::tempdir().expect("a folder");
    klog_in(home.path(), "profiles create lab -b localhost,[::1]", "").output();
    let shown = klog_in(home.path(), "profiles show lab", "").text();
    assert!(shown.contains("localhost:9092,[::1]:9092"), "{shown}");
    assert!(refused(&["topics", "list", "-b", "9093"]).contains("localhost:9093"));
}

#[test]
fn invalid_topic_name_is_refused() {
    let said = refused(&["produce", "sp ace"]);
    assert!(said.contains("a topic name has only"), "{said}");
}

#[test]
fn missing_broker_is_answered_with_the_start_command() {
    let (address, _held) = refusing();
    for args in [
        &["topics", "list", "-b", &address, "--timeout", "1s"][..],
        &["consume", "t", "-e", "-b", &address, "--timeout", "1s"],
        &["produce", "t", "-b", &address, "--timeout", "1s"],
    ] {
        let assert = klog_assert(args).write_stdin("a line\n").assert().code(1);
        let said = stderr(&assert);
        assert!(said.starts_with(&format!("klog: no broker answers at {address}")), "{said}");
        assert!(said.contains("hint: start a broker with `klog serve`"), "{said}");
    }
}

#[test]
fn script_hears_of_a_missing_broker_and_waits_for_it() {
    let (address, held) = refusing();
    let mut list = command(&format!("topics list -b {address}"));
    list.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut list = list.spawn().expect("klog runs");
    let mut lines = BufReader::new(list.stderr.take().expect("a pipe")).lines();
    let said: Vec<String> = lines.by_ref().take(2).map(|line| line.expect("text")).collect();
    assert!(said[0].contains("refused") && said[0].contains("retrying for 30s"), "{said:?}");
    assert!(said[1].starts_with("hint: start a broker with `klog serve`"), "{said:?}");
    drop(held);
    let data = tempfile::tempdir().expect("a folder");
    let _server = Server::start_at(data.path(), &address);
    assert!(list.wait().expect("it ends").success());
}

#[test]
fn person_with_redirected_output_waits_five_seconds() {
    let (address, _held) = refusing();
    let terminal = Terminal::open();
    for (line, wanted) in [
        ("topics list", "retrying for 5s"),
        ("perf-test produce --topic t", "retrying for 5s"),
        ("topics list --timeout 1m", "retrying for 60s"),
    ] {
        let mut klog = command(&format!("{line} -b {address}"));
        klog.stdin(terminal.stream()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut klog = klog.spawn().expect("klog runs");
        let first = BufReader::new(klog.stderr.take().expect("a pipe")).lines().next();
        klog.kill().and_then(|()| klog.wait()).expect("it ends");
        let first = first.expect("a line").expect("text");
        assert!(first.contains(wanted), "{line}: {first}");
    }
}

#[test]
fn option_overrides_the_servers_of_the_environment() {
    let (server, _data) = fresh();
    server.klog(["topics", "list"]).assert().success();
    let (address, _held) = refusing();
    server.klog(["topics", "list", "-b", &address, "--timeout", "1s"]).assert().code(1);
}

#[test]
fn missing_topic_is_answered_with_commands() {
    let (server, _data) = fresh();
    let said = stderr(&server.klog(["consume", "nope", "-e"]).assert().code(1));
    assert!(said.contains("klog: topic nope does not exist"), "{said}");
    assert!(said.contains("klog topics"), "{said}");
}

#[test]
fn link_named_after_a_command_runs_it() {
    use std::os::unix::fs::symlink;
    let (server, folder) = fresh();
    server.produce("t", "a line\n");
    let link = folder.path().join("klog-consume");
    symlink(checkout::binary(), &link).expect("a link can be made");
    let output = std::process::Command::new(&link)
        .args(["t", "-e", "-b", &server.address])
        .output()
        .expect("the link runs");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "a line\n");
}

#[test]
fn errors_in_a_pipe_are_coloured_on_demand() {
    let plain = refused(&["--nope"]);
    assert!(!plain.contains('\x1b'), "{plain:?}");
    let (address, _held) = refusing();
    let coloured =
        klog_assert(["topics", "list", "-b", &address, "--timeout", "1s", "--color", "always"])
            .assert()
            .code(1);
    assert!(stderr(&coloured).contains('\x1b'));
}

#[test]
fn invalid_pattern_is_reported_in_one_line() {
    for args in [
        &["consume", "a[", "-r"][..],
        &["consume", "t", "--value-regex", "a["],
        &["topics", "list", "a["],
    ] {
        let said = refused(args);
        let first = said.lines().next().expect("a line");
        assert!(first.contains("not a regular expression: unclosed character class"), "{said}");
        assert!(!said.contains("error:"), "{said}");
    }
}

/// Passes every connection to `work`, and returns the address.
fn listening(work: impl Fn(TcpStream) + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("a bound socket has an address").to_string();
    thread::spawn(move || listener.incoming().flatten().for_each(work));
    address
}

#[test]
fn port_of_another_protocol_is_recognised() {
    let answers: [(&[u8], &str, &str); 3] = [
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "it answers in HTTP", "use the listener of a broker"),
        (&[0x15, 3, 3, 0, 2, 2, 70], "it answers in TLS", "security.protocol=SSL"),
        (b"SSH-2.0-OpenSSH_9.6\r\n", "it answers in SSH", "use the listener of a broker"),
    ];
    for (answer, cause, hint) in answers {
        let address = listening(move |mut stream| {
            // Closing a connection with unread bytes would reset it.
            drop(stream.read(&mut [0; 1024]));
            drop(stream.write_all(answer));
        });
        let begun = Instant::now();
        let said = stderr(&klog_assert(["topics", "list", "-b", &address]).assert().code(1));
        assert!(said.contains(cause) && said.contains(hint), "{said}");
        assert!(begun.elapsed() < Duration::from_secs(20), "klog retried in vain");
    }
}

#[test]
fn silent_port_is_not_reported_as_closed() {
    let held = Mutex::new(Vec::new());
    let address =
        listening(move |stream| held.lock().unwrap_or_else(PoisonError::into_inner).push(stream));
    let setup = "socket.connection.setup.timeout.ms=500";
    let args = ["topics", "list", "-b", &address, "--timeout", "1s", "-X", setup];
    let said = stderr(&klog_assert(args).assert().code(1));
    assert!(said.contains("accepted the connection, but did not answer within 500ms"), "{said}");
}

#[test]
fn invalid_server_of_the_environment_is_located() {
    for wrong in ["", "9092"] {
        let mut command = klog_assert(["topics", "list"]);
        let said = stderr(&command.env("KLOG_BOOTSTRAP_SERVERS", wrong).assert().code(2));
        assert!(said.contains("localhost:9092"), "{said}");
        assert!(said.contains("comes from KLOG_BOOTSTRAP_SERVERS"), "{said}");
    }
    let mut command = klog_assert(["topics", "list", "-b", "other:"]);
    let said = stderr(&command.env("KLOG_BOOTSTRAP_SERVERS", "localhost:1").assert().code(2));
    assert!(!said.contains("comes from"), "{said}");
    // clap would show the option as required, because the environment sets it.
    let mut command = klog_assert(["groups", "delete"]);
    let said = stderr(&command.env("KLOG_BOOTSTRAP_SERVERS", "localhost:1").assert().code(2));
    assert!(said.contains("usage: klog groups delete <GROUP>..."), "{said}");
}

#[test]
fn option_without_effect_is_refused() {
    assert!(refused(&["produce", "t", "--input", "json", "-K", ":"]).contains("--input json"));
    assert!(refused(&["produce", "t", "--ignore-partition"]).contains("--input json"));
    assert!(refused(&["produce", "t", "--format", "json"]).contains("--print-offsets"));
}

#[test]
fn help_on_a_full_disk_fails() {
    let full = std::fs::File::options().write(true).open("/dev/full").expect("/dev/full is there");
    let output = harness::server::klog().arg("--help").stdout(full).output().expect("klog runs");
    assert_eq!(output.status.code(), Some(1));
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("cannot write to stdout") && said.contains("No space left"), "{said}");
}

#[test]
fn properties_file_of_all_clients_works_everywhere() {
    let (server, folder) = fresh();
    let path = folder.path().join("client.properties");
    let text = format!(
        "\u{feff}bootstrap.servers=PLAINTEXT://{},\r\nacks=all\r\nsession.timeout.ms=45000\r\n",
        server.address
    );
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &utf16] {
        std::fs::write(&path, bytes).expect("it can be written");
        let with_file = ["--command-config", path.to_str().expect("UTF-8")];
        for command in [&["produce", "t"][..], &["consume", "t", "-e"], &["topics", "list"]] {
            let args = command.iter().chain(&with_file);
            klog_assert(args).write_stdin("a line\n").assert().success();
        }
    }
}

#[test]
fn syntax_of_other_tools_is_answered_with_hints() {
    for (typed, hint) in [
        ("produce -t events", "`klog produce events`"),
        ("consume --topic=events -e", "`klog consume events -e`"),
        ("topics create --topic n --partitions 3", "`klog topics create n --partitions 3`"),
        ("groups reset --group g --topic t --to 0", "`klog groups reset g --topic t --to 0`"),
        ("-P -b a:1 -t logs -K:", "`klog produce logs -K: -b a:1`"),
        ("-C -t logs -o -5 -e", "`klog consume logs -o -5 -e`"),
        ("-G billing logs -e", "`klog consume logs -e -g billing`"),
        ("consume -t logs --password planted", "`klog consume logs --password"),
        ("groups reset g --topic t --to-offset -1", "--to earliest or --to latest"),
        ("topics list -X brokers=a:1", "-b a:1 names"),
        ("consume events --from-beginning", "-o earliest"),
        ("consume events -c 5", "-n 5"),
        ("topics describe --topic events", "`klog topics describe events`"),
        ("topics --create --topic events", "`klog topics create events`"),
        ("topics --list", "`klog topics list`"),
        ("topics consume events", "`klog consume TOPIC`"),
        ("groups --describe --group billing", "`klog groups describe billing`"),
        ("groups describe --all-groups", "`klog groups list --lag`"),
        ("perf-test produce load", "--topic load"),
        ("topics alter events -p 3", "--partitions 3"),
        ("-C -t events", "`klog consume events`"),
        ("-b localhost:9092", "`klog topics list -b localhost:9092`"),
        ("-b a:1 -C -t events", "`klog consume events -b a:1`"),
        ("consume -t events --brokers a:1", "`klog consume events -b a:1`"),
        ("topics --create --topic e --partitions 3", "`klog topics create e --partitions 3`"),
        ("serve -X num.partitions=3", "--set num.partitions=3"),
        ("serve --override ssl.key.password=planted", "--set KEY=VALUE"),
        ("serve --port 9093", "--listen 127.0.0.1:9093"),
        ("consume t --timeout-ms 1000", "--idle 1000ms"),
        ("consume t --property print.key=true", r"-K '\t'"),
        ("consume t --formatter-property print.offset=true", "--template"),
        ("produce t --property parse.key=true --property key.separator=:", "-K : splits"),
        ("consume t --print-keys", r"-K '\t'"),
        ("consume t -G billing", "-g billing"),
        ("consume t -J", "--format json"),
        ("consume t -o json", "--format json"),
        ("topics list --json", "--format json"),
        ("groups reset g --topic t --to-earliest", "--to earliest; klog commits at once"),
        ("groups reset g --topic t --to latest --execute", "klog commits at once"),
        ("groups reset g --topic t --shift-by 5", "--to +5"),
        ("dump-segment --files 0.log", "`klog dump-segment 0.log`"),
        ("acls create --allow-principal User:a --topic t", "--on topic:t"),
        ("start", "`klog serve`"),
        ("brokers", "`klog cluster`"),
        ("version", "`klog --version`"),
        ("get topics", "`klog topics list`"),
        ("describe topic orders", "`klog topics describe orders`"),
        ("create topic t --password planted", "`klog topics create t"),
        ("group seek g", "`klog groups reset"),
    ] {
        let said = refused(&typed.split(' ').collect::<Vec<_>>());
        assert!(said.contains(hint), "{typed}: {said}");
        assert!(!said.contains("did you mean") && !said.contains("planted"), "{typed}: {said}");
    }
}

#[test]
fn word_that_only_looks_alike_gets_no_suggestion() {
    for (typed, alike) in [
        ("transfer", "transactions"),
        ("consume t --print-size", "--partition"),
        ("dump-segment . --tiers", "--times"),
        ("serve --json", "--format"),
    ] {
        let said = refused(&typed.split(' ').collect::<Vec<_>>());
        assert!(!said.contains(alike) && said.contains("hint: --help"), "{typed}: {said}");
    }
}

#[test]
fn singular_names_of_commands_are_hidden_aliases() {
    let (server, _data) = fresh();
    server.output_of(["topic", "create", "orders"]);
    assert!(server.output_of(["topic", "list"]).contains("orders"));
    server.output_of(["group", "list"]);
    assert_eq!(server.output_of(["help", "acl"]), server.output_of(["acls", "--help"]));
    assert!(!server.output_of(["help"]).contains("alias"));
}

#[test]
fn help_explains_commands_and_subcommands() {
    let help = |line: &str| {
        let output = klog_assert(line.split(' ')).assert().success().get_output().stdout.clone();
        String::from_utf8(output).expect("it is UTF-8")
    };
    assert_eq!(help("help topics create"), help("topics create --help"));
    assert!(help("help").contains("simulate") && !help("--help").contains("simulate"));
    assert!(refused(&["help", "topics", "nope"]).contains("create, clone"));
}

#[test]
fn completion_lists_topics_and_never_waits_for_long() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "orders", "invoices"]);
    let complete = |line: &str| {
        let begun = Instant::now();
        let mut command = klog_assert([line]);
        let assert = command.env("KLOG_COMPLETE", "bash").assert().success();
        assert_speed!(begun.elapsed() < Duration::from_secs(10), "{line}");
        assert_eq!(stderr(&assert), "");
        String::from_utf8(assert.get_output().stdout.clone()).expect("it is UTF-8")
    };
    let with_broker = |line: &str| complete(&format!("klog -b {} {line}", server.address));
    assert_eq!(with_broker("topics describe "), "invoices\norders\n");
    assert_eq!(with_broker("consume or"), "orders\n");
    assert_eq!(with_broker("topics create or"), "");
    let (address, _held) = refusing();
    assert_eq!(complete(&format!("klog topics describe -b {address} or")), "");
}
