/**
 * The writes that ran beside a continuous backup, and the check of a moment against them. Times are those of the machine's wall clock,
 * which also dates the moments.
 *
 * A key is written a few times and then never again, so no later write repairs a change that the backup has missed.
 */
import { timeText } from '../../../cli/backup/chain/chain.ts';

export const PREFIX = 'ledger:';
export const ACCOUNT = `${PREFIX}account:`;
export const RECEIPT = `${PREFIX}receipt:`;
/** A paged hash. The ledger takes its field `f` for a key `${HASH}:f`. */
export const HASH = `${PREFIX}hash`;

/** The value of a receipt, which a transfer writes together with both balances. */
export interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
}

interface Write {
  /** Undefined for a delete. */
  readonly value: string | undefined;
  readonly startMs: number;
  /** Infinite unless it was acknowledged. */
  endMs: number;
}

export interface Moment {
  readonly atMs: number;
  readonly values: ReadonlyMap<string, string>;
  /** Whether `values` has the fields of {@link HASH}. */
  readonly hasFields: boolean;
}

export class Ledger {
  readonly #writes = new Map<string, Write[]>();
  readonly #nowMs: () => number;

  constructor(nowMs = Date.now) {
    this.#nowMs = nowMs;
  }

  acknowledged(prefix: string): number {
    const writes = [...this.#writes].flatMap(([key, writes]) => (key.startsWith(prefix) ? writes : []));
    return writes.filter(({ endMs }) => endMs < Infinity).length;
  }

  /**
   * The key's previous write must have been acknowledged, because a failed one may take effect at any later time.
   * @returns whether this one was.
   */
  async record(key: string, value: string | undefined, send: () => Promise<unknown>): Promise<boolean> {
    const write = { value, startMs: this.#nowMs(), endMs: Infinity };
    this.#writes.getOrInsert(key, []).push(write);
    await send().then(
      () => (write.endMs = this.#nowMs()),
      () => {},
    );
    return write.endMs < Infinity;
  }

  problemsOf(moment: Moment): string[] {
    const keys = [...new Set([...this.#writes.keys(), ...moment.values.keys()])].filter(
      (key) => !key.startsWith(ACCOUNT) && (moment.hasFields || !key.startsWith(HASH)),
    );
    return [...keys.flatMap((key) => this.#problemOf(key, moment) ?? []), ...tornTransfers(moment)];
  }

  /** Times are whole milliseconds, so a write in the moment's own may be on either side. */
  #problemOf(key: string, { atMs, values }: Moment): string | undefined {
    const absent: Write = { value: undefined, startMs: 0, endMs: 0 };
    const writes = [absent, ...(this.#writes.get(key) ?? [])];
    const first = writes.findLastIndex(({ endMs }) => endMs < atMs);
    const last = writes.findLastIndex(({ startMs }) => startMs <= atMs);
    const isFound = ({ value }: Write) => value === values.get(key);
    if (writes.slice(first, last + 1).some(isFound)) return undefined;
    if (writes.slice(0, first).some(isFound))
      return `lacks a write of ${key} that was acknowledged at ${timeText(writes[first]!.endMs)}`;
    const later = writes.find(isFound);
    if (later !== undefined) return `has a write of ${key} that began at ${timeText(later.startMs)}`;
    return `has a value of ${key} that no client wrote: ${values.get(key)}`;
  }
}

/** Each balance must be the sum of the receipts in the same moment. */
function tornTransfers({ values }: Moment): string[] {
  const sums = new Map<string, number>();
  const add = (account: string, amount: number) => sums.set(account, (sums.get(account) ?? 0) + amount);
  for (const [key, value] of values) {
    if (key.startsWith(ACCOUNT)) add(key, 0);
    if (!key.startsWith(RECEIPT)) continue;
    const { from, to, amount }: Transfer = JSON.parse(value);
    add(from, -amount);
    add(to, amount);
  }
  return [...sums].flatMap(([account, sum]) => {
    const balance = Number(values.get(account) ?? 0);
    return balance === sum
      ? []
      : `has a part of a transfer: ${account} is ${balance}, but its receipts add up to ${sum}`;
  });
}
