//! Gives the tasks of all processes their turns.
//!
//! Each turn is one poll, on a stack of its own, so that the task can block in the middle of it.
//! The next task is drawn from the set of the ready ones. The order of the wake-ups, which tokio
//! leaves to chance, has no effect.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::ptr::NonNull;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use corosensei::stack::DefaultStack;
use corosensei::{Coroutine, CoroutineResult, Yielder};
use klog_os::host::Place;
use parking_lot::Mutex;

use super::{Process, between, fail, note, now_ms, this_run};
use crate::panics::take_panic;

/// As much as a thread of tokio has.
const STACK_BYTES: usize = 2 << 20;
/// So many turns without a pause are a loop that would take a whole processor.
const MAX_TURNS_AT_ONCE: u64 = 300_000;

pub(super) type TaskId = u64;
type LocalFuture = Pin<Box<dyn Future<Output = ()>>>;
/// A poll. It returns the future unless the task has ended.
type Turn = Coroutine<Resume, (), Option<LocalFuture>, DefaultStack>;

#[derive(PartialEq, Eq)]
enum Resume {
    GoOn,
    ShowStack,
}

/// Starts a task in the calling process.
pub(crate) fn spawn(task: impl Future<Output = ()> + 'static) {
    let scheduler = &this_run().scheduler;
    scheduler.spawn(&scheduler.current().process, Box::pin(task), Place::Anywhere);
}

pub(super) struct Task {
    id: TaskId,
    pub process: Rc<Process>,
    place: Place,
    waker: Waker,
    /// `None` during a turn.
    future: Cell<Option<LocalFuture>>,
    /// The turn in which the task blocks.
    blocked: RefCell<Option<Turn>>,
    yielder: Cell<Option<NonNull<Yielder<Resume, ()>>>>,
    /// The task runs work that leaves its loop to the others.
    pub is_aside: Cell<bool>,
    /// The task only drops its future, because its process has ended.
    is_dropping: Cell<bool>,
}

/// The payload that unwinds the stack of a task whose process has ended.
pub(super) struct ProcessEnded;

#[derive(Default)]
struct Ready {
    tasks: BTreeSet<TaskId>,
    scheduler: Option<Waker>,
}

struct TaskWaker {
    id: TaskId,
    ready: Arc<Mutex<Ready>>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let mut ready = self.ready.lock();
        ready.tasks.insert(self.id);
        if let Some(scheduler) = ready.scheduler.take() {
            scheduler.wake();
        }
    }
}

#[derive(Default)]
pub(super) struct Scheduler {
    tasks: RefCell<BTreeMap<TaskId, Rc<Task>>>,
    ready: Arc<Mutex<Ready>>,
    /// The tasks of ended processes. They go before all others.
    doomed: RefCell<BTreeSet<TaskId>>,
    current: RefCell<Option<Rc<Task>>>,
    /// Whether the current turn has only found a lock still taken.
    is_futile: Cell<bool>,
    stacks: RefCell<Vec<DefaultStack>>,
    last_id: Cell<u64>,
}

impl Scheduler {
    pub(super) fn new_id(&self) -> u64 {
        self.last_id.set(self.last_id.get() + 1);
        self.last_id.get()
    }

    /// The task whose turn it is.
    pub(super) fn current(&self) -> Rc<Task> {
        self.current.borrow().clone().expect("a task has its turn")
    }

    pub(super) fn current_process(&self) -> Option<Rc<Process>> {
        self.current.borrow().as_ref().map(|task| task.process.clone())
    }

    pub(super) fn spawn(&self, process: &Rc<Process>, future: LocalFuture, place: Place) {
        let id = self.new_id();
        let task = Task {
            id,
            process: process.clone(),
            place,
            waker: Waker::from(Arc::new(TaskWaker { id, ready: self.ready.clone() })),
            future: Cell::new(Some(future)),
            blocked: RefCell::default(),
            yielder: Cell::new(None),
            is_aside: Cell::new(false),
            is_dropping: Cell::new(false),
        };
        task.waker.wake_by_ref();
        if process.has_ended() {
            self.doomed.borrow_mut().insert(id);
        }
        self.tasks.borrow_mut().insert(id, Rc::new(task));
    }

    /// Only for a task that has its turn: the scheduler looks at the ready tasks afterwards.
    pub(super) fn wake_all(&self, tasks: Vec<TaskId>) {
        if !tasks.is_empty() {
            self.ready.lock().tasks.extend(tasks);
        }
    }

    pub(super) fn doom(&self, process: u64) {
        let tasks = self.tasks.borrow();
        let own = tasks.values().filter(|task| task.process.id == process);
        self.doomed.borrow_mut().extend(own.map(|task| task.id));
    }

    /// Gives turns until `is_over`. Between two turns, tokio runs its timers and stand-ins.
    pub(super) async fn until(&self, is_over: impl Fn() -> bool) {
        let mut moment = 0;
        let mut turns = 0;
        let give_turn = poll_fn(|context| {
            if is_over() {
                return Poll::Ready(());
            }
            let Some(id) = self.draw(context.waker()) else { return Poll::Pending };
            context.waker().wake_by_ref();
            let Some(task) = self.tasks.borrow().get(&id).cloned() else { return Poll::Pending };
            let now = now_ms();
            turns = if now == moment { turns + 1 } else { 0 };
            moment = now;
            if turns > MAX_TURNS_AT_ONCE {
                let name = &task.process.machine.name;
                fail(
                    "NoBusyLoop",
                    format!("a task of {name} runs again and again without a pause"),
                );
            }
            self.offer_turn(&task);
            self.bury();
            Poll::Pending
        });
        tokio::task::unconstrained(give_turn).await;
    }

    fn draw(&self, scheduler: &Waker) -> Option<TaskId> {
        let mut ready = self.ready.lock();
        let id = match ready.tasks.len() {
            0 => {
                ready.scheduler = Some(scheduler.clone());
                return None;
            }
            1 => *ready.tasks.first()?,
            count => *ready.tasks.iter().nth(between(0, count as u64 - 1) as usize)?,
        };
        ready.tasks.take(&id)
    }

    fn offer_turn(&self, task: &Rc<Task>) {
        let process = &task.process;
        // A task that has blocked has a thread of its own, until its poll ends.
        let needs_loop = task.place == Place::Loop && task.blocked.borrow().is_none();
        if process.is_paused.get() || needs_loop && process.loop_holder.get().is_some() {
            return process.held.borrow_mut().push(task.id);
        }
        this_run().journal.digest(task.id);
        let has_loop = needs_loop || process.loop_holder.get() == Some(task.id);
        let keeps_loop = self.take_turn(task) && !task.is_aside.get();
        if has_loop {
            process.loop_holder.set(keeps_loop.then_some(task.id));
            if !keeps_loop {
                self.wake_all(process.held.take());
            }
        }
    }

    /// Returns whether the task has blocked.
    fn take_turn(&self, task: &Rc<Task>) -> bool {
        let blocked = task.blocked.take();
        let was_blocked = blocked.is_some();
        let mut turn = blocked.unwrap_or_else(|| self.new_turn(task));
        let was_alive = !task.process.has_ended();
        self.is_futile.set(false);
        self.current.replace(Some(task.clone()));
        let result = turn.resume(Resume::GoOn);
        self.current.take();
        // Only a task that has blocked can hold a lock between two turns.
        if was_blocked && !self.is_futile.get() {
            self.wake_all(task.process.lock_waiters.take());
        }
        if let Some(panic) = take_panic().filter(|_| was_alive) {
            this_run().journal.panicked(panic);
        }
        let CoroutineResult::Return(future) = result else {
            task.blocked.replace(Some(turn));
            return true;
        };
        self.stacks.borrow_mut().push(turn.into_stack());
        match future {
            // The wait has used up the wake-ups that were meant for the rest of the future.
            Some(_) if was_blocked => task.waker.wake_by_ref(),
            Some(_) => {}
            None => drop(self.tasks.borrow_mut().remove(&task.id)),
        }
        task.future.set(future);
        false
    }

    fn new_turn(&self, task: &Rc<Task>) -> Turn {
        let stack = self.stacks.borrow_mut().pop();
        let stack =
            stack.unwrap_or_else(|| DefaultStack::new(STACK_BYTES).expect("memory is free"));
        let task = task.clone();
        Coroutine::with_stack(stack, move |yielder, _| {
            task.yielder.set(Some(NonNull::from(yielder)));
            let poll = || {
                let mut future = task.future.take()?;
                task.is_dropping.set(task.process.has_ended());
                let mut context = Context::from_waker(&task.waker);
                let goes_on =
                    !task.is_dropping.get() && future.as_mut().poll(&mut context).is_pending();
                goes_on.then_some(future)
            };
            catch_unwind(AssertUnwindSafe(poll)).ok().flatten()
        })
    }

    /// Unwinds and drops the tasks of ended processes. They may still wait for each other's locks.
    fn bury(&self) {
        for _ in 0..1000 {
            if self.doomed.borrow().is_empty() {
                return;
            }
            for id in self.doomed.take() {
                let Some(task) = self.tasks.borrow().get(&id).cloned() else { continue };
                self.take_turn(&task);
                self.doomed.borrow_mut().insert(id);
            }
        }
        // A stack that waits for a lock cannot be unwound safely.
        for id in self.doomed.take() {
            std::mem::forget(self.tasks.borrow_mut().remove(&id));
        }
        fail("NoDeadlock", "threads of a process wait for each other's locks".into());
    }

    /// Writes the stacks of the blocked tasks to the trace.
    pub(super) fn show_blocked(&self) {
        for task in self.tasks.borrow().values() {
            let Some(mut turn) = task.blocked.take() else { continue };
            self.current.replace(Some(task.clone()));
            turn.resume(Resume::ShowStack);
            self.current.take();
            task.blocked.replace(Some(turn));
        }
    }

    pub(super) fn end_all(&self) {
        let processes = Vec::from_iter(self.tasks.borrow().values().map(|it| it.process.clone()));
        processes.iter().for_each(|process| process.kill());
        self.bury();
    }

    /// Blocks the current task until `poll` is ready.
    pub(super) fn block(&self, poll: &mut dyn FnMut(&mut Context<'_>) -> Poll<()>) {
        let task = self.current();
        while !task.process.has_ended() {
            if poll(&mut Context::from_waker(&task.waker)).is_ready() {
                return;
            }
            suspend(&task);
        }
        // A destructor must not unwind.
        if !std::thread::panicking() && !task.is_dropping.get() {
            resume_unwind(Box::new(ProcessEnded));
        }
    }

    pub(super) fn block_on_lock(&self, try_lock: &dyn Fn() -> bool) {
        let task = self.current();
        loop {
            task.process.lock_waiters.borrow_mut().push(task.id);
            suspend(&task);
            if try_lock() {
                return;
            }
            self.is_futile.set(true);
        }
    }
}

fn suspend(task: &Task) {
    let yielder = task.yielder.get().expect("the task has its turn");
    // SAFETY: the task is the current one, so this code runs on the stack of its turn, where the
    // yielder lives.
    let yielder = unsafe { yielder.as_ref() };
    while yielder.suspend(()) == Resume::ShowStack {
        note(format_args!("a task blocks in\n{}", Backtrace::force_capture()));
    }
}
