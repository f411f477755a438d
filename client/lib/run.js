// Parses the headers of a call. Invalid headers are refused.
'use strict';

class Malformed extends Error {}

/** Returns a function that reads a header by its name. Accepts headers of node:http and koa, and `Headers` of fetch. */
function headerOf(headers) {
  return name => {
    const value = typeof headers.get === 'function' ? headers.get(name) : headers[name];
    return typeof value === 'string' && value !== '' ? value : undefined;
  };
}

/** Parses a string as RFC 8941 defines it. */
function parseKey(text) {
  if (text.length > 1024 || !/^"(?:[\x20\x21\x23-\x5b\x5d-\x7e]|\\["\\])+"$/.test(text)) return undefined;
  return text.slice(1, -1).replace(/\\(.)/g, '$1');
}

function parseDate(text) {
  if (!/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/.test(text)) return undefined;
  const date = new Date(text.replace(/(\.\d{3})\d+/, '$1'));
  return Number.isNaN(date.getTime()) ? undefined : date;
}

function parseNumber(text) {
  const number = /^(0|[1-9][0-9]{0,15})$/.test(text) ? Number(text) : NaN;
  return Number.isSafeInteger(number) ? number : undefined;
}

const parseAttempt = text => parseNumber(text) || undefined;

const parseType = text => (/^io\.cabloy\.([a-z]+)$/.exec(text) || [])[1];

const parseSource = text => (/^\/cabloy\/([^/]+\/[^/]+)$/.exec(text) || [])[1];

const parseTrace = text => (/^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/.test(text) ? text : undefined);

/** Returns the run of a call. Throws `Malformed`. */
function parseRun(header, body) {
  const read = (name, parse, expected) => {
    const text = header(name);
    if (text === undefined) throw new Malformed(`the header ${name} is missing`);
    const value = parse(text);
    if (value === undefined) throw new Malformed(`the header ${name} is not ${expected}`);
    return value;
  };
  const optional = (name, parse, expected) => (header(name) === undefined ? undefined : read(name, parse, expected));
  const kind = read('ce-type', parseType, 'io.cabloy.schedule or io.cabloy.startup');
  const time = read('ce-time', parseDate, 'a time in RFC 3339 format');
  const run = {
    key: read('idempotency-key', parseKey, 'a string in quotes'),
    kind,
    name: read('ce-subject', text => text, 'a name'),
    cluster: read('ce-source', parseSource, '/cabloy/<namespace>/<cluster>'),
    // A startup task has no tick. Its header has the start of the attempt.
    tick: kind === 'schedule' ? time : undefined,
    attempt: read('attempt', parseAttempt, 'a number from 1'),
    deadline: read('deadline', parseDate, 'a time in RFC 3339 format'),
    token: optional('fencing-token', parseNumber, 'a number below 2^53'),
    scope: read('fencing-scope', text => text, 'a string'),
    traceparent: parseTrace(header('traceparent') || ''),
    body,
    data: undefined,
  };
  const rememberS = parseNumber(header('remember-for') || '');
  if (rememberS) run.rememberMs = rememberS * 1000;
  if (body.length > 0 && /^application\/json\b/i.test(header('content-type') || '')) {
    try {
      run.data = JSON.parse(body.toString());
    } catch (_) {
      throw new Malformed('the body is not JSON');
    }
  }
  return run;
}

module.exports = { Malformed, headerOf, parseRun };
