// The dashboard has room for one short piece of advice. Where the manual must say more, these texts replace it.

const LOAD_ENDS = '低于该阈值 10 个百分点时，警告解除。';
const PRINTS_EDIT = '`cabloy redis` 会给出修改建议。';
const NO_READY_POD = '如果提示信息中有 has no ready pod，请启动 Redis。';
const STAYS_AN_HOUR = '这条警告保留一小时，不会使任何条件变为 False。';
const COUNTING = '提示信息中有 Redis 的错误，或者需要放行的命令。';

/** @type {Record<string, string>} */
export const LONGER_ADVICE = {
  RepeatedlyRemoved:
    '发布时不要使用 `kubectl replace`、`helm --force`、Argo CD 的 `Replace=true`，也不要写 `initContainers:` 这样的空键。然后编辑一次资源。',
  WorkloadRefused:
    '某个策略、webhook 或配额拒绝了这次修改，或者将会拒绝新的 Pod。请放行 agent 的容器，或者设置 `agent.resources`。提示信息会指出原因。Operator 每分钟重试一次。',
  RedisNotChecked: '请留意新 Pod 能否就绪。如果提示信息提到注解 `cabloy.io/skip-redis-test`，现在可以删除它。',
  RolloutPending: '`rollout.onRedisChange` 是 Manual，所以 Pod 仍在使用旧配置。可以重启 Pod 时，请把它改为 `Restart`。',
  AwaitingMigration: '对启动任务，重启最多等到这次尝试的 `timeout`；对 `fileVersion` 的步骤，最多等待工作负载的 `progressDeadlineSeconds`。新镜像的第一个 Pod 有两分钟时间来开始迁移。如果迁移卡住了，而这次修改正是为了修复它，请删除提示中的 Pod。',
  StartupProbeTooShort: 'Operator 不会修改这个工作负载。请按提示信息中的数值设置 `failureThreshold`，或缩短该启动任务的 `timeout`。',
  StartupBypassed: `${STAYS_AN_HOUR}请在应用日志中查找失败的请求，并重试失败的作业。`,
  SuspensionLost: `${STAYS_AN_HOUR}如果任务仍不应执行，请再次运行 \`cabloy suspend NAME\`。发布时不要使用 \`kubectl replace --force\`。`,
  InvalidFile:
    '如果提示信息指出的是地址或证书，请在你的 Secret 中改正它。不要编辑 Operator 写入的文件，而应撤销对资源的上一次修改；如果 agent 太旧，不支持那次修改，请更新 agent。',
  Unreachable: `${NO_READY_POD}否则请检查主机、端口和网络策略。`,
  Timeout:
    '某个锁服务器卡顿，或距离太远。如果提示信息给出了往返时间，请写 `agent.election.ttl: 10s`，或改用更近的服务器。否则请检查 Redis 的负载和域名解析。',
  UnexpectedAnswer: '提示信息会说明原因，例如服务器版本太旧，或者属于某个 Redis Cluster。',
  SecretRejected: '运行中的 Pod 仍在使用原来的内容。请在新 Pod 启动之前改正 Secret，或者让 Redis 接受它。',
  RoleUnreachable: `某个角色持续一分钟无法使用服务器。${NO_READY_POD}否则请检查主机、密码和网络策略。`,
  RedisEvicts:
    '服务器上有的角色不只保存缓存、限流计数或广播，而它的策略不是 `noeviction`。请设置 `maxmemory-policy noeviction`，并迁走只存缓存的角色。' +
    PRINTS_EDIT,
  RedisFull: `内存超过 \`maxmemory\` 的 80%，只淘汰缓存和限流数据的服务器除外。${LOAD_ENDS}请用 \`cabloy remove\` 删除失败的作业、少保留已结束的作业，或迁走最大的角色。${PRINTS_EDIT}`,
  RedisBusy: `10 分钟内的平均 CPU 超过单核的 70%。${LOAD_ENDS}脚本占大头时请迁走 \`queue\`，否则迁走只存缓存的角色。${PRINTS_EDIT}`,
  RedisCrowded: `连接数超过 \`maxclients\` 的 80%。${LOAD_ENDS}请调大它，或迁走 \`queue\`。${PRINTS_EDIT}`,
  UnreadableFile:
    'Operator 或某个 agent 无法读取自己的某个文件。请恢复提示信息中的文件，或者使用写入它的那个 Operator 版本。删除 ConfigMap 会丢失数据。',
  AppUnhealthy:
    '如果提示信息中有 `OOMKilled`，请调大应用的内存上限。否则请查看应用的日志，并检查 `app.port` 和 `app.healthPath`。不使用 CabloyJS 的应用需要设置 `framework: generic`。',
  QueueStuck: '某个作业已等待 5 分钟，而且没有 worker 领取作业。请启动运行 worker 的工作负载，或者修复该租户的启动项。',
  JobsFailing: '排除故障后，请重试失败的作业。',
  JobStalling: '某个作业至少两次失去了 worker，它可能导致了进程退出。请用 `cabloy cancel QUEUE JOB` 让它失败，再修复原因后重试，或将其删除。',
  LongJob: '某个作业已执行 5 分钟以上，其他作业在它后面等待了同样久。长作业可能是正常的。如果它已卡住，请重启它的 Pod。',
  QueuesUnknown: `leader 无法统计队列，或无法删除旧作业。${COUNTING}如果消息说只统计了部分队列，请调高 \`agent.resources.limits.memory\`。`,
  QueuesNotCounted: COUNTING,
  TickUnknown: '请查看应用的日志，确认工作是否完成。通常是在 `timeout` 之内没有得到结果：请调大它，或者缩短任务的耗时。',
  TickOverdue: '提示信息会指出原因，例如没有 leader、无法连接应用，或者并发调用过多。',
  NotReported: '没有 Pod 担任 leader，或者 leader 无法使用这个定时任务。请解决 `cabloy status` 在表格上方显示的第一个问题。',
  AllSuspended: '要恢复执行，请运行 `cabloy resume --all`，或者删掉 `suspend: true`。',
  Suspended: '要恢复执行，请运行 `cabloy resume NAME`，或者删掉 `suspend: true`。',
  SchedulePaused: '`pauseOnFailure` 暂停了它。排除故障后，请手动执行一次，或者编辑这个任务。',
  NotGuarded:
    '如果 `app.name` 写错了，请删除资源，改用正确的名字重新提交。如果提示信息中有“too large”，请调大 agent 的内存。否则请改正 Redis 用户的权限。',
  NotWatched: '状态中缺少这些任务或启动项，因为达到了数量上限、某个 Pod 没有预加载脚本，或者它们由另一份资源守护。暂停对它们也无效。搬迁队列期间，如果 leader 无法读取另一台服务器，它也会指出正在等待的手动执行。',
  SchedulesRestored:
    '应用已重新添加提示信息中列出的任务。这期间的调度已经丢失；如果队列被清空过，等待中的作业也已丢失。这条警告在一分钟后消失。如果丢失的调度很重要，请用 `cabloy run` 执行一次。',
  ScheduleMissing:
    '应用无法添加某个任务，或者无法进行比较。它每分钟重试一次。一个任务添加失败不影响其他任务。请排除提示信息中的错误，例如无效的 repeat 选项，或者缺少 Redis 权限。',
  TicksNotRepeated: '任务已恢复正常，但仍有失败或错过的调度。请用 `cabloy run NAME --failed` 补执行，或者忽略它们。',
  PreloadMissing:
    '应用启动时没有加载预加载脚本，所以它使用镜像中的 Redis 配置，而不是资源中的。新 Pod 不会就绪，但其中的 worker 仍可能领取作业。已经在提供服务的 Pod 保持就绪。如果入口脚本或 npm 脚本设置了 `NODE_OPTIONS`，请让它保留原有的值。请把 `.npmrc` 中 `node-options` 的参数移到 `workloads[].nodeOptions`。不使用 CabloyJS 或 Vona 的应用需要 `framework: generic`。',
  NodeOptionsConflict:
    '工作负载的清单自己设置了 `NODE_OPTIONS`，所以 Operator 无法添加自己的脚本。新建 Deployment 的第一次发布会等待。其他 Pod 不等待迁移，也不执行命令，框架应用还会使用镜像中的 Redis。请把其中的参数移到 `workloads[].nodeOptions`，并从清单中删除这个变量。',
  NameConflict: '清单使用了 agent 需要的名称或端口。请给提示中的对象改名。如果是端口，请给该容器换一个端口；容器并不监听它时，删除声明即可。',
  ConfigMapConflict: 'Pod 需要一个 ConfigMap，但别人已经创建了同名的对象。请给那个 ConfigMap 或 CabloyCluster 改名。',
  OtherDatabase:
    '应用的数据不在资源指定的 Redis 数据库中。它的客户端留在原处，应用继续提供服务。请把提示信息末尾的内容写进资源，这不会搬迁任何数据。如果想换一台服务器，请之后再修改资源。如果想放弃这些数据，请改为在角色中写 `move: None`。',
  UpdateAvailable: '请对工作负载运行 `kubectl rollout restart`。这会更新 agent，除非 `agent.update` 是 `Manual`。',
  AwaitingRedis: '新指定的服务器没有响应，可能仍在启动。两分钟后原因会变为 `RedisTestFailed`。请启动服务器，或者改正地址。服务器响应后，修改会自动继续。',
  MoveUndecided:
    '这次修改给 `generic` 应用的某个角色换了服务器，而它的键会留在旧服务器上。Pod 仍在使用原来的设置。请在该角色中写 `move: Copy` 来带走这些键，或者写 `move: None` 来留下它们。对于角色 `queue`，请用 `queues.prefix` 代替 `Copy`。',
  MovingData: '`DataMoved` 变为 True 之前，请保留旧服务器和它的 Secret。',
  LostMemory: '某个锁服务器重启过或被清空，数据恢复之前它不参与投票。请等待 leader 恢复它。设置了 `appendonly yes` 的锁服务器在重启后会保留数据。',
  StateLost: '太多锁服务器同时丢失了数据。这段时间的任务可能执行了两次，请检查。锁服务器需要 `appendonly yes` 和 `appendfsync always` 才能在重启后保留数据。',
  MastersMissing: '多数锁服务器丢失了数据，而且有些无法连接。选举会等到所有锁服务器都能连接。请恢复提示中的锁服务器，或者在资源中替换它们。',
  DatabaseIgnored: '请删除 Secret 中 URL 的 `?db=`，或者在资源的 `db` 中写明这个数据库。',
  NotWarm: '通常稍后就会完成。如果一直如此，请查看提示信息中的错误和应用的日志。',
  HistoryNotSaved: '某个锁服务器内存不足、剩余内存未知，或者拒绝了保存历史的命令。请查看提示中的原因，并检查它的内存和 Redis 用户的权限。',
  RequestAbandoned: '这个请求可能已经执行过，或者它指定的内容已被修改，所以不会执行。请检查执行历史和应用的数据。如果仍然需要，请用新的 id 重新发起。',
  TickFailed: '请用 `cabloy logs NAME --failed` 查看日志并排除故障，再用 `cabloy run NAME --failed` 重新执行。',
  OperatorDown: '应用和任务照常运行，但修改和手动请求要等 operator 恢复，资源的状态也可能过时。请检查 operator 的 Pod 和日志。',
};

/**
 * What each condition means when it is True.
 * @type {Record<string, string>}
 */
export const CONDITIONS = {
  Accepted: '资源有效。',
  WorkloadsApplied: '所有工作负载都有了配置和 agent。',
  RolledOut: '所有 Pod 都运行最新的修订版本，并且已就绪。',
  DataMoved: '更换过服务器的角色，其数据已在新服务器上。',
  StartupsDone: '所有启动任务都已完成。',
  RedisHealthy: '锁服务器可用、配置安全，并且保留着数据。',
  LeaderElected: '有一个 agent 担任 leader。',
  AgentsHealthy: 'agent 有响应，文件齐全，并且能连上应用。',
  SchedulesHealthy: '所有定时任务都没有问题。',
};
