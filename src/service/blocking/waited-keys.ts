/** The keys that this node's clients wait for. The lines of a key share one subscription (`src/docs/watch.md`). */
import { latin1Bytes } from '../../base/bytes.js';
import type { Source } from '../../ops/collections/wait.js';
import type { Clock } from '../../ports/clock.js';
import type { Subscriptions, TargetListener } from '../../replication/watch/subscriptions.js';
import type { Target } from '../../replication/watch/target-index.js';
import type { MemoryBudget } from '../../scheduling/memory/budget.js';
import type { Version } from '../../version/version.js';
import { Line } from './line.js';
import type { OwnSteps } from './own-steps.js';

export interface WaitedKeysParts {
  readonly clock: Clock;
  readonly subscriptions: Pick<Subscriptions, 'add' | 'delete'>;
  readonly memory: Pick<MemoryBudget, 'addBlocked'>;
  readonly steps: OwnSteps;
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
  isSubscribed = false;

  constructor(text: string) {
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
  readonly #parts: WaitedKeysParts;
  readonly #keys = new Map<string, WaitedKey>();
  /** The subscribed keys without lines, with the time at which they are dropped (monotonic). */
  readonly #lingering = new Map<WaitedKey, number>();

  constructor(parts: WaitedKeysParts) {
    this.#parts = parts;
  }

  /** Join the line at once. @param name the source's stored key, in Latin-1. */
  lineOf(name: string, source: Source): Line {
    const key = this.#keys.get(name) ?? new WaitedKey(name);
    this.#keys.set(name, key);
    this.#lingering.delete(key);
    return key.lines.get(source.line) ?? this.#openLine(key, source);
  }

  onTick(nowMs: number): void {
    for (const { lines } of this.#keys.values()) for (const line of lines.values()) line.onTick();
    for (const [key, untilMs] of this.#lingering) if (untilMs <= nowMs) this.#drop(key);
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
    if (key.isSubscribed) this.#parts.subscriptions.delete(key.target);
  }
}
