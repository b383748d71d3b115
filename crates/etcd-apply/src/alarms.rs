//! Raised alarms, and the requests that they block.

use std::collections::BTreeSet;
use std::ops::{Bound, ControlFlow};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};

use arc_swap::ArcSwap;
use bytes::Bytes;
use etcd_proto::etcdserverpb::alarm_request::AlarmAction;
use etcd_proto::etcdserverpb::{AlarmMember, AlarmRequest, AlarmType, RequestOp, TxnRequest, request_op};
use etcd_proto::prost::Message as _;
use etcd_storage::{Batch, Bucket, Storage};
use tracing::{info, warn};

use crate::envelope::Request;
use crate::outcome::ApplyError;
use crate::v2;

/// The alarms could not be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AlarmsError {
    /// The storage could not be read.
    #[error("cannot read the alarms")]
    Read(#[from] etcd_storage::ReadError),
    /// A record is not valid.
    #[error("malformed alarm record {key:02x?}")]
    Malformed {
        /// The key of the record.
        key: Vec<u8>,
    },
}

/// The alarms at the applied index. It is cheap to clone, and can be read from any thread without a lock.
///
/// Only the apply thread changes it. Each alarm is a row in the bucket `alarm`. The key is the encoded
/// `AlarmMember`, and the value is empty.
///
/// # Source
/// etcd `server/etcdserver/api/v3alarm/alarms.go`, `server/storage/schema/alarm.go`.
#[derive(Debug, Clone, Default)]
pub struct AlarmState(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    raised: ArcSwap<BTreeSet<Alarm>>,
    /// The types of the raised alarms. Most checks only need this.
    kinds: AtomicU8,
    /// The number of successful requests that needed space.
    grown: AtomicU64,
    /// The value of `grown` when a NOSPACE alarm was last cleared.
    grown_at_clear: AtomicU64,
}

/// The type and the member id, in the order in which alarms are listed.
type Alarm = (i32, u64);

const NO_SPACE: u8 = 1;
const CORRUPT: u8 = 2;

impl AlarmState {
    /// Returns all raised alarms, sorted by type and member.
    pub fn get(&self) -> Vec<AlarmMember> {
        self.0.raised.load().iter().map(to_message).collect()
    }

    /// Returns whether this alarm of the member is raised.
    pub fn is_raised(&self, member_id: u64, kind: AlarmType) -> bool {
        self.0.raised.load().contains(&(kind as i32, member_id))
    }

    /// Returns the number of successful requests since the start that needed space, from all members.
    pub fn grown(&self) -> u64 {
        self.0.grown.load(Ordering::Relaxed)
    }

    /// Returns whether a request that needed space has succeeded after `grown` was `start`, and after the last NOSPACE
    /// alarm was cleared.
    pub fn has_grown_since(&self, start: u64) -> bool {
        self.grown() > start.max(self.0.grown_at_clear.load(Ordering::Relaxed))
    }

    pub(crate) fn note_carried_out(&self, request: &Request) {
        if request.needs_space() {
            self.0.grown.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Returns the error if a raised alarm blocks the request. It is the same on all members, because alarms
    /// are in the log.
    ///
    /// NOSPACE blocks requests that need more space, but not those that free space. CORRUPT blocks all
    /// changes, because the members have different data.
    ///
    /// # Source
    /// etcd `server/etcdserver/apply/apply.go`, `applierV3Capped` and `applierV3Corrupt`. Unlike etcd, this
    /// also considers puts in nested transactions and the v2 keys.
    pub fn rejection(&self, request: &Request) -> Option<ApplyError> {
        let kinds = self.0.kinds.load(Ordering::Relaxed);
        if kinds == 0 {
            return None;
        }
        if kinds & CORRUPT != 0 && changes_data(request) {
            return Some(ApplyError::Corrupt);
        }
        (kinds & NO_SPACE != 0 && request.needs_space()).then_some(ApplyError::NoSpace)
    }

    /// Returns the error if a transaction must not be proposed because of an alarm. This is the case if it
    /// only has puts in nested transactions: some patch releases of etcd refuse it when they apply it, but
    /// others do not.
    pub fn early_refusal(&self, request: &Request) -> Option<ApplyError> {
        let Request::Txn(txn) = request else { return None };
        let is_put = |op: &RequestOp| matches!(op.request, Some(request_op::Request::RequestPut(_)));
        let refused = self.rejection(request)?;
        (!txn.success.iter().chain(&txn.failure).any(is_put)).then_some(refused)
    }

    pub(crate) fn load(&self, storage: &Storage) -> Result<(), AlarmsError> {
        let mut raised = BTreeSet::new();
        let mut malformed = None;
        storage.range(Bucket::ALARM, Bound::Unbounded, Bound::Unbounded, |key, _| {
            match AlarmMember::decode(key) {
                Ok(alarm) => _ = raised.insert((alarm.alarm, alarm.member_id)),
                Err(_) => malformed = Some(key.to_vec()),
            }
            ControlFlow::Continue(())
        })?;
        if let Some(key) = malformed {
            return Err(AlarmsError::Malformed { key });
        }
        self.show(raised);
        Ok(())
    }

    /// Raises or clears an alarm. Returns the alarm if it is now raised or was cleared.
    pub(crate) fn apply(&self, request: &AlarmRequest, batch: &mut Batch) -> Vec<AlarmMember> {
        self.act(request.action, (request.alarm, request.member_id), batch)
    }

    /// Carries out the action with this number. An unknown one does nothing.
    fn act(&self, action: i32, alarm: Alarm, batch: &mut Batch) -> Vec<AlarmMember> {
        let (kind, member_id) = alarm;
        let mut raised = BTreeSet::clone(&self.0.raised.load());
        match AlarmAction::try_from(action) {
            Ok(AlarmAction::Activate) if kind != AlarmType::None as i32 => {
                if raised.insert(alarm) {
                    warn!(member_id, alarm = name(kind), "alarm raised");
                    batch.put(Bucket::ALARM, key(&alarm), Bytes::new());
                    self.show(raised);
                }
                vec![to_message(&alarm)]
            }
            Ok(AlarmAction::Deactivate) if raised.remove(&alarm) => {
                info!(member_id, alarm = name(kind), "alarm disarmed");
                batch.delete(Bucket::ALARM, key(&alarm));
                if kind == AlarmType::Nospace as i32 {
                    self.0.grown_at_clear.store(self.grown(), Ordering::Relaxed);
                }
                self.show(raised);
                vec![to_message(&alarm)]
            }
            Ok(AlarmAction::Get) => of_kind(self.get(), kind),
            _ => Vec::new(),
        }
    }

    fn show(&self, raised: BTreeSet<Alarm>) {
        let kinds = raised.iter().fold(0, |kinds, (kind, _)| {
            kinds
                | match AlarmType::try_from(*kind) {
                    Ok(AlarmType::Nospace) => NO_SPACE,
                    Ok(AlarmType::Corrupt) => CORRUPT,
                    _ => 0,
                }
        });
        self.0.raised.store(Arc::new(raised));
        self.0.kinds.store(kinds, Ordering::Relaxed);
    }
}

fn of_kind(mut alarms: Vec<AlarmMember>, kind: i32) -> Vec<AlarmMember> {
    alarms.retain(|alarm| kind == AlarmType::None as i32 || kind == alarm.alarm);
    alarms
}

fn to_message(alarm: &Alarm) -> AlarmMember {
    AlarmMember { member_id: alarm.1, alarm: alarm.0 }
}

fn key(alarm: &Alarm) -> Vec<u8> {
    to_message(alarm).encode_to_vec()
}

fn name(kind: i32) -> &'static str {
    AlarmType::try_from(kind).map_or("UNKNOWN", |kind| kind.as_str_name())
}

fn changes_data(request: &Request) -> bool {
    match request {
        Request::Put(_)
        | Request::DeleteRange(_)
        | Request::Txn(_)
        | Request::Compaction(_)
        | Request::LeaseGrant(_)
        | Request::LeaseRevoke(_) => true,
        Request::V2(request) => v2::effect(request) != v2::Effect::None,
        Request::LeaseCheckpoint(_)
        | Request::Alarm(_)
        | Request::Auth(_)
        | Request::ClusterVersionSet(_)
        | Request::ClusterMemberAttrSet(_)
        | Request::DowngradeInfoSet(_) => false,
    }
}

impl Request {
    /// Returns whether the request may need more space. NOSPACE only blocks these requests.
    pub fn needs_space(&self) -> bool {
        match self {
            Self::Put(_) | Self::LeaseGrant(_) => true,
            Self::Txn(txn) => has_put(txn),
            Self::V2(request) => v2::effect(request) == v2::Effect::TakesSpace,
            Self::DeleteRange(_)
            | Self::Compaction(_)
            | Self::LeaseRevoke(_)
            | Self::LeaseCheckpoint(_)
            | Self::Alarm(_)
            | Self::Auth(_)
            | Self::ClusterVersionSet(_)
            | Self::ClusterMemberAttrSet(_)
            | Self::DowngradeInfoSet(_) => false,
        }
    }
}

fn has_put(txn: &TxnRequest) -> bool {
    txn.success.iter().chain(&txn.failure).any(|RequestOp { request }| match request {
        Some(request_op::Request::RequestPut(_)) => true,
        Some(request_op::Request::RequestTxn(nested)) => has_put(nested),
        _ => false,
    })
}

#[cfg(test)]
mod tests;
