/**
 * Makes the consecutive reads of a connection take effect in the order sent, although their quorum reads run together.
 *
 * The reads form a queue, and only the first is answered. Its result must have been the key's state at or after the instant of the read
 * before. Either of these proves that:
 *
 * 1. The same peer has confirmed both in comparisons, this one no earlier (`replication/coordinator/witness.ts`). On three nodes that is the
 *    normal case, and a result becomes a reply at once.
 * 2. Its quorum read started after the records of all earlier reads had been seen. A key that is read again and found unchanged has had its
 *    record since the first result, so it moves that bound no further.
 *
 * A result without a proof is *stale*, and begins a *pass*: each read from there on is repeated as soon as those before it have a result. A pass
 * answers the reads up to the first key that has changed, and that one too. Busy keys therefore degrade to one read after another.
 *
 * Times are *ticks*, which count the results. A read whose pages are gone gets a new instant, before any later read is answered.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { isInOrder, type Step, Witness } from '../../replication/coordinator/witness.ts';
import type { Responder } from '../../replication/peer.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { UNRESERVED_BYTES_MAX } from '../../scheduling/memory/ledger.ts';
import { holdsRoot } from '../../version/record.ts';
import { COMPARED_MAX } from '../../wire/comparison-messages.ts';
import { answerInOrder, type Offer, type Reader, runAhead } from './in-order.ts';
import { prefetchFor } from './operation-read.ts';
import { QueuedRead, type ReadQueue } from './queued-read.ts';
import { answerTogether, type Budgets } from './shared-read.ts';

/**
 * Only this many reads from the front of the queue may start. The window halves when a key has changed, and grows by one with each answer.
 * Otherwise n busy keys would cost n²/2 reads.
 */
const WINDOW_MAX = COMPARED_MAX;
const WINDOW_MIN = 4;

/** A connection's service session. */
interface Store {
  readonly r: number;
  readonly faults: { run(work: () => void): unknown; readonly onFault: (error: unknown) => void };
  get(key: KeyRef, r: number, timeoutMs: number, responder: Responder, token: number): void;
}

export class OrderedReads implements ReadQueue {
  readonly witness = new Witness();
  readonly #store: Store;
  readonly #budgets: Budgets;
  #first: QueuedRead | undefined;
  #last: QueuedRead | undefined;
  /** The first read that has never started. */
  #firstNew: QueuedRead | undefined;
  /** The next read that the pass examines, and the latest `seenTick` before it. */
  #passAt: QueuedRead | undefined;
  #passTick = 0;
  #tick = 0;
  /** The answered reads have all taken effect by this tick, and by this step. */
  #answeredTick = 0;
  #answeredStep: Step | undefined;
  #added = 0;
  #inFlight = 0;
  #window = WINDOW_MAX;
  #isAnswering = false;
  /** The first read waits for its pages. */
  #isLoading = false;
  /** The node has refused a read, so none starts until another has ended. */
  #isRefused = false;
  #isStartDue = false;
  readonly #onStartDue = () => this.#store.faults.run(() => this.#startMore());

  constructor(store: Store, budgets: Budgets) {
    this.#store = store;
    this.#budgets = budgets;
  }

  /** Reads a key after those that were added before. The key is copied. A read that fails does not stop the others. */
  add(key: KeyRef, reader: Reader): void {
    const last = this.#last;
    if (last?.state === 'new' && last.key.hashLo === key.hashLo && last.key.equals(key)) {
      last.readers ??= [last.reader!];
      last.readers.push(reader);
      return;
    }
    prefetchFor(reader);
    const read = QueuedRead.take(this, key, reader, this.#added++);
    this.#last = read;
    if (last === undefined) {
      this.#first = read;
      this.witness.peer = undefined;
      return this.#start(read);
    }
    last.next = read;
    this.#firstNew ??= read;
    this.#startSoon();
  }

  /** The requests and results that have arrived together come first. */
  #startSoon(): void {
    if (this.#isStartDue) return;
    this.#isStartDue = true;
    void Promise.resolve().then(this.#onStartDue);
  }

  /** New reads follow those that a pass repeats, or else they would be stale too. */
  #startMore(): void {
    this.#isStartDue = false;
    for (let read = this.#passAt; this.#mayStart(read); read = this.#passAt) {
      if (read.state === 'reading') return;
      if (read.state === 'new') break;
      const isStale = read.state === 'idle' && (read.seenTick === 0 || read.startTick < this.#passTick);
      this.#passTick = Math.max(this.#passTick, read.seenTick);
      this.#passAt = read.next;
      if (isStale) this.#start(read);
    }
    for (let read = this.#firstNew; this.#mayStart(read); read = this.#firstNew) {
      this.#firstNew = read.next;
      this.#start(read);
    }
  }

  #mayStart(read: QueuedRead | undefined): read is QueuedRead {
    return read !== undefined && !this.#isRefused && read.place - this.#first!.place < this.#window;
  }

  #start(read: QueuedRead): void {
    read.begin(this.#tick, read === this.#first);
    this.#inFlight++;
    this.#store.get(read.key, this.#store.r, 0, read, 0);
  }

  onResult(read: QueuedRead, bytes: Uint8Array, start: number, length: number, isUnchanged: boolean): void {
    this.#inFlight--;
    this.#isRefused = false;
    read.state = 'idle';
    if (read.step === undefined) this.witness.peer = undefined;
    if (!isUnchanged) {
      if (read.seenTick > 0 && this.#window > WINDOW_MIN)
        this.#window = Math.max(WINDOW_MIN, this.#window >> 1);
      read.seenTick = ++this.#tick;
    }
    const isPlain = read.readers === undefined && (length === 0 || !holdsRoot(bytes, start));
    if (isPlain && read === this.#first && !this.#isAnswering && this.#isProved(read)) {
      this.#takeEffect(read);
      this.#shift().reader!.onRead(0, bytes, start, length);
      read.recycle();
    } else if (this.#mustDrop(read, length)) {
      read.forget();
      this.#window = 1;
    } else if (!isUnchanged) {
      read.hold(bytes, start, length);
      if (this.#isLoading) offersOf(read).forEach(runAhead);
    }
    this.#proceed();
  }

  onFailure(read: QueuedRead, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#inFlight--;
    read.forget();
    // The queue's own reads may have caused it. A read fails only if it would have on its own.
    this.#isRefused = code === 'BUSY' && (read !== this.#first || this.#inFlight > 0);
    read.state = this.#isRefused ? 'idle' : 'ended';
    if (this.#isRefused) this.#window = Math.max(1, Math.min(this.#window, this.#inFlight));
    else for (const reader of readersOf(read)) reader.onError(0, code, message, isDefinite);
    this.#proceed();
  }

  /** While memory is short, connections that each kept a large result could all wait for the memory to read it again. */
  #mustDrop(read: QueuedRead, length: number): boolean {
    if (length <= UNRESERVED_BYTES_MAX || !this.#budgets.memory.hasWaiters) return false;
    return read !== this.#first || !this.#isProved(read);
  }

  #isProved({ seenTick, startTick, step }: QueuedRead): boolean {
    return seenTick > 0 && (startTick >= this.#answeredTick || isInOrder(this.#answeredStep, step));
  }

  #takeEffect(read: QueuedRead): void {
    this.#answeredTick = Math.max(this.#answeredTick, read.seenTick);
    this.#answeredStep = read.step;
    if (this.#passAt === read) this.#passAt = undefined;
  }

  /** Removes the first read. */
  #shift(): QueuedRead {
    const read = this.#first!;
    this.#first = read.next;
    if (read.next === undefined) this.#last = undefined;
    if (this.#passAt === read) this.#passAt = undefined;
    if (this.#window < WINDOW_MAX) this.#window++;
    return read;
  }

  /** Answers the reads whose turn has come, and begins a pass at a stale one. */
  #proceed(): void {
    if (this.#isAnswering) return;
    this.#isAnswering = true;
    for (let read = this.#first; read !== undefined && !this.#isLoading; read = this.#first) {
      if (read.state === 'ended') this.#shift().recycle();
      else if (read.state !== 'idle') break;
      else if (this.#isProved(read)) this.#answerHeld(read);
      else {
        this.#passAt = read;
        this.#passTick = this.#answeredTick;
        break;
      }
    }
    this.#isAnswering = false;
    if (this.#inFlight === 0) this.#isRefused = false;
    if (this.#passAt !== undefined || this.#firstNew !== undefined) this.#startSoon();
  }

  #answerHeld(read: QueuedRead): void {
    const { bytes, length, reader, readers } = read;
    this.#takeEffect(read);
    if (length > 0 && holdsRoot(bytes)) return this.#answerFromTree(read);
    this.#shift().recycle();
    if (readers === undefined) reader!.onRead(0, bytes, 0, length);
    else answerTogether(readers, bytes, this.#budgets, this.#store.faults.onFault);
  }

  #answerFromTree(read: QueuedRead): void {
    const answering = answerInOrder(offersOf(read));
    if (answering === undefined) return this.#shift().recycle();
    this.#isLoading = true;
    for (let later = read.next; later !== undefined; later = later.next) offersOf(later).forEach(runAhead);
    answering
      .then((unanswered) => {
        this.#isLoading = false;
        if (unanswered.length === 0) this.#shift().recycle();
        else read.startOver(unanswered.map(({ reader }) => reader));
        this.#proceed();
      })
      .catch(this.#store.faults.onFault);
  }
}

function readersOf({ reader, readers }: QueuedRead): readonly Reader[] {
  return readers ?? [reader!];
}

/** Empty without a record. */
function offersOf(read: QueuedRead): Offer[] {
  return read.length === 0 ? [] : readersOf(read).map((reader) => ({ reader, record: read.bytes }));
}
