//! Repeats the start of a member until it runs, with the repairs that it needs in between.

use std::pin::Pin;

use etcd_config::Config;
use etcd_membership::MemberId;
use etcd_recovery::Fault;
use etcd_repair::{Fetched, Intent, Plan, Repair};
use tracing::warn;

use crate::autopilot::Autopilot;
use crate::member::Member;
use crate::start_error::StartError;
use crate::{repair, start};

/// The state that outlives a member. The next one starts in the same process.
pub(crate) struct Starter<'a> {
    pub(crate) config: &'a Config,
    pub(crate) autopilot: Option<Autopilot>,
    pub(crate) repair: Repair,
    /// It is [`Intent::Resume`] once the files were open. Otherwise `--force-new-cluster` would remove the members that
    /// have joined since.
    pub(crate) intent: Intent,
    /// Whether a member has run.
    pub(crate) has_run: bool,
    /// Whether the start may wait without a limit. It then shows why, and ends at a shutdown.
    pub(crate) may_wait: bool,
}

impl<'a> Starter<'a> {
    /// # Errors
    /// If the cluster size is not valid.
    pub(crate) fn new(config: &'a Config) -> Result<Self, StartError> {
        let autopilot = Autopilot::start(config)?;
        let intent = if config.force_new_cluster { Intent::Force } else { Intent::Resume };
        let may_wait = autopilot.is_some();
        Ok(Self { config, autopilot, repair: repair::create(config), intent, has_run: false, may_wait })
    }

    /// Returns a member, or the output of `shutdown` if that completes while the start waits.
    ///
    /// # Errors
    /// [`StartError`], unless a repair or a wait can mend it. No part is running then.
    pub(crate) async fn start<T>(
        &mut self,
        mut shutdown: Pin<&mut impl Future<Output = T>>,
    ) -> Result<Result<Member, T>, StartError> {
        loop {
            let plan = self.repair.plan(self.intent);
            self.may_wait |= !matches!(plan, Ok(Plan::Start));
            let may_wait = self.may_wait;
            let has_new_files = plan.as_ref().is_ok_and(|plan| self.needs_new_id(*plan));
            let attempt = tokio::select! {
                // The first poll of `shutdown` may install the signal handlers.
                biased;
                output = &mut shutdown, if may_wait => return Ok(Err(output)),
                attempt = async { Box::pin(self.follow(plan?)).await } => attempt,
            };
            self.may_wait = true;
            match attempt {
                Ok(Some(member)) => return Ok(Ok(member)),
                Ok(None) => {}
                Err(error) => {
                    // A start with a new id only opens new files. No repair helps if those are corrupt.
                    let can_mend = |fault: &Fault| !has_new_files || matches!(fault, Fault::DiskFull(_));
                    self.repair.note(&repair::fault_behind(&error).filter(can_mend).ok_or(error)?);
                }
            }
        }
    }

    /// Lets the next start ask for a new id, because the cluster has removed the member. Returns `false` without an
    /// autopilot. It is not stored: after a restart, the peers say it again.
    pub(crate) fn rejoin(&mut self, member_id: Option<MemberId>) -> bool {
        if self.autopilot.is_some() {
            warn!(
                member_id = member_id.map(tracing::field::display),
                "autopilot has found this member removed; it may return with a new id"
            );
            self.intent = Intent::Rejoin;
        }
        self.autopilot.is_some()
    }

    /// Returns whether the autopilot must replace the member in the data directory.
    pub(crate) fn needs_new_id(&self, plan: Plan) -> bool {
        plan == Plan::Replace || self.intent == Intent::Rejoin
    }

    /// Returns `None` if the plan was only a step towards the start.
    async fn follow(&mut self, plan: Plan) -> Result<Option<Member>, StartError> {
        if matches!(plan, Plan::Start | Plan::Replace) {
            let member = start::start(self, plan).await?;
            self.has_run = true;
            return Ok(Some(member));
        }
        match repair::wait(self, plan).await? {
            Fetched::Removed if !self.rejoin(None) => Err(StartError::Removed),
            _ => Ok(None),
        }
    }
}
