//! Keeps the answers of Apache Kafka in `tests/ci/recordings/`, so that a test compares klog with
//! them and starts no JVM. A campaign asks Kafka again, and `KLOG_BLESS=1` writes the files.
//!
//! A question is `SUBJECT` or `SUBJECT, CASE`. A file has a paragraph for each subject, in which
//! cases with the same answer share a line:
//!
//! ```text
//! Heartbeat v4
//!   no leader | named twice
//!     {"error_code":25}
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::{env, fs, thread};

use crate::{checkout, peers, seed};

/// Questions with their answers: one line each, without ports, paths, random ids or times.
pub type Answers = Vec<(String, String)>;

type ByQuestion = BTreeMap<String, String>;

const NO_CASE: &str = "-";

/// Asserts that klog's answers equal those of the recording `name`.
pub fn assert_same_as_kafka(name: &str, klogs: Answers, ask_kafka: impl FnOnce() -> Answers) {
    let (klogs, kafkas) = (by_question(klogs), kafkas_answers(name, ask_kafka));
    let unrecorded = klogs.keys().find(|question| !kafkas.contains_key(*question));
    if let Some(question) = unrecorded {
        panic!("{question:?} has no recorded answer; {}", hint());
    }
    let different = differences("klog", &klogs, &kafkas);
    assert!(different.is_empty(), "{different}after a change of the questions, {}", hint());
}

/// The recording `name`. Only a campaign and `KLOG_BLESS=1` call `ask_kafka`.
pub fn kafkas_answers(name: &str, ask_kafka: impl FnOnce() -> Answers) -> ByQuestion {
    let folder = checkout::root().join("tests/ci/recordings");
    let path = folder.join(format!("{name}-{}.txt", peers::KAFKA));
    if env::var_os("KLOG_BLESS").is_some() {
        let answers = by_question(ask_kafka());
        fs::write(&path, to_text(&answers)).expect("the recording can be written");
        return answers;
    }
    let text = fs::read_to_string(&path)
        .unwrap_or_else(|error| panic!("cannot read {}: {error}; {}", path.display(), hint()));
    let recorded = parse(&text);
    if seed::is_long() {
        let different = differences("Kafka", &by_question(ask_kafka()), &recorded);
        assert!(different.is_empty(), "{different}the recording is out of date; {}", hint());
    }
    recorded
}

fn hint() -> String {
    let thread = thread::current();
    let test = thread.name().unwrap_or_default();
    format!("record Kafka's answers with: KLOG_BLESS=1 tests/run --ci --test ci {test}")
}

fn by_question(answers: Answers) -> ByQuestion {
    let mut all = ByQuestion::new();
    for (question, answer) in answers {
        let is_plain = !question.contains(['|', '\n']) && !answer.contains('\n');
        assert!(is_plain, "a recording cannot hold {question:?} with {answer:?}");
        assert!(!all.contains_key(&question), "two questions are called {question:?}");
        all.insert(question, answer.trim().to_owned());
    }
    all
}

fn differences(broker: &str, answers: &ByQuestion, recorded: &ByQuestion) -> String {
    let mut text = String::new();
    for question in answers.keys().chain(recorded.keys()).collect::<BTreeSet<_>>() {
        let [given, wanted] =
            [answers, recorded].map(|side| side.get(question).map_or("not asked", String::as_str));
        if given != wanted {
            writeln!(text, "{question}\n  {broker}: {given}\n  recorded: {wanted}").unwrap();
        }
    }
    text
}

fn to_text(answers: &ByQuestion) -> String {
    let mut subjects: BTreeMap<&str, BTreeMap<&str, Vec<&str>>> = BTreeMap::new();
    for (question, answer) in answers {
        let (subject, case) = question.split_once(", ").unwrap_or((question, NO_CASE));
        subjects.entry(subject).or_default().entry(answer).or_default().push(case);
    }
    let mut text = String::new();
    for (subject, answers) in subjects {
        writeln!(text, "{subject}").unwrap();
        for (answer, cases) in answers {
            if cases != [NO_CASE] {
                writeln!(text, "  {}", cases.join(" | ")).unwrap();
            }
            writeln!(text, "    {answer}").unwrap();
        }
    }
    text
}

fn parse(text: &str) -> ByQuestion {
    let mut answers = ByQuestion::new();
    let mut subject = "";
    let mut cases = None;
    for line in text.lines() {
        if let Some(answer) = line.strip_prefix("    ") {
            for case in cases.take().unwrap_or(NO_CASE).split(" | ") {
                let question =
                    if case == NO_CASE { subject.to_owned() } else { format!("{subject}, {case}") };
                answers.insert(question, answer.to_owned());
            }
        } else if let Some(listed) = line.strip_prefix("  ") {
            cases = Some(listed);
        } else {
            subject = line;
        }
    }
    answers
}

#[test]
fn recording_lists_each_answer_of_a_subject_once() {
    let answers = [("A, x", "1"), ("A, y, z", "1"), ("A", "2"), ("B", "3"), ("B, x", "3")];
    let answers = by_question(answers.map(|(one, two)| (one.to_owned(), two.to_owned())).to_vec());
    let text = to_text(&answers);
    assert_eq!(text, "A\n  x | y, z\n    1\n    2\nB\n  - | x\n    3\n");
    assert_eq!(parse(&text), answers);
}
