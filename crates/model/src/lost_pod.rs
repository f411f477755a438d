//! Says what to do about a pod that neither answers nor ends.
//!
//! On a lost node, a pod stays `Terminating` for as long as the node is away. Its app may still work, so no agent
//! repeats its runs, and a move of Redis waits for it. Only a person can find out that it has stopped. Runs, startup
//! tasks and moves all give this one piece of advice.

use std::fmt;

use super::message::Message;
use super::remedy::Remedy;

/// A pod whose agent has fallen silent.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct LostPod {
    /// Name of the pod.
    pub pod: String,
    /// Name of its Kubernetes node. It is empty if the claim lacks it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
}

impl LostPod {
    /// Adds the remedy that declares the pod ended, so that the work continues.
    #[must_use]
    pub fn suggest_deletion(&self, message: Message) -> Message {
        message.suggesting(
            "if the pod hangs or its node is lost, make sure that it has stopped, and run",
            Remedy::ForceDeletePod {
                pod: self.pod.clone(),
            },
        )
    }
}

impl fmt::Display for LostPod {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "pod {}", self.pod)?;
        if !self.node.is_empty() {
            write!(formatter, " on node {}", self.node)?;
        }
        Ok(())
    }
}
