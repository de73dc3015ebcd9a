/**
 * Redis commands on cells, and their accesses in the history. The writes of a step never depend on what it finds, so they are known
 * without its reply.
 */
import type { Reply } from '../../clients/resp-reply.ts';
import { type Access, writeOf } from '../../support/transaction-history.ts';
import { itemsOf, numberOf, textOf } from '../redis-port.ts';
import { type Cell, cellsIn, cellsOf, cellValue } from './cells.ts';

export interface FieldCommand {
  /** The second word is a key. */
  readonly words: readonly string[];
  readonly reads?: (reply: Reply) => Access[];
  readonly writes?: readonly Access[];
}

/** Commands that must run atomically. */
export type FieldStep = readonly FieldCommand[];

/** No clock fault reaches it. */
const DISTANT_TTL_MS = `${1000 * 3_600_000}`;
/** The reply of the TTL commands for an absent field. */
const NO_FIELD = -2;

const named = ({ fields }: Cell) => ['FIELDS', `${fields.length}`, ...fields];
const pairs = ({ fields }: Cell, value: string) => fields.flatMap((field) => [field, value]);

function getting(cell: Cell, name: string, ...rest: string[]): FieldCommand {
  const valueIn = (reply: Reply) =>
    cellValue(itemsOf(reply).map((item) => (item.kind === 'null' ? '' : textOf(item))));
  return {
    words: [name, cell.hash, ...rest],
    reads: (reply) => [{ kind: 'read', key: cell.name, value: valueIn(reply) }],
  };
}

/** The command counts the fields that it finds: all or none. */
function counting(cell: Cell, words: readonly string[], countIn: (reply: Reply) => number): FieldCommand {
  const key = cell.name;
  return {
    words,
    reads(reply) {
      const count = countIn(reply);
      if (count === cell.fields.length) return [{ kind: 'exists', key, isPresent: true }];
      return [{ kind: 'read', key, value: count === 0 ? '' : `${count} of its fields` }];
    },
  };
}

function onTtls(cell: Cell, name: string, ...rest: string[]): FieldCommand {
  const countIn = (reply: Reply) => itemsOf(reply).filter((item) => numberOf(item) !== NO_FIELD).length;
  return counting(cell, [name, cell.hash, ...rest, ...named(cell)], countIn);
}

function setting(cell: Cell, value: string, ttlMs: number, ...options: string[]): FieldCommand {
  const words = ['HSETEX', cell.hash, ...options, 'FIELDS', `${cell.fields.length}`, ...pairs(cell, value)];
  return { words, writes: [writeOf(cell.name, value, ttlMs)] };
}

const get = (cell: Cell) => getting(cell, 'HMGET', ...cell.fields);
const setFor = (cell: Cell, value: string, ttlMs: number) => setting(cell, value, ttlMs, 'PX', `${ttlMs}`);

export function set(cell: Cell, value: string): FieldCommand {
  const words = ['HSET', cell.hash, ...pairs(cell, value)];
  return {
    ...counting(cell, words, (added) => cell.fields.length - numberOf(added)),
    writes: [writeOf(cell.name, value)],
  };
}

export function getAll(hash: string): FieldCommand {
  return {
    words: ['HGETALL', hash],
    reads(reply) {
      const texts = itemsOf(reply).map(textOf);
      const contents = Object.fromEntries(
        texts.flatMap((text, i) => (i % 2 === 0 ? [[text, texts[i + 1]!]] : [])),
      );
      return cellsIn(hash, contents).map(([key, value]) => ({ kind: 'read', key, value }));
    },
  };
}

export const READS: readonly ((cell: Cell) => FieldCommand)[] = [
  get,
  (cell) => onTtls(cell, 'HPTTL'),
  ({ hash }) => getAll(hash),
  ({ hash }) => getAll(hash),
];

export const WRITES: readonly {
  readonly weight: number;
  step(cell: Cell, value: string, ttlMs: number): FieldStep;
}[] = [
  { weight: 8, step: (cell, value, ttlMs) => [setFor(cell, value, ttlMs)] },
  { weight: 2, step: (cell, value) => [set(cell, value)] },
  {
    weight: 1,
    step: (cell) => [{ ...getting(cell, 'HGETDEL', ...named(cell)), writes: [writeOf(cell.name, '')] }],
  },
  {
    weight: 1,
    step: (cell) => [
      { ...counting(cell, ['HDEL', cell.hash, ...cell.fields], numberOf), writes: [writeOf(cell.name, '')] },
    ],
  },
  {
    weight: 0.5,
    step: ({ hash }) => [
      { words: ['DEL', hash], writes: cellsOf(hash).map(({ name }) => writeOf(name, '')) },
    ],
  },
  // Removing or renewing a TTL must not revive an expired field.
  {
    weight: 2,
    step: (cell, value) => [onTtls(cell, 'HPERSIST'), get(cell), setting(cell, value, 0, 'KEEPTTL')],
  },
  {
    weight: 3,
    step: (cell, value, ttlMs) => [
      onTtls(cell, 'HPEXPIRE', DISTANT_TTL_MS),
      get(cell),
      setting(cell, value, ttlMs, 'KEEPTTL'),
      getting(cell, 'HGETEX', 'PX', `${ttlMs}`, ...named(cell)),
    ],
  },
  // A TTL on the key changes the record's header, and rules out the fast path.
  {
    weight: 1,
    step: ({ hash }, _, ttlMs) => [
      { words: ttlMs % 2 === 0 ? ['PEXPIRE', hash, DISTANT_TTL_MS] : ['PERSIST', hash] },
    ],
  },
  {
    weight: 1,
    step: (cell, value, ttlMs) => [
      setFor(cell, value, ttlMs),
      { words: ['RENAME', cell.hash, `renamed${cell.hash}`] },
      { words: ['RENAME', `renamed${cell.hash}`, cell.hash] },
    ],
  },
];
