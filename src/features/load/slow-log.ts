/**
 * The most recent slow commands, for SLOWLOG.
 *
 * Redis measures how long a command occupies its thread. Here a command waits for replicas while others run, so the log
 * measures the time from its arrival until its reply is written. Only the command name, its script and the start of its
 * first key are kept, because the other arguments have left the receive buffer by the time a command turns out to be slow.
 */
import type { RuntimeConfig } from './runtime-config.ts';

/** Bytes of a key that an entry keeps. */
export const SLOW_KEY_BYTES_MAX = 128;

/** A finished command. */
export interface SlowCommand {
  /** The full name, such as `client|list`. */
  readonly command: string;
  /** What a native CHANGE or COMMAND does. */
  readonly operation?: string | undefined;
  /** The start of the first stored key; undefined if the command has none or it is unknown. */
  readonly key?: Uint8Array | undefined;
  /** The SHA-1 of its script, or the name of its function. */
  readonly script?: string | undefined;
  readonly elapsedMs: number;
  /** When the command finished, in milliseconds since 1970. */
  readonly wallMs: number;
  /** The client's address. */
  readonly address: string;
  /** The name that the client set for itself; empty if none. */
  readonly clientName: string;
  readonly user: string;
}

export interface SlowEntry extends SlowCommand {
  /** Counts up from 0 at startup, and is never reused. */
  readonly id: number;
}

/** Most commands logged per second. */
export const PER_SECOND_MAX = 1000;

export class SlowLog {
  readonly #config: RuntimeConfig;
  /** The oldest first. */
  #entries: SlowEntry[] = [];
  #nextId = 0;
  #secondStartMs = Number.NEGATIVE_INFINITY;
  #loggedInSecond = 0;

  constructor(config: RuntimeConfig) {
    this.#config = config;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** Whether a command of this duration qualifies. It is called for every command, so it only compares. */
  wants(elapsedMs: number): boolean {
    const { slowLogSlowerThanUs, slowLogEntriesMax } = this.#config;
    return slowLogSlowerThanUs >= 0 && elapsedMs * 1000 >= slowLogSlowerThanUs && slowLogEntriesMax > 0;
  }

  /**
   * The rate limit; `nowMs` is monotonic. Under overload every command is slow, and logging them all would cost more
   * than running them.
   */
  hasRoom(nowMs: number): boolean {
    if (nowMs - this.#secondStartMs >= 1000) {
      this.#secondStartMs = nowMs;
      this.#loggedInSecond = 0;
    }
    return this.#loggedInSecond++ < PER_SECOND_MAX;
  }

  /** Adds a command, and drops the oldest entries beyond the capacity. */
  add(command: SlowCommand): void {
    const key = command.key?.slice(0, SLOW_KEY_BYTES_MAX);
    this.#entries.push({ ...command, key, id: this.#nextId++ });
    const excess = this.#entries.length - this.#config.slowLogEntriesMax;
    if (excess > 0) this.#entries.splice(0, excess);
  }

  /** Up to `count` entries, newest first. */
  latest(count: number): SlowEntry[] {
    return count <= 0 ? [] : this.#entries.slice(-count).reverse();
  }

  /** Does not reset the ids. */
  clear(): void {
    this.#entries = [];
  }
}
