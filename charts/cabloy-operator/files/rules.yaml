# Rules for Prometheus 2.42 or later. The chart ships them as a PrometheusRule, and they also work as a rule file.
#
# The chart replaces these texts, so write them exactly like this:
#   namespace!=""                                       the namespaces of the apps
#   job="cabloy-operator", namespace="cabloy-system"    the operator
#   docs/guides/troubleshooting.md                      the address of the guide
#
# All rules are in one group, because each reads the results of those before it. Three of them also read their own
# previous result. So they remember what a pod has reported when that pod is gone.
groups:
  - name: cabloy
    interval: 30s
    rules:
      # 1 if an agent of the app leads, 0 if none does. Absent if no agent answers.
      - record: cabloy:leader
        expr: max by (namespace, cabloy_io_cluster) (cabloy_agent_leader{namespace!="", cabloy_io_cluster!=""})

      # 1 if any agent of the app can use the master.
      - record: cabloy:master_reachable
        expr: |
          max by (namespace, cabloy_io_cluster, master) (
            cabloy_agent_master_reachable{namespace!="", cabloy_io_cluster!=""}
          )

      # The leader's report comes first. The operator's is older, and is also wrong if it cannot reach the agents.
      - record: cabloy:schedule_state
        expr: |
          max by (namespace, cabloy_io_cluster, schedule, state) (
            cabloy_agent_schedule_state{namespace!="", cabloy_io_cluster!=""}
          )
          or on (namespace, cabloy_io_cluster, schedule)
          max by (namespace, cabloy_io_cluster, schedule, state) (
            label_replace(
              label_replace(
                cabloy_operator_schedule_state{job="cabloy-operator", namespace="cabloy-system"},
                "cabloy_io_cluster", "$1", "resource", ".+/(.+)"
              ),
              "namespace", "$1", "resource", "(.+)/.+"
            )
          )

      # Present while the app has schedules that should run. The value is the time of the last evidence.
      # An app is forgotten after 2 minutes without evidence, which is longer than a change of leader or operator.
      # Only the operator knows that an app was deleted, and a new one needs a moment to read the resources. Without it,
      # an app stays while its agents have no leader, and for 24 hours after its last pod.
      - record: cabloy:app_expected:timestamp_seconds
        expr: |
          time() * group by (namespace, cabloy_io_cluster) (cabloy:schedule_state{namespace!="", state!="Suspended"})
          or (
            (
              time() * group by (namespace, cabloy_io_cluster) (
                cabloy:app_expected:timestamp_seconds{namespace!=""} and cabloy:leader == 0
              )
              or (cabloy:app_expected:timestamp_seconds{namespace!=""} > time() - 24 * 3600 unless cabloy:leader)
            )
            unless on () (
              cabloy_operator_resources{job="cabloy-operator", namespace="cabloy-system"}
              and cabloy_operator_resources{job="cabloy-operator", namespace="cabloy-system"} offset 2m
            )
          )
          or cabloy:app_expected:timestamp_seconds{namespace!=""} > time() - 120

      # The second part is for schedules that the leader does not report.
      # The third part keeps the last value while no leader reports. So a lost leader neither starts nor ends an alert.
      # It does not read cabloy:leader, because a scrape can end between two rules.
      - record: cabloy:schedule_failing
        expr: |
          max by (namespace, cabloy_io_cluster, schedule) (
            cabloy_agent_schedule_failing{namespace!="", cabloy_io_cluster!=""}
          )
          or group by (namespace, cabloy_io_cluster, schedule) (
            cabloy:schedule_state{namespace!="", state!~"Ok|Running|Cancelled|NotRunYet|Suspended|Ended"}
            and on (namespace, cabloy_io_cluster) cabloy:leader == 1
          )
          or (
            cabloy:schedule_failing{namespace!=""}
            and on (namespace, cabloy_io_cluster) cabloy:app_expected:timestamp_seconds
            unless on (namespace, cabloy_io_cluster, schedule) cabloy:schedule_state{state="Suspended"}
            unless on (namespace, cabloy_io_cluster) (
              cabloy_agent_leader == 1 and on (namespace, cabloy_io_cluster) cabloy:schedule_state
            )
          )

      # A new leader reports its receivers only after its first round of deliveries. So the last value stays a minute.
      - record: cabloy:receiver_failing
        expr: |
          max by (namespace, cabloy_io_cluster, receiver) (
            cabloy_agent_receiver_failing{namespace!="", cabloy_io_cluster!=""}
          )
          or (
            cabloy:receiver_failing{namespace!=""}
            and on (namespace, cabloy_io_cluster) cabloy:app_expected:timestamp_seconds
            unless on (namespace, cabloy_io_cluster) (cabloy_agent_leader == 1 and cabloy_agent_leader offset 1m == 1)
          )

      # The agents' part works without the operator. The reasons are those with the alert WorkAtRisk in the table of
      # crates/model/src/problem.rs, and a test there prints this list.
      - record: cabloy:work_problems
        expr: |
          max by (namespace, cabloy_io_cluster, reason) (
            cabloy_agent_problems{namespace!="", cabloy_io_cluster!="", reason=~"DataNotMoved|StartupBlocked|StartupSlow|StartupSilent|ImageChanged|StartupBypassed|NativeStartupFailed|SecretRejected|RedisConfiguration|LostMemory|StateLost|MastersMissing|RedisEvicts|RedisFull|RedisBusy|RedisCrowded|KeyspaceShared|NoRunner|NodeOptionsOverridden|AgentTaskPaused|WorkerDied|FrameworkUnsupported|NoAnswer|MissingSigningKey|InvalidSigningKey|SpansNotExported|OutdatedLeader|QueueStuck|JobsFailing|JobStalling|QueuesUnknown|BadTrigger|SuspensionLost|InstanceLocked|NotGuarded|SchedulesRestored|ScheduleMissing|NotTakenOver|Other"}
          )
          or max by (namespace, cabloy_io_cluster, reason) (
            label_replace(
              label_replace(
                cabloy_operator_problems{job="cabloy-operator", namespace="cabloy-system", reason=~"DataNotMoved|StartupBlocked|StartupSlow|StartupSilent|ImageChanged|StartupBypassed|NativeStartupFailed|SecretRejected|RedisConfiguration|LostMemory|StateLost|MastersMissing|RedisEvicts|RedisFull|RedisBusy|RedisCrowded|KeyspaceShared|NoRunner|NodeOptionsOverridden|AgentTaskPaused|WorkerDied|FrameworkUnsupported|NoAnswer|MissingSigningKey|InvalidSigningKey|SpansNotExported|OutdatedLeader|QueueStuck|JobsFailing|JobStalling|QueuesUnknown|BadTrigger|SuspensionLost|InstanceLocked|NotGuarded|SchedulesRestored|ScheduleMissing|NotTakenOver|Other"},
                "cabloy_io_cluster", "$1", "resource", ".+/(.+)"
              ),
              "namespace", "$1", "resource", "(.+)/.+"
            )
          )
          or (
            cabloy:work_problems{namespace!="", reason!="NoAnswer"}
            and on (namespace, cabloy_io_cluster) cabloy:app_expected:timestamp_seconds
            unless on (namespace, cabloy_io_cluster) cabloy_agent_leader == 1
          )

      - alert: CabloyScheduleNeedsAttention
        expr: cabloy:schedule_failing{namespace!=""} == 1
        for: 2m
        keep_firing_for: 1m
        labels:
          severity: warning
        annotations:
          summary: Schedule {{ $labels.schedule }} of {{ $labels.namespace }}/{{ $labels.cabloy_io_cluster }} needs attention
          description: >-
            It has failed, has missed a tick, or has stopped. This command shows the cause:
            cabloy status {{ $labels.schedule }} --namespace {{ $labels.namespace }} --app {{ $labels.cabloy_io_cluster }}
          runbook_url: docs/guides/troubleshooting.md#cabloyscheduleneedsattention

      # The delay is longer than the 2 minutes for which a deleted app is still expected.
      - alert: CabloyPodsGone
        expr: cabloy:app_expected:timestamp_seconds{namespace!=""} unless cabloy:leader
        for: 3m
        keep_firing_for: 1m
        labels:
          severity: critical
        annotations:
          summary: All pods of {{ $labels.namespace }}/{{ $labels.cabloy_io_cluster }} are gone
          description: The app has schedules, and Prometheus reaches none of its agents.
          runbook_url: docs/guides/troubleshooting.md#cabloypodsgone

      # Without a majority of the masters, CabloyRedisDown names the cause.
      - alert: CabloyNoLeader
        expr: |
          cabloy:leader{namespace!=""} == 0
          and cabloy:app_expected:timestamp_seconds
          unless avg by (namespace, cabloy_io_cluster) (cabloy:master_reachable) <= 0.5
        for: 2m
        keep_firing_for: 1m
        labels:
          severity: critical
        annotations:
          summary: No pod of {{ $labels.namespace }}/{{ $labels.cabloy_io_cluster }} leads
          description: The app has pods, but no leader. No schedule runs.
          runbook_url: docs/guides/troubleshooting.md#cabloynoleader

      - alert: CabloyRedisDown
        expr: cabloy:master_reachable{namespace!=""} == 0
        for: 2m
        keep_firing_for: 1m
        labels:
          severity: critical
        annotations:
          summary: No pod of {{ $labels.namespace }}/{{ $labels.cabloy_io_cluster }} can use Redis {{ $labels.master }}
          description: Schedules run only while a majority of the Redis masters works.
          runbook_url: docs/guides/troubleshooting.md#cabloyredisdown

      # A master has its own alert.
      - alert: CabloyRoleUnreachable
        expr: |
          max by (namespace, cabloy_io_cluster, server) (cabloy_agent_redis_up{namespace!="", cabloy_io_cluster!=""}) == 0
          unless on (namespace, cabloy_io_cluster, server)
          label_replace(cabloy:master_reachable, "server", "$1", "master", "(.+)")
        for: 2m
        keep_firing_for: 2m
        labels:
          severity: critical
        annotations:
          summary: The leader of {{ $labels.namespace }}/{{ $labels.cabloy_io_cluster }} cannot use Redis {{ $labels.server }}
          description: >-
            This command shows the roles of the server, and the error:
            cabloy redis --namespace {{ $labels.namespace }} --app {{ $labels.cabloy_io_cluster }}
          runbook_url: docs/guides/troubleshooting.md#cabloyroleunreachable

      - alert: CabloyWorkAtRisk
        expr: cabloy:work_problems{namespace!=""} > 0
        for: 5m
        keep_firing_for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.cabloy_io_cluster }} has the problem {{ $labels.reason }}'
          description: >-
            Jobs, startups, agents or Redis servers of the app do not work as they should. This command shows the cause:
            cabloy status --namespace {{ $labels.namespace }} --app {{ $labels.cabloy_io_cluster }}
          runbook_url: docs/guides/troubleshooting.md#cabloyworkatrisk

      - alert: CabloyNotificationsFailing
        expr: cabloy:receiver_failing{namespace!=""} == 1
        for: 10m
        keep_firing_for: 2m
        labels:
          severity: warning
        annotations:
          summary: Receiver {{ $labels.receiver }} of {{ $labels.namespace }}/{{ $labels.cabloy_io_cluster }} gets no messages
          description: >-
            The leader cannot deliver its notifications. This command shows the error:
            cabloy status --namespace {{ $labels.namespace }} --app {{ $labels.cabloy_io_cluster }}
          runbook_url: docs/guides/troubleshooting.md#cabloynotificationsfailing

      # The operator reports only a share. An app that has lost its leader is not ready, and already has an alert.
      - alert: CabloyClusterNotReady
        expr: |
          max by (namespace, job) (
            round(
              cabloy_operator_resources{job="cabloy-operator", namespace="cabloy-system"}
              * (1 - cabloy_operator_resources_ready)
            )
          )
          > on () group_left () (
            count(
              cabloy:leader{namespace!=""} == 0 and (
                cabloy:app_expected:timestamp_seconds
                or avg by (namespace, cabloy_io_cluster) (cabloy:master_reachable) <= 0.5
              )
            )
            or vector(0)
          )
        for: 15m
        keep_firing_for: 2m
        labels:
          severity: warning
        annotations:
          summary: A CabloyCluster is not ready
          description: "This command shows which one, and why: kubectl get cabloyclusters --all-namespaces --output wide"
          runbook_url: docs/guides/troubleshooting.md#cabloyclusternotready

      - alert: CabloyOperatorDown
        expr: absent(cabloy_operator_resources{job="cabloy-operator", namespace="cabloy-system"})
        for: 10m
        keep_firing_for: 1m
        labels:
          severity: warning
        annotations:
          summary: The Cabloy operator in {{ $labels.namespace }} does not answer
          description: Apps and schedules keep running. Edits of a CabloyCluster and manual runs wait for the operator.
          runbook_url: docs/guides/troubleshooting.md#cabloyoperatordown
