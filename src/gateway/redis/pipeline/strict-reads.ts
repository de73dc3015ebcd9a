/**
 * Answers consecutive reads of a `strict` connection as if they had run one after the other, usually in two rounds.
 *
 * A round reads all waiting keys at once. A key whose version is the same as in an earlier round had that version when this round
 * began, so the reads of such keys can all take effect at that instant. The first key that has changed, or was not read before, takes
 * effect when this round read it, which is later. The reads behind it wait for the next round, so each round answers at least one.
 * A read whose pages are gone also waits for the next round, with those behind it.
 */

import { copyBytes, latin1 } from '../../../base/bytes.ts';
import { definite, KvError } from '../../../base/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import { KeyRef } from '../../../ring/key-ref.ts';
import { UNRESERVED_BYTES_MAX } from '../../../scheduling/memory/ledger.ts';
import { answerInOrder, type Offer } from '../../../service/reads/in-order.ts';
import { prefetchFor } from '../../../service/reads/operation-read.ts';
import { PromiseResponder, type Responder, type ServiceSession } from '../../../service/session.ts';
import { recordNode, recordTime } from '../../../version/record.ts';

/**
 * A key without a record has no version. It also has none after a write, a delete and the collection of the tombstone, but that takes
 * at least the shortest `--tombstone-grace`, 15 s. Two reads further apart than this do not show that the key was absent in between.
 */
const ABSENCE_MS_MAX = 5000;
/**
 * After a round that was cut short, the next round reads twice as many keys as it answered, and at least this many.
 * Otherwise n busy keys would cost n²/2 reads.
 */
const WINDOW_MIN = 4;

/** A round keeps its records until it ends. A key that would take it past this size is read in a round of its own. */
const ROUND_BYTES_MAX = 1024 * 1024;
const NO_ROOM = definite('BUSY', 'the round is full');

interface Read {
  readonly name: string;
  readonly key: KeyRef;
  readonly reader: Responder;
  /** The record from the last round that included this read, and the start time of that round. */
  record: Uint8Array | undefined;
  readMs: number;
  needsOwnRound: boolean;
}

export class StrictReads {
  readonly #store: ServiceSession;
  readonly #clock: Clock;
  readonly #waiting: Read[] = [];
  #isRunning = false;

  constructor(store: ServiceSession, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Reads a key after those that were added before. The key is copied. */
  add(key: KeyRef, reader: Responder): void {
    prefetchFor(reader);
    const bytes = copyBytes(key.key());
    const own = new KeyRef();
    own.set(bytes, 0, bytes.length, key.hashHi, key.hashLo);
    this.#waiting.push({
      name: latin1(bytes),
      key: own,
      reader,
      record: undefined,
      readMs: 0,
      needsOwnRound: false,
    });
    if (this.#isRunning) return;
    this.#isRunning = true;
    // The other requests that arrived with this one are added first.
    Promise.resolve()
      .then(() => this.#run())
      .catch((error) => this.#store.faults.onFault(error));
  }

  async #run(): Promise<void> {
    let window = Number.POSITIVE_INFINITY;
    while (this.#waiting.length > 0) {
      const alone = this.#waiting.findIndex(({ needsOwnRound }) => needsOwnRound);
      const reads = this.#waiting.splice(0, alone < 0 ? window : Math.min(window, Math.max(1, alone)));
      const startMs = this.#clock.monotonicMs();
      const results = await this.#readAll(reads);
      const { rest, isCutShort } = await this.#answer(reads, results, startMs);
      this.#waiting.unshift(...rest);
      window = isCutShort ? Math.max(WINDOW_MIN, 2 * (reads.length - rest.length)) : 2 * window;
    }
    this.#isRunning = false;
  }

  /** Reads each key once. */
  async #readAll(reads: readonly Read[]): Promise<Map<string, Uint8Array | KvError>> {
    const results = new Map<string, Uint8Array | KvError>();
    const distinct = new Map(reads.map((read) => [read.name, read]));
    let roundBytes = 0;
    await new Promise<void>((resolve) => {
      for (const { name, key, record } of distinct.values()) {
        const end = (result: Uint8Array | KvError): void => {
          if (results.set(name, result).size === distinct.size) resolve();
        };
        const responder = new PromiseResponder(this.#store.terms, end);
        responder.onRead = (_token, bytes, start, length) => {
          if (length > UNRESERVED_BYTES_MAX && reads.length > 1) {
            roundBytes += length * reads.filter((read) => read.name === name).length;
            if (roundBytes > ROUND_BYTES_MAX) return end(NO_ROOM);
          }
          const found = bytes.subarray(start, start + length);
          end(record !== undefined && isSameVersion(record, found) ? record : copyBytes(found));
        };
        this.#store.get(key, this.#store.r, 0, responder, 0);
      }
    });
    return results;
  }

  /** @returns the reads that need another round, and whether that is because a key changed or the node was busy. */
  async #answer(reads: readonly Read[], results: ReadonlyMap<string, Uint8Array | KvError>, startMs: number) {
    const nowMs = this.#clock.monotonicMs();
    const due: (Read & Offer)[] = [];
    const upcoming: Offer[] = [];
    const rest: Read[] = [];
    let changedKey: string | undefined;
    let isCutShort = false;
    for (const read of reads) {
      const result = results.get(read.name)!;
      if (result instanceof KvError) {
        read.needsOwnRound ||= result === NO_ROOM;
        // This round's own reads may have caused the BUSY. Only the first read fails, as it would have on its own.
        if (result === NO_ROOM || (result.code === 'BUSY' && read !== reads[0])) {
          rest.push(read);
          isCutShort = true;
        } else read.reader.onError(0, result.code, result.message, result.definite);
        continue;
      }
      if (changedKey === undefined && !isUnchanged(read, result, nowMs)) {
        changedKey = read.name;
        isCutShort ||= read.record !== undefined;
      }
      const offer = Object.assign(read, { record: result, readMs: startMs });
      // Reads of the changed key that directly follow each other take effect at one instant.
      if (rest.length === 0 && (changedKey === undefined || changedKey === read.name)) due.push(offer);
      else {
        upcoming.push(offer);
        rest.push(read);
      }
    }
    return { rest: [...(await answerInOrder(due, upcoming)), ...rest], isCutShort };
  }
}

function isUnchanged({ record, readMs }: Read, found: Uint8Array, nowMs: number): boolean {
  if (record === undefined || !isSameVersion(record, found)) return false;
  return found.length > 0 || nowMs - readMs <= ABSENCE_MS_MAX;
}

/** An empty record stands for a key that has none. */
function isSameVersion(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length === 0 || b.length === 0) return a.length === b.length;
  return recordTime(a) === recordTime(b) && recordNode(a) === recordNode(b);
}
