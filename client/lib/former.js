// Names of release 0.1.0-alpha.1. No other file of the client knows them.
'use strict';

/**
 * Gives the options of `createGuard` their present names.
 * @param {any} options
 * @returns {any}
 */
function renameOptions(options) {
  if (options === null || typeof options !== 'object' || !('marginMs' in options)) return options;
  const { marginMs, ...others } = options;
  if (marginMs === undefined) return others;
  if (others.retentionMs !== undefined) {
    throw new TypeError('createGuard: marginMs is the former name of retentionMs; remove marginMs');
  }
  return { ...others, retentionMs: marginMs };
}

/**
 * Returns the method of a store that tells what is known about a run, if it has one.
 * @param {import('../index').Store} store
 * @returns {import('../index').Store['find']}
 */
function findOf(store) {
  // A store that was derived from a built-in one may have replaced only the former method.
  const methods = [store.look === look ? undefined : store.look, store.find];
  return methods.find(method => typeof method === 'function');
}

/**
 * Former name of `find` in the built-in stores. Custom stores that wrap them call it.
 * @this {Required<import('../index').Store>}
 * @param {import('../index').Claim} call
 */
function look(call) {
  return this.find(call);
}

module.exports = { findOf, look, renameOptions };
