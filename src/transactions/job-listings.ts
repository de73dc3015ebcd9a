/**
 * The listings of one transaction: loads those that its runs lack, keeps them for its later runs, and validates them. After a conflict,
 * it claims their keys and loads them again.
 */
import { definite, errorFor } from '../base/errors.ts';
import type { Random } from '../ports/random.ts';
import { keyPosition } from '../ring/scan-position.ts';
import type { ResultMemory } from '../scheduling/result-memory.ts';
import { Precedence } from './contention/precedence.ts';
import type { AttemptKind } from './job-state.ts';
import type { TransactionLimits } from './limits.ts';
import type { ListedRange } from './listings/listed-range.ts';
import {
  covering,
  type Lister,
  type Listing,
  type ListingQuery,
  type ListingSource,
  type Pass,
  type Source,
  type Span,
  subjectOf,
} from './listings/listing.ts';
import { type PassOwner, type PassParts, RangePasses } from './listings/range-passes.ts';

/** Ends a script that invents ever new patterns. */
const LISTINGS_MAX = 10_000;
const LISTING_BYTES = 256;
/** Each load repeats the run, so a SCAN loop reads this many times further ahead than before. */
const GROWTH = 16;
/** The first try under a claim may still meet writes that were in flight. After that, the transaction pauses between tries. */
const BACKOFF_AFTER = 3;
const BACKOFF_MS_MAX = 256;
/** No claim holds back the expiry of fields. After this many conflicts, the listed hashes that have some become keys of the transaction. */
const ADOPT_AFTER = 3;
/** Each try holds back writers, so a transaction that its claim does not help gives up. */
const CONFLICTS_MAX = 24;

export interface ListingParts extends PassParts {
  readonly random: Random;
  readonly limits: TransactionLimits;
}

export interface ListingOwner extends PassOwner {
  readonly memory: ResultMemory | undefined;
  readonly attemptKind: AttemptKind;
  addKeys(names: Iterable<string>): void;
  /** Resolves when its earlier attempts have released their keys. */
  released(): Promise<unknown>;
}

interface Loaded extends Span {
  readonly source: Source;
  range: ListedRange;
}

export class JobListings implements ListingSource {
  /** The memory that the listings take. */
  bytes = 0;
  readonly #job: ListingOwner;
  readonly #lister: Lister;
  readonly #parts: ListingParts;
  readonly #passes: RangePasses;
  readonly #bySubject = new Map<string, Loaded[]>();
  /** By scan handle. They are no states of keys, and need no validation. */
  readonly #cursors = new Map<number, Listing>();
  #loads = 0;
  #conflicts = 0;
  #precedence: Precedence | undefined;
  #randomPosition: number | undefined;

  constructor(job: ListingOwner, lister: Lister, parts: ListingParts) {
    this.#job = job;
    this.#lister = lister;
    this.#parts = parts;
    this.#passes = new RangePasses(job, lister, parts);
  }

  /** Whether there is anything to validate. */
  get hasRanges(): boolean {
    return this.#bySubject.size > 0;
  }

  get hasClaim(): boolean {
    return this.#precedence !== undefined;
  }

  get keyCount(): number {
    return this.#loaded().reduce((sum, { range }) => sum + range.keyCount, 0);
  }

  find(query: ListingQuery): Listing | undefined {
    if (query.kind === 'cursor') return this.#cursors.get(query.from);
    const loaded = covering(this.#bySubject.get(subjectOf(query)), query.from);
    return loaded?.range.listing(loaded, this.#job.keys);
  }

  keys(): Iterable<string> {
    return this.#job.keys.keys();
  }

  positionsOf(names: readonly string[]): (number | undefined)[] {
    return names.map((name) => (this.#lister.maySee(name) ? this.#lister.positionOf(name) : undefined));
  }

  randomPosition(): number {
    this.#randomPosition ??= keyPosition(this.#parts.random.u32(), 0);
    return this.#randomPosition;
  }

  /** The job must hold no key. @throws KvError */
  load(queries: readonly ListingQuery[]): Promise<void> {
    return this.#whileListing(async () => {
      await this.#prepare(queries);
      for (const query of queries) if (this.find(query) === undefined) await this.#load(query);
    });
  }

  /** Replaces all listings, which have changed or are about to serve a large attempt. The job must hold no key. @throws KvError */
  reload(): Promise<void> {
    return this.#whileListing(async () => {
      if (this.#conflicts >= CONFLICTS_MAX) throw errorFor('listedKeysChanging');
      if (this.#conflicts >= BACKOFF_AFTER) {
        const pauseMs = Math.min(2 ** this.#conflicts, BACKOFF_MS_MAX);
        await this.#job.deadline.sleep(this.#parts.random.next() * pauseMs);
      }
      await this.#prepare([]);
      for (const loaded of this.#loaded()) {
        this.bytes -= loaded.range.bytes;
        [loaded.range] = await this.#firstPass(loaded.range.query, (pass) => loaded.source.readAgain(pass));
        if (this.#conflicts >= ADOPT_AFTER) this.#job.addKeys(loaded.range.timedHashes);
      }
    });
  }

  /** Call it at the serialization point. @returns whether a listed key has expired since the last call, which voids any run. */
  expire(wallMs: number): boolean {
    return this.#loaded().filter(({ range }) => range.expire(wallMs)).length > 0;
  }

  /** Whether all listings have held since they were loaded. Call it after the serialization point. @throws KvError, definite. */
  async validate(): Promise<boolean> {
    const resume = this.#suspendDeadline();
    try {
      for (const { range, source } of this.#loaded())
        if (!(await this.#passes.second(range, source, () => this.#checkTime()))) {
          // No claim helps against a rebalance.
          if (range.hasOneEpoch) this.#conflicts++;
          return false;
        }
      return true;
    } finally {
      resume?.();
    }
  }

  endClaim(): void {
    this.#precedence?.end();
    this.#precedence = this.#job.deadline.onLongWait = undefined;
  }

  clear(): void {
    this.#bySubject.clear();
    this.#cursors.clear();
    this.bytes = this.#loads = 0;
  }

  #loaded(): Loaded[] {
    return [...this.#bySubject.values()].flat();
  }

  /** A large attempt is too costly to repeat, so its job claims before any conflict. */
  async #prepare(wanted: readonly ListingQuery[]): Promise<void> {
    const { deadline, attemptKind } = this.#job;
    // Its own intents would each cost a read.
    await this.#job.released();
    const queries = [...this.#loaded().map(({ range }) => range.query), ...wanted];
    const filters = queries.filter(({ kind }) => kind !== 'cursor');
    if (filters.length === 0 || (this.#conflicts === 0 && attemptKind !== 'large')) return;
    this.#checkTime();
    this.#precedence ??= new Precedence(this.#parts.contention, deadline);
    // A claim must not hold back writes while its owner waits for a large transaction.
    deadline.onLongWait = () => this.endClaim();
    await this.#precedence.claimPatterns(filters);
  }

  async #load(query: ListingQuery): Promise<void> {
    if (++this.#loads > LISTINGS_MAX)
      throw definite(
        'TOO_LARGE',
        `a transaction may list keys by at most ${LISTINGS_MAX} patterns; split it`,
      );
    const subject = subjectOf(query);
    this.bytes += LISTING_BYTES + subject.length;
    if (query.kind === 'cursor') {
      const { from } = query;
      const cursor = await this.#lister.cursorOf(from);
      this.#cursors.set(from, { from, to: from + 1, names: [], positions: [], cursor });
      return;
    }
    const earlier = this.#bySubject.get(subject) ?? [];
    const effort = GROWTH ** earlier.length;
    const [range, source] = await this.#firstPass(query, (pass) => this.#lister.list(query, effort, pass));
    this.#bySubject.set(subject, [...earlier, { from: query.from, to: source.to, source, range }]);
  }

  async #firstPass<T>(query: ListingQuery, read: (pass: Pass) => Promise<T>): Promise<[ListedRange, T]> {
    const loaded = await this.#passes.first(query, read, (bytes) => {
      this.#checkTime();
      this.#job.memory?.cover(this.bytes + bytes);
    });
    this.bytes += loaded[0].bytes;
    return loaded;
  }

  async #whileListing(work: () => Promise<void>): Promise<void> {
    const resume = this.#suspendDeadline();
    await this.#job.deadline.wait(work()).finally(resume);
  }

  /** Unless the client has chosen a timeout, only the limit on a large transaction's time applies to a pass. */
  #suspendDeadline(): (() => void) | undefined {
    const { terms, deadline } = this.#job;
    return terms.counts('long work') ? undefined : deadline.suspend();
  }

  #checkTime(): void {
    const { deadline } = this.#job;
    if (deadline.remainingMs <= 0 || deadline.elapsedMs > this.#parts.limits.totalMs) throw deadline.error;
    this.#job.memory?.requireClient();
  }
}
