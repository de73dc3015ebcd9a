/**
 * The replica's side of watches (`src/docs/notify.md`). Each member has at most one *subscription* here: its targets, and
 * the covered keys that this replica has stored since the member's last poll.
 *
 * The notifier never drops a notification alone. It drops the whole subscription, so that the member's next poll fails.
 */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { RecencyMap } from '../../../base/recency-map.ts';
import { TargetIndex } from '../../../base/target-index.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { StoreListener } from '../../../replication/replica/local-records.ts';
import type { Replica } from '../../../replication/replica/replica.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import type { Commits } from '../../../storage/commit/group-committer.ts';
import type { Version } from '../../../version/version.ts';
import { handle, type ReplyOf, type RequestOf } from '../../../wire/peer-rpc.ts';
import {
  BATCH_BYTES_MAX,
  BATCH_ITEMS_MAX,
  type Notification,
  type TargetEdit,
  WATCH_POLL,
  WATCH_TARGETS,
} from './rpcs.ts';

/** The default limit on the memory of one subscription's waiting notifications. */
const QUEUE_BYTES_MAX = 8 * 1024 * 1024;
/** The estimated memory of a notification, without its key. */
const NOTIFICATION_BYTES = 160;
/** A subscription that is not polled for this long has been abandoned. */
const LEASE_MS = 10_000;

export interface NotifierOptions {
  readonly clock: Clock;
  readonly replica: Pick<Replica, 'listen'>;
  readonly committer: Pick<Commits, 'whenCommitted'>;
  readonly epoch: () => number;
  readonly queueBytesMax?: number | undefined;
}

class Subscription {
  readonly member: string;
  readonly id: number;
  readonly keys = new Set<string>();
  readonly prefixes = new Set<string>();
  /** The newest version of each key. */
  readonly #queue = new RecencyMap<string, Version>();
  queueBytes = 0;
  usedAtMs = 0;
  #wakePoll: (() => void) | undefined;

  constructor(member: string, id: number) {
    this.member = member;
    this.id = id;
  }

  add(key: string, version: Version): void {
    if (!this.#queue.has(key)) this.queueBytes += key.length + NOTIFICATION_BYTES;
    this.#queue.set(key, version);
    this.wake();
  }

  get isEmpty(): boolean {
    return this.#queue.size === 0;
  }

  /** Waits for a notification or for {@link wake}. */
  wait(): Promise<void> {
    this.wake();
    return new Promise((resolve) => {
      this.#wakePoll = resolve;
    });
  }

  take(): Notification[] {
    const taken: Notification[] = [];
    let bytes = 0;
    for (const [key, version] of this.#queue) {
      if (taken.length === BATCH_ITEMS_MAX || bytes >= BATCH_BYTES_MAX) break;
      this.#queue.delete(key);
      bytes += key.length;
      taken.push({ key: latin1Bytes(key), version });
    }
    this.queueBytes -= bytes + taken.length * NOTIFICATION_BYTES;
    return taken;
  }

  wake(): void {
    this.#wakePoll?.();
    this.#wakePoll = undefined;
  }
}

export class Notifier implements StoreListener {
  readonly handlers = [
    handle(WATCH_TARGETS, (request, { name }) => this.onTargets(name, request)),
    handle(WATCH_POLL, (request, { name }) => this.onPoll(name, request)),
  ];
  readonly #options: NotifierOptions;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #index = new TargetIndex<Subscription>();

  constructor(options: NotifierOptions) {
    this.#options = options;
  }

  onStored({ bytes, start, length }: KeyRef, time: number, node: number): void {
    const covering = this.#index.covering(bytes, start, length);
    if (covering.length === 0) return;
    const [key, version] = [latin1(bytes, start, length), { time, node }];
    for (const subscription of covering) {
      subscription.add(key, version);
      if (subscription.queueBytes > (this.#options.queueBytesMax ?? QUEUE_BYTES_MAX))
        this.drop(subscription.member);
    }
  }

  /** Handles WATCH_TARGETS. The reply waits for the log, because a scan does not see the records that are still queued. */
  async onTargets(
    member: string,
    request: RequestOf<typeof WATCH_TARGETS>,
  ): Promise<ReplyOf<typeof WATCH_TARGETS>> {
    const { subscription: id, edits } = request;
    if (request.isFirst === true) {
      this.drop(member);
      this.#subscriptions.set(member, new Subscription(member, id));
      this.#options.replica.listen(this);
    }
    const subscription = this.#use(member, id);
    for (const edit of edits) this.#edit(subscription, edit);
    if (edits.length === 0) subscription.wake();
    await this.#options.committer.whenCommitted();
    return {};
  }

  /** Handles WATCH_POLL. Without notifications, it replies at the next tick, unless the poll is a flush. */
  async onPoll(member: string, request: RequestOf<typeof WATCH_POLL>): Promise<ReplyOf<typeof WATCH_POLL>> {
    const subscription = this.#use(member, request.subscription);
    const isFlush = request.isFlush === true;
    if (subscription.isEmpty && !isFlush) await subscription.wait();
    const notifications = subscription.take();
    const epoch = isFlush && subscription.isEmpty ? this.#options.epoch() : undefined;
    if (notifications.length > 0) await this.#options.committer.whenCommitted();
    return { stored: notifications, epoch };
  }

  onTick(nowMs: number): void {
    for (const subscription of this.#subscriptions.values()) {
      if (nowMs - subscription.usedAtMs > LEASE_MS) this.drop(subscription.member);
      else subscription.wake();
    }
  }

  drop(member: string): void {
    const subscription = this.#subscriptions.get(member);
    if (subscription === undefined) return;
    this.#subscriptions.delete(member);
    for (const text of subscription.keys) this.#index.delete({ text, isPrefix: false }, subscription);
    for (const text of subscription.prefixes) this.#index.delete({ text, isPrefix: true }, subscription);
    subscription.wake();
    if (this.#subscriptions.size === 0) this.#options.replica.listen(undefined);
  }

  #use(member: string, id: number): Subscription {
    const subscription = this.#subscriptions.get(member);
    if (subscription?.id !== id) throw definite('BUSY', 'the replica has dropped this watch subscription');
    subscription.usedAtMs = this.#options.clock.monotonicMs();
    return subscription;
  }

  #edit(subscription: Subscription, { target, isAdded }: TargetEdit): void {
    const texts = target.isPrefix ? subscription.prefixes : subscription.keys;
    if (texts.has(target.text) === isAdded) return;
    if (isAdded) {
      texts.add(target.text);
      this.#index.add(target, subscription);
    } else {
      texts.delete(target.text);
      this.#index.delete(target, subscription);
    }
  }
}
