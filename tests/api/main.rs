//! A program that uses the whole released API of the library. The test is that it compiles.

#![allow(warnings, reason = "nothing here runs, and deprecated names stay")]

type BoxFuture<'a, T> = std::pin::Pin<Box<dyn Future<Output = T> + Send + 'a>>;

trait Same<T> {}

impl<T> Same<T> for T {}

/// Compiles if the value has exactly this type, without a coercion.
fn is<T>(_: impl Same<T>) {}

fn any<T>() -> T {
    unreachable!("nothing here runs")
}

include!("released.rs");
