//! `klog doctor`, `apply` and `top` with a cluster of Apache Kafka, and `top` with a large node.

use std::time::{Duration, Instant};

use klog::client::{Admin, Client, CommittedOffset, TopicName};

use harness::assert_speed;
use harness::cluster::kafka_cluster::KafkaCluster;
use harness::process::Running;
use harness::server::fresh;
use harness::toolkit::screen::Screen;
use harness::toolkit::{User, cluster};

#[test]
fn toolkit_works_with_three_brokers_of_apache_kafka() {
    let mut kafka = KafkaCluster::start(1, 3, &[]);
    let user = User::at(&format!("{},{}", kafka.brokers[0].address, kafka.brokers[1].address));
    user.until_found(&[]);
    cluster::doctor_finds_faults_of_placement(&user);
    cluster::top_and_doctor_report_a_dead_broker(&user, || kafka.brokers[2].kill());
}

#[test]
fn top_keeps_up_with_10_000_partitions_and_1_000_groups() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    let topics = String::from_iter((0..1000).map(|at| format!("  t{at}: {{partitions: 10}}\n")));
    user.feed("apply --yes --timeout 2m", format!("topics:\n{topics}")).ok();
    klog::client::runtime().expect("a runtime").block_on(async {
        let admin = Admin::new(&Client::connect_to(&server.address).await.expect("it answers"));
        for at in 0..1000 {
            let topic = TopicName::new(&format!("t{at}")).expect("a name");
            let offsets = (0..10).map(|it| ((topic.clone(), it), CommittedOffset::at(0))).collect();
            admin.alter_group_offsets(&format!("g{at}"), &offsets).await.expect("it commits");
        }
    });
    let mut screen = Screen::start(&user.command("top groups"), 200, 50);
    screen.until_line(&["10000 partitions"]);
    screen.until_line(&["1/1000"]);
    // While a group has lag, each refresh adds a bar to its sparkline.
    user.feed("produce t7", "a\n").ok();
    let bars = |lines: &[String]| lines[3].matches('█').count();
    screen.until("the first bar", |lines| bars(lines) >= 1);
    let (begun, before) = (Instant::now(), cpu_time(screen.pid()));
    screen.until("20 more bars", |lines| bars(lines) >= 21);
    let refresh = begun.elapsed() / 20;
    let share = (cpu_time(screen.pid()) - before).as_secs_f64() / begun.elapsed().as_secs_f64();
    println!("a refresh every {refresh:.2?}, at {:.1} % of a core", share * 100.0);
    assert_speed!(refresh < Duration::from_millis(1050), "a refresh every {refresh:?}");
    // The promise is for a release. Without optimisation, decoding takes several times as long.
    let limit = if harness::checkout::is_full_build() { 0.1 } else { 0.25 };
    assert_speed!(share <= limit, "{share} of a core");
}

/// With `KLOG_BLESS=1`, this makes the picture in README.
#[test]
fn picture_of_top_shows_topics_under_load() {
    let (server, _data) = fresh();
    let user = User::at(&server.address);
    let topics = [("clicks", 12, 900), ("orders", 6, 120), ("payments", 6, 40), ("audit", 1, 5)];
    let _writers = topics.map(|(topic, partitions, rate)| {
        user.run(&format!("topics create {topic} -p {partitions}")).ok();
        let load = format!("--topic {topic} --rate {rate} --record-size 200 --duration 5m");
        Running::start(&mut user.command(&format!("perf-test produce {load}")), b"")
    });
    let mut screen = Screen::start(&user.command("top"), 100, 10);
    let bars = |line: &String| line.chars().filter(|c| ('▁'..='█').contains(c)).count();
    screen.until("all have a trend", |lines| lines[3..7].iter().all(|it| bars(it) >= 9));
    let rows = screen.lines().into_iter().enumerate().map(|(at, line)| {
        let text = line.replace('&', "&amp;").replace('<', "&lt;");
        format!("<text x='10' y='{}' xml:space='preserve'>{text}</text>\n", 22 + 18 * at)
    });
    let picture = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='810' height='196' font-family='monospace' \
         font-size='13' fill='#dddddd'>\n<rect width='810' height='196' rx='6' fill='#1e1e1e'/>\n{}</svg>\n",
        String::from_iter(rows)
    );
    if std::env::var_os("KLOG_BLESS").is_some() {
        std::fs::write(harness::checkout::root().join("docs/top.svg"), picture).unwrap();
    }
}

fn cpu_time(pid: u32) -> Duration {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).expect("the process lives");
    let (_, fields) = stat.rsplit_once(')').expect("its name is in brackets");
    // utime and stime
    let ticks = fields.split_whitespace().skip(11).take(2).flat_map(str::parse::<u64>).sum::<u64>();
    Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second())
}
