// Responses to the agent: {status, headers, body}, where the body is a string.
'use strict';

const JSON_TYPE = 'application/json; charset=utf-8';

/** Maximum size of a body that is stored with the response of a run. The agent reads only its `code`. */
const MAX_STORED_BODY = 4096;

/** Error with a status for the agent. A handler throws it. All other errors become a 500, which the agent retries. */
class Failure extends Error {
  /**
   * @param status 400 to 599; docs/reference/calls.md lists what the agent does for each
   * @param message shown in the status of the CabloyCluster
   * @param retryAfterS delay in seconds before the agent retries
   */
  constructor(status, message, retryAfterS) {
    super(message);
    this.name = 'Failure';
    if (!Number.isInteger(status) || status < 400 || status > 599) {
      throw new TypeError(`new Failure: status is ${String(status)}; write a number from 400 to 599`);
    }
    if (retryAfterS !== undefined && (!Number.isSafeInteger(retryAfterS) || retryAfterS < 0)) {
      throw new TypeError('new Failure: retryAfterS is not a whole number of seconds; write one such as 30');
    }
    // koa uses the same field names.
    this.status = status;
    this.expose = true;
    this.headers = retryAfterS === undefined ? {} : { 'retry-after': String(retryAfterS) };
  }
}

/** Result of a handler whose work continues after the response. */
class Accepted {
  constructor(location) {
    // The agent polls its own app only.
    if (typeof location !== 'string' || !/^\/[\x21-\x7e]*$/.test(location)) {
      throw new TypeError('accepted: location is not a path; write the path that reports the result, such as "/jobs/1"');
    }
    this.location = location;
  }
}

function json(status, value, headers) {
  return { status, headers: Object.assign({ 'content-type': JSON_TYPE }, headers), body: JSON.stringify(value) };
}

function refusal(status, message, headers) {
  return json(status, { message }, headers);
}

/**
 * Converts the result of a handler. The body has no `code`, because the agent reads that as a failure of a CabloyJS
 * app.
 */
function answerTo(value) {
  if (value instanceof Accepted) return { status: 202, headers: { location: value.location }, body: '' };
  if (value === undefined) return { status: 204, headers: {}, body: '' };
  return json(200, { data: value });
}

/** Converts the error of a handler. */
function answerToError(error) {
  const message = error instanceof Error ? error.message : String(error);
  if (!(error instanceof Failure)) return refusal(500, message);
  return refusal(error.status, message, error.headers);
}

/** Returns the response as it is stored: without a large body. */
function forStore(answer) {
  return Buffer.byteLength(answer.body) <= MAX_STORED_BODY ? answer : Object.assign({}, answer, { body: '' });
}

/** Marks a response that was sent before. */
const replayed = answer => Object.assign({}, answer, { headers: Object.assign({}, answer.headers, { 'idempotent-replayed': 'true' }) });

/** Returns whether the run continues after this response. */
const isAccepted = answer => answer.status === 202 && answer.headers.location !== undefined;

module.exports = { Accepted, Failure, answerTo, answerToError, forStore, isAccepted, json, refusal, replayed };
