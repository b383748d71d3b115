//! Wakes the tasks of a worker in batches.
//!
//! If another thread wakes a task, this costs a system call. The runtime then runs the task and its connection before it
//! takes the next such task, so each response costs another system call. Here, other threads only wake the worker. It wakes
//! all waiting tasks itself, and their responses leave together.

use std::cell::OnceCell;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use parking_lot::Mutex;
use tokio::sync::Notify;

/// The number of streams that are woken before their connections run. This limits the data that waits to be sent.
const STREAMS_AT_ONCE: usize = 16;

thread_local! {
    /// The streams of this thread that have new events, if it is a worker.
    static STREAMS: OnceCell<Arc<Batch>> = const { OnceCell::new() };
    /// The requests of this thread that have their results, if it is a worker.
    static BATCH: OnceCell<Arc<Batch>> = const { OnceCell::new() };
}

#[derive(Default)]
struct Batch {
    /// The number of open requests limits the length.
    tasks: Mutex<Vec<Waker>>,
    has_tasks: Notify,
}

/// Adds a task to the batch instead of waking it.
struct BatchedWaker {
    batch: Arc<Batch>,
    task: Waker,
}

impl Wake for BatchedWaker {
    fn wake(self: Arc<Self>) {
        let mut tasks = self.batch.tasks.lock();
        let is_first = tasks.is_empty();
        tasks.push(self.task.clone());
        drop(tasks);
        if is_first {
            self.batch.has_tasks.notify_one();
        }
    }
}

/// Waits for a result that another thread delivers to many requests at once, such as the outcome of a write. On a thread of
/// [`Workers`](crate::Workers), these requests continue together. On other threads, this only waits.
pub async fn in_batch<T>(result: impl Future<Output = T>) -> T {
    let mut result = pin!(result);
    poll_fn(|context| {
        let Some(batch) = BATCH.with(|batch| batch.get().cloned()) else {
            return result.as_mut().poll(context);
        };
        let waker = Waker::from(Arc::new(BatchedWaker { batch, task: context.waker().clone() }));
        result.as_mut().poll(&mut Context::from_waker(&waker))
    })
    .await
}

/// The waker for a stream whose events another thread delivers to many streams at once. On a thread of
/// [`Workers`](crate::Workers), these streams continue in small groups, so that requests do not wait for all of them.
#[derive(Debug, Default)]
pub struct StreamWaker(
    /// The waker of the task, and the one that replaces it.
    Option<(Waker, Waker)>,
);

impl StreamWaker {
    /// Returns the context in which to poll for events.
    pub fn context(&mut self, of_task: &Context<'_>) -> Context<'_> {
        let task = of_task.waker();
        self.0.take_if(|(known, _)| !known.will_wake(task));
        let (_, waker) = self.0.get_or_insert_with(|| match STREAMS.with(|batch| batch.get().cloned()) {
            Some(batch) => (task.clone(), Arc::new(BatchedWaker { batch, task: task.clone() }).into()),
            None => (task.clone(), task.clone()),
        });
        Context::from_waker(waker)
    }
}

/// Wakes the streams of this thread. It must run as long as the single-threaded runtime.
pub(crate) async fn run_streams() {
    let batch = STREAMS.with(|batch| Arc::clone(batch.get_or_init(Arc::default)));
    let mut tasks = Vec::new();
    loop {
        batch.has_tasks.notified().await;
        std::mem::swap(&mut tasks, &mut *batch.tasks.lock());
        for (number, task) in tasks.drain(..).enumerate() {
            if number % STREAMS_AT_ONCE == 0 {
                after_ready_tasks().await;
            }
            task.wake();
        }
    }
}

/// Lets the tasks run that are ready now. Unlike tokio's `yield_now`, this needs no system call.
async fn after_ready_tasks() {
    let mut has_yielded = false;
    poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Wakes the requests of this thread. It must run as long as the single-threaded runtime.
pub(crate) async fn run() {
    let batch = BATCH.with(|batch| Arc::clone(batch.get_or_init(Arc::default)));
    let mut tasks = Vec::new();
    loop {
        batch.has_tasks.notified().await;
        std::mem::swap(&mut tasks, &mut *batch.tasks.lock());
        tasks.drain(..).for_each(Waker::wake);
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::{mpsc, oneshot};

    use super::*;

    #[tokio::test]
    async fn a_connection_gets_all_responses_of_a_batch_at_once() {
        const REQUESTS: usize = 10;
        tokio::spawn(run());
        for _batch in 0..3 {
            let (respond, mut responses) = mpsc::unbounded_channel();
            let connection =
                tokio::spawn(async move { responses.recv_many(&mut Vec::new(), REQUESTS).await });
            let outcomes = [(); REQUESTS].map(|()| {
                let ((send, outcome), respond) = (oneshot::channel(), respond.clone());
                tokio::spawn(async move { respond.send(in_batch(outcome).await) });
                send
            });
            // When this empty task ends, all earlier tasks are waiting.
            tokio::spawn(async {}).await.unwrap();
            std::thread::spawn(|| outcomes.map(|outcome| outcome.send(()).unwrap())).join().unwrap();
            assert_eq!(connection.await.unwrap(), REQUESTS);
        }
    }

    #[tokio::test]
    async fn streams_are_woken_in_groups() {
        tokio::spawn(run_streams());
        tokio::spawn(async {}).await.unwrap();
        let (order, mut senders, mut streams) = (Arc::new(Mutex::new(Vec::new())), Vec::new(), Vec::new());
        for _ in 0..4 * STREAMS_AT_ONCE {
            let ((sender, mut event), order) = (oneshot::channel(), Arc::clone(&order));
            senders.push(sender);
            streams.push(tokio::spawn(async move {
                let mut waker = StreamWaker::default();
                poll_fn(|context| pin!(&mut event).poll(&mut waker.context(context))).await.unwrap();
                order.lock().push("stream");
                tokio::spawn(async move { order.lock().push("connection") }).await.unwrap();
            }));
        }
        tokio::spawn(async {}).await.unwrap();
        senders.into_iter().for_each(|sender| sender.send(()).unwrap());
        for stream in streams {
            stream.await.unwrap();
        }
        assert_eq!(order.lock().iter().position(|task| *task == "connection"), Some(STREAMS_AT_ONCE));
    }
}
