//! Enums that the resource and the agent's file share.

use serde::{Deserialize, Serialize};

/// Framework of the app. It decides how the app gets its Redis configuration, and which targets it has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Framework {
    /// CabloyJS 4. Each role can have a Redis server of its own.
    Cabloy4,
    /// CabloyJS 5 (Vona).
    Vona,
    /// Any other app. It keeps its own Redis settings, or reads the roles' ConfigMaps.
    #[default]
    Generic,
}

/// What happens to a tick that is due while a run is open. `Skip`: it is dropped and counted as skipped. `BufferOne`:
/// one tick waits, later ones are dropped. `BufferAll`: all ticks wait. `CancelOther`: the open run is cancelled.
/// `AllowAll`: both run. Default `Skip`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Overlap {
    /// The tick is dropped, and counted.
    #[default]
    Skip,
    /// One tick waits; later ones are dropped.
    BufferOne,
    /// All ticks wait.
    BufferAll,
    /// The open run is cancelled.
    CancelOther,
    /// Both run.
    AllowAll,
}

/// Missed ticks that run later. `None`: no missed tick runs. `Latest`: only the latest one runs. `All`: all run, in
/// order. Default: `Latest` if you write `window`, and otherwise `All`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum CatchUpPolicy {
    /// None of them.
    None,
    /// The latest.
    Latest,
    /// All, in order.
    #[default]
    All,
}

/// What happens to a run that passes its deadline without a result. `Fail`: it ends as Unknown and is not retried.
/// `Retry`: it is retried as often as `retry` allows, even if the first attempt still runs in the app. Default `Fail`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum OnTimeout {
    /// The run ends as `Unknown`, and is not retried.
    #[default]
    Fail,
    /// The run is retried, as often as `retry` allows. The first attempt may still run in the app.
    Retry,
}

/// What happens to a run whose pod or app has provably ended. `Fail`: only `retry` and `onTimeout` repeat it. `Retry`:
/// it is repeated up to three times, without using up `retry`. Default `Fail`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum OnInterrupt {
    /// Only `retry` and `onTimeout` repeat the run.
    #[default]
    Fail,
    /// The run is repeated up to three times, without using up `retry`.
    Retry,
}

/// Which pod runs a schedule. `Leader`: the pod that leads. `AnyPod`: the ready pod with the fewest open runs. Default
/// `Leader`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum RunOn {
    /// The pod that leads.
    #[default]
    Leader,
    /// The ready pod with the fewest open runs.
    AnyPod,
}

/// How often the task runs. `OncePerRevision`: in one pod, once for each build. `OncePerPod`: in each pod, whenever
/// the pod starts. Default `OncePerRevision`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum StartupRun {
    /// Once for each revision of the app, in one of its pods.
    #[default]
    OncePerRevision,
    /// In each pod, whenever the pod starts.
    OncePerPod,
}

/// Which pods wait for the task. `Ready`: new pods become ready, and run schedules, after the task is
/// done. `None`: no pod waits. Default `Ready`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Gate {
    /// Pods of the revision become ready, and run schedules, after the task is done.
    #[default]
    Ready,
    /// No pod waits for the task.
    None,
}

/// Group of tenants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum TenantSet {
    /// The default tenant.
    #[default]
    Default,
    /// All tenants of the app, except disabled ones.
    All,
}

/// HTTP method: `GET`, `POST`, `PUT`, `PATCH` or `DELETE`. Default `POST`.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "UPPERCASE")]
#[strum(serialize_all = "UPPERCASE")]
pub enum Method {
    /// `GET`
    Get,
    /// `POST`
    #[default]
    Post,
    /// `PUT`
    Put,
    /// `PATCH`
    Patch,
    /// `DELETE`
    Delete,
}

impl Method {
    /// Returns the method in the form of a request line.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// How the delay between attempts grows. `fixed`: it stays the same. `exponential`: it doubles each time. Default
/// `fixed`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum BackoffKind {
    /// The delay stays the same.
    #[default]
    Fixed,
    /// The delay doubles after each attempt.
    Exponential,
}

/// Language of the messages. `en`: English. `zh`: Simplified Chinese. Reasons and text of the app are not translated.
/// Default `en`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Language {
    /// English.
    #[default]
    En,
    /// Simplified Chinese.
    Zh,
}

/// Service that receives messages. `DingTalk`, `Feishu`, `WeCom` and `Slack`: a robot of a chat group. `Webhook`: any
/// server, which gets JSON. `Heartbeat`: a service that alerts when its GET of each minute stays away.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum ReceiverType {
    /// Custom robot of DingTalk.
    DingTalk,
    /// Custom bot of Feishu or Lark.
    Feishu,
    /// Group robot of WeCom.
    WeCom,
    /// Incoming webhook of Slack.
    Slack,
    /// Any server. It gets JSON with a signature of Standard Webhooks.
    Webhook,
    /// Service that alerts when requests stay away.
    Heartbeat,
}
