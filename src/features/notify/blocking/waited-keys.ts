/** The keys that this node's clients wait for. The lines of a key share one subscription (`src/docs/notify.md`). */

import { latin1Bytes } from '../../../base/bytes.ts';
import type { Target } from '../../../base/target-index.ts';
import type { Source } from '../../../ops/collections/wait.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { MemoryBudget } from '../../../scheduling/memory/budget.ts';
import { NO_INTEREST, READING, TAKING } from '../../../service/waiter-barriers.ts';
import type { Version } from '../../../version/version.ts';
import type { Subscriptions, TargetListener } from '../changes/subscriptions.ts';
import { Line } from './line.ts';
import type { OwnSteps } from './own-steps.ts';

export interface WaitedKeysParts {
  readonly clock: Clock;
  readonly subscriptions: Pick<Subscriptions, 'add' | 'delete'>;
  readonly memory: Pick<MemoryBudget, 'addBlocked'>;
  readonly steps: OwnSteps;
  readonly tagOf: (key: Uint8Array) => number;
  /** The announced interest in the tag may have changed. */
  readonly onInterest: (tag: number) => void;
}

/** Clients repeat short waits for ever, so a subscription outlives its last line. */
const LINGER_MS = 2000;
const LINGERING_MAX = 1024;
const LINE_BYTES = 2048;

/** The measured memory of a line with its key and subscription, which each keep the name. */
export function lineBytesOf(name: string): number {
  return LINE_BYTES + 2 * name.length;
}

export class WaitedKey implements TargetListener {
  readonly target: Target;
  readonly lines = new Map<string, Line>();
  readonly tag: number;
  isSubscribed = false;
  interest = READING;

  constructor(text: string, tag: number) {
    this.tag = tag;
    this.target = { text, isPrefix: false };
  }

  onStored(_key: string, version: Version): void {
    for (const line of this.lines.values()) line.wake(version);
  }

  onGap(): void {
    for (const line of this.lines.values()) line.wake();
  }
}

export class WaitedKeys {
  readonly byTag = new Map<number, readonly WaitedKey[]>();
  readonly #parts: WaitedKeysParts;
  readonly #keys = new Map<string, WaitedKey>();
  /** The subscribed keys without lines, with the time at which they are dropped (monotonic). */
  readonly #lingering = new Map<WaitedKey, number>();

  constructor(parts: WaitedKeysParts) {
    this.#parts = parts;
  }

  /** Join the line at once. @param name the source's stored key, in Latin-1. */
  lineOf(name: string, source: Source): Line {
    const key = this.#keys.get(name) ?? this.#add(name);
    if (source.onlyReads !== true && key.interest !== TAKING) {
      key.interest = TAKING;
      if (key.isSubscribed) this.#parts.onInterest(key.tag);
    }
    this.#lingering.delete(key);
    return key.lines.get(source.line) ?? this.#openLine(key, source);
  }

  interestIn(tag: number): number {
    return highestInterest(this.byTag.get(tag), hasWaiters);
  }

  /** It lasts as long as the subscription, so a client that waits again and again causes no messages. */
  announcedInterestIn(tag: number): number {
    return highestInterest(this.byTag.get(tag), (key) => key.isSubscribed);
  }

  /** See {@link Line.served}. @param tags by default, all. */
  served(tags: Iterable<number> = this.byTag.keys()): Promise<unknown> {
    const keys = [...tags].flatMap((tag) => this.byTag.get(tag) ?? []);
    return Promise.all(keys.flatMap(({ lines }) => Array.from(lines.values(), (line) => line.served())));
  }

  onTick(nowMs: number): void {
    for (const { lines } of this.#keys.values()) for (const line of lines.values()) line.onTick();
    for (const [key, untilMs] of this.#lingering) if (untilMs <= nowMs) this.#drop(key);
  }

  #add(name: string): WaitedKey {
    const key = new WaitedKey(name, this.#parts.tagOf(latin1Bytes(name)));
    this.#keys.set(name, key);
    this.byTag.set(key.tag, this.byTag.get(key.tag)?.concat(key) ?? [key]);
    return key;
  }

  #openLine(key: WaitedKey, source: Source): Line {
    const { steps, clock, memory } = this.#parts;
    const line = new Line(
      {
        read: () => steps.readSupply(latin1Bytes(key.target.text), source),
        subscribe: () => this.#subscribe(key),
        onOccupied: (isOccupied) => memory.addBlocked((isOccupied ? 1 : -1) * lineBytesOf(key.target.text)),
        onUnused: () => this.#closeLine(key, source.line),
      },
      clock,
    );
    key.lines.set(source.line, line);
    return line;
  }

  /** A subscription starts with a gap, so another read follows. */
  #subscribe(key: WaitedKey): void {
    if (key.isSubscribed) return;
    key.isSubscribed = true;
    this.#parts.subscriptions.add(key.target, key);
    this.#parts.onInterest(key.tag);
  }

  #closeLine(key: WaitedKey, line: string): void {
    key.lines.delete(line);
    if (key.lines.size > 0) return;
    if (key.isSubscribed && this.#lingering.size < LINGERING_MAX)
      this.#lingering.set(key, this.#parts.clock.monotonicMs() + LINGER_MS);
    else this.#drop(key);
  }

  #drop(key: WaitedKey): void {
    this.#keys.delete(key.target.text);
    this.#lingering.delete(key);
    const others = this.byTag.get(key.tag)?.filter((each) => each !== key) ?? [];
    if (others.length > 0) this.byTag.set(key.tag, others);
    else this.byTag.delete(key.tag);
    if (!key.isSubscribed) return;
    this.#parts.subscriptions.delete(key.target);
    this.#parts.onInterest(key.tag);
  }
}

function hasWaiters({ lines }: WaitedKey): boolean {
  for (const line of lines.values()) if (line.isOccupied) return true;
  return false;
}

function highestInterest(
  keys: readonly WaitedKey[] | undefined,
  counts: (key: WaitedKey) => boolean,
): number {
  let interest = NO_INTEREST;
  if (keys !== undefined)
    for (const key of keys) if (counts(key)) interest = Math.max(interest, key.interest);
  return interest;
}
