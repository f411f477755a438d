//! Texts of the dashboard. A text that one language lacks does not compile.

use std::fmt::Display;

use cabloy_crds::agent_status::MAX_RESULTS;
use cabloy_crds::enums::Overlap;
use jiff::Timestamp;

use crate::app::MoveBar;
use crate::in_words::{self, in_words};
use crate::schedule::Schedule;

/// Texts in one language.
#[derive(Debug)]
pub struct Words {
    /// Language code for HTML.
    pub code: &'static str,
    /// Value of the query parameter and of the cookie.
    pub key: &'static str,
    /// Name of the other language, in that language.
    pub other: &'static str,
    pub other_key: &'static str,
    /// Colon, with the space that follows it.
    pub colon: &'static str,
    /// Comma, with the space that follows it.
    pub comma: &'static str,

    pub schedules: &'static str,
    pub pods_and_redis: &'static str,
    pub agents: &'static str,
    pub apps: &'static str,
    pub this_computer: &'static str,
    pub context: &'static str,
    pub namespace: &'static str,
    pub updated: &'static str,
    pub not_updated_since: &'static str,
    pub details_missing: &'static str,
    pub look_only: &'static str,

    pub ok: &'static str,
    pub attention: &'static str,
    pub not_ready: &'static str,
    pub all_well: &'static str,
    pub startup_tasks: &'static str,

    pub schedule: &'static str,
    pub runs: &'static str,
    pub last_run: &'static str,
    pub next_run: &'static str,
    /// Title of the marks. `{}` stands for their number.
    last_marks: &'static str,
    pub filter: &'static str,
    pub now_running: &'static str,
    pub never: &'static str,

    pub done: &'static str,
    pub failed: &'static str,
    pub unknown: &'static str,
    pub cancelled: &'static str,
    pub suspended: &'static str,
    pub paused: &'static str,
    pub disabled: &'static str,
    pub overdue: &'static str,
    pub no_pod: &'static str,
    pub pending: &'static str,
    pub running: &'static str,

    pub run_now: &'static str,
    pub run_again: &'static str,
    pub run_past_tick: &'static str,
    pub suspend: &'static str,
    pub suspend_all: &'static str,
    pub resume: &'static str,
    pub resume_all: &'static str,
    pub go_back: &'static str,
    pub same_command: &'static str,

    pub coming: &'static str,
    pub none_coming: &'static str,
    pub history: &'static str,
    pub definition: &'static str,
    pub due: &'static str,
    pub result: &'static str,
    pub attempts: &'static str,
    pub by: &'static str,
    pub calls: &'static str,
    pub retries: &'static str,
    pub timeout: &'static str,
    pub overlap: &'static str,
    pub edit_file: &'static str,
    pub in_total: &'static str,
    pub skipped: &'static str,
    pub missed: &'static str,

    pub pods: &'static str,
    pub pod: &'static str,
    pub agent: &'static str,
    pub ready: &'static str,
    pub leads: &'static str,
    pub state: &'static str,
    pub revision: &'static str,
    pub new: &'static str,
    pub app: &'static str,
    pub version: &'static str,
    pub healthy: &'static str,
    pub yes: &'static str,
    pub no: &'static str,
    pub role: &'static str,
    pub servers: &'static str,
    pub election: &'static str,
    pub lock_server: &'static str,
    pub reachable: &'static str,

    pub no_schedules: &'static str,
    pub no_apps: &'static str,
    pub no_match: &'static str,
    pub forbidden: &'static str,
    pub not_found: &'static str,
    pub unavailable: &'static str,
    pub refused: &'static str,

    pub run_is_open: &'static str,
    pub explain_run: &'static str,
    pub explain_tick: &'static str,
    pub explain_startup: &'static str,
    pub explain_suspend: &'static str,
    pub explain_resume: &'static str,
    pub queues: &'static str,
    pub queue: &'static str,
    pub all_tenants: &'static str,
    pub each_tenant: &'static str,
    pub oldest: &'static str,
    pub delayed: &'static str,
    pub failed_last_hour: &'static str,
    pub kept: &'static str,
    pub stuck: &'static str,
    pub serial: &'static str,
    pub no_queues: &'static str,
    pub redis_load: &'static str,
    pub memory: &'static str,
    pub clients: &'static str,
    pub eviction: &'static str,
    pub scripts: &'static str,
    pub other_commands: &'static str,
    pub open_runs: &'static str,
    pub none_open: &'static str,
    pub cancel: &'static str,
    pub explain_cancel: &'static str,
    pub start: &'static str,
    pub took: &'static str,
    pub deadline: &'static str,
    pub attempt: &'static str,
    pub latest: &'static str,
    pub failures: &'static str,
    pub all: &'static str,
    pub plot: &'static str,
    pub runs_missing: &'static str,
    pub receivers: &'static str,
    pub receiver: &'static str,
    pub last_delivery: &'static str,
    pub none_yet: &'static str,
    pub no_such_run: &'static str,
}

/// English texts.
pub static EN: Words = Words {
    code: "en",
    key: "en",
    other: "中文",
    other_key: "zh",
    colon: ": ",
    comma: ", ",

    schedules: "Schedules",
    pods_and_redis: "Pods and Redis",
    agents: "Agents",
    apps: "Apps",
    this_computer: "This computer",
    context: "Context",
    namespace: "Namespace",
    updated: "Updated",
    not_updated_since: "Not updated since",
    details_missing: "Details are missing:",
    look_only: "You may look, not act: you lack the right to patch this resource.",

    ok: "OK",
    attention: "Attention",
    not_ready: "Not ready",
    all_well: "All schedules run as they should.",
    startup_tasks: "Startup tasks",

    schedule: "Schedule",
    runs: "Runs",
    last_run: "Last run",
    next_run: "Next run",
    last_marks: "Last {}",
    filter: "Filter schedules",
    now_running: "runs now",
    never: "No run yet",

    done: "Done",
    failed: "Failed",
    unknown: "No result",
    cancelled: "Cancelled",
    suspended: "Suspended",
    paused: "Paused after a failure",
    disabled: "Disabled by the app",
    overdue: "Overdue",
    no_pod: "No pod",
    pending: "Waiting",
    running: "Running",

    run_now: "Run now",
    run_again: "Run again",
    run_past_tick: "Run a past tick again",
    suspend: "Suspend",
    suspend_all: "Suspend all",
    resume: "Resume",
    resume_all: "Resume all",
    go_back: "Back",
    same_command: "The same in a terminal:",

    coming: "Next runs",
    none_coming: "No run is planned.",
    history: "History",
    definition: "Definition",
    due: "Due",
    result: "Result",
    attempts: "Attempts",
    by: "started by",
    calls: "Calls",
    retries: "Retries",
    timeout: "Timeout",
    overlap: "Overlap",
    edit_file: "To change it, edit your manifest.",
    in_total: "In total",
    skipped: "Skipped",
    missed: "Missed",

    pods: "Pods",
    pod: "Pod",
    agent: "Agent",
    ready: "Ready",
    leads: "leads",
    state: "State",
    revision: "Revision",
    new: "new",
    app: "App",
    version: "Agent version",
    healthy: "healthy",
    yes: "yes",
    no: "no",
    role: "Role",
    servers: "Servers",
    election: "Election of the leader",
    lock_server: "Lock server",
    reachable: "Reachable",

    no_schedules: "This app has no schedules yet. Add one to its manifest:",
    no_apps: "There is no app in this namespace yet. Save this as shop.yaml, and run `kubectl apply -f shop.yaml`:",
    no_match: "No schedule matches the filter.",
    forbidden: "This page belongs to another start of cabloy. Start the command again, and open the address that it prints.",
    not_found: "There is no such page, app or schedule.",
    unavailable: "The state cannot be read.",
    refused: "Nothing was changed.",

    run_is_open: "A run is still open. The new one starts beside it, whatever the overlap policy says.",
    explain_run: "The app gets one more call, now. The timetable stays as it is.",
    explain_tick: "The app gets the call of a past time again, with that time. So a report is about the right day.",
    explain_startup: "The startup task runs once more.",
    explain_suspend: "No run starts until you resume. Open runs continue. Missed ticks do not run later.",
    explain_resume: "Runs start again, beginning with the next tick.",
    queues: "Queues",
    queue: "Queue",
    all_tenants: "All tenants together",
    each_tenant: "Each tenant",
    oldest: "Oldest",
    delayed: "Delayed",
    failed_last_hour: "Failed in 1 h",
    kept: "Kept",
    stuck: "No worker takes its jobs",
    serial: "One job at a time: more pods do not help",
    no_queues: "The app has not used a queue yet.",
    redis_load: "Load of Redis",
    memory: "Memory",
    clients: "Clients",
    eviction: "Eviction policy",
    scripts: "scripts",
    other_commands: "other commands",
    open_runs: "Open runs",
    none_open: "No run is open.",
    cancel: "Cancel the run",
    explain_cancel: "The agent closes its calls of all open runs, and does not retry them. Code that uses the AbortSignal stops; other code continues. Later ticks run as usual.",
    start: "Start",
    took: "Duration",
    deadline: "Deadline",
    attempt: "Attempt",
    latest: "Latest",
    failures: "Failures",
    all: "All",
    plot: "Duration of each run over time",
    runs_missing: "Runs may be missing:",
    receivers: "Notifications",
    receiver: "Receiver",
    last_delivery: "Last delivery",
    none_yet: "none yet",
    no_such_run: "No such run is in the history.",
};

/// Texts in Simplified Chinese, with the words that users of XXL-JOB know.
pub static ZH_CN: Words = Words {
    code: "zh-CN",
    key: "zh",
    other: "English",
    other_key: "en",
    colon: "：",
    comma: "，",

    schedules: "任务管理",
    pods_and_redis: "Pod 与 Redis",
    agents: "Agent",
    apps: "应用",
    this_computer: "本机",
    context: "上下文",
    namespace: "命名空间",
    updated: "更新于",
    not_updated_since: "未能更新，数据截至",
    details_missing: "缺少详细信息：",
    look_only: "你只能查看，不能操作：你没有修改此资源的权限。",

    ok: "正常",
    attention: "需要关注",
    not_ready: "未就绪",
    all_well: "所有任务运行正常。",
    startup_tasks: "启动任务",

    schedule: "任务",
    runs: "调度规则",
    last_run: "上次执行",
    next_run: "下次执行时间",
    last_marks: "最近 {} 次",
    filter: "筛选任务",
    now_running: "进行中",
    never: "尚未执行",

    done: "成功",
    failed: "失败",
    unknown: "无结果",
    cancelled: "已取消",
    suspended: "已暂停",
    paused: "失败后暂停",
    disabled: "已被应用停用",
    overdue: "逾期未执行",
    no_pod: "没有 Pod",
    pending: "等待中",
    running: "进行中",

    run_now: "执行一次",
    run_again: "重新执行",
    run_past_tick: "重新执行历史调度",
    suspend: "暂停",
    suspend_all: "全部暂停",
    resume: "恢复",
    resume_all: "全部恢复",
    go_back: "返回",
    same_command: "等效的终端命令：",

    coming: "后续执行时间",
    none_coming: "没有计划的执行。",
    history: "调度日志",
    definition: "任务定义",
    due: "调度时间",
    result: "结果",
    attempts: "尝试次数",
    by: "手动触发：",
    calls: "调用目标",
    retries: "失败重试次数",
    timeout: "超时时间",
    overlap: "阻塞处理策略",
    edit_file: "如需修改，请编辑你的资源清单。",
    in_total: "累计",
    skipped: "跳过",
    missed: "错过",

    pods: "Pod",
    pod: "Pod",
    agent: "Agent",
    ready: "就绪",
    leads: "leader",
    state: "状态",
    revision: "版本",
    new: "新",
    app: "应用",
    version: "Agent 版本",
    healthy: "健康",
    yes: "是",
    no: "否",
    role: "角色",
    servers: "服务器",
    election: "Leader 选举",
    lock_server: "锁服务器",
    reachable: "可连接",

    no_schedules: "此应用还没有任务。在资源清单中添加一个：",
    no_apps: "此命名空间中还没有应用。将以下内容保存为 shop.yaml，然后运行 `kubectl apply -f shop.yaml`：",
    no_match: "没有符合筛选条件的任务。",
    forbidden: "此页面属于另一次启动的 cabloy。请重新运行命令，并打开它显示的地址。",
    not_found: "没有这个页面、应用或任务。",
    unavailable: "无法读取状态。",
    refused: "未做任何更改。",

    run_is_open: "上一次执行尚未结束。新的执行会同时进行，不受阻塞处理策略的限制。",
    explain_run: "立即额外调用应用一次。调度规则保持不变。",
    explain_tick: "以过去的调度时间再次调用应用，因此报表对应正确的日期。",
    explain_startup: "启动任务将再执行一次。",
    explain_suspend: "恢复之前不会开始新的执行。进行中的执行会继续。错过的调度不会补执行。",
    explain_resume: "从下一次调度时间开始恢复执行。",
    queues: "队列",
    queue: "队列",
    all_tenants: "合并所有租户",
    each_tenant: "按租户",
    oldest: "最长等待",
    delayed: "延迟",
    failed_last_hour: "1 小时内失败",
    kept: "已保留",
    stuck: "没有 worker 处理其作业",
    serial: "逐个执行：增加 Pod 没有帮助",
    no_queues: "应用尚未使用任何队列。",
    redis_load: "Redis 负载",
    memory: "内存",
    clients: "连接数",
    eviction: "淘汰策略",
    scripts: "脚本",
    other_commands: "其他命令",
    open_runs: "进行中的执行",
    none_open: "没有进行中的执行。",
    cancel: "取消执行",
    explain_cancel: "Agent 会关闭所有进行中执行的调用，且不再重试。使用 AbortSignal 的代码会停止，其他代码会继续运行。之后的调度照常执行。",
    start: "开始时间",
    took: "耗时",
    deadline: "截止时间",
    attempt: "第几次尝试",
    latest: "最近",
    failures: "失败与错过",
    all: "全部",
    plot: "每次执行的耗时",
    runs_missing: "记录可能不完整：",
    receivers: "通知",
    receiver: "接收方",
    last_delivery: "上次送达",
    none_yet: "尚未送达",
    no_such_run: "没有这样的记录。",
};

impl Words {
    /// Returns the title of the marks of the last runs.
    pub fn last_marks(&self) -> String {
        self.last_marks.replace("{}", &MAX_RESULTS.to_string())
    }

    /// Returns the texts that a query parameter or cookie asks for.
    pub fn by_key(key: &str) -> Option<&'static Self> {
        [&EN, &ZH_CN].into_iter().find(|it| it.key == key)
    }

    /// Returns the texts for the header `Accept-Language`. The first known language counts.
    pub fn accepted(header: &str) -> &'static Self {
        let mut known = header
            .split(',')
            .filter_map(|part| match part.trim().get(..2)? {
                "zh" => Some(&ZH_CN),
                "en" => Some(&EN),
                _ => None,
            });
        known.next().unwrap_or(&EN)
    }

    fn is_chinese(&self) -> bool {
        self.key == ZH_CN.key
    }

    /// Returns how long ago or ahead `time` is, such as `7 h ago`.
    pub fn relative(&self, time: Timestamp, now: Timestamp) -> String {
        let seconds = time.duration_since(now).as_secs();
        let (count, [en, zh]) = match seconds.unsigned_abs() {
            count @ 0..100 => (count, ["s", "秒"]),
            count @ 100..6_000 => (count / 60, ["min", "分钟"]),
            count @ 6_000..172_800 => (count / 3_600, ["h", "小时"]),
            count => (count / 86_400, ["days", "天"]),
        };
        match (self.is_chinese(), time > now) {
            (false, true) => format!("in {count} {en}"),
            (false, false) => format!("{count} {en} ago"),
            (true, true) => format!("{count} {zh}后"),
            (true, false) => format!("{count} {zh}前"),
        }
    }

    /// Translates when a schedule runs. Cron expressions stay as they are.
    pub fn when(&self, when: &str) -> String {
        match when.strip_prefix("every ").filter(|_| self.is_chinese()) {
            Some(interval) => format!("每 {}", self.duration(interval)),
            None => when.to_owned(),
        }
    }

    /// Says the cron expression of a schedule in words. An invalid one stays as it is.
    pub fn cron(&self, schedule: &Schedule) -> String {
        let phrases = if self.is_chinese() {
            &in_words::ZH
        } else {
            &in_words::EN
        };
        in_words(&schedule.when, schedule.calendar.is_some(), phrases)
            .unwrap_or_else(|| schedule.when.clone())
    }

    /// Translates a duration such as `30s`.
    pub fn duration(&self, duration: &str) -> String {
        let units = [
            ("ms", "毫秒"),
            ("s", "秒"),
            ("m", "分钟"),
            ("h", "小时"),
            ("d", "天"),
        ];
        let translated = units.iter().find_map(|(unit, name)| {
            let count: u64 = duration.strip_suffix(unit)?.parse().ok()?;
            Some(format!("{count} {name}"))
        });
        let translated = translated.filter(|_| self.is_chinese());
        translated.unwrap_or_else(|| duration.to_owned())
    }

    /// Returns how far a move of jobs is, and when it ends.
    pub fn jobs_moved(&self, bar: &MoveBar, now: Timestamp) -> String {
        let MoveBar {
            role,
            moved,
            all,
            end,
        } = bar;
        let end = end
            .filter(|end| *end > now)
            .map(|end| self.relative(end, now));
        match (self.is_chinese(), end) {
            (false, None) => format!("Role {role}: {moved} of {all} jobs moved"),
            (false, Some(end)) => format!("Role {role}: {moved} of {all} jobs moved, done {end}"),
            (true, None) => format!("角色 {role}：已迁移 {moved}/{all} 个作业"),
            (true, Some(end)) => {
                format!("角色 {role}：已迁移 {moved}/{all} 个作业，预计 {end}完成")
            }
        }
    }

    /// Returns how many ticks wait for a run to finish.
    pub fn ticks_wait(&self, ticks: u64) -> String {
        if self.is_chinese() {
            format!("{ticks} 个排队中")
        } else {
            format!("{ticks} wait")
        }
    }

    /// Joins two sentences.
    pub fn join(&self, one: &str, other: &str) -> String {
        let space = if self.is_chinese() || one.is_empty() {
            ""
        } else {
            " "
        };
        format!("{one}{space}{other}")
    }

    /// Returns how many schedules need attention.
    pub fn need_attention(&self, bad: usize, all: usize) -> String {
        match (self.is_chinese(), bad) {
            (true, _) => format!("{all} 个任务中有 {bad} 个需要关注。"),
            (false, 1) => format!("1 of {all} schedules needs attention."),
            (false, _) => format!("{bad} of {all} schedules need attention."),
        }
    }

    /// Returns how many schedules have a last run that succeeded.
    pub fn are_ok(&self, ok: usize, all: usize) -> String {
        if self.is_chinese() {
            format!("{all} 个任务中有 {ok} 个正常。")
        } else {
            format!("{ok} of {all} schedules ok.")
        }
    }

    /// Returns a number of ticks.
    pub fn ticks(&self, ticks: u64) -> String {
        match (self.is_chinese(), ticks) {
            (true, _) => format!("{ticks} 次调度"),
            (false, 1) => "1 tick".to_owned(),
            (false, _) => format!("{ticks} ticks"),
        }
    }

    /// Returns how many pods are ready, or agents on a laptop.
    pub fn pods_ready(&self, ready: usize, all: usize, is_laptop: bool) -> String {
        match (self.is_chinese(), is_laptop) {
            (true, true) => format!("{all} 个 agent 中有 {ready} 个就绪。"),
            (true, false) => format!("{all} 个 Pod 中有 {ready} 个就绪。"),
            (false, true) => format!("{ready} of {all} agents ready."),
            (false, false) => format!("{ready} of {all} pods ready."),
        }
    }

    /// Returns what the guard of the app's own schedules has done.
    pub fn guarded(&self, schedules: impl Display, put_back: impl Display) -> String {
        if self.is_chinese() {
            format!("正在守护应用自带的 {schedules} 个定时任务，已恢复 {put_back} 次。")
        } else {
            format!(
                "{schedules} schedules of the app itself are guarded. Lost ones were restored {put_back} times."
            )
        }
    }

    /// Describes the marks of the last runs, oldest first. `runs` has the length of each series, and its result.
    pub fn series(&self, runs: &[(usize, &str)]) -> String {
        let then = if self.is_chinese() {
            "然后 "
        } else {
            "then "
        };
        let parts = runs.iter().enumerate().map(|(index, (count, result))| {
            let then = if index == 0 { "" } else { then };
            format!("{then}{count} {}", result.to_lowercase())
        });
        parts.collect::<Vec<_>>().join(self.comma)
    }

    /// Returns the name of an overlap policy. English texts use the value of the manifest.
    pub fn overlap_policy(&self, policy: Overlap) -> String {
        let chinese = match policy {
            Overlap::Skip => "跳过",
            Overlap::BufferOne => "最多一个等待",
            Overlap::BufferAll => "全部等待",
            Overlap::CancelOther => "取消正在进行的执行",
            Overlap::AllowAll => "同时执行",
        };
        if self.is_chinese() {
            format!("{chinese}（{policy:?}）")
        } else {
            format!("{policy:?}")
        }
    }

    /// Returns the reason of a run with its message.
    pub fn explain(&self, reason: &str, message: &str) -> String {
        match (self.reason(reason), message) {
            (reason, "") => reason.to_owned(),
            ("", message) => message.to_owned(),
            (reason, message) => format!("{reason}{}{message}", self.colon),
        }
    }

    /// Returns the name of a reason. The messages stay English.
    pub fn reason<'a>(&self, reason: &'a str) -> &'a str {
        if !self.is_chinese() {
            return reason;
        }
        match reason {
            "Invalid" => "资源无效",
            "AcceptedWithWarnings" => "资源有效，但设置特殊",
            "WorkloadNotFound" => "工作负载不存在",
            "AlreadyClaimed" => "工作负载属于其他资源",
            "ContainerNotFound" => "找不到应用的容器",
            "NodeOptionsConflict" => "NODE_OPTIONS 冲突",
            "NameConflict" => "名称冲突",
            "ConfigMapConflict" => "ConfigMap 冲突",
            "RepeatedlyRemoved" => "Agent 被反复移除",
            "WorkloadRefused" => "工作负载被集群拒绝",
            "AppliedOverEnvFrom" => "envFrom 可能设置 NODE_OPTIONS",
            "ContainerUnclear" => "无法确定应用所在的容器",
            "PortUnclear" => "无法确定应用的端口",
            "OtherDatabase" => "应用自己配置了另一个 Redis 数据库",
            "RemovedByDeploy" => "上次发布移除了注入的字段",
            "NotGuaranteed" => "Pod 不再是 Guaranteed",
            "PodsNotChecked" => "未能预检新 Pod",
            "GracePeriodTooShort" => "终止宽限期过短",
            "UpdateAvailable" => "有新版 Agent",
            "RollingOut" => "正在滚动更新",
            "RolloutFailed" => "滚动更新失败",
            "RolloutPending" => "等待重启 Pod",
            "MovingData" => "正在迁移数据",
            "DataNotMoved" => "数据无法迁移",
            "StartupPending" => "启动任务等待中",
            "StartupRunning" => "启动任务进行中",
            "StartupFailed" => "启动任务失败",
            "Unreachable" => "Redis 无法连接",
            "Timeout" => "响应超时",
            "Loading" => "Redis 正在加载数据",
            "TlsFailed" => "Redis TLS 连接失败",
            "WrongPassword" => "Redis 密码错误",
            "NoPermission" => "Redis 用户权限不足",
            "ReadOnlyMaster" => "Redis 只读",
            "OutOfMemory" => "Redis 内存不足",
            "UnexpectedAnswer" => "Redis 响应异常",
            "RedisConfiguration" => "Redis 配置不安全",
            "LostMemory" => "Redis 数据待恢复",
            "StateLost" => "执行状态丢失",
            "MastersMissing" => "多数锁服务器不可用",
            "NoLeader" => "没有 leader",
            "MissingFile" => "缺少配置文件",
            "UnreadableFile" => "配置文件无法读取",
            "InvalidFile" => "配置文件无效",
            "MissingSecret" => "缺少 Secret",
            "UnknownRevision" => "Pod 版本未知",
            "AppUnhealthy" => "应用不健康",
            "NotWarm" => "应用未预热",
            "NoAnswer" => "Agent 无响应",
            "MissingSigningKey" => "缺少签名密钥",
            "InvalidSigningKey" => "签名密钥无效",
            "SpansNotExported" => "链路数据无法导出",
            "NotDelivered" => "通知未送达",
            "HistoryNotSaved" => "执行历史未保存",
            "OutdatedLeader" => "Leader 的 Agent 版本过旧",
            "RoleUnreachable" => "无法连接角色的 Redis",
            "RedisEvicts" => "Redis 可能淘汰数据",
            "RedisFull" => "Redis 内存将满",
            "RedisBusy" => "Redis CPU 繁忙",
            "RedisCrowded" => "Redis 连接数将满",
            "QueueStuck" => "队列停滞",
            "DatabaseIgnored" => "URL 中的数据库参数未生效",
            "QueuesNotCounted" => "未统计队列",
            "QueuesUnknown" => "无法统计队列",
            "BadTrigger" => "无效的手动请求",
            "RequestAbandoned" => "手动请求已放弃",
            "TickFailed" => "执行失败",
            "TickUnknown" => "执行无结果",
            "TicksMissed" => "错过调度",
            "TickOverdue" => "逾期未执行",
            "ClockAhead" => "任务状态超前于时钟",
            "NoPod" => "没有 Pod",
            "NotReported" => "尚无任务状态",
            "AllSuspended" => "所有任务已暂停",
            "Suspended" => "部分任务已暂停",
            "ScheduleDisabled" => "任务已停用",
            "SchedulePaused" => "任务已暂停",
            "InstanceLocked" => "租户已停用或未配置",
            "NotGuarded" => "应用自带的任务未受守护",
            "NotTakenOver" => "应用自带的任务仍在执行",
            other => Self::chinese_result(other),
        }
    }

    /// Returns the Chinese name of the result of a run.
    fn chinese_result(reason: &str) -> &str {
        match reason {
            "ServerError" => "服务器错误",
            "Refused" => "请求被拒绝",
            "Forbidden" => "没有权限",
            "BadRequest" => "请求无效",
            "Unavailable" => "服务不可用",
            "TooManyRequests" => "请求过多",
            "ConnectionBroke" => "连接中断",
            "NoConnection" => "无法连接应用",
            "NotStarted" => "未能开始",
            "Busy" => "并发调用过多",
            "NobodyListens" => "没有进程监听",
            "Cancelled" => "已取消",
            "DeadlineExceeded" => "超过截止时间",
            "AppFailed" => "应用返回失败",
            "UnreadableResult" => "结果无法读取",
            "UnreadableState" => "任务状态无法读取",
            "UnclearAnswer" => "无法判断应用的响应",
            "Gone" => "应用不再需要",
            "NotInThisVersion" => "此版本没有该路由",
            "PodEnded" => "Pod 已结束",
            "StaleToken" => "令牌已过期",
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use cabloy_crds::problem::ProblemKind;

    use super::*;

    #[test]
    fn the_first_known_language_counts() {
        let code = |header: &str| Words::accepted(header).code;
        assert_eq!(code("zh-CN,zh;q=0.9,en;q=0.8"), "zh-CN");
        assert_eq!(code("de,en;q=0.8,zh;q=0.2"), "en");
        assert_eq!(code(""), "en");
    }

    #[test]
    fn every_problem_has_a_chinese_name() {
        for kind in ProblemKind::ALL {
            assert_ne!(ZH_CN.reason(kind.as_str()), kind.as_str());
        }
    }

    #[test]
    fn times_are_relative_to_now() {
        let now = Timestamp::from_second(1_000_000).unwrap();
        let at = |seconds: i64| Timestamp::from_second(1_000_000 + seconds).unwrap();
        assert_eq!(EN.relative(at(-25_200), now), "7 h ago");
        assert_eq!(EN.relative(at(18), now), "in 18 s");
        assert_eq!(ZH_CN.relative(at(18), now), "18 秒后");
    }

    #[test]
    fn intervals_are_translated() {
        for (when, translated) in [
            ("every 10s", "每 10 秒"),
            ("every 500ms", "每 500 毫秒"),
            ("every 1h30m", "每 1h30m"),
            ("@hourly", "@hourly"),
        ] {
            assert_eq!(ZH_CN.when(when), translated);
            assert_eq!(EN.when(when), when);
        }
    }

    #[test]
    fn a_series_of_results_is_described_in_words() {
        assert_eq!(
            EN.series(&[(9, "Done"), (1, "Failed")]),
            "9 done, then 1 failed"
        );
        assert_eq!(
            ZH_CN.series(&[(9, "成功"), (1, "失败")]),
            "9 成功，然后 1 失败"
        );
    }
}
