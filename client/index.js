// Library for apps that cabloy-agent calls. It verifies each call and ignores duplicate runs. README.md shows its use.
// Works with Node.js 12 and later, without dependencies.
'use strict';

const { attachSignal } = require('./lib/abort');
const { Accepted, Failure, answerTo, answerToError, forStore, json, refusal, replayed } = require('./lib/answer');
const { checkFunction, checkNames, checkNumber, refuse } = require('./lib/check');
const { createMemoryStore } = require('./lib/memory');
const { answerToParts, mapConcurrently, runPart } = require('./lib/parts');
const { patience } = require('./lib/patience');
const { createRedisStore } = require('./lib/redis');
const { Malformed, headerOf, parseRun } = require('./lib/run');
const { readKeys, signatureProblem } = require('./lib/signature');

const OPTIONS = ['keyFile', 'toleranceMs', 'retentionMs', 'bodyLimit', 'store', 'onError'];

/** Default of `keyFile`. The operator mounts the key there. */
const KEY_FILE = process.env.CABLOY_SIGNING_KEY_FILE || '/etc/cabloy/signing/key';

/** Maximum time for which a run is remembered. The deadline alone must not decide, because its header is not signed. */
const KEEP_LIMIT_MS = 31 * 24 * 3600 * 1000;

class Guard {
  constructor({ keyFile, toleranceMs, retentionMs, hasOwnRetention, bodyLimit, store, onError }) {
    Object.assign(this, { keyFile, toleranceMs, retentionMs, hasOwnRetention, bodyLimit, store });
    this.report = error => {
      try {
        onError(error);
      } catch (_) { /* An error in the reporting must not lose the call. */ }
    };
  }

  /**
   * Checks the signature only. Returns the refusal for a request that is not from the agent, otherwise undefined. This
   * is enough for requests to the `Location` of a 202.
   */
  async authenticate(headers, body) {
    if (this.keyFile === false) return undefined;
    let keys;
    try {
      keys = await readKeys(this.keyFile);
    } catch (error) {
      // This is a fault of the app. With 503, the agent retries the run.
      this.report(error);
      return refusal(503, 'the app has no key to verify the call with', { 'retry-after': '5' });
    }
    const problem = signatureProblem(headerOf(headers), body, keys, this.toleranceMs, Date.now());
    return problem === undefined ? undefined : refusal(401, problem);
  }

  /**
   * Verifies a call and claims its run. Returns either {answer}, the response to send, or {run, done, failed}. In the
   * second case the caller does the work, and then calls `done` or `failed`. Never rejects.
   */
  async enter(headers, body, res) {
    try {
      return await this.tryEnter(headers, body, res);
    } catch (error) {
      if (error instanceof Malformed) return { answer: refusal(400, error.message) };
      // The run may be done or in progress, so it must not start.
      this.report(error);
      return { answer: refusal(503, 'the app cannot check whether this run is already done', { 'retry-after': '5' }) };
    }
  }

  async tryEnter(headers, body, res) {
    const refused = await this.authenticate(headers, body);
    if (refused) return { answer: refused };
    const header = headerOf(headers);
    const run = parseRun(header, body);
    // The signature covers the id, but not the key.
    if (this.keyFile !== false && header('webhook-id') !== run.key) {
      return { answer: refusal(401, 'the signature belongs to another run than Idempotency-Key') };
    }
    const late = () => Date.now() >= run.deadline.getTime();
    const tooLate = refusal(504, 'the deadline of the attempt has passed');
    if (late()) return { answer: tooLate };
    const keepMs = this.keepMs(run);
    const { key, attempt, token, scope } = run;
    const call = { scope, token, key, attempt, keepMs };
    // An unknown value may forbid a start too.
    const onlyIfKnown = header('only-if-known') || '?0';
    if (!['?0', '?1'].includes(onlyIfKnown)) throw new Malformed('the header only-if-known is not ?0 or ?1');
    const claim = onlyIfKnown === '?1' ? await this.find(call) : await this.store.claim(call);
    switch (claim.state) {
      case 'claimed': break;
      case 'done': return { answer: replayed(claim.answer) };
      case 'unknown': return { answer: refusal(404, 'the app does not know this run') };
      case 'running': return { answer: refusal(409, 'the run is in progress', { 'retry-after': '1' }) };
      case 'stale': return { answer: json(412, { token: claim.highest }) };
      case 'full': return { answer: refusal(503, 'too many runs are in progress', { 'retry-after': '5' }) };
      default: throw new Error(`the store returned the unknown state ${String(claim.state)}`);
    }
    const finish = async (answer, hasFailed) => {
      try {
        await claim.finish(answer && forStore(answer), keepMs, hasFailed);
      } catch (error) {
        // The work is finished, so the agent gets the response anyway.
        this.report(error);
      }
    };
    // The store may have been slow.
    if (late()) {
      await finish();
      return { answer: tooLate };
    }
    const release = attachSignal(run, res);
    const end = (answer, hasFailed) => {
      release();
      return finish(answer, hasFailed);
    };
    return { run, done: answer => end(answer, false), failed: answer => end(answer, true) };
  }

  /** Returns what is known about a run, and starts nothing. A restarted agent asks about its earlier calls. */
  async find(call) {
    // The method is optional in custom stores.
    return typeof this.store.find === 'function' ? this.store.find(call) : { state: 'unknown' };
  }

  /** Returns the time for which a run is remembered. */
  keepMs(run) {
    const retentionMs = this.hasOwnRetention ? this.retentionMs : Math.max(this.retentionMs, run.rememberMs || 0);
    return Math.min(Math.max(run.deadline.getTime() - Date.now(), 0) + retentionMs, KEEP_LIMIT_MS);
  }

  /**
   * Executes a run in parts, and returns one response for all of them. Calls `fn` with the name of each part that no
   * earlier attempt has finished. Throws only if an argument is invalid.
   */
  async parts(run, names, fn, options = {}) {
    const where = 'guard.parts';
    if (!Array.isArray(names) || names.some(name => typeof name !== 'string') || new Set(names).size < names.length) {
      refuse(where, 'the list of names', names, 'a list of different strings');
    }
    checkFunction(where, 'the third argument', fn, 'a function that takes a name');
    checkNames(where, options, ['concurrency']);
    const { concurrency = 1 } = options;
    checkNumber(where, 'concurrency', concurrency, 1, 'the maximum number of parts that run at the same time, such as 4');
    const context = { store: this.store, report: this.report, keepMs: this.keepMs(run), progress: { stopped: false } };
    context.patiently = patience(run.deadline);
    return answerToParts(await mapConcurrently(names, concurrency, name => runPart(context, run, name, fn)));
  }

  /** Returns a request handler for node:http and Express. */
  handler(fn) {
    checkFunction('guard.handler', 'the argument', fn, 'a function that takes the run');
    return this.serve(async (headers, body, req, res) => {
      const { answer, run, done, failed } = await this.enter(headers, body, res);
      if (answer) return answer;
      try {
        const response = answerTo(await fn(run));
        await done(response);
        return response;
      } catch (error) {
        this.report(error);
        const response = answerToError(error);
        await failed(response);
        return response;
      }
    });
  }

  /** Returns a handler for the `Location` of an accepted run, where the agent polls for the result. */
  poll(fn) {
    checkFunction('guard.poll', 'the argument', fn, 'a function that takes the request');
    return this.serve(async (headers, body, req) => {
      const refused = await this.authenticate(headers, body);
      if (refused) return refused;
      try {
        return answerTo(await fn(req));
      } catch (error) {
        this.report(error);
        return answerToError(error);
      }
    });
  }

  serve(respond) {
    return async (req, res) => {
      let answer;
      try {
        answer = await respond(req.headers, await readBody(req, this.bodyLimit), req, res);
      } catch (error) {
        if (error instanceof ConnectionClosed) return;
        if (!(error instanceof Failure)) this.report(error);
        answer = answerToError(error);
        // A part of the body may still be unread.
        answer.headers.connection = 'close';
      }
      const { status, headers, body } = answer;
      res.statusCode = status;
      for (const name of Object.keys(headers)) res.setHeader(name, headers[name]);
      res.end(body);
    };
  }

  /** Returns a middleware for koa, egg and CabloyJS. It can also wrap the code of a controller. */
  koa() {
    return async (ctx, next) => {
      let body;
      try {
        body = await readKoaBody(ctx, this.bodyLimit);
      } catch (error) {
        if (error instanceof ConnectionClosed) return;
        if (!(error instanceof Failure)) this.report(error);
        return sendKoa(ctx, answerToError(error));
      }
      const { answer, run, done, failed } = await this.enter(ctx.req.headers, body, ctx.res);
      if (answer) return sendKoa(ctx, answer);
      ctx.state.agentRun = run;
      let response;
      try {
        await next();
        response = koaAnswer(ctx);
      } catch (error) {
        await failed(koaAnswerToError(error));
        throw error;
      }
      await (isDone(ctx) ? done(response) : failed(response));
    };
  }
}

/** The client has closed the connection. */
class ConnectionClosed extends Error {}

/** Returns the raw body, because the signature covers it. */
function readBody(req, limit) {
  for (const read of [req.rawBody, req.body]) {
    if (Buffer.isBuffer(read)) return read;
  }
  if (req.readableEnded) {
    throw new Error('the body was read before the guard; put the guard before the body parser');
  }
  return new Promise((resolve, reject) => {
    const parts = [];
    let length = 0;
    const onData = part => {
      length += part.length;
      parts.push(part);
      if (length <= limit) return;
      req.removeListener('data', onData);
      req.pause();
      reject(new Failure(413, `the body is larger than ${limit} bytes`));
    };
    req.on('data', onData);
    req.on('end', () => resolve(Buffer.concat(parts)));
    for (const event of ['aborted', 'close', 'error']) req.on(event, () => reject(new ConnectionClosed(event)));
  });
}

/** Returns the raw body. koa-bodyparser, which egg uses too, keeps the text of bodies that it has parsed. */
async function readKoaBody(ctx, limit) {
  const { rawBody } = ctx.request;
  return typeof rawBody === 'string' ? Buffer.from(rawBody) : readBody(ctx.req, limit);
}

function sendKoa(ctx, { status, headers, body }) {
  ctx.body = status === 204 ? null : body;
  // Setting the body changes the status, so the status comes last.
  ctx.status = status;
  for (const name of Object.keys(headers)) ctx.set(name, headers[name]);
}

const isJson = body => body !== null && typeof body === 'object' && !Buffer.isBuffer(body) && typeof body.pipe !== 'function';

/** Returns whether the agent will read the response as done. `ctx.fail` of CabloyJS answers with status 200 too. */
function isDone({ status, body }) {
  if (status < 200 || status > 299) return false;
  return !(isJson(body) && body.code !== undefined && body.code !== null && body.code !== 0);
}

/** Returns the response that koa will send. */
function koaAnswer(ctx) {
  const { status, body } = ctx;
  const headers = {};
  for (const name of ['content-type', 'location', 'retry-after', 'parts-failed']) {
    const value = ctx.response.get(name);
    if (value) headers[name] = value;
  }
  const text = isJson(body) ? JSON.stringify(body) : typeof body === 'string' || Buffer.isBuffer(body) ? String(body) : '';
  return { status, headers, body: text };
}

/** Returns the response that koa or the app's error handler will send, as far as the agent reads it. */
function koaAnswerToError(error) {
  const { status, headers } = answerToError(error);
  const own = error instanceof Error && Number.isInteger(error.status) && error.status >= 400 && error.status <= 599;
  return refusal(own ? error.status : status, error instanceof Error ? error.message : String(error), headers);
}

/** Creates a guard. README.md describes the options. */
function createGuard(options = {}) {
  const where = 'createGuard';
  checkNames(where, options, OPTIONS);
  const {
    keyFile = KEY_FILE, toleranceMs = 5 * 60 * 1000, retentionMs = 3600 * 1000, bodyLimit = 1024 * 1024,
    store = createMemoryStore(), onError = error => console.error('cabloy-agent-client:', error),
  } = options;
  if (keyFile !== false && (typeof keyFile !== 'string' || keyFile === '')) {
    refuse(where, 'keyFile', keyFile, `the path of the key file, such as "${KEY_FILE}", or false to accept unsigned calls`);
  }
  checkNumber(where, 'toleranceMs', toleranceMs, 1, 'milliseconds, such as 300000');
  checkNumber(where, 'retentionMs', retentionMs, 0, 'milliseconds, such as 3600000');
  checkNumber(where, 'bodyLimit', bodyLimit, 0, 'a number of bytes, such as 1048576');
  if (store === null || typeof store !== 'object' || typeof store.claim !== 'function') {
    refuse(where, 'store', store, 'the result of createMemoryStore() or createRedisStore({ client })');
  }
  checkFunction(where, 'onError', onError, 'a function that takes an error');
  const hasOwnRetention = options.retentionMs !== undefined;
  return new Guard({ keyFile, toleranceMs, retentionMs, hasOwnRetention, bodyLimit, store, onError });
}

const accepted = location => new Accepted(location);

module.exports = { Failure, accepted, createGuard, createMemoryStore, createRedisStore };
