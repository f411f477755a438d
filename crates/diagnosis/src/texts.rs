//! The texts of the status and the dashboard, in English and in Simplified Chinese. Those of notifications are in
//! `agent/src/report/notifications/text.rs`.
//!
//! The Chinese ones use the words that users of XXL-JOB know. [`fill`] replaces `{0}`, `{1}` and so on.

mod chinese;

use std::fmt::Display;

use crate::schedule_state::Health;
use cabloy_model::finished_run::Verdict;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::StartupState;
use cabloy_model::reports::job_report::JobState;
use cabloy_model::reports::queue_report::JobFailure;

/// Declares a table of texts with its two languages. A text that one language lacks does not compile.
#[macro_export]
macro_rules! texts {
    (@type) => { &'static str };
    (@type $type:ty) => { $type };
    (
        $table:ident { $en:ident, $zh:ident }
        $($name:ident $(as $type:ty)?: $english:expr, $chinese:expr;)+
    ) => {
        /// Texts in one language.
        #[derive(Debug)]
        pub struct $table {
            $(#[doc = stringify!($english)] pub $name: $crate::texts!(@type $($type)?),)+
        }
        /// English texts.
        pub static $en: $table = $table { $($name: $english,)+ };
        /// Texts in Simplified Chinese.
        pub static $zh: $table = $table { $($name: $chinese,)+ };
    };
}

texts! {
    Texts { EN, ZH }

    // Language code for HTML.
    code: "en", "zh-CN";
    // Value of the query parameter and of the cookie.
    key: "en", "zh";
    // Name of the other language, in that language.
    other: "中文", "English";
    other_key: "zh", "en";
    // Colon, with the space that follows it.
    colon: ": ", "：";
    full_stop: ". ", "。";
    // Comma, with the space that follows it.
    comma: ", ", "，";

    schedules: "Schedules", "任务管理";
    pods_and_redis: "Pods and Redis", "Pod 与 Redis";
    agents: "Agents", "Agent";
    apps: "Apps", "应用";
    this_computer: "This computer", "本机";
    context: "Context", "上下文";
    namespace: "Namespace", "命名空间";
    updated: "Updated", "更新于";
    not_updated_since: "Not updated since", "未能更新，数据截至";
    last_read: "Last read {0}", "上次读取于 {0}";
    no_answer_in_time: "The cluster does not answer in time.", "集群未能及时响应。";
    details_missing: "Details are missing:", "缺少详细信息：";
    read_only: "You may look, not act: you lack the right to patch this resource.",
        "你只能查看，不能操作：你没有修改此资源的权限。";

    ok: "OK", "正常";
    attention: "Attention", "需要关注";
    not_ready: "Not ready", "未就绪";
    all_well: "All schedules run as they should.", "所有任务运行正常。";
    startup_tasks: "Startup tasks", "启动任务";

    schedule: "Schedule", "任务";
    runs: "Runs", "调度规则";
    last_run: "Last run", "上次执行";
    next_run: "Next run", "下次执行时间";
    // Title of the column with the last results. `{}` stands for their number.
    last_results: "Last {}", "最近 {} 次";
    filter: "Filter schedules", "筛选任务";
    now_running: "runs now", "进行中";
    never: "Not run yet", "尚未执行";

    done: "OK", "成功";
    failed: "Failed", "失败";
    unknown: "Unknown", "无结果";
    unknown_state: "Unknown", "未知";
    unknown_limit: "a limit holds jobs back", "有限制使作业等待";
    cancelled: "Cancelled", "已取消";
    suspended: "Suspended", "已暂停";
    paused: "Paused", "失败后暂停";
    ended: "Ended", "已结束";
    disabled: "Disabled", "已被应用停用";
    overdue: "Overdue", "逾期未执行";
    no_pod: "No pod", "没有 Pod";
    pending: "Waiting", "等待中";
    running: "Running", "进行中";

    run_now: "Run now", "执行一次";
    run_again: "Run again", "重新执行";
    run_failed: "Repeat what failed", "重新执行失败的部分";
    explain_failed: "The failed or missed ticks run again, one after another. Each keeps its \
                     key, so finished shards and tenants are left out. Work that a later run \
                     has covered is done twice: dismiss such ticks instead.",
        "失败或错过的调度将依次重新执行。每次执行沿用原来的键，因此已完成的分片和租户不会重复。之后的执行已经完成的工作会被再做一次：这样的调度请改为忽略。";
    may_be_covered: "[a later success may have covered this]", "[之后成功的执行可能已经完成了这部分工作]";
    dismiss: "Dismiss", "忽略";
    explain_dismiss: "The failed or missed ticks leave the list and never run. Do this if a later \
                      run or a person has done their work. The history keeps them.",
        "失败或错过的调度将从列表中移除，不再执行。如果之后的执行或人工已经完成了这些工作，请这样做。历史记录仍会保留它们。";
    run_failed_tick: "Repeat this tick", "重新执行这次调度";
    explain_failed_tick: "This tick runs again, and no other one. It keeps its key, so finished \
                          shards and tenants are left out.",
        "只重新执行这一次调度。它沿用原来的键，因此已完成的分片和租户不会重复。";
    ticks_to_repeat: "Ticks to repeat", "将重新执行的调度";
    ticks_to_dismiss: "Ticks to dismiss", "将忽略的调度";
    runs_to_cancel: "Runs to cancel", "将取消的执行";
    shards_to_run: "Shards to run, each with its own call", "将执行的分片（各调用一次）";
    to_suspend: "Schedules to suspend", "将暂停的任务";
    to_resume: "Schedules to resume", "将恢复的任务";
    no_failed_tick: "No such tick is listed as failed or missed.", "失败或错过的列表中没有这样的调度。";
    is_suspended_already: "There is no schedule to suspend.", "没有可以暂停的任务。";
    is_not_suspended: "There is no schedule to resume.", "没有可以恢复的任务。";
    suspended_by_manifest: "the manifest has `suspend: true` for {0}: change it there",
        "资源清单为 {0} 设置了 `suspend: true`：请在清单中修改";
    sent_before: "You made such a request {0}. If you confirm, you make another one.",
        "你在 {0}已提交过这样的请求。再次确认会提交一个新的请求。";
    failed_ticks: "failed or missed", "失败或错过";
    run_past_tick: "Run a past tick again", "重新执行历史调度";
    suspend: "Suspend", "暂停";
    suspend_reason: "Reason (optional)", "原因（可选）";
    suspend_all: "Suspend all", "全部暂停";
    resume: "Resume", "恢复";
    resume_all: "Resume all", "全部恢复";
    go_back: "Back", "返回";
    same_command: "The same in a terminal:", "等效的终端命令：";

    coming: "Next runs", "后续执行时间";
    none_coming: "No run is planned.", "没有计划的执行。";
    history: "History", "调度日志";
    definition: "Definition", "任务定义";
    due: "Due", "调度时间";
    result: "Result", "结果";
    attempts: "Attempts", "尝试次数";
    by: "started by", "手动触发：";
    calls: "Calls", "调用目标";
    retries: "Retries", "失败重试次数";
    timeout: "Timeout", "超时时间";
    overlap: "Overlap", "阻塞处理策略";
    edit_file: "To change it, edit your manifest.", "如需修改，请编辑你的资源清单。";
    in_total: "In total", "累计";
    skipped: "Skipped", "跳过";
    missed: "Missed", "错过";

    pods: "Pods", "Pod";
    pod: "Pod", "Pod";
    agent: "Agent", "Agent";
    ready: "Ready", "就绪";
    leads: "leads", "leader";
    state: "State", "状态";
    revision: "Revision", "版本";
    new: "new", "新";
    app: "App", "应用";
    version: "Agent version", "Agent 版本";
    healthy: "healthy", "健康";
    yes: "yes", "是";
    no: "no", "否";
    role: "Role", "角色";
    servers: "Servers", "服务器";
    election: "Election of the leader", "Leader 选举";
    master: "Master", "主节点";
    reachable: "Reachable", "可连接";

    no_schedules: "This app has no schedules yet. Add one to its manifest:",
        "此应用还没有任务。在资源清单中添加一个：";
    no_apps: "There is no app in this namespace yet. Save this as shop.yaml, and run `kubectl \
              apply -f shop.yaml`:",
        "此命名空间中还没有应用。将以下内容保存为 shop.yaml，然后运行 `kubectl apply -f shop.yaml`：";
    no_match: "No schedule matches the filter.", "没有符合筛选条件的任务。";
    forbidden: "This page belongs to another start of cabloy. Start the command again, and \
                open the address that it prints.",
        "此页面属于另一次启动的 cabloy。请重新运行命令，并打开它显示的地址。";
    team_key: "Key of the dashboard", "管理页面的密钥";
    wrong_key: "The key is wrong.", "密钥不正确。";
    sign_in: "Sign in", "登录";
    not_found: "There is no such page, app or schedule.", "没有这个页面、应用或任务。";
    unavailable: "The state cannot be read.", "无法读取状态。";
    refused: "Nothing was changed.", "未做任何更改。";

    run_is_open: "A run is still open. The new one starts beside it, whatever the overlap policy \
                  says.",
        "上一次执行尚未结束。新的执行会同时进行，不受阻塞处理策略的限制。";
    explain_run: "The app gets one more call, now. The timetable stays as it is.",
        "立即额外调用应用一次。调度规则保持不变。";
    explain_tick: "The app gets the call of a past time again, with that time. So a report is \
                   about the right day.",
        "以过去的调度时间再次调用应用，因此报表对应正确的日期。";
    explain_startup: "The startup task runs once more.", "启动任务将再执行一次。";
    explain_suspend: "No run starts until you resume. Open runs continue. Missed ticks do not run \
                      later.",
        "恢复之前不会开始新的执行。进行中的执行会继续。错过的调度不会补执行。";
    explain_resume: "Runs start again, beginning with the next tick.", "从下一次调度时间开始恢复执行。";
    queues: "Queues", "队列";
    queue: "Queue", "队列";
    all_tenants: "All tenants together", "合并所有租户";
    each_tenant: "Each tenant", "按租户";
    oldest: "Oldest", "最长等待";
    delayed: "Delayed", "延迟";
    in_last_hour: "in 1 h", "1 小时内";
    active: "Active", "执行中";
    completed: "Completed", "已完成";
    waiting_children: "Waits for its children", "等待子作业";
    job_state: "State", "状态";
    filter_queues: "Filter by name", "按名称筛选";
    no_queue_matches: "No queue matches the filter.", "没有符合筛选条件的队列。";
    queue_failing: "No job succeeds", "没有作业成功";
    job_stalls: "Job {0} has stalled {1} times", "作业 {0} 已停滞 {1} 次";
    jobs_stall: "Job {0} has stalled {1} times, and {2} more with it. One may end the process",
        "作业 {0} 已停滞 {1} 次，另有 {2} 个作业随之停滞。其中一个可能导致了进程退出";
    job_is_long: "Others wait behind job {0}, which has run for {1}", "作业 {0} 已执行 {1}，其他作业在它后面等待";
    lacks_events: "Without BullMQ's events, jobs that Redis does not keep are not watched",
        "没有 BullMQ 的事件，无法监控 Redis 不保留的作业";
    open_jobs: "Active jobs, and the next waiting and delayed ones", "执行中的作业，以及接下来等待中和延迟的作业";
    no_open_jobs: "No job is active, waiting or delayed.", "没有执行中、等待中或延迟的作业。";
    stalls: "Stalls", "停滞次数";
    stuck: "No worker takes its jobs", "没有 worker 处理其作业";
    serial: "One job at a time: more pods do not help", "逐个执行：增加 Pod 没有帮助";
    no_queues: "The app has not used a queue yet.", "应用尚未使用任何队列。";
    no_queues_at: "No queue has the prefix {0} on {1}. If the app uses queues, correct \
        queues.prefix or the server of role {2}.",
        "{1} 上没有前缀为 {0} 的队列。如果应用使用了队列，请改正 queues.prefix 或角色 {2} 的服务器。";
    redis_load: "Load of Redis", "Redis 负载";
    memory: "Memory", "内存";
    clients: "Clients", "连接数";
    eviction: "Eviction policy", "淘汰策略";
    scripts: "scripts", "脚本";
    other_commands: "other commands", "其他命令";
    open_runs: "Open runs", "进行中的执行";
    none_open: "No run is open.", "没有进行中的执行。";
    cancel: "Cancel the run", "取消执行";
    explain_cancel: "The agent closes its calls of all open runs, and does not retry them. \
                     Code that uses the AbortSignal stops; other code continues. Later ticks \
                     run as usual.",
        "Agent 会关闭所有进行中执行的调用，且不再重试。使用 AbortSignal 的代码会停止，其他代码会继续运行。之后的调度照常执行。";
    start: "Start", "开始时间";
    took: "Duration", "耗时";
    deadline: "Deadline", "截止时间";
    attempt: "Attempt", "第几次尝试";
    latest: "Latest", "最近";
    failures: "Failed or missed", "失败或错过";
    all: "All", "全部";
    plot: "Duration of each run over time", "每次执行的耗时";
    runs_missing: "Runs may be missing:", "记录可能不完整：";
    only_last_runs: "these are the last runs. The page of each shard has all, with their details.",
        "这里只列出最近的执行。完整记录和详情见各分片的页面。";
    receivers: "Notifications", "通知";
    receiver: "Receiver", "接收方";
    last_delivery: "Last delivery", "上次送达";
    none_yet: "none yet", "尚未送达";
    no_such_run: "No such run is in the history.", "没有这样的记录。";
    failed_jobs: "Failed jobs", "失败的作业";
    no_failed_jobs: "Redis keeps no such failed job.", "Redis 中没有这样的失败作业。";
    job: "Job", "作业";
    tenant: "Tenant", "租户";
    retry: "Retry", "重试";
    retry_all: "Retry all", "全部重试";
    explain_retry: "Each of these jobs gets one more attempt, with its old data.",
        "这些作业将使用原有数据各重试一次。";
    retry_these: "Retry these", "重试这些作业";
    remove_these: "Remove these", "删除这些作业";
    remove: "Remove", "删除";
    remove_all: "Remove all", "全部删除";
    explain_remove: "Redis deletes these jobs with their data, and nothing can bring them back. \
        A job stays if a flow or a schedule needs it.",
        "Redis 将删除这些作业及其数据，且无法恢复。工作流或定时任务仍需要的作业会保留。";
    no_such_job: "Redis keeps no such job.", "Redis 中没有这个作业。";
    job_has_not_failed: "This job is not among the failed ones. Its state: {0}.",
        "该作业不在失败的作业中。它的状态：{0}。";
    failures_not_kept: "Jobs have failed in the last hour, and were retried or removed since. With \
        removeOnFail, the app removes them at once, and the newest Vona does so by default. To \
        keep them there, add 'a-queue': { worker: { removeOnFail: { count: 1000 } } } to \
        config.modules. The last error",
        "过去一小时有作业失败，它们已被重试或删除。使用 removeOnFail 时，应用会立即删除它们，最新版 Vona 默认如此。\
        要在 Vona 中保留它们，请在 config.modules 中加上 \
        'a-queue': { worker: { removeOnFail: { count: 1000 } } }。最近的错误";
    attempt_failed: "an attempt failed {0} ago, and its job waits for the next one",
        "{0} 前有一次尝试失败，作业正在等待下一次尝试";
    attempts_fail: "Jobs wait for their next attempt. The last error", "作业正在等待下一次尝试。最近的错误";
    cancel_job: "Cancel", "取消";
    explain_cancel_job: "BullMQ fails this job at its next check for stalled jobs. The job may \
        start once more before that. It stays in Redis, so you can then retry or remove it.",
        "BullMQ 会在下一次检查停滞作业时让该作业失败。在此之前它可能还会启动一次。作业会保留在 Redis 中，之后可以重试或删除。";
    keeps_stalling: "The worker of this job keeps vanishing, so the job may end its process. If \
        you cancel it, BullMQ fails it.",
        "该作业的 worker 反复消失，作业可能导致了进程退出。取消后，BullMQ 会让它失败。";
    fails_at_next_stall: "BullMQ fails this job at its next stall.", "该作业下一次停滞时，BullMQ 会让它失败。";
    job_has_ended: "This job has ended, so there is nothing to cancel.", "该作业已结束，无需取消。";
    job_has_not_stalled: "This job has not stalled, so BullMQ cannot fail it. Nothing stops a job \
        inside its process: if it hangs, restart its pod, and cancel it when it has stalled.",
        "该作业没有停滞过，BullMQ 无法让它失败。进程内的作业无法从外部停止：如果它已卡住，请重启它的 Pod，待其停滞后再取消。";
    jobs_retried: "Jobs back in the queue: {0}.", "已放回队列的作业：{0}。";
    jobs_removed: "Jobs removed: {0}.", "已删除的作业：{0}。";
    match_jobs: "Part of the error, or a job's name", "错误的一部分，或作业名称";
    all_failed_jobs: "All failed jobs", "全部失败的作业";
    older_jobs: "Older jobs", "更早的作业";
    may_have_crashed: "it may have ended its process", "该作业可能导致了进程退出";
    jobs_stay: "A flow or a schedule needs them. Remove a failed parent first. If the parent still \
        waits, retry its child, or call job.remove() of the parent in the app. The newest job of a \
        schedule always stays.",
        "流程或定时任务还需要这些作业。请先删除失败的父作业。如果父作业仍在等待，请重试它的子作业，或在应用里调用父作业的 job.remove()。定时任务的最新作业始终保留。";
    some_jobs_stay: "The last removal has left some jobs.", "上一次删除留下了一些作业。";
    explain_stalled: "A job stalls if its worker vanishes, for example in a crash or for lack of \
        memory. \
        A retry can end a pod again. Look at the job first, and fix the cause or remove the job.",
        "worker 消失时（例如崩溃或内存不足），作业会停滞。重试可能再次导致 Pod 退出。请先查看该作业，再修复原因或将其删除。";
    error: "Error", "错误";
    jobs: "Jobs", "作业数";
    errors_of_all: "Errors of all {0} jobs", "全部 {0} 个作业的错误";
    errors_of_sample: "Errors of all {1} jobs, estimated from {0}", "全部 {1} 个作业的错误，根据其中 {0} 个估算";
    listed_jobs: "{0} of {1} failed jobs", "{1} 个失败作业中的 {0} 个";
    module: "Module", "模块";
    job_name: "Name", "名称";
    added: "Added", "入队时间";
    stack: "Stack", "堆栈";
    no_stack: "Redis has no stack for this job.", "Redis 中没有该作业的堆栈。";
    data: "Data", "数据";
    no_data: "The job has no data.", "该作业没有数据。";
    data_is_cut: "Only the first {0} KiB of the job are shown.", "仅显示该作业的前 {0} KiB。";
    data_is_missing: "The data is not shown", "未显示数据";
    data_is_private: "only a person who may exec into the pods reads it, with cabloy queues",
        "只有拥有 Pod exec 权限的用户才能通过 cabloy queues 读取";
    logs_are_off: "This dashboard shows no logs. The chart's value dashboard.logs turns them on.",
        "此控制台不显示日志。可通过 chart 的 dashboard.logs 开启。";
    shared_read_only: "This dashboard changes nothing. The page of each schedule has the commands \
        that do.",
        "此控制台为只读。各任务页面列出了可用的操作命令。";
    last_exit: "Last exit", "上次退出";
    exited: "{0} ago: {1}", "{0} 前退出：{1}";
    app_is_unhealthy: "the app is unhealthy: {0}", "应用不健康：{0}";
    removed_during_run: "{0}, renamed or removed during the run: {1}",
        "{0}，运行期间被改名或删除：{1}";
    failed_in_hour: "failed jobs in the last hour: {0}; the last {1} ago", "过去一小时失败的作业：{0}；最近一次在 \
        {1} 前";
    edit_code: "The app declares it. To change it, edit the app's code.", "此任务由应用声明。如需修改，请编辑应用代码。";
    not_watched: "Native schedules of the app are not watched: they are not listed, and no \
                  suspension stops them.", "应用自带的任务未受监控：这里不会列出，暂停对它们也无效。";
    shard: "Shard", "分片";
    rate_limit: "At its rate limit: more pods do not help", "已达速率限制：增加 Pod 没有帮助";
    possible_rate_limit: "Has a rate limit: the backlog may be too high", "设有速率限制：积压量可能偏高";
    concurrency_limit: "At its global concurrency: more pods do not help", "已达全局并发上限：增加 Pod 没有帮助";
    parents_wait: "Parents that wait for children", "等待子作业的父作业";

    activity: "Activity", "动态";
    timeline: "Timeline", "时间线";
    last_hour: "Last hour", "最近一小时";
    last_day: "Last day", "最近一天";
    last_week: "Last week", "最近一周";
    all_runs: "Runs", "执行记录";
    filter_runs: "Filter by name", "按名称筛选";
    started_by: "Started by", "触发人";
    last_attempt: "Start of the last attempt", "最后一次尝试的开始时间";
    deploy: "Deploy", "发布";
    redis_edit: "Edit of Redis", "修改 Redis";
    release: "Release", "发布版本";
    answer: "Answer", "响应";
    log: "Log", "日志";
    log_on_laptop: "The app writes its log to the terminal in which you started it.",
        "应用的日志在启动它的终端里。";
    log_of_all_pods: "the pod of this run is not known, so these are the lines of all pods",
        "不知道这次执行在哪个 Pod，因此列出所有 Pod 的日志";
    kept_log: "The history has kept the last lines of the command.",
        "执行历史保留了这条命令的最后几行输出。";
    empty_log: "The app wrote no line to its output during this run.", "这次执行期间应用没有输出日志。";
    logs_to_files: "CabloyJS 4 logs only to files, unless logger.disableConsoleAfterReady is \
                    false.",
        "CabloyJS 4 默认只写日志文件，除非把 logger.disableConsoleAfterReady 设为 false。";
    log_too_long: "The rest of the log did not arrive in time.", "日志的其余部分未能及时读取。";
    earlier_lines: "{0} earlier lines are left out.", "省略了前面的 {0} 行。";
    run_not_found: "The history no longer has this run.", "历史记录中已没有这次执行。";
    accepted: "The request was accepted. It has taken effect when this page shows the change.",
        "请求已受理。本页显示出变化时，才表示它已生效。";
    request_waits: "The request is stored, but it waits for the operator or for a leader. Do not \
                    repeat it.",
        "请求已保存，但还在等待 Operator 或 leader。请不要重复提交。";

    // Sentences of the dashboard. A pair has the forms for one and for several.
    space: " ", "";
    then: "then ", "然后 ";
    ago: "{0} {1} ago", "{0} {1}前";
    ahead: "in {0} {1}", "{0} {1}后";
    time_units as [&'static str; 4]: ["s", "min", "h", "days"], ["秒", "分钟", "小时", "天"];
    duration_units as [&'static str; 5]:
        ["ms", "s", "m", "h", "d"],
        [" 毫秒", " 秒", " 分钟", " 小时", " 天"];
    every: "every ", "每 ";
    edit_test: "Edit of Redis: [test] > rollout > move > verify",
        "修改 Redis：[测试] > 滚动更新 > 搬迁 > 核对";
    edit_switch: "Edit of Redis: test > [rollout] > move > verify",
        "修改 Redis：测试 > [滚动更新] > 搬迁 > 核对";
    edit_move: "Edit of Redis: test > rollout > [move] > verify",
        "修改 Redis：测试 > 滚动更新 > [搬迁] > 核对";
    edit_verify: "Edit of Redis: test > rollout > move > [verify]",
        "修改 Redis：测试 > 滚动更新 > 搬迁 > [核对]";
    jobs_moved: "Role {0}: {1} of {2} jobs moved", "角色 {0}：已搬迁 {1}/{2} 个作业";
    switched_over: "Role {0} switched from {1} to {2} in a pause of {3} ms, with {4} copied keys",
        "角色 {0} 已从 {1} 切换到 {2}，暂停 {3} 毫秒，复制了 {4} 个键";
    switched_without_data: "Role {0} switched to {1} without the keys on {2}",
        "角色 {0} 已切换到 {1}，{2} 上的键未复制";
    move_ends: ", done {0}", "，预计 {0}完成";
    ticks_wait: "{0} wait", "{0} 个排队中";
    ticks as [&'static str; 2]: ["1 tick", "{0} ticks"], ["{0} 次调度"; 2];
    need_attention as [&'static str; 2]:
        ["1 of {1} schedules needs attention.", "{0} of {1} schedules need attention."],
        ["{1} 个任务中有 {0} 个需要关注。"; 2];
    stops_schedules as [&'static str; 2]:
        [
            ". Because of this, 1 schedule cannot run",
            ". Because of this, {0} schedules cannot run",
        ],
        ["。因此，{0} 个任务无法执行"; 2];
    not_repeated: "{0} failed or missed, up to {1}", "有 {0}失败或错过，最近一次是 {1}";
    unlisted: "{0} failed or missed earlier, and no longer on the list: run them again from the \
               history, and then dismiss them",
        "更早还有 {0}失败或错过，已不在列表中：请从调度日志中重新执行，然后忽略它们";
    missed_since: "{0}, the first at {1}", "{0}，第一次是 {1}";
    history_is_cut: "Dotted line: the history no longer has all runs of that time.",
        "虚线：历史记录已不再保留该时段的全部执行。";
    complete_since: "Runs before {0} may have left the history", "{0} 之前的执行可能已不在历史记录中";
    suspended_by: "suspended by {0} at {1}", "由 {0} 于 {1} 暂停";
    times_in: "Times are in {0}.", "时区：{0}。";
    older_runs: "{0} older runs are left out.", "另有 {0} 条更早的记录未列出。";
    are_ok: "{0} of {1} schedules ok.", "{1} 个任务中有 {0} 个正常。";
    shards_ok: "{0} of {1} shards ok", "{1} 个分片中有 {0} 个正常";
    pods_ready: "{0} of {1} pods ready.", "{1} 个 Pod 中有 {0} 个就绪。";
    pods_ready_without_agent: "{0} of {1} pods ready, {2} of them without the agent.",
        "{1} 个 Pod 中有 {0} 个就绪，其中 {2} 个没有 Agent。";
    agents_ready: "{0} of {1} agents ready.", "{1} 个 agent 中有 {0} 个就绪。";
    guarded: "{0} schedules of the app itself are guarded. Lost ones were restored {1} times.",
        "正在守护应用自带的 {0} 个定时任务，已恢复 {1} 次。";
    skip: "Skip", "跳过（Skip）";
    buffer_one: "BufferOne", "最多一个等待（BufferOne）";
    buffer_all: "BufferAll", "全部等待（BufferAll）";
    cancel_other: "CancelOther", "取消正在进行的执行（CancelOther）";
    allow_all: "AllowAll", "同时执行（AllowAll）";
    // Name of the reason of a problem or run.
    reason as fn(&str) -> &str: |reason| reason, chinese::reason;
    // What to do about a problem. English messages say that themselves.
    advice as fn(ProblemKind) -> &'static str: |_| "", chinese::advice;
    write_edit: ". Write:", "\n请写入：";
    no_load: "", "请检查是否有 leader，以及它的 agent 是否为最新版本。";

    // Purposes of commands, in the status and in notifications.
    to_repair: "repeat what failed", "重新执行失败的部分";
    to_read_log: "its log", "查看日志";

    // Cron expressions in words. `{}` stands for a value.
    // Whether the largest unit comes first.
    is_descending as bool: false, true;
    between_parts: ", ", "，";
    between_items: " and ", "、";
    between_days: " and also ", "以及";
    to: " to ", "至";
    at: "at {}", "{}";
    // For seconds and minutes: each one, a step, and a list.
    units as [[&'static str; 3]; 2]:
        [
            ["every second", "every {} seconds", "at second {}"],
            ["every minute", "every {} minutes", "at minute {}"],
        ],
        [["每秒", "每 {} 秒", "第 {} 秒"], ["每分钟", "每 {} 分钟", "第 {} 分"]];
    each_hour: "every hour", "每小时";
    hours: "in hour {}", "{} 时";
    each_day: "every day", "每天";
    days: "on day {} of the month", "每月 {} 日";
    on: "on {}", "每{}";
    last: "on the last day of the month", "每月最后一天";
    last_weekday: "on the last weekday of the month", "每月最后一个非周末日";
    nearest: "on the weekday nearest to day {}", "每月离 {} 日最近的非周末日";
    // The first to the fifth, and the last.
    positions as [&'static str; 6]:
        [
            "on the first {}", "on the second {}", "on the third {}", "on the fourth {}",
            "on the fifth {}", "on the last {}",
        ],
        ["每月第一个{}", "每月第二个{}", "每月第三个{}", "每月第四个{}", "每月第五个{}", "每月最后一个{}"];
    weekdays as [&'static str; 7]:
        ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"],
        ["周日", "周一", "周二", "周三", "周四", "周五", "周六"];
    in_months: "in {}", "仅{}";
    months as [&'static str; 12]:
        [
            "January", "February", "March", "April", "May", "June", "July", "August", "September",
            "October", "November", "December",
        ],
        ["一月", "二月", "三月", "四月", "五月", "六月", "七月", "八月", "九月", "十月", "十一月", "十二月"];
    workdays: "only on working days", "仅工作日";
}

impl Texts {
    /// Returns a number of ticks.
    #[must_use]
    pub fn ticks(&self, count: u64) -> String {
        fill(self.ticks[usize::from(count != 1)], &[&count])
    }

    /// Says how many failed ticks a repair leaves out. `None` if there are none.
    #[must_use]
    pub fn unlisted_ticks(&self, count: u64) -> Option<String> {
        (count > 0).then(|| fill(self.unlisted, &[&self.ticks(count)]))
    }

    /// Returns the error of a job, and what it means if the job has stalled.
    #[must_use]
    pub fn job_error(&self, failure: &JobFailure) -> String {
        if failure.is_stalled() {
            format!("{}{}{}", failure.message, self.colon, self.may_have_crashed)
        } else {
            failure.message.to_string()
        }
    }

    /// Returns the words for the state of a job.
    #[must_use]
    pub fn state_of_job(&self, state: JobState) -> &'static str {
        match state {
            JobState::Active => self.active,
            JobState::Waiting => self.pending,
            JobState::Delayed => self.delayed,
            JobState::WaitingChildren => self.waiting_children,
            JobState::Completed => self.completed,
            JobState::Failed => self.failed,
            JobState::Unknown => self.unknown_state,
        }
    }

    /// Returns the words for the state of a schedule.
    #[must_use]
    pub fn health(&self, health: Health) -> &'static str {
        match health {
            Health::Ok => self.ok,
            Health::Failed => self.failed,
            Health::Unknown => self.unknown,
            Health::Missed => self.missed,
            Health::Overdue => self.overdue,
            Health::NoPod => self.no_pod,
            Health::Paused => self.paused,
            Health::Disabled => self.disabled,
            Health::Suspended => self.suspended,
            Health::Running => self.running,
            Health::Cancelled => self.cancelled,
            Health::NotRunYet => self.never,
            Health::Ended => self.ended,
        }
    }

    /// Returns the word for the result of a run.
    #[must_use]
    pub fn verdict(&self, verdict: Verdict) -> &'static str {
        match verdict {
            Verdict::Done => self.done,
            Verdict::Failed => self.failed,
            Verdict::Cancelled => self.cancelled,
            Verdict::Missed => self.missed,
            Verdict::Unknown => self.unknown,
        }
    }

    /// Returns the word for the state of a startup task.
    #[must_use]
    pub fn startup(&self, state: StartupState) -> &'static str {
        match state {
            StartupState::Pending => self.pending,
            StartupState::Running => self.running,
            StartupState::Done => self.done,
            StartupState::Failed => self.failed,
        }
    }
}

impl Health {
    /// Returns the English words inside a sentence, such as `no pod`.
    #[must_use]
    pub fn words(self) -> String {
        EN.health(self).to_lowercase()
    }
}

/// Returns a text with its values.
#[must_use]
pub fn fill(text: &str, values: &[&dyn Display]) -> String {
    // A value may have braces itself, so only the given text is searched.
    let mut parts = text.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let value = part.split_once('}').and_then(|(index, rest)| {
            Some(format!(
                "{}{rest}",
                values.get(index.parse::<usize>().ok()?)?
            ))
        });
        filled.push_str(&value.unwrap_or_else(|| format!("{{{part}")));
    }
    filled
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_with_braces_stays_as_it_is() {
        assert_eq!(fill("{1} {0} {} {7}", &[&"{1}", &2]), "2 {1} {} {7}");
    }

    #[test]
    fn results_and_states_of_startup_tasks_have_words() {
        use Verdict::{Cancelled, Done, Failed, Missed, Unknown};
        assert_eq!(
            [Done, Failed, Cancelled, Missed, Unknown].map(|verdict| EN.verdict(verdict)),
            ["OK", "Failed", "Cancelled", "Missed", "Unknown"]
        );
        assert_eq!(EN.startup(StartupState::Pending), "Waiting");
    }

    #[test]
    fn each_problem_has_a_chinese_name_and_advice() {
        for kind in ProblemKind::ALL {
            assert!(!(ZH.reason)(kind.as_str()).is_ascii(), "{kind}");
            assert!(!(ZH.advice)(*kind).is_ascii(), "{kind}");
        }
    }

    #[test]
    fn a_reason_of_a_run_is_translated_unless_only_the_app_knows_it() {
        let of_agents = "Refused Forbidden BadRequest Unavailable TooManyRequests ConnectionBroke \
            NoConnection NotStarted Busy NobodyListens Cancelled DeadlineExceeded AppFailed \
            UnreadableResult UnreadableState UnclearAnswer Skipped NoResult Gone \
            NotInThisVersion Interrupted PodEnded StaleToken CommandFailed CommandTimedOut \
            CommandNotFound CommandOutOfMemory NoRunner";
        for reason in of_agents.split(' ') {
            assert!(!(ZH.reason)(reason).is_ascii(), "{reason}");
        }
        assert_eq!((ZH.reason)("ServerError"), "服务器错误");
        assert_eq!((ZH.reason)("OutOfStock"), "OutOfStock");
    }

    #[test]
    fn a_language_may_put_the_values_in_another_order() {
        assert_eq!(fill(EN.are_ok, &[&1, &2]), "1 of 2 schedules ok.");
        assert_eq!(fill(ZH.are_ok, &[&1, &2]), "2 个任务中有 1 个正常。");
    }
}
