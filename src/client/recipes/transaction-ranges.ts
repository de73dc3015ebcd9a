/**
 * The listings of one run of a transaction. Each merges an ordinary listing with the run's own writes, and notes how far the callback has
 * read. The commit requires that this part of the range has the same keys and versions at the serialization point, so the pages
 * themselves need not be a snapshot.
 */

import { copyBytes, latin1, latin1Bytes } from '../../base/bytes.ts';
import { storedKey } from '../../base/databases.ts';
import { definite } from '../../base/errors.ts';
import { rangeOf } from '../../base/key-bounds.ts';
import { boundaryPast, type KeyRange, positionOf, sharedPrefix } from '../../base/key-range.ts';
import { TRANSACTION_RANGES_MAX } from '../../base/limits.ts';
import type { Value, ValueType } from '../../collections/collection.ts';
import type { Version } from '../../version/version.ts';
import type { Body } from '../../wire/body.ts';
import { LIST_LIMIT_MAX } from '../../wire/requests/list.ts';
import { encodeListed, type ListedKey, RANGE_CONDITION } from '../../wire/requests/range-condition.ts';
import { type ListCall, type ListPage, listKeys, listQueryOf } from '../list.ts';
import type { CountOptions, ListOptions } from '../options/list-options.ts';
import { checkNames } from '../options/option-names.ts';
import { flagOf, type OperationOptions } from '../options/options.ts';
import type { Step } from '../requests/transaction-requests.ts';
import { ScanEntry, unreadableError, withoutCollection } from '../scan.ts';

/** The commit reads each listed key twice, and must do so within the timeout of one request. */
const LISTED_KEYS_MAX = 100_000;
/** A range's label must be a valid key in every database. */
const LABEL_BYTES_MAX = 1024;

/** An entry returned by `tx.list`. */
export interface TransactionListEntry extends ScanEntry {
  /** Null if this transaction wrote the value: versions are assigned after the commit. */
  readonly version: Version | null;
}

/** The state of a key after the run's writes. */
export interface OwnState {
  readonly type: ValueType;
  readonly value?: Value | undefined;
  readonly version: Version | null;
  readonly expiresAtMs: number | null;
}

export interface RangePorts {
  readonly db: number;
  readonly listPage: (call: ListCall, options: OperationOptions) => Promise<ListPage>;
  /** The keys that the run may have written. */
  readonly writtenKeys: () => Uint8Array[];
  /** The state at the time of the call. */
  readonly stateOf: (key: Uint8Array, hasValue: boolean) => Promise<OwnState | null>;
  /** @throws KvError if the run has ended. */
  readonly requireRunning: () => void;
}

interface ReadRange {
  readonly whole: KeyRange;
  readonly isReverse: boolean;
  /** The stored keys in the part that was read, including those that the run's writes hide. */
  readonly keys: ListedKey[];
  /** The position of the last key that was read, or `all` once the callback has seen the end. */
  reached: { readonly position: string } | 'all' | 'nothing';
}

/** A key of a listing, which is in the store, was written by the run, or both. */
interface Item {
  readonly position: string;
  readonly entry: TransactionListEntry | null;
}

export class TransactionRanges {
  readonly #ports: RangePorts;
  readonly #ranges: ReadRange[] = [];
  #keyCount = 0;

  constructor(ports: RangePorts) {
    this.#ports = ports;
  }

  async *entries(options: ListOptions): AsyncGenerator<TransactionListEntry, void, undefined> {
    const { db, requireRunning } = this.#ports;
    requireRunning();
    const { range, reverse, returns, limit } = listQueryOf(options);
    const anyType = flagOf(options.anyType, 'anyType') === true;
    const read = this.#begin(rangeOf(range, db), reverse === true);
    const own = await this.#ownItems(read, returns === 'values');
    // Each own write can hide one stored key, so the stored keys run out before the limit only at the end of the range.
    const storedLimit = Number.isSafeInteger(limit + own.length) ? limit + own.length : undefined;
    let left = limit;
    for await (const { position, entry } of this.#merged(read, own, { ...options, limit: storedLimit })) {
      requireRunning();
      read.reached = { position };
      if (entry === null) continue;
      yield anyType ? entry : withoutCollection(entry, 'list');
      if (--left === 0) return;
    }
    requireRunning();
    read.reached = 'all';
  }

  async count(options: CountOptions): Promise<number> {
    checkNames(options, 'count');
    const { prefix, from, to, timeoutMs, signal } = options;
    let count = 0;
    for await (const _ of this.entries({ prefix, from, to, timeoutMs, signal, pageSize: LIST_LIMIT_MAX }))
      count++;
    return count;
  }

  /**
   * The `key` of a condition is a label such as `ticket:*`. Rivals queue for it as for a key, and the error of a conflict names it.
   * @returns also the prefixes of the ranges, as positions.
   */
  end(): { readonly conditions: Step[]; readonly prefixes: string[] } {
    const [conditions, prefixes] = [[] as Step[], new Set<string>()];
    for (const read of this.#ranges) {
      const range = partOf(read);
      if (range === undefined || range.from >= range.to) continue;
      const listed = encodeListed(read.isReverse ? read.keys.toReversed() : read.keys);
      const prefix = sharedPrefix(read.whole).slice(0, LABEL_BYTES_MAX);
      const key = latin1Bytes(`${prefix.slice(1)}*`);
      conditions.push({ key, ...(RANGE_CONDITION.write({ range, listed }) as Body) });
      prefixes.add(prefix);
    }
    return { conditions, prefixes: [...prefixes] };
  }

  #begin(whole: KeyRange, isReverse: boolean): ReadRange {
    if (this.#ranges.length === TRANSACTION_RANGES_MAX)
      throw definite(
        'TOO_LARGE',
        `a transaction may list or count at most ${TRANSACTION_RANGES_MAX} ranges; split it`,
      );
    const read: ReadRange = { whole, isReverse, keys: [], reached: 'nothing' };
    this.#ranges.push(read);
    return read;
  }

  /** The run's writes in the range at the time of the call, the first to be listed last. */
  async #ownItems({ whole, isReverse }: ReadRange, hasValues: boolean): Promise<Item[]> {
    const { db, writtenKeys, stateOf } = this.#ports;
    const items: Promise<Item>[] = [];
    for (const key of writtenKeys()) {
      const stored = storedKey(db, key);
      const position = positionOf(stored);
      if (position < whole.from || position >= whole.to) continue;
      const itemOf = (state: OwnState | null) => ({
        position,
        entry: state && ownEntry(stored, state, hasValues),
      });
      items.push(stateOf(key, hasValues).then(itemOf));
    }
    return (await Promise.all(items)).sort((a, b) => (a.position < b.position === isReverse ? -1 : 1));
  }

  /** Consumes `own`, and notes each stored key just before it yields that key's item. */
  async *#merged(read: ReadRange, own: Item[], options: ListOptions): AsyncGenerator<Item, void, undefined> {
    const send = async (call: ListCall): Promise<ListPage> => {
      const page = await this.#ports.listPage(call, options);
      // No commit could validate the range without the key's version.
      if (page.unreadable.length > 0) throw unreadableError(page.unreadable, 'list');
      return page;
    };
    for await (const entry of listKeys(send, { ...options, anyType: true })) {
      const name = latin1(entry.key);
      const position = read.whole.from[0] + name;
      while (own.length > 0 && precedes(own.at(-1)!.position, position, read.isReverse)) yield own.pop()!;
      if (++this.#keyCount > LISTED_KEYS_MAX)
        throw definite(
          'TOO_LARGE',
          `a transaction may list or count at most ${LISTED_KEYS_MAX} keys; narrow the range, or keep a counter`,
        );
      read.keys.push([name, { ...entry.version }]);
      yield own.at(-1)?.position === position ? own.pop()! : { position, entry };
    }
    yield* own.reverse();
  }
}

function precedes(position: string, other: string, isReverse: boolean): boolean {
  return isReverse ? position > other : position < other;
}

function partOf({ whole, isReverse, reached }: ReadRange): KeyRange | undefined {
  if (typeof reached === 'string') return reached === 'all' ? whole : undefined;
  const boundary = boundaryPast(reached.position, isReverse);
  return isReverse ? { from: boundary, to: whole.to } : { from: whole.from, to: boundary };
}

/** It shares no bytes with the buffered write. */
function ownEntry(stored: Uint8Array, state: OwnState, hasValue: boolean): TransactionListEntry {
  const { type, value, version, expiresAtMs } = state;
  const shown = hasValue ? value : undefined;
  const copy = shown instanceof Uint8Array ? copyBytes(shown) : shown;
  return Object.assign(new ScanEntry(copyBytes(stored), copy, expiresAtMs, type), { version });
}
