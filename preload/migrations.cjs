// What the preload knows of migrations by `fileVersion`. The module a-version of both frameworks runs them in two
// startups: one changes the tables, and one the data of each tenant.
'use strict';

const crypto = require('crypto');
const { messageOf } = require('./hooks.cjs');

/** @type {(startup: string) => boolean} */
const isMigration = startup => ['a-version:databaseInit', 'a-version:instanceInit'].includes(startup);

/**
 * @param {any} app
 * @returns {string} A value that is equal in all releases that need the same migrations.
 */
function hashOfFileVersions(app) {
  const versions = Object.entries(app.meta.modules).map(
    ([name, { package: manifest = {} }]) =>
      `${name}@${(manifest.vonaModule || manifest.eggBornModule || {}).fileVersion}`,
  );
  return crypto.createHash('sha256').update(versions.sort().join()).digest('hex');
}

/**
 * @param {any} error
 * @returns {boolean} Whether the framework refuses a module whose `fileVersion` is lower than that in the database.
 */
function isModuleOld({ code, message }) {
  // In CabloyJS 4, the first error of each module has the code 1001.
  return code === 'a-version:1001' || (code === 1001 && /^Module .+ is Old$|^模块过旧/.test(message));
}

/**
 * @param {any} error
 * @returns {string} Its message. knex puts the statement before the answer of the database, which a cut would lose.
 */
function causeOf(error) {
  const message = messageOf(error);
  if (message === error.message) return message;
  if (error.sqlMessage) return messageOf(error.sqlMessage);
  const isOfPostgres = error.severity && error.routine;
  return isOfPostgres ? messageOf(error.message.split(' - ').pop()) : message;
}

/**
 * @param {string} startup
 * @param {any} error
 * @returns {{startup: string, message: string, databaseIsNewer?: boolean}} The failure of a startup, for the agent.
 */
function describeFailure(startup, error) {
  if (!error) return { startup, message: messageOf(error) };
  return { startup, message: causeOf(error), databaseIsNewer: isMigration(startup) && isModuleOld(error) };
}

module.exports = { describeFailure, hashOfFileVersions, isMigration };
