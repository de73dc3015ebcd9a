/**
 * The waiters of this node that want the same thing from one key, in arrival order.
 *
 * Invariant: while a line has an idle waiter, it sleeps only after a read that found no supply, and only if nothing has woken it
 * since that read began.
 */
import { asKvError, type KvError } from '../../../base/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import { isAbove, NO_VERSION, type Version } from '../../../version/version.ts';
import { isTransient } from './failures.ts';

export interface LineMember {
  /** An attempt may start. The member wakes its lines whenever this becomes true. */
  readonly isIdle: boolean;
  /** Pending while an attempt holds up the later members. Never rejects. */
  readonly turn: Promise<void> | undefined;
  /** The most that it takes from the supply. */
  readonly count: number;
  attempt(line: Line): void;
  /** See `Wait.needsKeys`. */
  readonly needsKeys: boolean;
  /** It is no longer a newcomer in one of its lines. */
  onFoundEmpty(): void;
  onFailure(error: KvError): void;
}

export interface LineKey {
  read(): Promise<{ supply: number; version: Version }>;
  /** From now on, every change of the key must wake the line. */
  subscribe(): void;
  /** The line has gained its first member, or lost its last. */
  onOccupied(isOccupied: boolean): void;
  /** The line has no members, and nothing to remember for later ones. */
  onUnused(): void;
}

/** No read satisfies a wake-up with this version unless it begins afterwards. */
const LATEST: Version = { time: Number.POSITIVE_INFINITY, node: 0 };
const ROUND_ATTEMPTS_MAX = 128;

export class Line {
  /** The last that a read or an attempt has seen. It only saves reads while there is a backlog. */
  supply = 0;
  /** How many members and barriers have ever arrived. */
  arrivals = 0;
  readonly #key: LineKey;
  readonly #clock: Clock;
  /** With their number among the arrivals. */
  readonly #members = new Map<LineMember, number>();
  /** The members for which the supply has not been 0 since they joined, with their number among the arrivals. */
  readonly #newcomers = new Map<LineMember, number>();
  /** A read is due if this is above the version of the last one. */
  #wanted = NO_VERSION;
  #known = NO_VERSION;
  /** In arrival order. */
  #barriers: { readonly arrival: number; readonly pass: () => void }[] | undefined;
  /** Pending while the waiters of other nodes go first. */
  #pause: Promise<unknown> | undefined;
  #isServing = false;
  #hasFailed = false;

  constructor(key: LineKey, clock: Clock) {
    this.#key = key;
    this.#clock = clock;
  }

  /** A command may name a key twice. */
  join(member: LineMember): void {
    if (this.#members.size === 0) this.#key.onOccupied(true);
    this.#members.set(member, ++this.arrivals);
    this.#newcomers.set(member, this.arrivals);
    this.wake();
  }

  leave(member: LineMember): void {
    this.#newcomers.delete(member);
    if (!this.#members.delete(member)) return;
    if (this.#members.size === 0) this.#key.onOccupied(false);
    this.#passBarriers();
    this.#closeIfUnused();
  }

  get isOccupied(): boolean {
    return this.#members.size > 0;
  }

  /** Serves no member until the promise resolves. */
  pauseUntil(resumed: Promise<unknown>): void {
    this.#pause = resumed.then(() => {
      this.#pause = undefined;
      this.supply = 0;
    });
  }

  /**
   * Resolves once the present members have what the key holds for them now, or cannot get it. A paused line waits for a barrier
   * itself, so it holds up none.
   */
  served(): Promise<void> | undefined {
    if (this.#pause !== undefined || this.#firstActiveArrival() > this.arrivals) return undefined;
    this.wake();
    return new Promise((pass) => {
      this.#barriers ??= [];
      this.#barriers.push({ arrival: ++this.arrivals, pass });
    });
  }

  isNewcomer(member: LineMember): boolean {
    return this.#newcomers.has(member);
  }

  /** @param version one that a replica has stored. */
  wake(version = LATEST): void {
    if (isAbove(version, this.#wanted)) this.#wanted = version;
    if (this.#isServing || this.#members.size === 0) return;
    this.#isServing = true;
    // The arrivals and notifications of one turn share a read.
    this.#clock.defer(() => void this.#serve());
  }

  /** @param arrivals their count before the read or the attempt began. */
  onSupply(supply: number, arrivals: number): void {
    this.supply = supply;
    if (supply > 0) return;
    this.#passBarriers(arrivals);
    for (const [member, arrival] of this.#newcomers) {
      if (arrival > arrivals) break;
      this.#newcomers.delete(member);
      member.onFoundEmpty();
    }
  }

  onTick(): void {
    this.#passBarriers();
    if (this.#hasFailed) this.wake();
    if (this.#members.size === 0) this.supply = 0;
    this.#closeIfUnused();
  }

  async #serve(): Promise<void> {
    while (isAbove(this.#wanted, this.#known) && this.#hasIdleMember()) {
      await (this.#pause ??
        (this.supply > 0 ? this.#runRound(this.#members.keys(), this.supply) : this.#read()));
      this.#passBarriers();
    }
    this.#isServing = false;
    this.#closeIfUnused();
  }

  async #read(): Promise<void> {
    const { arrivals } = this;
    this.#wanted = this.#known = NO_VERSION;
    this.#hasFailed = false;
    const found = await this.#key.read().catch(asKvError);
    if (found instanceof Error) {
      this.#passBarriers(arrivals);
      return this.#onError(found);
    }
    this.#known = found.version;
    this.onSupply(found.supply, arrivals);
    if (found.supply > 0) this.wake();
    else if (this.#members.size > 0) this.#key.subscribe();
  }

  async #onError(error: KvError): Promise<void> {
    if (isTransient(error)) {
      this.#hasFailed = true;
      for (const member of this.#newcomers.keys()) member.onFailure(error);
      return;
    }
    for (const member of this.#members.keys())
      if (!this.isNewcomer(member) && (error.code !== 'WRONG_TYPE' || member.needsKeys))
        member.onFailure(error);
    if (this.#members.size > this.#newcomers.size) this.#key.subscribe();
    // Only the command knows its error, and an earlier key may serve it instead.
    const idle = [...this.#newcomers.keys()].filter(({ isIdle }) => isIdle);
    if (idle.length > 0) await this.#runRound(idle, Number.POSITIVE_INFINITY);
  }

  /** The attempts of a round share batches. A member that another line is serving keeps its place and its share. */
  #runRound(members: Iterable<LineMember>, supply: number): Promise<unknown> {
    this.wake();
    const turns: Promise<void>[] = [];
    let claimed = 0;
    for (const member of members) {
      if (member.isIdle) member.attempt(this);
      if (member.turn === undefined) continue;
      claimed += member.count;
      if (turns.push(member.turn) === ROUND_ATTEMPTS_MAX || claimed >= supply) break;
    }
    return Promise.all(turns);
  }

  /** Passes the barriers that follow no active member, and those among the first `arrivals`. */
  #passBarriers(arrivals = 0): void {
    const barriers = this.#barriers;
    if (barriers === undefined) return;
    const last = Math.max(arrivals, this.#firstActiveArrival());
    while (barriers.length > 0 && barriers[0]!.arrival <= last) barriers.shift()!.pass();
    if (barriers.length === 0) this.#barriers = undefined;
  }

  /** A member that the line passes over holds up no barrier either. */
  #firstActiveArrival(): number {
    for (const [{ isIdle, turn }, arrival] of this.#members) if (isIdle || turn !== undefined) return arrival;
    return Number.POSITIVE_INFINITY;
  }

  #hasIdleMember(): boolean {
    for (const { isIdle } of this.#members.keys()) if (isIdle) return true;
    return false;
  }

  /** The consumers of a backlog come back at once, so its line stays until the next tick. */
  #closeIfUnused(): void {
    const hasBacklog = this.supply > 0 && Number.isFinite(this.supply);
    if (this.#members.size === 0 && !this.#isServing && !hasBacklog) this.#key.onUnused();
  }
}
