//! Options with which several commands select one job.

use cabloy_model::job_request::JobSelector;
use cabloy_model::syntax::job_pattern::JobPattern;
use clap::{ArgGroup, Args};

/// The options follow the name of the queue. The group `one_job` has both ways to write an id.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("one_job").requires("name"))]
pub struct JobArgs {
    /// Id of a job
    #[arg(group = "one_job")]
    job: Option<String>,
    /// The same, for an id that begins with a dash
    #[arg(long = "job", value_name = "JOB", group = "one_job")]
    job_option: Option<String>,
    /// Only jobs of this tenant. The default tenant is -
    #[arg(long, requires = "name")]
    tenant: Option<String>,
}

impl JobArgs {
    pub fn selector(self, queue: String, pattern: Option<JobPattern>) -> JobSelector {
        JobSelector {
            queue,
            tenant: self.tenant,
            id: self.job.or(self.job_option),
            pattern,
        }
    }
}
