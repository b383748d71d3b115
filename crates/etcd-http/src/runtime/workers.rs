//! The threads that serve connections.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{io, thread};

use tokio::runtime;
use tokio::sync::mpsc;

use crate::runtime::priority::lower_priority;
use crate::runtime::wake_ups;

/// A worker thread could not be started.
#[derive(Debug, thiserror::Error)]
#[error("could not start worker {worker}")]
pub struct StartError {
    worker: usize,
    source: io::Error,
}

type Job = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The threads that serve connections. Each has a single-threaded runtime. By default there are none, and
/// connections run on the caller's runtime.
///
/// On such a thread all work for a connection stays on one core. This avoids the work stealing and the
/// wake-ups between threads of a multi-threaded runtime. Clones are cheap. The threads end after the last
/// handle and the last connection.
#[derive(Clone, Default)]
pub struct Workers {
    /// If empty, the caller's runtime is used.
    threads: Arc<[Worker]>,
}

struct Worker {
    /// The number of connections on this thread.
    load: Arc<AtomicUsize>,
    jobs: mpsc::UnboundedSender<Job>,
}

impl Workers {
    /// Starts `count` threads. If it is 0, connections run on the runtime that calls [`serve`](crate::serve).
    ///
    /// # Errors
    /// If a thread or a runtime cannot be created.
    pub fn start(count: usize) -> Result<Self, StartError> {
        let start = |worker| Worker::start(worker).map_err(|source| StartError { worker, source });
        Ok(Self { threads: (0..count).map(start).collect::<Result<_, _>>()? })
    }

    /// Runs a connection on the thread with the fewest connections.
    pub(crate) fn spawn(&self, connection: impl Future<Output = ()> + Send + 'static) {
        let Some(worker) = self.threads.iter().min_by_key(|worker| worker.load.load(Ordering::Relaxed))
        else {
            tokio::spawn(connection);
            return;
        };
        let guard = LoadGuard::on(worker);
        let job = Box::pin(async move {
            connection.await;
            drop(guard);
        });
        // This fails only if the thread has panicked. Then the job is dropped, which closes the connection.
        if worker.jobs.send(job).is_err() {
            tracing::error!("a worker thread has stopped");
        }
    }
}

impl Worker {
    fn start(number: usize) -> io::Result<Self> {
        // With this kind of runtime, `on_thread_start` only concerns the threads of `spawn_blocking`.
        let runtime = runtime::Builder::new_current_thread()
            .enable_all()
            .thread_name("http-blocking")
            .on_thread_start(lower_priority)
            .build()?;
        // The listener limits the length: each job holds a connection slot.
        let (jobs, mut queue) = mpsc::unbounded_channel::<Job>();
        thread::Builder::new().name(format!("http-{number}")).spawn(move || {
            runtime.spawn(wake_ups::run());
            runtime.spawn(wake_ups::run_streams());
            runtime.block_on(async move {
                let mut connections = tokio::task::JoinSet::new();
                loop {
                    tokio::select! {
                        job = queue.recv() => match job {
                            Some(job) => drop(connections.spawn(job)),
                            None => break,
                        },
                        Some(_ended) = connections.join_next() => {}
                    }
                }
                // All handles are dropped, so there is no listener. Open connections may finish.
                while connections.join_next().await.is_some() {}
            });
        })?;
        Ok(Self { load: Arc::default(), jobs })
    }
}

/// Counts one connection of a worker.
struct LoadGuard(Arc<AtomicUsize>);

impl LoadGuard {
    fn on(worker: &Worker) -> Self {
        worker.load.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(&worker.load))
    }
}

impl Drop for LoadGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use rustix::process::getpriority_process;
    use tokio::sync::oneshot;

    use super::*;
    use crate::runtime::priority::BLOCKING_NICE;

    #[tokio::test]
    async fn only_blocking_work_has_a_low_priority() {
        let workers = Workers::start(1).unwrap();
        let (send, receive) = oneshot::channel();
        workers.spawn(async move {
            let blocking = tokio::task::spawn_blocking(|| getpriority_process(None)).await;
            let _sent = send.send((getpriority_process(None), blocking.unwrap()));
        });
        let normal = getpriority_process(None);
        assert_eq!(receive.await.unwrap(), (normal, Ok(BLOCKING_NICE.max(normal.unwrap()))));
    }
}
