/** The totals of the memory that a node holds for its clients, and the rules that follow from them (`src/docs/waits.md`). */
import { planMemory } from '../../base/memory-plan.ts';

const MIB = 1024 * 1024;
/** Two of the largest values fit. */
const LIMIT_BYTES_MIN = 32 * MIB;
const LIMIT_BYTES_DEFAULT = 512 * MIB;
const LOAD_WINDOW_BYTES_MAX = 32 * MIB;
/** The estimated memory of an argument while its request runs, besides its bytes: a byte array, a string, and their places in lists. */
const ARGUMENT_BYTES = 256;
/** The further copies of a written record: for the other replicas, the local store and its log batch. */
const RECORD_COPIES = 4;

/** A record or a result of up to this size needs no reservation. The limits on requests in flight bound their sum. */
export const UNRESERVED_BYTES_MAX = 4096;
/** A client that holds no more than this never waits for memory, and is never disconnected for it. */
export const ALLOWANCE_BYTES = 16 * 1024;

/** @param memoryLimitBytes the node's memory limit; 0 for none. */
export function clientMemoryLimit(memoryLimitBytes: number): number {
  if (memoryLimitBytes === 0) return LIMIT_BYTES_DEFAULT;
  return Math.max(LIMIT_BYTES_MIN, planMemory(memoryLimitBytes).clientBytes);
}

export type OutputKind = 'unsent' | 'events';

export class MemoryLedger {
  readonly limitBytes: number;
  /** The most that one request may reserve. It then runs alone. */
  readonly requestBytesMax: number;
  /** No large read starts while this much is being loaded, so the queue for the disk stays short. */
  readonly loadWindowBytes: number;
  /** Incomplete requests, including the commands that MULTI has queued. */
  receiving = 0;
  /** Complete requests that have no reply yet. */
  running = 0;
  /** Blocking commands that wait, which they may do for ever. */
  blocked = 0;
  /** The keys and prefixes that clients cache. */
  tracked = 0;
  /** The records that the coordinator's requests hold without a reservation, mostly for writes. */
  records = 0;
  /** Reserved for large reads. */
  loading = 0;
  /** Reserved for the values and results that requests collect. */
  results = 0;
  /** Replies that wait for an earlier reply. */
  reordered = 0;
  /** Records that have been read, and wait for the work budget or for the memory of their results. */
  kept = 0;
  /** Replies and watch events that their clients have yet to read. */
  unsent = 0;
  /** The same for published messages. */
  events = 0;
  /** The number of holders of each event that is counted once. */
  readonly #holders = new Map<Shared, number>();

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
    this.requestBytesMax = 2 * limitBytes;
    this.loadWindowBytes = Math.min(LOAD_WINDOW_BYTES_MAX, Math.floor(limitBytes / 4));
  }

  get usedBytes(): number {
    const requests = this.receiving + this.running + this.blocked + this.tracked;
    return requests + this.records + this.kept + this.reordered + this.#drainingBytes();
  }

  get isFull(): boolean {
    return this.usedBytes > this.limitBytes;
  }

  /** Only new input waits for the copies of records, because only it adds to them. */
  get hasRoomForInput(): boolean {
    return this.usedBytes + RECORD_COPIES * this.records <= this.limitBytes;
  }

  /**
   * The charge for the arguments of one request. It may run for minutes, so the cap leaves room for smaller requests.
   */
  argumentBytes(count: number): number {
    return Math.min(count * ARGUMENT_BYTES, Math.floor((this.limitBytes * 3) / 4));
  }

  /** Memory that is freed without any further reservation. */
  #drainingBytes(): number {
    return this.loading + this.results + this.unsent + this.events;
  }

  /** Whether waiting for a reservation could deadlock, because little memory besides `ownBytes` would be freed meanwhile. */
  hasDrained(ownBytes: number): boolean {
    return this.#drainingBytes() - ownBytes <= this.limitBytes / 8;
  }

  /** Whether one more request may be received beyond the limit. Its reply may be as large, as for ECHO. */
  get hasFinishedRequests(): boolean {
    return this.running + this.records <= this.limitBytes / 8 && this.unsent <= this.limitBytes;
  }

  /** Whether so much has started since then that the rest of that request must wait. */
  get hasStartedMuch(): boolean {
    return this.running + RECORD_COPIES * this.records > this.limitBytes / 2;
  }

  mayBlock(bytes: number): boolean {
    return this.blocked + bytes <= this.limitBytes / 4;
  }

  /** Their results must come before further reads. */
  get hasTooManyKept(): boolean {
    return this.kept > this.limitBytes / 2;
  }

  /** Messages cannot wait. They keep a share of the budget, so that readers that fill it do not disconnect subscribers. */
  get hasTooManyEvents(): boolean {
    return this.events > this.limitBytes / 2 && this.isFull;
  }

  /** A reply can be larger than its reservation, as when a command repeats an element. */
  get hasTooManyReplies(): boolean {
    return this.unsent + this.reordered > this.requestBytesMax + this.limitBytes / 2;
  }

  share(event: Shared, holders: 1 | -1, kind: OutputKind): void {
    if (countHolder(this.#holders, event, holders)) this[kind] += holders * event.length;
  }
}

/** An event or a value that several clients hold without copying it. `length` is in bytes. */
export interface Shared {
  readonly length: number;
}

/** @returns whether the event has gained its first holder, or lost its last. */
export function countHolder(holders: Map<Shared, number>, event: Shared, change: 1 | -1): boolean {
  const count = (holders.get(event) ?? 0) + change;
  if (count === 0) holders.delete(event);
  else holders.set(event, count);
  return count === 0 || count === change;
}
