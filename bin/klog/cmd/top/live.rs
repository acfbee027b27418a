//! Owns the terminal: reads keys, takes samples, draws, and restores the terminal at any end.

use std::mem::ManuallyDrop;
use std::time::Duration;

use anyhow::Context as _;
use crossterm::event::{self, Event, KeyCode, KeyModifiers};
use klog_base::with_causes;
use klog_client::Client;
use klog_console::exit::{Ended, Kind};
use klog_console::output::Stdout;
use ratatui::DefaultTerminal;
use tokio::sync::mpsc::{self, Receiver, Sender};
use tokio::time::MissedTickBehavior;
use tokio_util::task::AbortOnDropHandle;

use super::List;
use super::details::{self, News};
use super::draw::Screen;
use super::figures::{Figures, Sample, Sampler};
use super::view::{Page, View};

/// The alternate screen in raw mode. ratatui's own drop would panic if the terminal is gone.
struct FullScreen(ManuallyDrop<DefaultTerminal>);

impl FullScreen {
    fn enter() -> std::io::Result<FullScreen> {
        let terminal = ratatui::try_init().inspect_err(|_| drop(ratatui::try_restore()))?;
        Ok(FullScreen(ManuallyDrop::new(terminal)))
    }
}

impl Drop for FullScreen {
    fn drop(&mut self) {
        // A terminal that is closed needs no restoring.
        let _ = ratatui::try_restore();
        let _ = self.0.show_cursor();
    }
}

/// The task that brings news for a page.
struct Feed {
    page: Page,
    news: Receiver<News>,
    _task: Option<AbortOnDropHandle<()>>,
}

impl Feed {
    fn start(page: &Page, client: &Client, figures: &Figures, interval: Duration) -> Feed {
        let ((sender, news), client) = (mpsc::channel(1), client.clone());
        let task = match page {
            Page::List(_) | Page::Topic(_) => None,
            Page::Group(id) => {
                Some(tokio::spawn(details::follow_members(client, id.clone(), interval, sender)))
            }
            Page::Tail(topic, only) => figures.sample.survey.topic(topic).map(|topic| {
                let numbers = topic.partitions.iter().map(|it| it.partition);
                let numbers = numbers.filter(|at| only.is_none_or(|only| only == *at)).collect();
                tokio::spawn(details::follow_records(client, topic.name.clone(), numbers, sender))
            }),
        };
        Feed { page: page.clone(), news, _task: task.map(AbortOnDropHandle::new) }
    }
}

/// # Errors
/// If the first sample fails or the terminal does, and after Ctrl-C.
pub async fn run(sampler: Sampler, list: List, interval: Duration) -> anyhow::Result<()> {
    let first = Figures::new(sampler.sample().await?, None);
    let (sender, samples) = mpsc::channel(1);
    tokio::select! {
        done = show(first, samples, &sampler.client, list, interval) => done,
        () = keep_sampling(&sampler, interval, sender) => Ok(()),
    }
}

async fn keep_sampling(sampler: &Sampler, interval: Duration, to: Sender<anyhow::Result<Sample>>) {
    let mut ticks = tokio::time::interval_at(tokio::time::Instant::now() + interval, interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        if to.send(sampler.sample().await).await.is_err() {
            return;
        }
    }
}

async fn show(
    mut figures: Figures,
    mut samples: Receiver<anyhow::Result<Sample>>,
    client: &Client,
    list: List,
    interval: Duration,
) -> anyhow::Result<()> {
    let is_coloured = Stdout::is_coloured();
    let mut terminal = FullScreen::enter().context("cannot use the terminal")?;
    let mut events = read_events().context("cannot read the keyboard")?;
    let (mut view, mut failure) = (View::new(list), None::<String>);
    let mut feed = Feed::start(&view.cursor.page, client, &figures, interval);
    loop {
        let screen = Screen { figures: &figures, failure: failure.as_deref(), is_coloured };
        terminal.0.draw(|frame| screen.draw(frame, &mut view)).context("cannot draw")?;
        let mut pressed = None;
        tokio::select! {
            Some(sample) = samples.recv() => match sample {
                Ok(sample) => (figures, failure) = (Figures::new(sample, Some(&figures)), None),
                Err(error) => failure = Some(with_causes(&*error)),
            },
            Some(news) = feed.news.recv() => view.on_news(news),
            // A new size needs no more than the next drawing.
            event = events.recv() => {
                pressed = event.ok_or(Ended::Signal(Kind::HungUp))?.as_key_event();
            }
        }
        match pressed.map(|key| (key.modifiers.contains(KeyModifiers::CONTROL), key.code)) {
            // In raw mode the terminal sends no signal.
            Some((true, KeyCode::Char('c'))) => return Err(Ended::Signal(Kind::Interrupted).into()),
            Some((true, KeyCode::Char('l'))) => {
                let size = terminal.0.size()?;
                terminal.0.resize(size.into())?;
            }
            Some((false, key)) if !view.on_key(key) => return Ok(()),
            _ => {}
        }
        if feed.page != view.cursor.page {
            feed = Feed::start(&view.cursor.page, client, &figures, interval);
        }
    }
}

/// Reads the terminal in a thread of its own, which ends with the process or the terminal.
fn read_events() -> std::io::Result<Receiver<Event>> {
    let (sender, receiver) = mpsc::channel(64);
    std::thread::Builder::new().name("keyboard".into()).spawn(move || {
        while event::read().is_ok_and(|event| sender.blocking_send(event).is_ok()) {}
    })?;
    Ok(receiver)
}
