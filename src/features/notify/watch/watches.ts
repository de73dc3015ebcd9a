/** The watches of one node (`src/docs/notify.md`): admits them, and shares one feed among those with the same target. */

import { latin1 } from '../../../base/bytes.ts';
import { newCounters, WATCH_COUNTERS } from '../../../base/counters.ts';
import { definite, type KvError, stoppingError } from '../../../base/errors.ts';
import { type Target, targetId } from '../../../base/target-index.ts';
import { type Membership, membershipProblem, requireMembership } from '../../../membership/availability.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { WorkBudget } from '../../../scheduling/work-budget.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import type { Subscriptions } from '../changes/subscriptions.ts';
import { WatchAccess } from './access.ts';
import { EventPace } from './event-pace.ts';
import type { Watch, WatchOptions, WatchSink, WatchTarget } from './events.ts';
import { Expiries } from './expiries.ts';
import { Feed, type FeedContext } from './feed.ts';
import { ReadTurns } from './key-reads.ts';
import { WATCH_LIMITS, type WatchLimits } from './limits.ts';
import { Lister, type ListerOptions } from './lister.ts';
import { ValueCache } from './value-cache.ts';
import { Watcher } from './watcher.ts';

export interface WatchesOptions
  extends Pick<ListerOptions, 'clock' | 'reads'>,
    Pick<FeedContext, 'transactions' | 'pages'> {
  readonly subscriptions: Pick<Subscriptions, 'add' | 'delete' | 'reportGap' | 'flush'>;
  readonly placement: () => Membership;
  readonly work: WorkBudget;
  readonly limits?: Partial<WatchLimits> | undefined;
}

export class Watches {
  readonly counts = newCounters(WATCH_COUNTERS);
  readonly #options: WatchesOptions;
  readonly #clock: Clock;
  readonly #pace: EventPace;
  readonly #context: FeedContext;
  readonly #feeds = new Map<string, Feed>();
  readonly #tickWaiters: (() => void)[] = [];
  /** The memory of the feeds at the last tick, plus that of the feeds opened since. */
  #bytes = 0;
  #isClosed = false;

  constructor(options: WatchesOptions) {
    const { clock, reads, transactions, subscriptions, pages, work } = options;
    const limits = { ...WATCH_LIMITS, ...options.limits };
    const nextTick = (): Promise<void> => new Promise((resolve) => this.#tickWaiters.push(resolve));
    this.#options = options;
    this.#clock = clock;
    this.#pace = new EventPace(work);
    this.#context = {
      limits,
      pages,
      work,
      transactions,
      subscriptions,
      nextTick,
      turns: new ReadTurns(() => clock.monotonicMs()),
      lister: new Lister({ clock, reads, nextTick }),
      expiries: new Expiries(clock),
      values: new ValueCache(limits.valueBytesMax),
      onClosed: ({ target }) => {
        this.#feeds.delete(targetId(target));
        subscriptions.delete(target);
      },
    };
  }

  /** See `ServiceSession.watch`. */
  open(caller: CallerAccess, given: WatchTarget, sink: WatchSink, { values = true }: WatchOptions): Watch {
    const isPrefix = 'prefix' in given;
    const target = { isPrefix, text: latin1(isPrefix ? given.prefix : given.key) };
    const access = new WatchAccess(caller, target);
    const known = this.#feeds.get(targetId(target));
    const source = known ?? new Feed(target, this.#context);
    this.#admit(known === undefined ? source.bytes : 0);
    const { counts } = this;
    const watcher = new Watcher({
      clock: this.#clock,
      pace: this.#pace,
      counts,
      source,
      access,
      sink,
      wantsValues: values,
    });
    source.join(watcher);
    if (known === undefined) this.#register(target, source);
    else if (isPrefix) known.catchUp();
    else this.#options.subscriptions.reportGap(known.target);
    return watcher;
  }

  onTick(): void {
    for (const resolve of this.#tickWaiters.splice(0)) resolve();
    this.#bytes = 0;
    if (this.#feeds.size === 0) return;
    const problem = membershipProblem(this.#options.placement());
    if (problem !== undefined) return this.#endAll(problem);
    for (const feed of this.#feeds.values()) {
      feed.onTick();
      this.#bytes += feed.bytes;
    }
    if (this.#bytes > this.#context.limits.keyBytesMax) this.#endLargest();
  }

  /** For a graceful shutdown. */
  close(): void {
    this.#isClosed = true;
    this.#endAll(stoppingError());
  }

  #admit(bytes: number): void {
    const { watchesMax, keyBytesMax } = this.#context.limits;
    if (this.#isClosed) throw stoppingError();
    requireMembership(this.#options.placement());
    if (this.counts.watches >= watchesMax)
      throw definite('BUSY', `this node has its maximum of ${watchesMax} watches; try another node`);
    if (bytes > 0 && this.#bytes + bytes > keyBytesMax)
      throw definite('BUSY', 'this node has no memory for another watched key or prefix; try another node');
    this.#bytes += bytes;
  }

  #register(target: Target, feed: Feed): void {
    this.#feeds.set(targetId(target), feed);
    this.#options.subscriptions.add(target, feed);
  }

  #endLargest(): void {
    const { keyBytesMax } = this.#context.limits;
    const cause = `the watched keys exceed this node's limit of ${keyBytesMax} bytes`;
    for (const feed of [...this.#feeds.values()].sort((a, b) => b.bytes - a.bytes)) {
      if (this.#bytes <= keyBytesMax) return;
      this.#bytes -= feed.bytes;
      feed.end(
        feed.target.isPrefix
          ? definite('TOO_LARGE', `${cause}; watch a longer prefix`)
          : definite('BUSY', `${cause}; try another node`),
      );
    }
  }

  #endAll(error: KvError): void {
    for (const feed of [...this.#feeds.values()]) feed.end(error);
  }
}
