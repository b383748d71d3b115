//! Wakes the tasks of a worker in batches.
//!
//! If another thread wakes a task, this costs a system call. The runtime then runs the task and its connection before it
//! takes the next such task, so each response costs another system call. Here, other threads only wake the worker. It wakes
//! all waiting tasks itself, and their responses leave together.

use std::cell::OnceCell;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};

use parking_lot::Mutex;
use tokio::sync::Notify;

thread_local! {
    /// The batch of this thread, if it is a worker.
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

/// Wakes the tasks of this thread. It must run as long as the single-threaded runtime.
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
}
