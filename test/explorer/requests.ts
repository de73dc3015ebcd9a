/**
 * What clients of an exploration ask for. A kind of request says how it is written into a schedule, what its frame is, and
 * what its answer means for the history of its key. To explore another one, add it to {@link REQUESTS}.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Version } from '../../src/version/version.ts';
import { mapField, writeBody } from '../../src/wire/body.ts';
import { writeDelete, writeGet, writeSet } from '../../src/wire/client-messages.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import type { Outbox } from '../../src/wire/outbox.ts';
import { markOf } from '../support/appends.ts';
import type { Answer } from '../support/frame-client.ts';
import type { Operation } from '../support/linearizability.ts';

/** What a request did to its key, or saw of it. */
export type Effect = Pick<Operation, 'kind' | 'value' | 'before' | 'length' | 'mayExpire'>;

export interface RequestKind {
  readonly name: string;
  /** How often it is drawn, against the others. */
  readonly weight: number;
  /** It builds on what its client has read of the key last. */
  readonly needsRead?: boolean;
  /** The words that follow its name in a schedule. `value` was never written before, and `w` is at least a majority throughout the run. */
  draw(random: SeededRandom, value: string, read: LastRead | undefined, w: number): string[];
  write(outbox: Outbox, id: number, key: Uint8Array, words: readonly string[], budgetMs: number): void;
  /** `answer` is undefined, or an error that is not definite, when the outcome is unknown. */
  effect(words: readonly string[], answer: Answer | undefined): Effect | undefined;
}

/** What a client has read of a key. */
export interface LastRead {
  /** '' when there was nothing. */
  readonly value: string;
  readonly version: Version;
}

const TTL_MS_MAX = 40;
const encoder = new TextEncoder();

const get: RequestKind = {
  name: 'get',
  weight: 5,
  draw: () => [],
  write: (outbox, id, key, _words, budgetMs) => writeGet(outbox, id, key, 0, budgetMs, false),
  effect(_words, answer) {
    if (answer?.kind === 'value') return { kind: 'read', value: answer.value };
    return answer?.kind === 'absent' ? { kind: 'read', value: '' } : undefined;
  },
};

const set: RequestKind = {
  name: 'set',
  weight: 4,
  draw: (_random, value) => [value],
  write(outbox, id, key, [value], budgetMs) {
    const fields = { w: 0, budgetMs, expiry: 0, absolute: false };
    writeSet(outbox, id, key, encoder.encode(value), fields);
  },
  effect: ([value]) => ({ kind: 'write', value: value! }),
};

const brief: RequestKind = {
  name: 'brief',
  weight: 1,
  draw: (random, value) => [value, String(1 + random.below(TTL_MS_MAX))],
  write(outbox, id, key, [value, ttlMs], budgetMs) {
    const fields = { w: 0, budgetMs, expiry: Number(ttlMs), absolute: false };
    writeSet(outbox, id, key, encoder.encode(value), fields);
  },
  effect: ([value]) => ({ kind: 'write', value: value!, mayExpire: true }),
};

const remove: RequestKind = {
  name: 'delete',
  weight: 1,
  // Every other one names its W, and so is a plain write.
  draw: (_random, value, _read, w) => (/[02468]$/.test(value) ? [String(w)] : []),
  write: (outbox, id, key, [w = '0'], budgetMs) => writeDelete(outbox, id, key, Number(w), budgetMs),
  effect: () => ({ kind: 'write', value: '' }),
};

const append: RequestKind = {
  name: 'append',
  weight: 4,
  draw: (_random, value) => [markOf(value)],
  write: (outbox, id, key, [mark], budgetMs) =>
    writeBody(
      outbox,
      CHANGE,
      id,
      { op: 'append', value: encoder.encode(mark), get: true, budget: budgetMs },
      key,
    ),
  effect([value], answer) {
    if (answer?.kind !== 'result') return { kind: 'append', value: value! };
    const before = mapField(answer.body, 'before');
    return { kind: 'append', value: value!, before: before === undefined ? '' : textOf(before.value) };
  },
};

/** An append by its client: it writes what it has read and something more, if the key is still at the version that it has read. */
const swap: RequestKind = {
  name: 'swap',
  weight: 3,
  needsRead: true,
  draw: (_random, value, read) => [markOf(value), `${read!.version.time}.${read!.version.node}`, read!.value],
  write(outbox, id, key, [mark, version, before = ''], budgetMs) {
    const condition = before === '' ? 'absent' : version!.split('.').map(Number);
    const value = encoder.encode(before + mark!);
    writeBody(outbox, CHANGE, id, { op: 'set', value, if: condition, budget: budgetMs }, key);
  },
  effect([mark, , before = ''], answer) {
    if (answer === undefined) return { kind: 'append', value: mark! };
    const isDone = answer.kind === 'result' && answer.body.done === true;
    return isDone ? { kind: 'append', value: mark!, before } : undefined;
  },
};

function textOf(value: unknown): string {
  return new TextDecoder().decode(value as Uint8Array);
}

export const PLAIN_REQUESTS: readonly RequestKind[] = [get, set, brief, remove];
export const REQUESTS: readonly RequestKind[] = [...PLAIN_REQUESTS, append, swap];

export function requestNamed(name: string): RequestKind {
  const kind = REQUESTS.find((each) => each.name === name);
  if (kind === undefined) throw new Error(`no request is called ${name}`);
  return kind;
}
