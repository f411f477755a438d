'use strict';

const { createGuard } = require('cabloy-agent-client');

/**
 * The parts of egg that this file uses.
 * @typedef {{ params: { name: string }, status: number }} Context
 * @typedef {object} Application
 * @property {{ post(path: string, guard: Function, route: (ctx: Context) => Promise<void>): void }} router
 * @property {(name: string) => Promise<unknown>} runSchedule
 */

/**
 * Adds one route for all files in app/schedule. Only the agent can call it.
 * @param {Application} app
 * @returns {void}
 */
module.exports = app => {
  app.router.post('/schedules/:name', createGuard().koa(), async ctx => {
    await app.runSchedule(ctx.params.name);
    ctx.status = 204;
  });
};
