use std::net::Ipv4Addr;
use std::sync::mpsc;

use futures_util::FutureExt as _;

use super::*;

fn at(number: u8) -> Option<IpAddr> {
    Some(Ipv4Addr::new(192, 0, 2, number).into())
}

/// Adds a client to a queue. Returns `None` if it is refused.
fn enter(queue: &FairQueue, address: Option<IpAddr>) -> Option<oneshot::Receiver<Permit>> {
    queue.0.lock().enter(address).ok().map(|waiter| waiter.expect("no turn is free"))
}

#[test]
fn an_honest_login_waits_behind_one_of_each_other_address() {
    let queue = FairQueue::new(1, 100);
    let mut running = queue.take(at(0)).now_or_never().unwrap().ok();
    let mut waiting: Vec<(u8, oneshot::Receiver<Permit>)> = Vec::new();
    for address in [1, 1, 1, 1, 2, 2, 3, 1, 2] {
        waiting.push((address, enter(&queue, at(address)).unwrap()));
    }
    let mut order = Vec::new();
    while running.take().is_some() {
        if let Some(next) = waiting.iter_mut().position(|(_, waiter)| {
            running = waiter.try_recv().ok();
            running.is_some()
        }) {
            order.push(waiting.remove(next).0);
        }
    }
    assert_eq!(order, [1, 2, 3, 1, 2, 1, 2, 1, 1]);
    assert_eq!(queue.0.lock().free, 1);
}

#[test]
fn a_flood_makes_room_for_others_and_not_for_itself() {
    let queue = FairQueue::new(1, 10);
    let running = queue.take(at(1)).now_or_never().unwrap().ok();
    let mut flood: Vec<_> = (0..10).map(|_| enter(&queue, at(1)).unwrap()).collect();
    assert!(enter(&queue, at(1)).is_none(), "there are enough of this address");
    let honest = enter(&queue, at(2)).expect("there is room for another address");
    let refused = flood.pop().unwrap().now_or_never().expect("it is told at once");
    assert!(refused.is_err(), "the newest of the flood went");
    // Disconnected clients free their places.
    drop(flood);
    let _more: Vec<_> = (0..9).map(|_| enter(&queue, at(1)).expect("there is room")).collect();
    drop(running);
    drop(honest);
    assert_eq!(queue.0.lock().len(), 8, "a turn that came too late has gone on");
}

#[tokio::test]
async fn work_of_a_client_that_has_gone_keeps_its_turn() {
    let queue = FairQueue::new(1, 10);
    let (go_on, may_go_on) = mpsc::channel::<()>();
    let (begun, has_begun) = oneshot::channel();
    let first = tokio::spawn({
        let queue = queue.clone();
        async move {
            let work = move || {
                let _waits = begun.send(());
                may_go_on.recv()
            };
            queue.run(at(1), work).await.is_ok()
        }
    });
    has_begun.await.unwrap();
    first.abort();
    assert!(first.await.unwrap_err().is_cancelled());
    let mut second = Box::pin(queue.run(at(2), || ()));
    assert!(second.as_mut().now_or_never().is_none(), "the first one is still at work");
    go_on.send(()).unwrap();
    second.await.unwrap();
}
