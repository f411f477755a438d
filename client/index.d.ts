/// <reference types="node" />
import { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'http';

declare global {
  /** Old versions of `@types/node` lack this type. */
  interface AbortSignal {}
}

/** Run that a call belongs to. */
export interface Run {
  /** The same for all attempts: `<namespace>/<cluster>/<name>@<tick or revision>`. */
  key: string;
  /** `schedule` or `startup`. */
  kind: string;
  /** Name of the schedule or task. */
  name: string;
  /** `<namespace>/<cluster>` */
  cluster: string;
  /** Time at which the run was due. Startup tasks have none. */
  tick?: Date;
  /** Number of the attempt, from 1. */
  attempt: number;
  /** Time at which the agent closes the connection. */
  deadline: Date;
  /** Fencing token. It rises with each leader. Startup tasks with `run: OncePerPod` have none. */
  token?: number;
  /** Calls with the same scope can be compared by their tokens. */
  scope: string;
  /** Trace in W3C Trace Context format. */
  traceparent?: string;
  /** Time after its deadline for which the agent asks to remember the run of a rare schedule. */
  rememberMs?: number;
  /** Raw body. */
  body: Buffer;
  /** Parsed body, if it is JSON. */
  data?: any;
  /** Each run from the guard has it: see `ActiveRun`. */
  signal?: AbortSignal;
}

/** Run that the guard has started. */
export interface ActiveRun extends Run {
  /**
   * Aborts if the run is cancelled, its deadline passes, or the agent's process dies. It never aborts after the response
   * has ended. To stop, throw its `reason`: code that returns counts as done. The property is not enumerable.
   */
  signal: AbortSignal;
}

export interface Answer {
  status: number;
  /** Names in lower case. */
  headers: { [name: string]: string };
  body: string;
}

/** Either a response to send, or a run that the caller executes. The caller then calls `done` or `failed`. */
export type Entry =
  | { answer: Answer; run?: undefined }
  | {
      answer?: undefined;
      run: ActiveRun;
      /** Records success. Repeated calls get the same `answer`. */
      done(answer: Answer): Promise<void>;
      /** Records a failure. The next attempt may run it again. An agent that asks about this attempt gets `answer`. */
      failed(answer?: Answer): Promise<void>;
    };

export interface Claim {
  scope: string;
  token?: number;
  key: string;
  attempt: number;
  /** Time in milliseconds for which token and answer are remembered. */
  keepMs: number;
}

export type Claimed =
  | {
      state: 'claimed';
      /** Ends the claim. Without an answer, nothing is remembered. Only `find` returns answers of failed runs. */
      finish(answer: Answer | undefined, keepMs: number, failed?: boolean): Promise<void>;
    }
  | { state: 'done'; answer: Answer }
  | { state: 'running' }
  | { state: 'stale'; highest: number }
  | { state: 'full' };

export type Known =
  | { state: 'done'; answer: Answer }
  | { state: 'running' }
  | { state: 'stale'; highest: number }
  | { state: 'unknown' };

/** Remembers tokens and runs. */
export interface Store {
  /** Compares the token and claims the key, in one atomic step. */
  claim(claim: Claim): Promise<Claimed>;
  /** Returns what is known about a run, and starts nothing. Without this method, all runs are unknown. */
  find?(call: Claim): Promise<Known>;
}

export interface GuardOptions {
  /** Default: `CABLOY_SIGNING_KEY_FILE`, or else `/etc/cabloy/signing/key`. `false` accepts unsigned calls. */
  keyFile?: string | false;
  /** Maximum difference between the time of the signature and now. Default 300000. */
  toleranceMs?: number;
  /** Time after its deadline for which a run is remembered. Default: one hour, or four days if its schedule is rare. */
  retentionMs?: number;
  /** Maximum size of a body in bytes. Default 1048576. */
  bodyLimit?: number;
  /** Default: `createMemoryStore()`. */
  store?: Store;
  /** Receives errors of your code, the store and the key file. Default: `console.error`. */
  onError?: (error: unknown) => void;
}

/** Parts of a koa context that the guard uses. */
export interface KoaContext {
  req: IncomingMessage;
  res?: ServerResponse;
  request: any;
  response: { get(name: string): any };
  state: any;
  status: number;
  body: any;
  set(name: string, value: string): void;
}

type Headers = IncomingHttpHeaders | { get(name: string): string | null | undefined };

export interface Guard {
  /** Handler for node:http and Express. `fn` returns JSON, nothing or `accepted(…)`. To fail, it throws. */
  handler(fn: (run: ActiveRun) => unknown): (req: IncomingMessage, res: ServerResponse) => Promise<void>;
  /** Handler for the path of `accepted(…)`. `fn` returns `accepted(…)` again while the run continues. */
  poll(fn: (req: IncomingMessage) => unknown): (req: IncomingMessage, res: ServerResponse) => Promise<void>;
  /** Middleware for koa, egg and CabloyJS. The run is `ctx.state.agentRun`. */
  koa(): (ctx: KoaContext, next: () => Promise<unknown>) => Promise<void>;
  /**
   * Executes a run in parts, such as one for each tenant. Returns 200 if all are done, otherwise a response that names
   * the failed ones. Another attempt repeats only these. If `fn` throws the reason of `run.signal`, no further part
   * starts.
   */
  parts(
    run: Run,
    names: string[],
    fn: (name: string) => unknown,
    options?: { /** Maximum number of parts that run at the same time. Default 1. */ concurrency?: number },
  ): Promise<Answer>;
  /** Verifies a call in any other framework. Never rejects. Without `res`, only the deadline aborts `run.signal`. */
  enter(headers: Headers, body: Buffer, res?: ServerResponse): Promise<Entry>;
  /** Verifies the signature only. Returns the refusal, or undefined. */
  authenticate(headers: Headers, body: Buffer): Promise<Answer | undefined>;
}

/** Throws a `TypeError` for invalid options. */
export function createGuard(options?: GuardOptions): Guard;

/** Store for an app with a single process. */
export function createMemoryStore(options?: { /** Maximum number of remembered runs. Default 10000. */ maxEntries?: number }): Store;

export interface RedisStoreOptions {
  /** Client of ioredis 4, 5 or 6. */
  client: { eval(script: string, keys: number, ...args: string[]): Promise<any> };
  /** Prefix of all keys. Default `{cabloy-agent}:`. */
  prefix?: string;
  /** Time after which another process may take over the run of a dead one. Default 30000. */
  leaseMs?: number;
}

/** Store for an app with several processes. */
export function createRedisStore(options: RedisStoreOptions): Store;

/** Result of a handler whose work continues. The agent polls that path for the result. */
export function accepted(location: string): unknown;

/** Error with a status for the agent. A handler throws it. */
export class Failure extends Error {
  constructor(status: number, message: string, retryAfterS?: number);
  status: number;
  expose: true;
  headers: { [name: string]: string };
}
