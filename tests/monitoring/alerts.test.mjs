// Runs the chart's rules through stories of several hours with `promtool test rules`.
//
// A story says in which minutes each series exists, and in which minutes each alert fires. The test compares all firing
// alerts in each minute. So it also finds a second alert for one cause, and an alert that ends and starts again.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { monitoring, render, replaceVariables } from './chart.mjs';
import { run, write } from './programs.mjs';

const END = Infinity;
const SHOP = { namespace: 'prod', cabloy_io_cluster: 'shop' };
const BLOG = { namespace: 'test', cabloy_io_cluster: 'blog' };
const OPERATOR = { namespace: 'cabloy-system', job: 'cabloy-operator' };
const NIGHTLY = { ...SHOP, schedule: 'nightly' };
const FAILING_STATES = ['Failed', 'Unknown', 'Missed', 'Overdue', 'Paused', 'Disabled'];

const chart = render(monitoring());
const usual = chart.PrometheusRule.spec;

// Each of these returns series that exist from minute `from` until just before minute `to`.
const series = (name, labels, value, from, to) => ({ name, labels, value, from, to });
const agent = (name, pod, labels, ...rest) => series(`cabloy_agent_${name}`, { ...SHOP, pod, ...labels }, ...rest);
const follower = (pod, from, to, app) => agent('leader', pod, app, 0, from, to);
const idleLeader = (pod, from, to, app) => agent('leader', pod, app, 1, from, to);
const master = (pod, master, value, from, to) => agent('master_reachable', pod, { master }, value, from, to);
const receiver = (pod, value, from, to) => agent('receiver_failing', pod, { receiver: 'ops' }, value, from, to);
const stateOnly = (pod, state, from, to, labels) => [
  idleLeader(pod, from, to, labels?.app),
  agent('schedule_state', pod, { schedule: labels?.schedule ?? 'nightly', state, ...labels?.app }, 1, from, to),
];
const leader = (pod, state, from, to, labels) => [
  stateOnly(pod, state, from, to, labels),
  agent(
    'schedule_failing',
    pod,
    { schedule: labels?.schedule ?? 'nightly', ...labels?.app },
    Number(FAILING_STATES.includes(state)),
    from,
    to,
  ),
];
const operator = (from, to, { pod = 'op-0', resources = 1, ready = 1, place = OPERATOR } = {}) => [
  series('cabloy_operator_resources', { ...place, pod }, resources, from, to),
  series('cabloy_operator_resources_ready', { ...place, pod }, ready, from, to),
];
const stored = (state, from, to, { pod = 'op-0', place = OPERATOR, resource = 'prod/shop' } = {}) =>
  series('cabloy_operator_schedule_state', { ...place, pod, resource, schedule: 'nightly', state }, 1, from, to);

const fires = (alertname, labels, from, to) => ({ labels: { alertname, ...labels }, from, to });
const operatorDown = (from, to) => fires('CabloyOperatorDown', OPERATOR, from, to);

const selector = (name, labels) => {
  const pairs = Object.entries(labels).map(([key, value]) => `${key}="${value}"`);
  return `${name}{${pairs.join(',')}}`;
};

/** Returns one sample per minute for each series. A series that ends gets a stale marker, as it does from a scrape. */
function samples(parts, minutes) {
  const all = new Map();
  for (const { name, labels, value, from, to } of parts.flat(Infinity)) {
    const key = selector(name, labels);
    if (!all.has(key)) all.set(key, Array(minutes + 1).fill('_'));
    all.get(key).fill(value, from, to);
  }
  return [...all].map(([key, values]) => ({
    series: key,
    values: values.map((it, i) => (it === '_' && i > 0 && values[i - 1] !== '_' ? 'stale' : it)).join(' '),
  }));
}

/** Evaluates the rules over the series of `parts`. Throws unless each query of `checks` has its expected result. */
function testRules(rules, parts, minutes, checks) {
  const file = write('story.json', {
    rule_files: [write('rules.json', rules)],
    evaluation_interval: usual.groups[0].interval,
    tests: [{ interval: '1m', input_series: samples(parts, minutes), promql_expr_test: checks }],
  });
  run('promtool', 'test', 'rules', file);
}

/** Defines a test. `step` is the number of minutes between two comparisons. */
function story(name, parts, alerts, { minutes = 120, step = 1, rules = () => usual } = {}) {
  test(name, () => {
    const times = Array.from({ length: minutes / step + 1 }, (_, i) => i * step);
    const checks = times.map(minute => ({
      expr: 'sum without (alertstate, severity) (ALERTS{alertstate="firing"})',
      eval_time: `${minute}m`,
      exp_samples: alerts
        .filter(it => it.from <= minute && minute < it.to)
        .map(it => ({ labels: selector('', it.labels), value: 1 })),
    }));
    testRules(rules(), parts, minutes, checks);
  });
}

test('promtool accepts the rules', () => {
  run('promtool', 'check', 'rules', '--lint-fatal', write('rules.json', usual));
});

test('promtool accepts the rules with the labels and links of a team', () => {
  const prometheusRule = {
    alertLabels: { team: 'shop' },
    disabledAlerts: ['CabloyOperatorDown'],
    runbookUrl: 'https://wiki.example/cabloy',
  };
  const rules = render(monitoring({ prometheusRule })).PrometheusRule.spec;
  run('promtool', 'check', 'rules', '--lint-fatal', write('rules.json', rules));
});

// CabloyScheduleNeedsAttention

story(
  'a failed schedule alerts once, until a run succeeds',
  [
    operator(0, END),
    [stored('Ok', 0, 11), stored('Failed', 11, 91), stored('Ok', 91, END)],
    [leader('a', 'Ok', 0, 10), leader('a', 'Failed', 10, 90), leader('a', 'Ok', 90, END), follower('b', 0, END)],
  ],
  [fires('CabloyScheduleNeedsAttention', NIGHTLY, 12, 91)],
);

story(
  'agents alone alert, through changes of the leader and of the state',
  [
    [leader('a', 'Failed', 0, 20), follower('b', 0, 21), leader('b', 'Missed', 21, 40)],
    // This leader needs time to read the state.
    [idleLeader('c', 40, 41), leader('c', 'Failed', 41, 90), leader('c', 'Ok', 90, END)],
  ],
  [fires('CabloyScheduleNeedsAttention', NIGHTLY, 2, 91), operatorDown(10, END)],
);

story(
  'the alert of a schedule stays while the app has no leader and no pod',
  [
    operator(0, END),
    [stored('Failed', 0, 20), stored('Overdue', 20, 40), stored('NoPod', 40, 60), stored('Failed', 60, END)],
    [leader('a', 'Failed', 0, 20), follower('a', 20, 40), leader('b', 'Failed', 60, END)],
  ],
  [
    fires('CabloyScheduleNeedsAttention', NIGHTLY, 2, END),
    fires('CabloyNoLeader', SHOP, 22, 41),
    fires('CabloyPodsGone', SHOP, 43, 61),
  ],
);

story(
  'the alert ends when the schedule is suspended or removed',
  [
    operator(0, END),
    [leader('a', 'Failed', 0, 20), leader('a', 'Suspended', 20, END)],
    leader('a', 'Failed', 0, 30, { schedule: 'removed' }),
  ],
  [
    fires('CabloyScheduleNeedsAttention', NIGHTLY, 2, 21),
    fires('CabloyScheduleNeedsAttention', { ...SHOP, schedule: 'removed' }, 2, 31),
  ],
);

story(
  'the alert of an app without pods ends when the app is deleted, or the schedule is suspended',
  [
    operator(0, END),
    [leader('a', 'Failed', 0, 10), stored('NoPod', 10, 30), stored('Suspended', 30, END)],
    [leader('a', 'Failed', 0, 10, { app: BLOG }), stored('NoPod', 10, 50, { resource: 'test/blog' })],
  ],
  [
    fires('CabloyScheduleNeedsAttention', NIGHTLY, 2, 31),
    fires('CabloyPodsGone', SHOP, 13, 33),
    fires('CabloyScheduleNeedsAttention', { ...BLOG, schedule: 'nightly' }, 2, 53),
    fires('CabloyPodsGone', BLOG, 13, 53),
  ],
);

story(
  'a schedule alerts if the leader cannot use it, or only its state shows the failure',
  [
    operator(0, END),
    [idleLeader('a', 0, END), stored('Unknown', 0, 90), stored('Ok', 90, END)],
    [stateOnly('a', 'Failed', 0, 80, { app: BLOG }), stateOnly('a', 'Ok', 80, END, { app: BLOG })],
  ],
  [
    fires('CabloyScheduleNeedsAttention', NIGHTLY, 2, 91),
    fires('CabloyScheduleNeedsAttention', { ...BLOG, schedule: 'nightly' }, 2, 81),
  ],
);

story(
  'cancelled runs, retries, new and suspended schedules, and a short failure are silent',
  [
    operator(0, END),
    [leader('a', 'Ok', 0, 10), leader('a', 'Failed', 10, 11), leader('a', 'Ok', 11, END)],
    agent('ticks_total', 'a', { schedule: 'nightly', result: 'Failed' }, 1, 30, END),
    ['Running', 'NotRunYet', 'Suspended'].map(state => leader('a', state, 0, END, { schedule: state })),
    ['Running', 'NotRunYet', 'Suspended'].map(state => stateOnly('a', state, 0, END, { schedule: state, app: BLOG })),
  ],
  [],
);

story(
  'a schedule is silent if only the operator cannot reach its leader',
  [operator(0, END), stored('Overdue', 0, END), leader('a', 'Ok', 0, END)],
  [],
);

// CabloyPodsGone

story(
  'an app without pods alerts once, through a change of the operator, until a pod is back',
  [
    [operator(0, 40), stored('Ok', 0, 10), stored('NoPod', 10, 40)],
    [operator(0, 41, { pod: 'op-1', resources: 0 }), operator(41, END, { pod: 'op-1' })],
    [stored('NoPod', 41, 91, { pod: 'op-1' }), stored('Ok', 91, END, { pod: 'op-1' })],
    [leader('a', 'Ok', 0, 10), leader('b', 'Ok', 90, END)],
  ],
  [fires('CabloyPodsGone', SHOP, 13, 91)],
);

story(
  'an app without pods alerts for days while the operator knows it',
  [operator(0, END), stored('NoPod', 0, END)],
  [fires('CabloyPodsGone', SHOP, 3, END)],
  { minutes: 26 * 60, step: 60 },
);

story(
  'the alert for pods continues when the operator leaves and returns',
  [
    [operator(0, 20), stored('NoPod', 0, 20)],
    [operator(90, END, { pod: 'op-1' }), stored('NoPod', 91, END, { pod: 'op-1' })],
  ],
  [fires('CabloyPodsGone', SHOP, 3, END), operatorDown(30, 91)],
);

story(
  'without an operator, an app without pods alerts for 24 hours',
  [leader('a', 'Ok', 0, 10)],
  [fires('CabloyPodsGone', SHOP, 13, 24 * 60 + 11), operatorDown(10, END)],
  { minutes: 25 * 60, step: 20 },
);

story(
  'an operator that returns ends the alert of a deleted app',
  [leader('a', 'Ok', 0, 10), operator(90, END, { resources: 0 })],
  [fires('CabloyPodsGone', SHOP, 13, 93), operatorDown(10, 91)],
);

story(
  'a deleted app is silent, also when the operator leaves later',
  [operator(0, 40), stored('Ok', 0, 10), leader('a', 'Ok', 0, 10)],
  [operatorDown(50, END)],
);

story(
  'a restart of all pods is silent, and so is a suspended app without pods',
  [
    operator(0, END),
    [stored('Ok', 0, 10), stored('NoPod', 10, 12), stored('Ok', 12, 30), stored('Suspended', 30, END)],
    [leader('a', 'Ok', 0, 10), leader('b', 'Ok', 12, 30), leader('b', 'Suspended', 30, 31)],
  ],
  [],
);

// CabloyNoLeader

story(
  'an app without a leader alerts once, while its pods are replaced, until one leads',
  [
    [operator(0, 10), operator(10, 90, { ready: 0 }), operator(90, END)],
    [stored('Ok', 0, 11), stored('Overdue', 11, 91), stored('Ok', 91, END)],
    [leader('a', 'Ok', 0, 10), follower('a', 10, 40), follower('b', 41, 90), leader('b', 'Ok', 90, END)],
    [master('a', 'r0', 1, 0, 40), master('b', 'r0', 1, 41, END)],
  ],
  [fires('CabloyNoLeader', SHOP, 12, 91)],
);

story(
  'without an operator, an app without a leader alerts for days',
  [leader('a', 'Ok', 0, 10), follower('a', 10, END)],
  [fires('CabloyNoLeader', SHOP, 12, END), operatorDown(10, END)],
  { minutes: 26 * 60, step: 60 },
);

story(
  'an election is silent, and so is an app that needs no leader',
  [
    operator(0, END),
    [leader('a', 'Ok', 0, 10), follower('b', 0, 11), leader('b', 'Ok', 11, END)],
    follower('a', 0, END, BLOG),
  ],
  [],
);

// CabloyRedisDown

story(
  'the loss of the only master alerts once, until it is back',
  [
    [operator(0, 10), operator(10, 90, { ready: 0 }), operator(90, END)],
    [stored('Ok', 0, 11), stored('Overdue', 11, 91), stored('Ok', 91, END)],
    [leader('a', 'Ok', 0, 10), follower('a', 10, 40), follower('b', 41, 91), leader('b', 'Ok', 91, END)],
    [master('a', 'r0', 1, 0, 10), master('a', 'r0', 0, 10, 40)],
    [master('b', 'r0', 0, 41, 90), master('b', 'r0', 1, 90, END)],
  ],
  [fires('CabloyRedisDown', { ...SHOP, master: 'r0' }, 12, 91)],
);

story(
  'one of three masters alerts, and does not hide a missing leader',
  [
    [operator(0, END), stored('Ok', 0, END), leader('a', 'Ok', 0, 60), follower('a', 60, END)],
    [master('a', 'r0', 0, 0, END), master('a', 'r1', 1, 0, END), master('a', 'r2', 1, 0, END)],
  ],
  [fires('CabloyRedisDown', { ...SHOP, master: 'r0' }, 2, END), fires('CabloyNoLeader', SHOP, 62, END)],
);

story(
  'a restart of Redis is silent, and so is one pod that cannot reach it',
  [
    [operator(0, END), leader('a', 'Ok', 0, END), follower('b', 0, END), master('b', 'r0', 0, 0, END)],
    [master('a', 'r0', 1, 0, 10), master('a', 'r0', 0, 10, 11), master('a', 'r0', 1, 11, END)],
  ],
  [],
);

// CabloyRoleUnreachable

story(
  'the server of a role alerts through a change of the leader, and a master only once',
  [
    [operator(0, END), stored('Ok', 0, END), leader('a', 'Ok', 0, 20), leader('b', 'Ok', 20, END)],
    [agent('redis_up', 'a', { server: 'io' }, 0, 10, 20), agent('redis_up', 'b', { server: 'io' }, 0, 21, 40)],
    [agent('redis_up', 'b', { server: 'io' }, 1, 40, END), agent('redis_up', 'b', { server: 'lock' }, 0, 60, END)],
    [master('b', 'lock', 0, 60, END)],
  ],
  [
    fires('CabloyRoleUnreachable', { ...SHOP, server: 'io' }, 12, 42),
    fires('CabloyRedisDown', { ...SHOP, master: 'lock' }, 62, END),
  ],
);

// CabloyNotificationsFailing

story(
  'a receiver alerts through changes of the leader, until a message arrives',
  [
    [operator(0, END), stored('Ok', 0, END)],
    [leader('a', 'Ok', 0, 5), receiver('a', 1, 0, 5), leader('b', 'Ok', 6, 30), receiver('b', 1, 6, 30)],
    [follower('c', 0, 40), leader('c', 'Ok', 40, END), receiver('c', 1, 41, 90), receiver('c', 0, 90, END)],
  ],
  [fires('CabloyNotificationsFailing', { ...SHOP, receiver: 'ops' }, 10, 92), fires('CabloyNoLeader', SHOP, 32, 41)],
);

story(
  'a new leader that has not reported its receivers yet does not delay their alert',
  [
    [operator(0, END), leader('a', 'Ok', 0, 5), receiver('a', 1, 0, 5)],
    [follower('b', 0, 5), leader('b', 'Ok', 5, END), receiver('b', 1, 6, END)],
  ],
  [fires('CabloyNotificationsFailing', { ...SHOP, receiver: 'ops' }, 10, END)],
  { minutes: 20 },
);

story(
  'a retried delivery is silent, and a removed receiver ends its alert',
  [
    [operator(0, END), leader('a', 'Ok', 0, END)],
    [receiver('a', 1, 0, 7), receiver('a', 0, 7, 30), receiver('a', 1, 30, 60)],
  ],
  [fires('CabloyNotificationsFailing', { ...SHOP, receiver: 'ops' }, 40, 62)],
);

// CabloyWorkAtRisk

story(
  'a shared keyspace alerts until it ends, and a hint does not',
  [
    [operator(0, END), leader('a', 'Ok', 0, END)],
    ['KeyspaceShared', 'NotWatched'].map(reason => agent('problems', 'a', { reason }, 1, 10, 40)),
  ],
  [fires('CabloyWorkAtRisk', { ...SHOP, reason: 'KeyspaceShared' }, 15, 42)],
);

for (const reason of ['RedisBusy', 'RedisCrowded', 'RedisEvicts', 'RedisFull', 'StartupSilent']) {
  story(
    `${reason} alerts`,
    [operator(0, END), leader('a', 'Ok', 0, END), agent('problems', 'a', { reason }, 1, 10, 40)],
    [fires('CabloyWorkAtRisk', { ...SHOP, reason }, 15, 42)],
  );
}

// Each kind of problem. Another test keeps this table equal to the operator's. Its column "Not ready" has the next alert.

const conditions = readFileSync(new URL('../../docs/reference/problems.md', import.meta.url), 'utf8');
const warnings = conditions.split('\n').flatMap(row => row.split('|')[4]?.match(/(?<=`)\w+(?=`)/g) ?? []);
const open = reason =>
  series('cabloy_operator_problems', { ...OPERATOR, resource: 'prod/shop', reason, severity: 'Warning' }, 1, 0, END);
const attention = fires('CabloyScheduleNeedsAttention', NIGHTLY, 2, END);
const ofSchedule = state => [leader('a', state, 0, END), attention];
/** Warnings with an alert of their own: the series that come with them, and that alert. */
const OWN_ALERT = {
  TickFailed: ofSchedule('Failed'),
  TickUnknown: ofSchedule('Unknown'),
  RunSilent: ofSchedule('Unknown'),
  TicksMissed: ofSchedule('Missed'),
  TickOverdue: ofSchedule('Overdue'),
  ClockAhead: ofSchedule('Overdue'),
  RunSlow: ofSchedule('Overdue'),
  ScheduleDisabled: ofSchedule('Disabled'),
  SchedulePaused: ofSchedule('Paused'),
  NotReported: [[idleLeader('a', 0, END), stored('Unknown', 0, END)], attention],
  NoPod: [stored('NoPod', 0, END), fires('CabloyPodsGone', SHOP, 3, END)],
  NotDelivered: [receiver('a', 1, 0, END), fires('CabloyNotificationsFailing', { ...SHOP, receiver: 'ops' }, 10, END)],
  RoleUnreachable: [
    agent('redis_up', 'a', { server: 'cache' }, 0, 0, END),
    fires('CabloyRoleUnreachable', { ...SHOP, server: 'cache' }, 2, END),
  ],
};
/** A person has asked for these. A move that cannot go on becomes DataNotMoved. */
const WANTED = ['AllSuspended', 'MovingData'];

test('the table of conditions has the warnings', () => {
  for (const reason of [...WANTED, ...Object.keys(OWN_ALERT)]) assert.ok(warnings.includes(reason), reason);
});

for (const [reason, [parts, alert]] of Object.entries(OWN_ALERT)) {
  story(`${reason} has one alert`, [operator(0, END), open(reason), parts], [alert], { minutes: 12 });
}

story(
  'each other warning reaches an alert',
  [operator(0, END), warnings.map(open)],
  warnings
    .filter(reason => !OWN_ALERT[reason] && !WANTED.includes(reason))
    .map(reason => fires('CabloyWorkAtRisk', { ...SHOP, reason }, 5, END)),
  { minutes: 12 },
);

// CabloyClusterNotReady

story(
  'an unready resource alerts through a change of the operator, until it is ready',
  [
    operator(0, 40, { resources: 3, ready: 2 / 3 }),
    operator(0, 41, { pod: 'op-1', resources: 0 }),
    operator(41, 90, { pod: 'op-1', resources: 3, ready: 2 / 3 }),
    operator(90, END, { pod: 'op-1', resources: 3 }),
  ],
  [fires('CabloyClusterNotReady', OPERATOR, 15, 92)],
);

story(
  'an app without a leader does not hide another unready resource',
  [operator(0, END, { resources: 3, ready: 1 / 3 }), stored('Overdue', 0, END), follower('a', 0, END)],
  [fires('CabloyNoLeader', SHOP, 2, END), fires('CabloyClusterNotReady', OPERATOR, 15, END)],
);

story(
  'an app without schedules gets one alert when it loses Redis',
  [operator(0, END, { ready: 0 }), follower('a', 0, END), master('a', 'r0', 0, 0, END)],
  [fires('CabloyRedisDown', { ...SHOP, master: 'r0' }, 2, END)],
);

story('a rollout is silent', [operator(0, 10), operator(10, 20, { ready: 0 }), operator(20, END)], []);

// CabloyOperatorDown

story(
  'the operator alerts until one is back, but not for a restart',
  [operator(0, 5), operator(8, 20, { pod: 'op-1' }), operator(100, END, { pod: 'op-2', resources: 0 })],
  [operatorDown(30, 101)],
);

const OWN = { namespace: 'team', job: 'blue-cabloy-operator' };
story(
  'a release alerts only for its own operator and namespaces',
  [
    [operator(0, 60, { place: OWN }), leader('a', 'Failed', 0, END)],
    [operator(0, END, { ready: 0 }), stored('NoPod', 0, END, { resource: 'test/gone' })],
    leader('a', 'Failed', 0, END, { app: BLOG }),
    agent('master_reachable', 'a', { ...BLOG, master: 'r0' }, 0, 0, END),
    agent('receiver_failing', 'a', { ...BLOG, receiver: 'ops' }, 1, 0, END),
    // The rules of the other release record these.
    series('cabloy:leader', BLOG, 0, 0, END),
    series('cabloy:app_expected:timestamp_seconds', BLOG, 1e9, 0, END),
    series('cabloy:schedule_failing', { ...BLOG, schedule: 'nightly' }, 1, 0, END),
  ],
  [fires('CabloyScheduleNeedsAttention', NIGHTLY, 2, END), fires('CabloyOperatorDown', OWN, 70, END)],
  {
    rules: () => {
      const values = { ...monitoring(), watchNamespaces: ['prod', 'staging'] };
      return render(values, { release: 'blue', namespace: 'team' }).PrometheusRule.spec;
    },
  },
);

// The table of alerts in Grafana

test('the dashboard lists firing alerts with their apps, and those without an app in each selection', () => {
  const dashboard = JSON.parse(chart.ConfigMap.data['cabloy.json']);
  const [{ expr }] = dashboard.panels.find(it => it.title === 'Firing alerts').targets;
  const parts = [
    [operator(0, 20, { resources: 2, ready: 0.5 }), stored('NoPod', 0, 20, { resource: 'test/blog' })],
    [leader('a', 'Failed', 0, END), leader('a', 'Failed', 0, END, { schedule: 'hourly' }), receiver('a', 1, 0, END)],
    [master('a', 'r0', 0, 0, END), agent('redis_up', 'a', { server: 'cache' }, 0, 0, END)],
    agent('problems', 'a', { reason: 'QueueStuck' }, 1, 0, END),
    series('ALERTS', { ...SHOP, alertname: 'KubePodCrashLooping', alertstate: 'firing' }, 1, 0, END),
  ];
  const shop = [
    { ...SHOP, alertname: 'CabloyScheduleNeedsAttention', severity: 'warning', subject: 'nightly' },
    { ...SHOP, alertname: 'CabloyScheduleNeedsAttention', severity: 'warning', subject: 'hourly' },
    { ...SHOP, alertname: 'CabloyNotificationsFailing', severity: 'warning', subject: 'ops' },
    { ...SHOP, alertname: 'CabloyRedisDown', severity: 'critical', subject: 'r0' },
    { ...SHOP, alertname: 'CabloyRoleUnreachable', severity: 'critical', subject: 'cache' },
    { ...SHOP, alertname: 'CabloyWorkAtRisk', severity: 'warning', subject: 'QueueStuck' },
  ];
  const blog = { ...BLOG, alertname: 'CabloyPodsGone', severity: 'critical' };
  const notReady = { namespace: OPERATOR.namespace, alertname: 'CabloyClusterNotReady', severity: 'warning' };
  const down = { namespace: OPERATOR.namespace, alertname: 'CabloyOperatorDown', severity: 'warning' };
  const shows = (minute, selected, rows) => ({
    expr: replaceVariables(dashboard, expr, selected),
    eval_time: `${minute}m`,
    exp_samples: rows.map(row => ({ labels: selector('', row), value: 1 })),
  });
  testRules(usual, parts, 35, [
    // The alerts are still pending.
    shows(1, {}, []),
    shows(18, {}, [...shop, blog, notReady]),
    shows(18, { namespace: 'prod' }, [...shop, notReady]),
    shows(18, { app: 'blog' }, [blog, notReady]),
    shows(35, {}, [...shop, blog, down]),
    shows(35, { namespace: 'other', app: 'other' }, [down]),
  ]);
});
