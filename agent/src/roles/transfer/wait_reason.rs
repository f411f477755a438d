//! Reasons why an agent does not transfer data now.

/// Reason why this agent does not advance a move.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WaitReason {
    #[error("another agent has the lease")]
    LeaseTaken,
    #[error("this pod is outdated")]
    Outdated,
    #[error("this pod drains")]
    Draining,
    #[error("this pod lacks the passwords or certificates of a server: {0}")]
    MissingSecret(String),
    #[error("this pod has no configuration")]
    NoConfiguration,
    #[error("old pods still run")]
    OldPodsRun,
    #[error("the keys that jobs may read are not copied yet")]
    KeysNotCopied,
    #[error("jobs still run on the old server")]
    JobsRun,
    #[error("the audit found keys on the old server, which the next round may move")]
    KeysLeft,
    #[error("a process has stopped without its last report")]
    MemberSilent,
    #[error("a check failed")]
    CheckFailed,
    #[error("a server failed")]
    ServerFailed,
    #[error("the task is paused after a crash")]
    Paused,
}
