//! The parts of the time that a call takes.

use std::cell::Cell;
use std::num::NonZeroU32;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use pin_project_lite::pin_project;
use tokio::task::futures::TaskLocalFuture;

tokio::task_local! {
    static PRESENT: Cell<RequestTimings>;
}

/// The parts of the time that a call takes, for the log of slow calls. The rest is spent in the connection, on permission
/// checks and on encoding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestTimings {
    /// Until a linearizable read knew that this member is up to date, or until the leader responded about a lease.
    pub confirm: Delay,
    /// Until a majority of the members had the entry in their synced logs.
    pub log: Delay,
    /// Until the entries before it were applied.
    pub queued: Delay,
    /// Until the entry was applied, and its waiter ran.
    pub apply: Delay,
    /// The step that has begun and has not ended. Each report replaces it.
    pub waiting_for: Option<Wait>,
}

/// A step in which a call waits for other members or other calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wait {
    /// A linearizable read waits until this member is up to date.
    ReadIndex,
    /// A write waits until its entry is committed and applied.
    Proposal,
    /// A request about a lease waits for the response of the leader.
    Leader,
    /// A large response waits until other large responses are sent.
    Slot,
}

impl Wait {
    /// Reports that the current call begins this step. The next [`RequestTimings::report`] ends it.
    pub fn begin(self) {
        RequestTimings { waiting_for: Some(self), ..RequestTimings::default() }.report();
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::ReadIndex => "read index",
            Self::Proposal => "proposal",
            Self::Leader => "leader",
            Self::Slot => "slot",
        }
    }
}

/// A duration in milliseconds, or nothing. It is small because each call contains several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Delay(
    /// One more than the number of milliseconds.
    Option<NonZeroU32>,
);

impl From<Duration> for Delay {
    fn from(duration: Duration) -> Self {
        let milliseconds = u32::try_from(duration.as_millis()).unwrap_or(u32::MAX);
        Self(NonZeroU32::new(milliseconds.saturating_add(1)))
    }
}

impl Delay {
    pub(crate) fn ms(self) -> Option<u32> {
        self.0.map(|number| number.get() - 1)
    }

    fn or(self, other: Self) -> Self {
        Self(self.0.or(other.0))
    }
}

impl RequestTimings {
    /// Adds measured timings to the current call. A replica calls it in the task of the call; elsewhere it does nothing.
    pub fn report(self) {
        let _not_in_a_call = PRESENT.try_with(|present| {
            let known = present.get();
            present.set(Self {
                confirm: self.confirm.or(known.confirm),
                log: self.log.or(known.log),
                queued: self.queued.or(known.queued),
                apply: self.apply.or(known.apply),
                waiting_for: self.waiting_for,
            });
        });
    }

    /// Runs a call, and returns the parts that were reported in it. If the call is dropped before its end,
    /// `on_cancel` gets them.
    pub(crate) fn of<C: Future, F: Fn(Self)>(call: C, on_cancel: F) -> Timed<C, F> {
        Timed { call: PRESENT.scope(Cell::default(), call), on_cancel }
    }
}

pin_project! {
    /// A call and its parts. An `async` function would need the memory of the call twice.
    pub(crate) struct Timed<C: Future, F: Fn(RequestTimings)> {
        #[pin]
        call: TaskLocalFuture<Cell<RequestTimings>, C>,
        on_cancel: F,
    }

    impl<C: Future, F: Fn(RequestTimings)> PinnedDrop for Timed<C, F> {
        fn drop(this: Pin<&mut Self>) {
            let this = this.project();
            if let Some(timings) = this.call.take_value() {
                (this.on_cancel)(timings.get());
            }
        }
    }
}

impl<C: Future, F: Fn(RequestTimings)> Future for Timed<C, F> {
    type Output = (C::Output, RequestTimings);

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let mut call = self.project().call;
        let done = ready!(call.as_mut().poll(context));
        Poll::Ready((done, call.take_value().map(Cell::into_inner).unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn parts_belong_to_the_call_that_reports_them() {
        let (second, nothing) = (Delay::from(Duration::from_secs(1)), Delay::from(Duration::ZERO));
        let never = |_| panic!("a complete call is not cancelled");
        let slow = RequestTimings::of(
            async {
                Wait::ReadIndex.begin();
                RequestTimings { confirm: second, ..RequestTimings::default() }.report();
                tokio::task::yield_now().await;
                RequestTimings { log: second, apply: nothing, ..RequestTimings::default() }.report();
            },
            never,
        );
        let quick = RequestTimings::of(
            async { RequestTimings { log: nothing, ..RequestTimings::default() }.report() },
            never,
        );
        let (((), slow), ((), quick)) = tokio::join!(slow, quick);
        assert_eq!(
            slow,
            RequestTimings { confirm: second, log: second, apply: nothing, ..RequestTimings::default() }
        );
        assert_eq!(quick, RequestTimings { log: nothing, ..RequestTimings::default() });
        RequestTimings { log: second, ..RequestTimings::default() }.report();
        assert_eq!((second.ms(), nothing.ms(), Delay::default().ms()), (Some(1000), Some(0), None));
    }
}
