// Notices when the app's own settings lead a Redis client to a new place, after the resource was deleted.
//
// A workload keeps the resource's settings if its own ones lead to outdated data. Its team may later name another
// server or database, as for a staging. To ignore that could mix two environments, and to follow it could leave the data
// behind. So each process reports its own places, the operator stores them at the removal, and a change stops the start.
'use strict';

const { ownOptions, report, serverOf } = require('./adoption.cjs');
const { StartupError } = require('./boot-files.cjs');

/** @type {(options: any) => string} */
const placeOf = options => `${serverOf(ownOptions(options))}/${ownOptions(options).db}`;

/**
 * @param {any} boot
 * @param {{name: string, own: any, used: any}[]} clients Each with the app's own options, and those that it gets.
 */
function checkOwnPlaces({ adoption = {} }, clients) {
  const places = clients
    .filter(({ own }) => own)
    .map(({ name, own, used }) => ({ name, own: placeOf(own), used: placeOf(used) }));
  report.ownPlaces = Object.fromEntries(places.map(({ name, own }) => [name, own]));

  const { ownPlaces = {} } = adoption;
  const changed = places.find(({ name, own, used }) => name in ownPlaces && own !== ownPlaces[name] && own !== used);
  if (!changed) return;
  throw new StartupError(
    `Redis client ${changed.name}`,
    `the app's own settings now name ${changed.own}, but this workload keeps ${changed.used} from its deleted CabloyCluster`,
    `to stay with the data, name ${changed.used} in those settings. ` +
      `To use ${changed.own} without that data, annotate the workload with cabloy.io/inject=false`,
  );
}

module.exports = { checkOwnPlaces };
