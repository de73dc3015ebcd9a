/** CHANGE: an atomic operation as clients that speak frames ask for it. Each is an entry of {@link OPERATIONS}. */

import { definite } from '../base/errors.js';
import { EXPIRY_MS_MAX, REQUEST_TIMEOUT_MS_MAX, VALUE_BYTES_MAX } from '../base/limits.js';
import type { Clock } from '../ports/clock.js';
import { FROM_FRAME } from '../replication/origin.js';
import type { Version } from '../version/version.js';
import { arrayField, type Body, bytesField, integerField, stringField } from '../wire/body.js';
import { clockField, parseRequestId } from '../wire/request-id.js';
import { type Change, type Changed, RequestRefused, type RetryIdentity } from './atomic/change.js';
import {
  append,
  type Condition,
  type ExpiryCondition,
  expire,
  increment,
  incrementDecimal,
  overwrite,
  persist,
  remove,
  replace,
  withBefore,
} from './atomic/changes.js';
import { KeyStore, type StoreUser } from './key-store.js';

export interface ChangeHost {
  readonly clock: Clock;
  readonly hasher: StoreUser['host']['hasher'];
  readonly coordinator: StoreUser['host']['coordinator'];
}

/** What an operation makes of its fields: a change, and how its answer is said. */
interface Planned {
  readonly change: Change<unknown>;
  readonly answer: (answer: never) => Body;
  readonly wantsVersion?: boolean;
}

const EXPIRY_CONDITIONS: readonly string[] = ['NX', 'XX', 'GT', 'LT'];
/** Answers up to this size are kept for retries. */
export const ANSWER_BYTES_MAX = 1024;
const INT64 = /^-?\d{1,19}$/;

const OPERATIONS: Readonly<Record<string, (body: Body, nowMs: number) => Planned>> = {
  set: (body, nowMs) => ({
    change: replace(
      bytesOf(body),
      body.keepExpiry === true ? undefined : expiryOf(body, nowMs),
      conditionOf(body),
    ),
    answer: (done: boolean) => ({ done }),
    wantsVersion: true,
  }),
  delete: (body) => ({
    change: remove(conditionOf(body)),
    answer: (done: boolean) => ({ done }),
  }),
  increment: (body) => ({
    change: increment(integerOf(body)),
    answer: (sum: bigint) => ({ value: String(sum) }),
  }),
  add: (body) => ({
    change: incrementDecimal(stringField(body, 'by') ?? ''),
    answer: (value: string) => ({ value }),
  }),
  append: (body) => ({ change: append(bytesOf(body)), answer: (length: number) => ({ length }) }),
  overwrite: (body) => {
    const offset = integerField(body, 'offset', 0, VALUE_BYTES_MAX);
    if (offset === undefined) throw definite('BAD_REQUEST', 'offset is out of range');
    return { change: overwrite(offset, bytesOf(body)), answer: (length: number) => ({ length }) };
  },
  expire: (body, nowMs) => {
    const condition = stringField(body, 'if');
    if (condition !== undefined && !EXPIRY_CONDITIONS.includes(condition))
      throw definite('BAD_REQUEST', `an expiry is changed if ${EXPIRY_CONDITIONS.join(', ')}`);
    const expiryMs = expiryOf(body, nowMs);
    if (expiryMs === 0) throw definite('BAD_REQUEST', 'expire needs a ttl or an expiry');
    return {
      change: expire(expiryMs, ...(condition === undefined ? [] : [condition as ExpiryCondition])),
      answer: (done: boolean) => ({ done }),
    };
  },
  persist: () => ({ change: persist(), answer: (done: boolean) => ({ done }) }),
};

/** Executes a CHANGE that has a request id, or no id at all. @throws KvError */
export async function answerChange(body: Body, key: Uint8Array, host: ChangeHost): Promise<Body> {
  const request = parseRequestId(body);
  const identity = request && { request, answerBytesMax: ANSWER_BYTES_MAX };
  try {
    return await executeChange(body, key, host, { budgetMs: budgetOf(body), identity });
  } catch (error) {
    return refusalOf(error, host);
  }
}

/** How a change is executed. */
export interface Execution {
  /** 0 for the default. */
  readonly budgetMs: number;
  readonly identity: RetryIdentity | undefined;
}

/** @throws KvError */
export async function executeChange(
  body: Body,
  key: Uint8Array,
  host: ChangeHost,
  { budgetMs, identity }: Execution,
): Promise<Body> {
  const planned = operationOf(body)(body, host.clock.wallMs());
  const store = new KeyStore({ host, origin: FROM_FRAME, session: { r: 0, w: 0, budgetMs } });
  return replyOf(await store.change(key, telling(planned, body), planned.wantsVersion, identity), identity);
}

/** The `budget` of a CHANGE in milliseconds; 0 for the default. */
export function budgetOf(body: Body): number {
  return integerField(body, 'budget', 0, REQUEST_TIMEOUT_MS_MAX) ?? 0;
}

/** The reply to a change that has taken effect. */
export function replyOf(
  { answer, version, isFast }: Changed<Body>,
  identity: RetryIdentity | undefined,
): Body {
  const pair = [version.time, version.node];
  return isFast && identity?.request !== undefined
    ? { version: pair, fast: true, ...answer }
    : { version: pair, ...answer };
}

/** The reply to a refused request id. Rethrows any other error. */
export function refusalOf(error: unknown, { coordinator }: ChangeHost): Body {
  if (!(error instanceof RequestRefused)) throw error;
  return { refused: true, ...stampClockField(coordinator) };
}

/** The `clock` field of a reply; empty while the node accepts no request ids. */
export function stampClockField(coordinator: ChangeHost['coordinator']): Body {
  const reading = coordinator.stampClock();
  return reading === undefined ? {} : { clock: clockField(reading) };
}

/** What a CHANGE asks for, as a function. @throws KvError when that makes no sense. */
export function changeOf(body: Body, nowMs: number): Change<Body> {
  return telling(operationOf(body)(body, nowMs), body);
}

function operationOf(body: Body): (body: Body, nowMs: number) => Planned {
  const name = stringField(body, 'op') ?? '';
  const plan = Object.hasOwn(OPERATIONS, name) ? OPERATIONS[name] : undefined;
  if (plan !== undefined) return plan;
  throw definite('BAD_REQUEST', `no atomic operation is called ${JSON.stringify(name)}`);
}

function telling({ change, answer }: Planned, body: Body): Change<Body> {
  return body.get === true ? answeringWithBefore(change, answer) : answering(change, answer);
}

function answering(change: Change<unknown>, say: Planned['answer']): Change<Body> {
  return (found, nowMs) => {
    const { next, answer } = change(found, nowMs);
    return { next, answer: say(answer as never) };
  };
}

function answeringWithBefore(change: Change<unknown>, say: Planned['answer']): Change<Body> {
  const whole = withBefore(change);
  return (found, nowMs) => {
    const { next, answer: told } = whole(found, nowMs);
    const { before, answer } = told;
    const held = before === undefined ? null : { value: before.value, expiry: before.expiryMs };
    return { next, answer: { before: held, ...say(answer as never) } };
  };
}

function bytesOf(body: Body): Uint8Array {
  const value = bytesField(body, 'value');
  if (value === undefined) throw definite('BAD_REQUEST', 'value must be bytes');
  if (value.length <= VALUE_BYTES_MAX) return value;
  throw definite('TOO_LARGE', `a value of ${value.length} bytes is over the limit of ${VALUE_BYTES_MAX}`);
}

/** From `ttl`, counted by this node's clock, or from `expiry`, a moment; 0: never. */
function expiryOf(body: Body, nowMs: number): number {
  const ttl = integerField(body, 'ttl', 1, EXPIRY_MS_MAX);
  const expiry = ttl === undefined ? integerField(body, 'expiry', 1, EXPIRY_MS_MAX) : nowMs + ttl;
  if (expiry !== undefined && expiry <= EXPIRY_MS_MAX) return expiry;
  if (body.ttl === undefined && body.expiry === undefined) return 0;
  throw definite('BAD_REQUEST', `the expiry is out of range: at most ${EXPIRY_MS_MAX} ms since 1970`);
}

function conditionOf(body: Body): Condition {
  const version = arrayField(body, 'if');
  if (version !== undefined && version.length === 2 && version.every(Number.isSafeInteger))
    return { time: version[0], node: version[1] } as Version;
  if (body.if === undefined) return 'always';
  if (body.if === 'absent' || body.if === 'present') return body.if;
  throw definite('BAD_REQUEST', 'if is absent, present, or a version');
}

function integerOf(body: Body): bigint {
  const by = stringField(body, 'by') ?? '1';
  if (INT64.test(by) && BigInt.asIntN(64, BigInt(by)) === BigInt(by)) return BigInt(by);
  throw definite('BAD_REQUEST', 'value is not an integer or out of range');
}
