/**
 * One quorum read of a key, and the readers that it answers: operations, and GETs, which are plain responders.
 *
 * A quorum read takes effect at one instant between its start and its end, and its readers take effect there too. That is
 * correct under three rules:
 *
 * 1. A reader shares only a quorum read that starts after its request has arrived, and after every command that it must follow,
 *    other than the read's own readers. The instant is then late enough, and it precedes the reply. The {@link ReadOwner} ensures
 *    this: `reads.ts` collects readers before it starts their read, and the Redis pipeline compares offsets in its input.
 * 2. A reader that waits for work, memory or pages keeps its record, and so its instant. Prefetched pages cannot change a
 *    result, because the root names its pages.
 * 3. Only a reader whose pages are gone moves to a later instant, that of a new quorum read. Nothing that must follow it may
 *    have taken effect by then. So ordered readers of a root are answered one after another, and all behind it move with it.
 *    The owner keeps its other commands off the key until the last reader has ended. No reader joins the new read.
 */

import { copyBytes } from '../../base/bytes.ts';
import { assert, type ErrorCode, requireKvError } from '../../base/errors.ts';
import { spendOnCopy } from '../../base/work-meter.ts';
import { type FoundKey, foundByRead } from '../../ops/key-view.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { Responder } from '../../replication/peer.ts';
import { NODE_TERMS, type RequestTerms } from '../../scheduling/request-terms.ts';
import { ResultMemory } from '../../scheduling/result-memory.ts';
import { holdsRoot } from '../../version/record.ts';
import { answerInOrder } from './in-order.ts';
import { OperationRead, prefetchFor } from './operation-read.ts';

/** Replies that are larger together are written within the work and memory budgets. */
const SMALL_BYTES_MAX = 128 * 1024;

/** Starts the quorum read, and decides who may share it. */
export interface ReadOwner {
  /** Whether each reader must follow those that were added before it. */
  readonly isOrdered: boolean;
  /**
   * The record holds a root, so rule 3 applies. No reader has been answered yet.
   * @returns a function that starts a new quorum read of the key.
   */
  holdKey(): (responder: Responder) => void;
  /** Receives what is thrown after a wait, which only a bug causes. */
  readonly onFault: (error: unknown) => void;
}

export type Budgets = Pick<Coordinator, 'work' | 'memory'>;

/** Reusable, so that a GET allocates nothing: any reader may start the next read on it from within its callback. */
export class SharedRead implements Responder {
  /** Those of the first reader, which pays for the record. Its gateway has admitted it. */
  terms: RequestTerms = NODE_TERMS;
  readonly #budgets: Budgets;
  readonly #owner: ReadOwner;
  #first: Responder | undefined;
  /** All readers, if there are several. */
  #readers: Responder[] | undefined;

  constructor(budgets: Budgets, owner: ReadOwner) {
    this.#budgets = budgets;
    this.#owner = owner;
  }

  get isInFlight(): boolean {
    return this.#first !== undefined;
  }

  /** @returns the responder for the quorum read, which the caller starts at once. */
  start(reader: Responder): Responder {
    this.#first = reader;
    this.terms = reader.terms.admitted();
    prefetchFor(reader);
    return this;
  }

  /** The caller has checked rule 1. */
  share(reader: Responder): void {
    assert(this.#first !== undefined, 'a reader joins a read before its result');
    this.#readers ??= [this.#first];
    this.#readers.push(reader);
    // Ordered readers fetch their pages together, when they run ahead.
    if (!this.#owner.isOrdered) prefetchFor(reader);
  }

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const isRoot = length > 0 && holdsRoot(bytes, start);
    if (this.#readers === undefined && !isRoot) {
      const first = this.#first!;
      this.#first = undefined;
      return first.onRead(token, bytes, start, length);
    }
    // An answer lets other requests start, which may reuse the store's buffer.
    const record = copyBytes(bytes.subarray(start, start + length));
    if (isRoot) this.#onRoot(record);
    else answerTogether(this.#takeAll(), record, this.#budgets, this.#owner.onFault);
  }

  onWritten(): void {}

  onError(token: number, code: ErrorCode, message: string, definite: boolean): void {
    for (const reader of this.#takeAll()) reader.onError(token, code, message, definite);
  }

  #onRoot(record: Uint8Array): void {
    const { isOrdered, onFault } = this.#owner;
    const readAgain = this.#owner.holdKey();
    const offers = this.#takeAll().map((reader) => ({ reader, record }));
    for (const line of isOrdered ? [offers] : offers.map((offer) => [offer]))
      answerInOrder(line)
        ?.then(([first, ...others]) => {
          if (first === undefined) return;
          // This object and its owner may serve another command by now.
          const again = new SharedRead(this.#budgets, { isOrdered, onFault, holdKey: () => readAgain });
          again.start(first.reader);
          for (const { reader } of others) again.share(reader);
          readAgain(again);
        })
        .catch(onFault);
  }

  #takeAll(): Responder[] {
    const readers = this.#readers ?? [this.#first!];
    this.#first = undefined;
    this.#readers = undefined;
    return readers;
  }
}

/** Answers the readers of one quorum read. @param record holds no root, and must not change. */
export function answerTogether(
  readers: readonly Responder[],
  record: Uint8Array,
  budgets: Budgets,
  onFault: ReadOwner['onFault'],
): void {
  const isSmall = record.length * (readers.length - 1) <= SMALL_BYTES_MAX;
  let found: FoundKey | undefined;
  let gets: Responder[] | undefined;
  for (const reader of readers) {
    // An operation pays for itself. GET copies the value into its reply.
    if (reader instanceof OperationRead) {
      found ??= foundByRead(record, 0, record.length);
      reader.onFound(found);
    } else if (isSmall) reader.onRead(0, record, 0, record.length);
    else {
      gets ??= [];
      gets.push(reader);
    }
  }
  if (gets !== undefined) answerWithinBudgets(gets, record, budgets).catch(onFault);
}

async function answerWithinBudgets(
  gets: readonly Responder[],
  record: Uint8Array,
  { memory, work }: Budgets,
): Promise<void> {
  memory.addKept(record.length);
  try {
    for (const get of gets) {
      const payer = get.terms.orAccount(memory.nodeAccount);
      try {
        await new ResultMemory(payer, { recordBytes: record.length }).run((reply) => {
          reply.cover(record.length);
          return work.run(() => spendOnCopy(record.length));
        });
        get.onRead(0, record, 0, record.length);
      } catch (error) {
        const { code, message } = requireKvError(error);
        get.onError(0, code, message, true);
      }
    }
  } finally {
    memory.addKept(-record.length);
  }
}
