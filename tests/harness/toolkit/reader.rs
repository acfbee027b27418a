//! A reader of the manual, who types the `sh` blocks of a page into bash on a terminal.
//!
//! A command must succeed, or end with the comment `# exits with N`. Each line of a `text` block must
//! be on the screen after the commands before it; `…` matches anything.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use regex::Regex;
use tempfile::TempDir;

use super::screen::Screen;
use crate::checkout;

/// Each prompt has its number, and the exit code of the last command.
const PROMPTS: &str = "set -o pipefail; PS1='<$((++n)):$?> ' PS2='<$((++n)):0> '";
const CLEAR: &str = r"printf '\e[H\e[2J'";

pub struct Reader {
    screen: Screen,
    typed_lines: usize,
    _home: TempDir,
}

impl Reader {
    /// Opens a shell with klog on its `PATH`, in a folder that has only README.md. `place` may
    /// wrap the shell's command.
    pub fn new(place: impl FnOnce(Command) -> Command) -> Reader {
        let home = tempfile::tempdir().expect("a folder");
        let folder = home.path().display();
        fs::copy(checkout::root().join("README.md"), home.path().join("README.md"))
            .expect("a copy");
        fs::create_dir(home.path().join(".bin")).expect("a folder");
        symlink(checkout::binary(), home.path().join(".bin/klog")).expect("a link");
        let path = std::env::var("PATH").expect("there is a PATH");
        let mut bash = Command::new("env");
        bash.args(["-i", &format!("--chdir={folder}"), &format!("PATH={folder}/.bin:{path}")]);
        bash.args([&format!("HOME={folder}"), "TERM=xterm-256color", "LANG=C.UTF-8", "HISTFILE="]);
        bash.args(["bash", "--norc", "--noediting", "-i"]);
        let screen = Screen::start(&place(bash), 120, 100);
        let mut reader = Reader { screen, typed_lines: 0, _home: home };
        reader.type_line(PROMPTS);
        reader
    }

    /// Types a line, waits for the next prompt, and checks the exit code.
    pub fn type_line(&mut self, line: &str) {
        self.screen.press(&format!("{line}\n"));
        self.typed_lines += 1;
        let prompt = Regex::new(&format!(r"<{}:(\d+)>", self.typed_lines)).expect("a pattern");
        self.screen.until(&format!("the end of {line}"), |lines| prompt.is_match(&lines.concat()));
        let seen = self.screen.lines();
        let wanted = line.split_once("# exits with ").map_or("0", |(_, code)| code);
        let code = prompt.captures(&seen.concat()).map(|found| found[1].to_owned());
        assert_eq!(code.as_deref(), Some(wanted), "{line}\n{}", seen.join("\n").trim_end());
    }

    /// Follows a page, and returns the number of blocks that it has typed. `pause` runs before each
    /// line.
    pub fn follow(&mut self, page: &str, mut pause: impl FnMut(&str)) -> usize {
        let mut typed_blocks = 0;
        for block in page.split("```").skip(1).step_by(2) {
            match block.split_once('\n').expect("a block has lines") {
                ("text", shown) => shown.lines().for_each(|line| self.assert_sees(line)),
                ("sh needs:build" | "rust", _) => {}
                (_, commands) => {
                    self.type_line(CLEAR);
                    for line in commands.lines() {
                        pause(line);
                        self.type_line(line);
                    }
                    typed_blocks += 1;
                }
            }
        }
        typed_blocks
    }

    /// Asserts that the screen has this line, with any number of spaces between its words.
    pub fn assert_sees(&self, shown: &str) {
        let words: Vec<String> = shown.split_whitespace().map(regex::escape).collect();
        let line = format!("(?m)^ *{} *$", words.join(" +").replace('…', ".*"));
        let seen = self.screen.text();
        assert!(Regex::new(&line).expect("a pattern").is_match(&seen), "no {shown:?} in\n{seen}");
    }
}

impl Drop for Reader {
    /// The shell passes the signal on to its jobs.
    fn drop(&mut self) {
        self.screen.hang_up();
    }
}
