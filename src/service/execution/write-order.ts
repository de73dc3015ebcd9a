/**
 * Keeps a connection's atomic writes to one key in order while one of them waits for memory. That write has left its key's queue,
 * so that a client that does not read cannot block the others. Its connection's later writes to the key leave too, and line up behind it.
 */
import { latin1 } from '../../base/bytes.ts';

/** More than one, so that a line's batches grow again. Waking all would repeat them all at every shortage. */
const WOKEN_PER_END = 2;

/** The writes of one connection. */
export class WriteOrder {
  /** The writes in flight that may have to wait for memory. */
  reserving = 0;
  nextSequence = 0;
  /** By Latin-1 key, the writes that must run again, oldest first. No line is empty. */
  readonly lines = new Map<string, OrderedWrite[]>();

  /** A write that needs no memory has nothing to wait for. */
  get isIdle(): boolean {
    return this.reserving === 0 && this.lines.size === 0;
  }
}

export class OrderedWrite {
  readonly #order: WriteOrder;
  readonly #key: Uint8Array;
  readonly #sequence: number;
  readonly #isReserving: boolean;
  #isInLine = false;
  #wake: (() => void) | undefined;

  /** @param key must not change. */
  constructor(order: WriteOrder, key: Uint8Array, isReserving: boolean) {
    this.#order = order;
    this.#key = key;
    this.#sequence = order.nextSequence++;
    this.#isReserving = isReserving;
    if (isReserving) order.reserving++;
  }

  /** Whether an earlier write must run first. */
  get isBlocked(): boolean {
    const first = this.#line()?.[0];
    return first !== undefined && first.#sequence < this.#sequence;
  }

  /** The write has had no effect, and blocks the later ones until it leaves the line. */
  joinLine(): void {
    if (this.#isInLine) return;
    this.#isInLine = true;
    const line = this.#line() ?? [];
    line.splice(line.findLastIndex((each) => each.#sequence < this.#sequence) + 1, 0, this);
    this.#order.lines.set(latin1(this.#key), line);
  }

  leaveLine(): void {
    if (!this.#isInLine) return;
    this.#isInLine = false;
    const line = this.#line()!;
    line.splice(line.indexOf(this), 1);
    if (line.length === 0) this.#order.lines.delete(latin1(this.#key));
  }

  /** Resolves when the write should try again. */
  wait(): Promise<void> {
    this.joinLine();
    return new Promise((resolve) => {
      if (this.isBlocked) this.#wake = resolve;
      else resolve();
    });
  }

  /** The write has succeeded or failed. */
  end(): void {
    this.leaveLine();
    if (this.#isReserving) this.#order.reserving--;
    let woken = 0;
    for (const each of this.#line() ?? []) {
      if (each.#wake === undefined) continue;
      each.#wake();
      each.#wake = undefined;
      if (++woken === WOKEN_PER_END) return;
    }
  }

  #line(): OrderedWrite[] | undefined {
    const { lines } = this.#order;
    return lines.size === 0 ? undefined : lines.get(latin1(this.#key));
  }
}
