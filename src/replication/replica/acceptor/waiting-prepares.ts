/**
 * Prepare requests that wait for a lower ballot's outstanding promise to end, lowest ballot first. Without the wait, a proposer that
 * starts each batch as the last one ends would starve all others.
 *
 * Only higher ballots wait for lower ones, so waits form no cycle (wait-die: Rosenkrantz, Stearns and Lewis 1978). To the protocol,
 * a wait is the same as a delayed message.
 */
import type { Clock, Timer } from '../../../ports/clock.ts';
import { type KeyRef, keyNumber } from '../../../ring/key-ref.ts';
import { compareVersions, type Version } from '../../../version/version.ts';
import type { RoundTrips } from '../../round-trips.ts';
import type { ReplicaClient } from '../replica-client.ts';

/** Shorter than the silence after which a proposer considers this replica stalled. */
const WAIT_MS_MAX = 100;
const WAIT_ROUND_TRIPS = 2;
const PER_KEY_MAX = 8;
const KEYS_MAX = 10_000;

export interface Prepare {
  /** Owns its bytes. */
  readonly key: KeyRef;
  readonly ballot: Version;
  /** The version that the request has named; time 0 for none. */
  readonly have: Version;
  /** The ballot that it waits for. */
  readonly rival: Version;
  /** The epoch since which the slot had its owners when the request arrived. */
  readonly since: number;
  readonly client: ReplicaClient;
  readonly id: number;
}

interface Waiting {
  readonly prepare: Prepare;
  readonly timer: Timer;
}

export class WaitingPrepares {
  readonly #clock: Clock;
  readonly #roundTrips: RoundTrips;
  readonly #onTimeout: (prepare: Prepare) => void;
  /** By 53 bits of the key's hash. No list is empty. */
  readonly #byKey = new Map<number, Waiting[]>();

  constructor(clock: Clock, roundTrips: RoundTrips, onTimeout: (prepare: Prepare) => void) {
    this.#clock = clock;
    this.#roundTrips = roundTrips;
    this.#onTimeout = onTimeout;
  }

  /** @returns false if there is no room. */
  add(prepare: Prepare): boolean {
    const { key, ballot } = prepare;
    const list = this.#byKey.get(idOf(key)) ?? [];
    if (list.length === PER_KEY_MAX || this.#byKey.size === KEYS_MAX) return false;
    const timer = this.#clock.setTimer(this.#roundTrips.waitMs(WAIT_MS_MAX, WAIT_ROUND_TRIPS), () => {
      this.#take(key, (each) => each === prepare);
      this.#onTimeout(prepare);
    });
    const at = list.findIndex((each) => compare(each.prepare.ballot, ballot) > 0);
    list.splice(at < 0 ? list.length : at, 0, { prepare, timer });
    this.#byKey.set(idOf(key), list);
    return true;
  }

  /** Removes the request with the lowest ballot among those that need not wait any more. */
  takeNext(key: KeyRef, mustWait: (prepare: Prepare) => boolean): Prepare | undefined {
    return this.#byKey.size === 0 ? undefined : this.#take(key, (prepare) => !mustWait(prepare));
  }

  /** The proposer has released this ballot, and expects no reply. */
  cancel(key: KeyRef, ballot: Version): void {
    if (this.#byKey.size > 0) this.#take(key, (prepare) => compare(prepare.ballot, ballot) === 0);
  }

  #take(key: KeyRef, isWanted: (prepare: Prepare) => boolean): Prepare | undefined {
    const list = this.#byKey.get(idOf(key));
    const at = list?.findIndex(({ prepare }) => isWanted(prepare)) ?? -1;
    if (list === undefined || at < 0) return undefined;
    const { prepare, timer } = list.splice(at, 1)[0]!;
    if (list.length === 0) this.#byKey.delete(idOf(key));
    this.#clock.clearTimer(timer);
    return prepare;
  }
}

function idOf({ hashHi, hashLo }: KeyRef): number {
  return keyNumber(hashHi, hashLo);
}

function compare(a: Version, b: Version): number {
  return compareVersions(a.time, a.node, b.time, b.node);
}
