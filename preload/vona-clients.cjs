// Decides where each Redis client of a Vona app connects, when the app's own configuration is known.
//
// The variables REDIS_DEFAULT_* reach only the clients that inherit them. So any other client of a role gets the
// resource's server here, unless its data is elsewhere (adoption.cjs).
'use strict';

const { findKept, isSameConnection, ownOptions, pendingClients, report, serverOf } = require('./adoption.cjs');
const { checkOwnPlaces } = require('./own-places.cjs');
const { readRoles, toRedisOptions } = require('./redis-options.cjs');

/** Clients that a single connection configures. */
const ROLES = ['broadcast', 'cache', 'default', 'io', 'limiter', 'model', 'queue', 'redlock', 'summer', 'worker'];

/** @typedef {Record<string, string | undefined>} Variables */

/**
 * @typedef {object} Sources
 * @property {any[]} parts What the app's files of configuration have returned.
 * @property {Variables} used The variables REDIS_DEFAULT_* that they have read.
 * @property {Variables} own Those of the container and of the build.
 * @property {(variables: Variables) => Promise<any[]>} evaluate Runs the files again, with other variables.
 * @property {boolean} hasMerged Whether they have merged the roles themselves, which hides the app's own settings.
 */

/** @type {(object: any) => any} Vona's merge skips such values. */
const withoutUndefined = object =>
  Object.fromEntries(Object.entries(object || {}).filter(([, value]) => value !== undefined));

/**
 * @param {any} boot
 * @param {any[]} parts
 * @param {string} name
 * @returns {any} The options with which Vona would create this client.
 */
function optionsOf(boot, parts, name) {
  const sections = parts.map(part => (part && part.redis) || {});
  const written = sections.map(({ clients }) => clients && clients[name]).filter(Boolean);
  // Older projects have no client `limiter`.
  if (written.length === 0 && !ROLES.includes(name)) return undefined;
  const client = Object.assign({}, ...written.map(withoutUndefined));
  if (client.sentinels) return { ...client, keyPrefix: client.keyPrefix && String(client.keyPrefix) };
  const keyPrefix = client.keyPrefix === true ? `${name}_${boot.app}:` : client.keyPrefix || undefined;
  return Object.assign({}, ...sections.map(({ base }) => withoutUndefined(base)), client, { keyPrefix });
}

/**
 * @param {any} boot
 * @param {any[]} parts
 * @returns {Map<string, any>} The options that the resource gives to each client.
 */
function givenOptions(boot, parts) {
  const given = new Map();
  for (const [name, { client, masters }] of readRoles(boot, new Set())) given.set(name, client || masters[0]);
  const only = boot.configMerge ? undefined : given.get('default') || given.get('redlock');
  for (const name of only ? ROLES : []) given.set(name, only);
  for (const [name, spec] of given) {
    const { keyPrefix, sentinels } = optionsOf(boot, parts, name) || {};
    const usual = sentinels && keyPrefix === 'true' ? `${name}_${boot.app}:` : keyPrefix;
    given.set(name, { keyPrefix: usual, ...toRedisOptions(spec) });
  }
  return given;
}

/** @type {(options: any) => Variables} Sentinels have no variable, so any host stands for them. */
const variablesOf = ({ host, port, password, db }) => ({
  REDIS_DEFAULT_HOST: host || 'sentinels.invalid',
  REDIS_DEFAULT_PORT: String(port || 6379),
  REDIS_DEFAULT_PASSWORD: password || '',
  REDIS_DEFAULT_DB: String(db),
});

/**
 * @param {any} boot
 * @param {Sources} sources
 * @param {Map<string, any>} given
 * @returns {Promise<ReturnType<typeof findKept>>}
 */
async function keptClients(boot, { parts, used, own, evaluate, hasMerged }, given) {
  const pending = pendingClients(boot);
  /** @type {(base: any) => Variables} */
  const variablesFor = base => (base ? variablesOf(base) : own);
  const evaluated = new Map(hasMerged ? [] : [[JSON.stringify(used), parts]]);
  for (const variables of pending.map(({ base }) => variablesFor(base))) {
    const key = JSON.stringify(variables);
    // An app whose configuration fails without the resource has not run without it.
    if (!evaluated.has(key)) evaluated.set(key, await evaluate(variables).catch(() => []));
  }
  return findKept(boot, pending, {
    given: new Map([...given].map(([name, options]) => [name, [options]])),
    ignoresDb: name => name === 'redlock',
    ownOf(name, base) {
      const variables = variablesFor(base);
      const options = optionsOf(boot, evaluated.get(JSON.stringify(variables)) || [], name);
      if (!options || !base) return options;
      const { db } = ownOptions(options);
      const inherits =
        serverOf(ownOptions(options)) === `${variables.REDIS_DEFAULT_HOST}:${variables.REDIS_DEFAULT_PORT}`;
      return inherits ? { ...options, ...base, db, keyPrefix: options.keyPrefix } : options;
    },
  });
}

/**
 * @param {any} boot
 * @param {Sources} sources
 * @param {Map<string, any>} followed Options of the clients that follow the resource.
 * @returns {boolean} Whether they would connect in the same way without it.
 */
function hasOwnSettings(boot, { parts, used, own }, followed) {
  if (boot.fixedPrefixes.length > 0) return false;
  const onlyLocksFollow = [...followed.keys()].every(name => name === 'redlock');
  /** @type {(key: string) => boolean} */
  const differs = key => (own[key] || '') !== (used[key] || '') && !(onlyLocksFollow && key === 'REDIS_DEFAULT_DB');
  if (!boot.configMerge && followed.size > 0 && Object.keys(own).some(differs)) return false;
  return [...followed].every(([name, given]) => {
    const options = optionsOf(boot, parts, name);
    if (!options) return false;
    const host = options.host === used.REDIS_DEFAULT_HOST ? own.REDIS_DEFAULT_HOST : options.host;
    return isSameConnection({ ...options, host, db: name === 'redlock' ? given.db : options.db }, given);
  });
}

/**
 * The files have run with the resource's variables, and running them again could have side effects.
 * @param {any} boot
 * @param {Sources} sources
 * @param {string} name
 * @returns {any} The options of a client, with the app's own variables in place of each value that equals a used one.
 */
function withOwnVariables(boot, { parts, used, own }, name) {
  const options = optionsOf(boot, parts, name);
  for (const field of options ? ['host', 'port', 'db'] : []) {
    const variable = `REDIS_DEFAULT_${field.toUpperCase()}`;
    if (String(options[field]) === used[variable]) options[field] = own[variable];
  }
  return options;
}

/**
 * @param {any} boot
 * @param {any[]} parts
 * @param {string} name
 * @param {Map<string, any>} given
 * @returns {boolean} Whether the app's configuration gives a client another server or database than the variables.
 */
function strays(boot, parts, name, given) {
  if (!given.has(name)) return false;
  const written = ownOptions(optionsOf(boot, parts, name));
  const options = given.get(name);
  return serverOf(written) !== serverOf(options) || (name !== 'redlock' && written.db !== options.db);
}

/**
 * @param {any} boot
 * @param {Sources} sources
 * @returns {Promise<{config: any, keepsLocks: boolean}>} The configuration to merge after all other.
 */
async function placeClients(boot, sources) {
  const given = givenOptions(boot, sources.parts);
  const { kept, compared } = await keptClients(boot, sources, given);
  const followed = new Map([...given].filter(([name]) => !kept.has(name)));
  report.hasOwnSettings = !sources.hasMerged && hasOwnSettings(boot, sources, followed);
  const places = [...given].map(([name, options]) => {
    const [own, used] = [withOwnVariables(boot, sources, name), kept.get(name) || options];
    // Each script of the locks selects its database.
    return name === 'redlock' ? { name, own: { ...own, db: 0 }, used: { ...used, db: 0 } } : { name, own, used };
  });
  if (!sources.hasMerged) checkOwnPlaces(boot, places);

  const clients = Object.fromEntries(kept);
  // Clients without a role inherit `base`, so it goes where `default` goes. The other roles must not go with it.
  const changesBase = kept.has('default') || (!boot.configMerge && strays(boot, sources.parts, 'default', given));
  for (const [name, options] of boot.configMerge ? [] : followed) {
    if (changesBase || strays(boot, sources.parts, name, given))
      clients[name] = withoutUndefined({ ...options, keyPrefix: undefined });
  }
  for (const name of boot.borrowing ? compared : []) clients[name] = { ...clients[name], cabloyClient: null };
  const hasBase = changesBase || (boot.borrowing && compared.includes('default'));
  const redis = hasBase ? { base: { ...clients.default, keyPrefix: undefined }, clients } : { clients };
  return { config: { redis }, keepsLocks: kept.has('redlock') };
}

module.exports = { placeClients };
