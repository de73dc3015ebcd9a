/** CHANGE: an atomic operation as clients that speak frames ask for it. Each is an entry of {@link OPERATIONS}. */

import { setU32At } from '../base/bytes.js';
import { crc32 } from '../base/crc32.js';
import { definite } from '../base/errors.js';
import {
  CALL_MS_MAX,
  EXPIRY_MS_MAX,
  REQUEST_TIMEOUT_MS_DEFAULT,
  REQUEST_TIMEOUT_MS_MAX,
  VALUE_BYTES_MAX,
} from '../base/limits.js';
import type { Clock } from '../ports/clock.js';
import type { ClientCall } from '../replication/coordinator/atomic-operation.js';
import { FROM_FRAME } from '../replication/origin.js';
import { CALL_BYTES, CALL_ID_BYTES } from '../replication/replica/known-calls.js';
import type { Version } from '../version/version.js';
import {
  arrayField,
  type Body,
  bytesField,
  decodeBody,
  encodeBody,
  integerField,
  stringField,
} from '../wire/body.js';
import type { Change, Repeatable } from './atomic/change.js';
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
/** Answers up to this size are kept for clients that ask again. */
const KEPT_BYTES_MAX = 1024;
const TOO_OLD = `a call can be sent again for ${CALL_MS_MAX} ms only`;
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

/**
 * Carries a CHANGE out.
 * @param cameMs when it came here, or began to wait to be read (monotonic).
 * @throws KvError
 */
export async function answerChange(
  body: Body,
  key: Uint8Array,
  host: ChangeHost,
  cameMs: number,
): Promise<Body> {
  const plan = operationOf(body);
  const given = integerField(body, 'budget', 0, REQUEST_TIMEOUT_MS_MAX) ?? 0;
  const ageMs = integerField(body, 'age', 0, Number.MAX_SAFE_INTEGER) ?? 0;
  const leftMs = CALL_MS_MAX - ageMs;
  if (body.id !== undefined && leftMs <= 0) throw definite('BAD_REQUEST', TOO_OLD);
  const budgetMs =
    body.id === undefined ? given : Math.min(given === 0 ? REQUEST_TIMEOUT_MS_DEFAULT : given, leftMs);
  const store = new KeyStore({ host, origin: FROM_FRAME, session: { r: 0, w: 0, budgetMs } });
  const planned = plan(body, host.clock.wallMs());
  const sent = { sentMs: cameMs - ageMs, isRepeated: ageMs > 0 };
  const call = callOf(body, key, sent);
  const told = telling(planned, body);
  const { answer: fields, version } = await store.change(key, told, planned.wantsVersion, call);
  return { version: [version.time, version.node], ...fields };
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

/** When a call was made first, and whether this is not that time. */
type FirstSent = Pick<ClientCall, 'sentMs' | 'isRepeated'>;

/** What the client calls it. */
function callOf(body: Body, key: Uint8Array, sent: FirstSent): Repeatable<Body> | undefined {
  if (body.id === undefined) return undefined;
  const id = bytesField(body, 'id');
  if (id?.length !== CALL_ID_BYTES) throw definite('BAD_REQUEST', `an id has ${CALL_ID_BYTES} bytes`);
  const { id: _id, age: _age, budget: _budget, ...asked } = body;
  return repeatable(id, [key, asked], sent, KEPT_BYTES_MAX);
}

/**
 * A call that can be made again, and takes place once.
 * @param asked what it asks for: another checksum shows that its id was given to something else.
 * @param keptBytesMax longer answers are not kept for whoever asks again.
 */
export function repeatable<T extends object>(
  id: Uint8Array,
  asked: readonly unknown[],
  { sentMs, isRepeated }: FirstSent,
  keptBytesMax: number,
): Repeatable<T> {
  const bytes = new Uint8Array(CALL_BYTES);
  bytes.set(id);
  setU32At(bytes, CALL_ID_BYTES, crc32(encodeBody(asked)));
  const encode = (answer: T): Uint8Array | undefined => {
    const kept = encodeBody(answer);
    return kept.length <= keptBytesMax ? kept : undefined;
  };
  return { bytes, sentMs, isRepeated, encode, decode: (kept) => (decodeBody(kept) ?? {}) as T };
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
