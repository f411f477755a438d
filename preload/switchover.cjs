// Lets all processes of the app change to another Redis server at one instant. docs/internals/switchover.md describes
// the protocol.
//
// After an edit, a new pod's clients connect to their new server. But old pods still run, and their locks, sign-ins and
// caches are on the old one. So each such client borrows the old server through a twin (twin.cjs), until the register
// on the new server shows the commit (member.cjs). Outside a switchover, no client is touched.
'use strict';

const { borrow } = require('./borrow.cjs');
const { Cursors } = require('./redis-commands.cjs');
const { ConnectGate } = require('./connect-gate.cjs');
const { giveUp, log } = require('./hooks.cjs');
const { namesServer } = require('./leader-file.cjs');
const { Member, reportBypass, reportPrefixes } = require('./member.cjs');

/** @typedef {import('./leader-file.cjs').LeaderFile} LeaderFile */
/** @typedef {import('./leader-file.cjs').Location} Location */
/** @typedef {{app: string, framework: string, borrowing: import('./leader-file.cjs').Borrowing}} Boot */

/** Interval between two reads of leader.json while the process borrows, or waits to start. */
const FILE_POLL_MS = 500;

/** Time after a client without a mark in which the framework's own clients must appear. */
const MARK_TIMEOUT_MS = 5000;

/** Interval between two reports of the configured prefixes. A register can lose them, and a copy waits only 10 s. */
const PREFIX_INTERVAL_MS = 2000;

/** Clients of this process that leave one server for another. They share a register. */
class Switchover {
  /**
   * @param {string} register Start of the register's key.
   * @param {Location} from
   * @param {Location} to
   */
  constructor(register, from, to) {
    this.register = register;
    this.from = from;
    this.to = to;
    /** @type {Map<string, number>} Number of the active server, by the name of the client. */
    this.numbers = new Map();
    /** @type {Set<string>} Prefixes that the operator cannot know, each after the name of its client. */
    this.prefixes = new Set();
    /** @type {any} Options of ioredis for the old server. */
    this.fromOptions = undefined;
    /** @type {any} */
    this.toOptions = undefined;
    /** @type {Member | undefined} */
    this.current = undefined;
    /** @type {Set<() => void>} Each makes a client use its own server. */
    this.endListeners = new Set();
    this.hasEnded = false;
    this.cursors = new Cursors();
    /** @type {Set<string>} */
    this.warnings = new Set();
  }

  /** @param {string} text Describes something that the switchover cannot make exact. */
  warnOnce(text) {
    if (!this.warnings.has(text)) log(`warning: ${text}`);
    this.warnings.add(text);
  }

  /**
   * @param {string} name
   * @param {number} number
   */
  add(name, number) {
    this.register += `${this.numbers.size > 0 ? ',' : ''}${name}@${number}`;
    this.numbers.set(name, number);
  }

  /**
   * Returns the membership of this process. It ends with the last client, so that a script can exit.
   * @param {any} client Any client of the switchover.
   * @returns {Member}
   */
  member(client) {
    if (!this.current || this.current.isLeaving) this.current = new Member(this, client);
    return this.current;
  }

  /**
   * Ends the switchover if the operator has. It may have given it up, or the new server may have lost the commit.
   * @param {LeaderFile} file
   */
  checkFile(file) {
    const { active } = file.read();
    const isCurrent = [...this.numbers].every(([name, number]) => active[name] && active[name].number === number);
    if (!isCurrent) this.end('the operator has ended the switchover');
    else if (this.current) this.current.flush();
  }

  /** @param {string} reason */
  end(reason) {
    if (this.hasEnded) return;
    this.hasEnded = true;
    log(`Redis client ${[...this.numbers.keys()].join(', ')} uses ${this.to.server} now: ${reason}`);
    this.endListeners.forEach(listener => listener());
    this.endListeners.clear();
    if (this.current) this.current.close();
  }
}

/**
 * Returns the switchovers of this process by the rule of crates/plan/src/redis_edit/switchovers/registers.rs. Throws if
 * the process must not use Redis yet.
 * @param {Boot} boot
 * @param {LeaderFile} file
 * @returns {Switchover[]}
 */
function switchoversOf({ app, borrowing: { clients } }, file) {
  const { active, open } = file.read();
  /** @type {Switchover[]} */
  const all = [];
  for (const name of Object.keys(clients).sort()) {
    const { location, prefix = `${name}_${app}:` } = clients[name];
    if (!active[name] || active[name].location.server === location.server) continue;
    const from = active[name].location;
    let switchover = all.find(other => other.from.id === from.id && other.to.id === location.id);
    if (!switchover) {
      switchover = new Switchover(`${prefix}cabloy-agent:switchover:`, from, location);
      switchover.fromOptions = file.optionsOf(from);
      switchover.toOptions = file.optionsOf(location);
      all.push(switchover);
    }
    switchover.add(name, active[name].number);
  }

  // An agent may commit at any moment, and would not know of this process. The operator stops it when it sees this pod.
  for (const { register, to, clients: switched, stage } of open) {
    const takesPart = all.some(own => own.register === register && own.to.server === to.server);
    if (stage.name !== 'Borrowing' && !takesPart && switched.some(({ name }) => name in clients)) {
      throw new Error(`the app is switching to ${to.server}, and this pod has other settings`);
    }
  }
  return all;
}

/**
 * @param {Switchover[]} switchovers
 * @param {LeaderFile} file
 */
function watchFile(switchovers, file) {
  const check = () => {
    const open = switchovers.filter(switchover => !switchover.hasEnded);
    if (open.length === 0) clearInterval(timer);
    open.forEach(switchover => switchover.checkFile(file));
  };
  // After a long block, timers run before the answers are read that have arrived meanwhile. Those must come first.
  const timer = setInterval(() => setImmediate(check), FILE_POLL_MS).unref();
}

/** @type {(boot: Boot, options: any) => boolean} Vona's locks select their database in each script. */
const selectsDatabase = (boot, options) => boot.framework === 'vona' && options.cabloyClient === 'redlock';

/** @type {(boot: Boot, switchover: Switchover, options: any) => boolean} */
const usesNewDatabase = (boot, { toOptions }, options) =>
  namesServer(options, toOptions) && (selectsDatabase(boot, options) || Number(options.db || 0) === toOptions.db);

/**
 * The agent copies the keys of a client that borrows, and must not touch those of any other client.
 * @param {Boot} boot
 * @param {Switchover} switchover
 * @param {any} options Options of a client, which need not exist yet.
 */
function recordPrefix(boot, switchover, options) {
  const { cabloyClient: name, keyPrefix } = options;
  if (!name || !keyPrefix || !usesNewDatabase(boot, switchover, options)) return;
  const isKnown = switchover.numbers.has(name) && keyPrefix === boot.borrowing.clients[name].prefix;
  if (!isKnown) switchover.prefixes.add(`${name} ${keyPrefix}`);
}

/**
 * Reports the prefixes of the app's configuration until the switchover ends. Vona creates a client at its first use,
 * and one with `lazyConnect` connects only then. That may be after the commit.
 * @param {Boot} boot
 * @param {Switchover} switchover
 * @param {() => any[]} configuredClients A module of the app can add a client after the first one was created.
 * @param {any} client Any client of the app.
 */
async function keepReportingPrefixes(boot, switchover, configuredClients, client) {
  while (!switchover.hasEnded) {
    const configured = configuredClients();
    configured.forEach(options => recordPrefix(boot, switchover, options));
    // A member has the prefixes in each of its reports.
    const isMember = switchover.current && !switchover.current.isLeaving;
    if (!isMember && configured.length > 0 && switchover.prefixes.size > 0) await reportPrefixes(switchover, client);
    await new Promise(resolve => setTimeout(resolve, PREFIX_INTERVAL_MS).unref());
  }
}

/**
 * The option `cabloyClient` has the name of a client, and `duplicate()` passes it on.
 * @param {Boot} boot
 * @param {LeaderFile} file
 * @param {boolean} isApp Whether this process is the app, and no tool that somebody runs in its container.
 * @param {() => any[]} configuredClients Returns the options of each client in the app's configuration.
 * @returns {(client: any) => void} Hook for each new client of ioredis.
 */
function borrowingHook(boot, file, isApp, configuredClients) {
  /** @type {Switchover[] | undefined} */
  let switchovers;
  let logged = '';
  let hasMarks = false;

  /**
   * @param {any} client Any client of the app. Its constructor may still run.
   * @returns {boolean} Whether the process may use Redis.
   */
  function findSwitchovers(client) {
    if (switchovers) return true;
    try {
      switchovers = switchoversOf(boot, file);
    } catch (error) {
      const { message } = /** @type {Error} */ (error);
      if (message !== logged) log(`the app waits with its start: ${message.replace('cabloy: start refused: ', '')}`);
      logged = message;
      return false;
    }
    if (switchovers.length > 0) watchFile(switchovers, file);
    for (const switchover of switchovers) {
      const { numbers, from, to } = switchover;
      log(`Redis client ${[...numbers.keys()].join(', ')} uses ${from.server} until all pods switch to ${to.server}`);
      Promise.resolve()
        .then(() => keepReportingPrefixes(boot, switchover, configuredClients, client))
        .catch(error => giveUp(['Redis settings'], error));
    }
    return true;
  }

  /**
   * @param {any} client
   * @param {ConnectGate} [gate]
   */
  function join(client, gate) {
    const { options } = client;
    const name = options.cabloyClient;
    for (const switchover of switchovers || []) {
      if (switchover.hasEnded || !namesServer(options, switchover.toOptions)) continue;
      recordPrefix(boot, switchover, options);
      const hasDatabase = usesNewDatabase(boot, switchover, options);
      if (hasDatabase && switchover.numbers.has(name)) {
        const selectsDb = selectsDatabase(boot, options);
        borrow(client, { name, switchover, selectsDb }, gate || new ConnectGate(client), () => {
          giveUp(['Redis settings'], 'ioredis has no connector');
          reportBypass(switchover, client);
        });
      } else if (name === undefined) {
        const { from, to } = switchover;
        if (hasDatabase)
          switchover.warnOnce(
            `a client of the app's own connects to ${to.server}, and its roles still use ${from.server}`,
          );
        // If this release of the framework drops the marks, the app uses the new server now. It must not be emptied.
        if (isApp && !hasMarks) setTimeout(() => hasMarks || reportBypass(switchover, client), MARK_TIMEOUT_MS).unref();
      }
    }
  }

  /** @param {any} client It does not connect yet, so the app does not start, and its pod stays unready. */
  function joinLater(client) {
    const gate = new ConnectGate(client);
    const waitAndJoin = async () => {
      while (client.status === 'connecting' && !findSwitchovers(client))
        await new Promise(resolve => setTimeout(resolve, FILE_POLL_MS));
      if (client.status !== 'connecting') return;
      if (gate.prepare === waitAndJoin) {
        gate.prepare = () => Promise.resolve();
        join(client, gate);
      }
      await gate.prepare();
    };
    gate.prepare = waitAndJoin;
  }

  return client => {
    const { cabloyClient: name, monitor } = client.options;
    // A client for MONITOR does not borrow, so it shows only the new server.
    if (name === null || monitor) return;
    hasMarks = hasMarks || Boolean(name);
    if (findSwitchovers(client)) join(client);
    else if (name) joinLater(client);
  };
}

/**
 * @param {Boot} boot
 * @returns {object} Configuration that marks each client of a Vona app with its name.
 */
function vonaMarks({ borrowing }) {
  const names = [...Object.keys(borrowing.clients), 'queue'];
  const clients = Object.fromEntries(names.map(name => [name, { cabloyClient: name }]));
  return { redis: { base: { cabloyClient: 'default' }, clients } };
}

exports.Switchover = Switchover;
exports.borrowingHook = borrowingHook;
exports.vonaMarks = vonaMarks;
