//! Chinese names of problems, and advice for each. Messages of agents and operator are English.

use cabloy_model::problem::ProblemKind;

#[expect(clippy::too_many_lines, reason = "one arm for each kind of problem")]
pub(super) fn reason(reason: &str) -> &str {
    match ProblemKind::named(reason).unwrap_or(ProblemKind::Other) {
        ProblemKind::OperatorDown => "Operator 不可用",
        ProblemKind::TicksNotRepeated => "有调度尚未补执行",
        ProblemKind::Invalid => "资源无效",
        ProblemKind::AcceptedWithWarnings => "资源有效，但设置特殊",
        ProblemKind::WorkloadNotFound => "工作负载不存在",
        ProblemKind::AlreadyClaimed => "工作负载属于其他资源",
        ProblemKind::ContainerNotFound => "找不到应用的容器",
        ProblemKind::StartupProbeTooShort => "启动探针时间过短",
        ProblemKind::NodeOptionsConflict => "NODE_OPTIONS 冲突",
        ProblemKind::NameConflict => "名称冲突",
        ProblemKind::ConfigMapConflict => "ConfigMap 冲突",
        ProblemKind::RepeatedlyRemoved => "Agent 被反复移除",
        ProblemKind::WorkloadRefused => "工作负载被集群拒绝",
        ProblemKind::AppliedOverEnvFrom => "envFrom 可能设置 NODE_OPTIONS",
        ProblemKind::ContainerNotGated => "另一个容器不等待启动任务",
        ProblemKind::ContainerUnclear => "无法确定应用所在的容器",
        ProblemKind::PortUnclear => "无法确定应用的端口",
        ProblemKind::OtherDatabase => "应用自己配置了另一个 Redis 数据库",
        ProblemKind::RemovedByDeploy => "上次发布移除了注入的字段",
        ProblemKind::NotGuaranteed => "Pod 不再是 Guaranteed",
        ProblemKind::PodsNotChecked => "未能预检新 Pod",
        ProblemKind::GracePeriodTooShort => "终止宽限期过短",
        ProblemKind::UpdateAvailable => "有新版 Agent",
        ProblemKind::TestingRedis => "正在测试新的 Redis 设置",
        ProblemKind::AwaitingRedis => "等待新的 Redis 服务器",
        ProblemKind::RedisTestFailed => "新的 Redis 设置未通过测试",
        ProblemKind::MoveUndecided => "尚未决定是否复制键",
        ProblemKind::RedisNotChecked => "新的 Redis 设置未经测试",
        ProblemKind::KeyspaceShared => "另一份资源在使用相同的键",
        ProblemKind::AwaitingMigration => "重启在等待数据库迁移",
        ProblemKind::RollingOut => "正在滚动更新",
        ProblemKind::RolloutFailed => "滚动更新失败",
        ProblemKind::RolloutPending => "等待重启 Pod",
        ProblemKind::MovingData => "正在搬迁数据",
        ProblemKind::DataNotMoved => "数据无法搬迁",
        ProblemKind::StartupPending => "启动任务等待中",
        ProblemKind::StartupRunning => "启动任务进行中",
        ProblemKind::StartupFailed => "启动任务失败",
        ProblemKind::Unreachable => "Redis 无法连接",
        ProblemKind::Timeout => "响应超时",
        ProblemKind::Loading => "Redis 正在加载数据",
        ProblemKind::TlsFailed => "Redis TLS 连接失败",
        ProblemKind::WrongPassword => "Redis 密码错误",
        ProblemKind::SecretRejected => "修改后的 Secret 未通过测试",
        ProblemKind::NoPermission => "Redis 用户权限不足",
        ProblemKind::ReadOnlyMaster => "Redis 只读",
        ProblemKind::OutOfMemory => "Redis 内存不足",
        ProblemKind::UnexpectedAnswer => "Redis 响应异常",
        ProblemKind::RedisConfiguration => "Redis 配置不安全",
        ProblemKind::LostMemory => "Redis 数据待恢复",
        ProblemKind::StateLost => "执行状态丢失",
        ProblemKind::MastersMissing => "多数锁服务器不可用",
        ProblemKind::NoLeader => "没有 leader",
        ProblemKind::MissingFile => "缺少配置文件",
        ProblemKind::UnreadableFile => "配置文件无法读取",
        ProblemKind::InvalidFile => "配置文件无效",
        ProblemKind::MissingSecret => "缺少 Secret",
        ProblemKind::UnknownRevision => "Pod 版本未知",
        ProblemKind::AppUnhealthy => "应用不健康",
        ProblemKind::PreloadMissing => "应用没有加载预加载脚本",
        ProblemKind::NoRunner => "该 Pod 无法执行命令",
        ProblemKind::NodeOptionsOverridden => "envFrom 中的 NODE_OPTIONS 未生效",
        ProblemKind::EnvironmentMismatch => "命令的用户或变量与应用不同",
        ProblemKind::NotWarm => "应用未预热",
        ProblemKind::AgentTaskPaused => "Agent 崩溃后暂停了一项可选工作",
        ProblemKind::PodLost => "应已结束的 Pod 仍在工作",
        ProblemKind::WorkerDied => "应用的 worker 进程已退出",
        ProblemKind::FrameworkUnsupported => "框架版本缺少所需的接口",
        ProblemKind::ScheduleMissing => "应用自带的任务无法添加",
        ProblemKind::NoAnswer => "Agent 无响应",
        ProblemKind::MissingSigningKey => "缺少签名密钥",
        ProblemKind::InvalidSigningKey => "签名密钥无效",
        ProblemKind::SpansNotExported => "链路数据无法导出",
        ProblemKind::NotDelivered => "通知未送达",
        ProblemKind::HistoryNotSaved => "执行历史未保存",
        ProblemKind::OutdatedLeader => "Agent 版本过旧",
        ProblemKind::RoleUnreachable => "无法连接角色的 Redis",
        ProblemKind::RedisEvicts => "Redis 可能淘汰数据",
        ProblemKind::RedisFull => "Redis 内存将满",
        ProblemKind::RedisBusy => "Redis CPU 繁忙",
        ProblemKind::RedisCrowded => "Redis 连接数将满",
        ProblemKind::QueueStuck => "队列停滞",
        ProblemKind::DatabaseIgnored => "URL 中的数据库参数未生效",
        ProblemKind::QueuesNotCounted => "未统计队列",
        ProblemKind::QueuesUnknown => "无法统计队列",
        ProblemKind::BadTrigger => "无效的手动请求",
        ProblemKind::RequestAbandoned => "手动请求已放弃",
        ProblemKind::TickFailed => "执行失败",
        ProblemKind::TickUnknown => "执行无结果",
        ProblemKind::RunSilent => "执行已失联",
        ProblemKind::DeployWaiting => "发布正在等待",
        ProblemKind::RunSlow => "执行耗时过长",
        ProblemKind::StartupSlow => "启动任务耗时过长",
        ProblemKind::StartupBlocked => "启动任务已被阻止",
        ProblemKind::StartupSilent => "启动任务已失联",
        ProblemKind::ImageChanged => "同一镜像标签下出现了新的构建",
        ProblemKind::StartupBypassed => "没有 Agent 的 Pod 在启动任务完成前已就绪",
        ProblemKind::SuspensionLost => "资源被重新创建，任务的暂停已失效",
        ProblemKind::TicksMissed => "错过调度",
        ProblemKind::TickOverdue => "逾期未执行",
        ProblemKind::ClockAhead => "任务状态超前于时钟",
        ProblemKind::NoPod => "没有 Pod",
        ProblemKind::NotReported => "尚无任务状态",
        ProblemKind::AllSuspended => "所有任务已暂停",
        ProblemKind::Suspended => "部分任务已暂停",
        ProblemKind::ScheduleDisabled => "任务已停用",
        ProblemKind::SchedulePaused => "任务已暂停",
        ProblemKind::InstanceLocked => "租户已停用或未配置",
        ProblemKind::NativeStartupRunning => "应用自带的启动项进行中",
        ProblemKind::TenantStarting => "租户正在启动",
        ProblemKind::NativeStartupFailed => "应用自带的启动项失败",
        ProblemKind::JobsFailing => "作业持续失败",
        ProblemKind::JobStalling => "作业反复停滞",
        ProblemKind::LongJob => "作业长时间未结束",
        ProblemKind::NotWatched => "部分应用自带的任务未受监控",
        ProblemKind::ScheduleWaiting => "新增的应用自带任务在等待旧 Pod 结束",
        ProblemKind::SchedulesRestored => "应用自带的任务已恢复",
        ProblemKind::NotGuarded => "应用自带的任务未受守护",
        ProblemKind::NotTakenOver => "应用自带的任务仍在执行",
        ProblemKind::TakeoverPartial => "接管后有租户不再执行任务",
        ProblemKind::Other => result(reason),
    }
}

/// Returns the Chinese name of the reason of a run. Apps and newer agents have further ones.
fn result(reason: &str) -> &str {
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
        "Skipped" => "被应用跳过",
        "NoResult" => "没有结果",
        "Gone" => "应用不再需要",
        "NotInThisVersion" => "此版本没有该路由",
        "Interrupted" => "执行被中断",
        "PodEnded" => "Pod 已结束",
        "StaleToken" => "令牌已过期",
        "CommandFailed" => "命令失败",
        "CommandTimedOut" => "命令超时",
        "CommandOutOfMemory" => "命令内存不足",
        "CommandNotFound" => "找不到程序",
        other => other,
    }
}

#[expect(clippy::too_many_lines, reason = "one arm for each kind of problem")]
pub(super) fn advice(kind: ProblemKind) -> &'static str {
    use ProblemKind as Kind;
    match kind {
        Kind::Invalid => "请按提示改正字段。在此之前，上一个有效的版本继续生效。",
        Kind::AcceptedWithWarnings => "请确认这些设置是你想要的。",
        Kind::WorkloadNotFound => "请改正 workloads[].name，或者创建该工作负载。",
        Kind::AlreadyClaimed => "请只在一个资源中列出该工作负载。",
        Kind::ContainerNotFound | Kind::ContainerUnclear => {
            "请在 workloads[].container 中写明应用的容器。"
        }
        Kind::StartupProbeTooShort => {
            "请按消息中的数值设置 failureThreshold，或缩短该启动任务的 timeout。"
        }
        Kind::NodeOptionsConflict | Kind::AppliedOverEnvFrom | Kind::NodeOptionsOverridden => {
            "请把 NODE_OPTIONS 的参数移到 workloads[].nodeOptions。"
        }
        Kind::NameConflict | Kind::ConfigMapConflict => {
            "请给提示中的对象改名，agent 需要这个名称。"
        }
        Kind::RepeatedlyRemoved => {
            "发布时不要使用 replace 或空的 initContainers，然后编辑一次资源。"
        }
        Kind::WorkloadRefused => "请在策略或配额中放行 agent 的容器，或者设置 agent.resources。",
        Kind::PortUnclear => "请在 app.port 中写明应用的端口。",
        Kind::OtherDatabase => "请把消息末尾的几行写进资源，这不会搬迁任何数据。",
        Kind::DatabaseIgnored => "请在 Redis 连接的 db 中写明要使用的数据库。",
        Kind::RemovedByDeploy => "请删掉资源清单中的空键，或者使用服务端应用。",
        Kind::NotGuaranteed => "请在 agent.resources 中写上相同的 requests 和 limits。",
        Kind::PodsNotChecked | Kind::RedisNotChecked => "请留意新 Pod 能否就绪。",
        Kind::GracePeriodTooShort => {
            "请按提示调大 terminationGracePeriodSeconds。如果原因是停机前的等待，也可以调小 app.drain.pause。"
        }
        Kind::UpdateAvailable | Kind::OutdatedLeader => "请用 kubectl rollout restart 更新 agent。",
        Kind::TestingRedis | Kind::AwaitingRedis => "测试通过之前，Pod 继续使用原来的设置。",
        Kind::RedisTestFailed => "Pod 仍在使用原来的设置。请改正或撤销这次修改。",
        Kind::MoveUndecided => {
            "请在该角色中写 move: Copy 来带走键，或者写 move: None 来留下它们。对于角色 queue，请用 queues.prefix 代替 Copy。"
        }
        Kind::KeyspaceShared => {
            "请让每份资源使用自己的服务器或数据库。如果两者本来就是同一个应用，请填写 app.sharedWith。"
        }
        Kind::RollingOut
        | Kind::StartupPending
        | Kind::StartupRunning
        | Kind::Loading
        | Kind::NotWarm
        | Kind::UnknownRevision
        | Kind::MissingFile => "通常稍后就会完成。如果一直如此，请运行 cabloy doctor。",
        Kind::RolloutFailed => {
            "请用 kubectl describe pod 查看原因，并发布修复后的版本。只有这次发布没有提高 fileVersion 时，才可以回滚。"
        }
        Kind::RolloutPending => "把 rollout.onRedisChange 设为 Restart 即可重启 Pod。",
        Kind::MovingData => "搬迁结束之前，请不要删除旧服务器。",
        Kind::DataNotMoved => {
            "请排除故障。只有提示给出命令时，才确认或放弃搬迁。不要删除旧服务器。"
        }
        Kind::StartupFailed => {
            "如果某次尝试因超时、内存不足或 Pod 结束而被终止，请先等数据库执行完该语句；在迁移工具中释放它的锁，\
             如果它已提交，请把它标记为已执行，\
             再运行 cabloy run startup/NAME。其他失败请同样处理，或者发布修复后的镜像。"
        }
        Kind::ContainerNotGated => {
            "如果该容器处理作业或使用数据库，请把它移到单独的 Deployment，并加入 workloads。"
        }
        Kind::AwaitingMigration => {
            "请等待。如果迁移卡住了，而这次修改正是为了修复它，请删除提示中的 Pod。"
        }
        Kind::EnvironmentMismatch => {
            "请在 wait-on 等辅助程序前写上 NODE_OPTIONS=，或者在资源清单中也设置这些变量，并把切换用户的步骤改成 runAsUser。"
        }
        Kind::PreloadMissing => "如果启动脚本设置了 NODE_OPTIONS，请让它保留原有的值。",
        Kind::NoRunner => {
            "没有 Node.js 的镜像无法执行命令，请改用 http 目标。如果启动脚本设置了 NODE_OPTIONS，请让它保留原有的值。否则请排除提示中的错误。"
        }
        Kind::StartupBypassed => "请在应用日志中查找失败的请求，并重试失败的作业。",
        Kind::SuspensionLost => "如果任务仍不应执行，请再次暂停它。",
        Kind::ImageChanged => "请运行 kubectl rollout restart，它会为新的构建执行该启动任务。",
        Kind::NativeStartupRunning | Kind::TenantStarting => {
            "请等待，不要重启正在执行启动项的 Pod。"
        }
        Kind::NativeStartupFailed => {
            "请发布一个能正常启动的版本。如果这是你自己的启动项，且应用没有它也能工作，请把它加入 \
             app.optionalStartups。如果镜像比数据库旧，请重新发布较新的镜像，或者恢复数据库。"
        }
        Kind::Unreachable | Kind::RoleUnreachable | Kind::MastersMissing => {
            "请检查服务器是否在运行，以及主机、端口和网络策略。"
        }
        Kind::Timeout => "请检查 Redis 的负载和域名解析。如果距离太远，请调大 agent.election.ttl。",
        Kind::TlsFailed => "请按提示改正证书、名称或端口。",
        Kind::SecretRejected => {
            "运行中的 Pod 仍在使用原来的内容。请改正 Secret，或者让 Redis 接受它。"
        }
        Kind::WrongPassword => "请改正用户名，或者 Secret 中的密码。",
        Kind::NoPermission
        | Kind::QueuesUnknown
        | Kind::QueuesNotCounted
        | Kind::HistoryNotSaved => "请查看 Redis 的错误，并检查该用户的权限。",
        Kind::ReadOnlyMaster => "请使用可以写入的主节点。",
        Kind::OutOfMemory => {
            "请调大 maxmemory，或者释放内存，例如用 cabloy remove 删除失败的作业。该命令需要至少一个应用仍在运行的 Pod。"
        }
        Kind::UnexpectedAnswer => "请查看服务器给出的原因。",
        Kind::RedisConfiguration => "请按提示修改 Redis 的配置。",
        Kind::LostMemory => "请等待 leader 恢复它的数据。开启 appendonly 可以在重启后保留数据。",
        Kind::StateLost => {
            "这段时间的任务可能执行了两次，请检查。开启 appendonly 可以在重启后保留数据。"
        }
        Kind::NoLeader | Kind::NotReported => "请检查 Redis、启动任务和应用的健康状况。",
        Kind::UnreadableFile => "请恢复或改正提示中的文件。",
        Kind::InvalidFile => {
            "如果提示指出了地址或证书，请在你的 Secret 中改正。否则请撤销对资源的上一次修改，或者更新 agent。"
        }
        Kind::MissingSecret => {
            "请按提示创建或改正 Secret 中的键。kubelet 可能需要一两分钟才会挂载它。"
        }
        Kind::MissingSigningKey | Kind::InvalidSigningKey => "请按提示创建或改正 Secret 中的键。",
        Kind::AppUnhealthy => "请查看应用的日志，并检查 app.port 和 app.healthPath。",
        Kind::AgentTaskPaused => {
            "如果 Agent 因内存不足被终止（OOMKilled），请调高 agent.resources.limits.memory。"
        }
        Kind::NoAnswer => "请在网络策略中放行 7070 端口。如果只涉及个别 Pod，请检查它所在的节点。",
        Kind::SpansNotExported => "请检查链路收集器的地址。",
        Kind::NotDelivered => "请检查接收方的地址、密钥和网络，然后运行 cabloy notify test。",
        Kind::RedisEvicts => "请设置 maxmemory-policy noeviction。",
        Kind::RedisFull => {
            "请扩容，用 cabloy remove 删除失败的作业，或者把占用内存最多的角色迁到单独的服务器。"
        }
        Kind::RedisBusy | Kind::RedisCrowded => "请扩容，或者把负载最高的角色迁到单独的服务器。",
        Kind::QueueStuck => "请启动运行 worker 的工作负载，或者修复该租户的启动项。",
        Kind::JobsFailing => "排除故障后，请在队列页面重试失败的作业。",
        Kind::JobStalling => "该作业可能导致进程退出。请先取消它，再修复原因后重试，或将其删除。",
        Kind::LongJob => "长作业可能是正常的。如果它已卡住，请重启它所在的 Pod。",
        Kind::BadTrigger => "请改正或删除提示中的注解。",
        Kind::RequestAbandoned => "请先查看执行历史。如果仍然需要，请重新发起。",
        Kind::TickFailed => "排除故障后，请重新执行失败的部分。",
        Kind::TickUnknown => "请查看应用的日志，确认工作是否完成。如果是超时，请调大 timeout。",
        Kind::DeployWaiting => "请先解决状态中的另一个问题，发布随后会自动继续。",
        Kind::RunSlow => "请查看日志。如果它已卡住，请用 cabloy cancel 结束它。",
        Kind::StartupSlow => "请查看日志和数据库中的锁。如果它已卡住，请删除提示中的 Pod。",
        Kind::StartupBlocked => {
            "请等待数据库结束该语句，并在迁移工具中释放它的锁。如果已提交，请标记为已应用，\
             再执行提示中的命令。"
        }
        Kind::RunSilent | Kind::StartupSilent | Kind::PodLost => {
            "如果 Pod 卡住或者节点失联，请先确认它已经停止，再用提示中的命令强制删除它。"
        }
        Kind::WorkerDied => "请删除这个 Pod，并把 SERVER_WORKERS 设为 1。",
        Kind::FrameworkUnsupported => "请使用提示中经过测试的框架版本，或者升级 operator。",
        Kind::ScheduleMissing => "请根据提示中的错误改正任务的声明，或者排除 Redis 的故障。",
        Kind::TicksMissed => {
            "请补执行错过的调度。写上 catchUp: {policy: Latest, window: 6h} 可以避免这种情况。"
        }
        Kind::TickOverdue => "请检查是否有 leader、应用能否连接，以及是否有执行卡住。",
        Kind::ClockAhead => "请校准 Redis 的时钟，然后运行 cabloy rewind。",
        Kind::NoPod => "请给某个工作负载扩容。",
        Kind::AllSuspended | Kind::Suspended => "维护结束后，请恢复任务。",
        Kind::ScheduleDisabled => "应用返回了 410。请编辑或删除这个任务。",
        Kind::SchedulePaused => "排除故障后，请手动执行一次，或者编辑这个任务。",
        Kind::InstanceLocked => "请在应用中启用或配置该租户。",
        Kind::NotGuarded => {
            "请检查 Redis 用户的权限。如果 app.name 写错了，请删除资源，改用正确的名字重新提交。"
        }
        Kind::NotTakenOver => "请确保应用能收到我们的 NODE_OPTIONS，或者在应用中禁用这个自带任务。",
        Kind::TakeoverPartial => {
            "请使用 bean 目标，并写上 tenants: All。如果你的路由或命令自己处理所有租户，或者这些租户不需要执行，则无需处理。"
        }
        Kind::NotWatched => "请查看提示信息：它会指出未受监控的任务，或正在等待的手动执行。",
        Kind::ScheduleWaiting => {
            "旧 Pod 无法执行这个任务。最后一个旧 Pod 结束后，或者等待 45 秒后，它会自动开始。"
        }
        Kind::SchedulesRestored => {
            "Redis 丢失过这些任务，或者其他版本的 Pod 删除过它们。请检查这段时间的任务是否需要补执行。"
        }
        Kind::OperatorDown => "应用和任务照常运行，但修改和手动请求要等 operator 恢复。",
        Kind::TicksNotRepeated | Kind::Other => "",
    }
}
