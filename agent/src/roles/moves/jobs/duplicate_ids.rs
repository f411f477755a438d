//! Adds moved jobs to the new server, which may already have jobs with the same IDs.
//!
//! Each server counts its own IDs, so job 7 on the old server is rarely job 7 on the new one. `is_duplicate` in
//! `roles/moves/put.lua` decides whether a job is dropped, and has the exact rules. In short:
//!
//! * A job is dropped if the new server has a copy of it, the same tick of a repeatable job, or an unfinished job with
//!   the same custom ID or deduplication ID.
//! * An overdue tick of another repeatable job is dropped if the new server has run that tick or a later one.
//! * A tick of a native schedule is dropped if `take.lua` has found that another job has claimed it. It replaces a job
//!   that has finished as its duplicate.
//! * Failed jobs and jobs of flows are not dropped for such an ID alone, because people or other jobs wait for them.
//! * Any other job whose ID is taken is renumbered: it gets the next free ID of its queue.

use super::Route;
use crate::roles::moves::Mover;
use crate::roles::moves::queues::Fields;
use crate::roles::transfer::server::{Error, OpenServer, script};
use crate::roles::transfer::{RETENTION, millis};

impl Mover {
    /// Runs `put.lua`, which adds, drops or renumbers each job. Returns the fields of the jobs in the hashes of jobs in
    /// transit. `suffix` ends the keys that this agent has copied in pieces.
    pub(super) async fn put_jobs(
        &mut self,
        route: &Route,
        target: &OpenServer,
        jobs: Fields,
        suffix: &str,
    ) -> Result<Vec<Vec<u8>>, Error> {
        let mut put = script(
            concat!(
                include_str!("../../../bullmq/paused.lua"),
                include_str!("../put.lua")
            ),
            &[self.key("state")],
        );
        put.arg(&route.queues.root).arg(millis(RETENTION));
        put.arg(route.queues.major).arg(suffix);
        let mut fields = Vec::new();
        for (field, job) in jobs {
            put.arg(&field).arg(job);
            fields.push(field);
        }
        let totals = target.query(&put).await?;
        if target.address() == route.to.address() {
            self.record_totals(totals);
        }
        Ok(fields)
    }
}
