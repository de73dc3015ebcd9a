/** The recent failed logins and denied requests on this node, for ACL LOG and the node's log. */
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';

export interface Denial {
  /** `peer` is a failed peer login. */
  readonly reason: 'auth' | 'peer' | 'command' | 'key' | 'channel';
  /** `AUTH`, why the peer was refused, the permission, or the start of the key or channel with one character per byte. */
  readonly object: string;
  readonly user: string;
  /** The client's `host:port`. */
  readonly address: string;
}

export interface DenialEntry extends Denial {
  /** How many equal denials the entry stands for. */
  readonly count: number;
  /** Counts the entries since the start. */
  readonly id: number;
  /** When the first of them happened, in monotonic ms. */
  readonly firstAtMs: number;
  /** When the last of them happened, in monotonic ms. */
  readonly atMs: number;
}

const ENTRIES_MAX = 128;
/** A denial is counted with an equal one from the same host that is at most this old. */
const GROUPING_MS = 60_000;
const LINES_PER_SECOND_MAX = 10;

export class DenialLog {
  /** Totals since the start. */
  readonly counts = { auth: 0, peer: 0, command: 0, key: 0, channel: 0 };
  readonly #clock: Clock;
  readonly #log: Log;
  /** Newest first. */
  #entries: DenialEntry[] = [];
  #nextId = 0;
  #second = 0;
  #linesInSecond = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  get entries(): readonly DenialEntry[] {
    return this.#entries;
  }

  add(denial: Denial): void {
    const atMs = this.#clock.monotonicMs();
    this.counts[denial.reason]++;
    const index = this.#entries.findIndex(
      (entry) => atMs - entry.atMs <= GROUPING_MS && isRepeat(entry, denial),
    );
    const earlier = index < 0 ? undefined : this.#entries.splice(index, 1)[0];
    const count = (earlier?.count ?? 0) + 1;
    const { id, firstAtMs } = earlier ?? { id: this.#nextId++, firstAtMs: atMs };
    if (this.#entries.unshift({ ...denial, id, count, firstAtMs, atMs }) > ENTRIES_MAX) this.#entries.pop();
    // Repeats are logged at 10, 100, 1000 and so on, so that a flood shows in the log without filling it.
    if (!Number.isInteger(Math.log10(count))) return;
    const { reason, user, address: from, object } = denial;
    if (reason === 'auth' && this.#hasRoom(atMs)) this.#log.warn('login failed', { user, from, count });
    if (reason === 'peer' && this.#hasRoom(atMs))
      this.#log.warn('peer login failed', { peer: user, from, problem: object, count });
  }

  clear(): void {
    this.#entries = [];
  }

  #hasRoom(nowMs: number): boolean {
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#second) [this.#second, this.#linesInSecond] = [second, 0];
    return this.#linesInSecond++ < LINES_PER_SECOND_MAX;
  }
}

function isRepeat(a: Denial, b: Denial): boolean {
  return (
    a.reason === b.reason &&
    a.object === b.object &&
    a.user === b.user &&
    hostOf(a.address) === hostOf(b.address)
  );
}

/** The address without its port. */
export function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':'));
}
