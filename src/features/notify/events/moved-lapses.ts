/**
 * Completes the reports of a lapse that only some replicas saw before a cutover. A new owner may copy the record that ended the value, and
 * then has nothing to report (`src/docs/expiry.md`).
 */
import { latin1Bytes } from '../../../base/bytes.ts';
import { spend } from '../../../base/work-meter.ts';
import { firstSlotOf, PARTS, partOf } from '../../../membership/config/move.ts';
import type { Coordinator } from '../../../replication/coordinator.ts';
import { expiredVersion } from '../../../replication/replica/lapses.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import { hashedKey } from '../../../ring/key-ref.ts';
import { CORRUPT, MISSING } from '../../../storage/records/record-store.ts';
import { isExpired, recordVersion } from '../../../version/record.ts';
import { isSameVersion } from '../../../version/version.ts';
import { handle, type RpcMembers } from '../../../wire/peer-rpc.ts';
import { CALL_TIMEOUT_MS, CONFIRM_LAPSES, callsOf, type Report } from './rpcs.ts';

const STEPS_PER_REPORT = 400;

export interface MovedLapsesOptions extends Parts<'clock' | 'hasher' | 'promises' | 'store' | 'votes'> {
  readonly name: string;
  readonly coordinator: Coordinator;
  readonly peers: RpcMembers;
}

/** This node learned at the wall time `atMs` that a part's replica sets of the epoch `since` had ended. */
interface Cutover {
  readonly since: number;
  readonly atMs: number;
}

export class MovedLapses {
  readonly handler = handle(CONFIRM_LAPSES, async ({ reports }) => {
    const confirmed: Report[] = [];
    await this.#options.coordinator.work.forEach(reports, (report) => {
      spend(STEPS_PER_REPORT);
      if (this.#confirms(report)) confirmed.push(report);
    });
    this.#send(confirmed);
    return {};
  });
  readonly #options: MovedLapsesOptions;
  readonly #send: (reports: readonly Report[]) => void;
  /** Both by part. */
  readonly #since = new Array<number>(PARTS).fill(0);
  readonly #cutovers = new Map<number, Cutover>();

  constructor(options: MovedLapsesOptions, send: (reports: readonly Report[]) => void) {
    this.#options = options;
    this.#send = send;
  }

  /** After a cutover, asks the other previous owners to confirm this replica's recent reports. */
  onClusterChange(recent: Iterable<Report>): void {
    const { name, clock, coordinator, peers } = this.#options;
    const { placement } = coordinator;
    const moved = new Set<number>();
    for (const [part, since] of this.#since.entries()) {
      this.#since[part] = placement.since(firstSlotOf(part));
      if (this.#since[part] === since) continue;
      this.#cutovers.set(part, { since, atMs: clock.wallMs() });
      moved.add(part);
    }
    if (moved.size === 0) return;
    const othersOf = ({ slot, owners }: Report) =>
      moved.has(partOf(slot)) && placement.previousOwners(slot) !== undefined
        ? owners.filter((owner) => owner !== name)
        : [];
    for (const [owner, reports] of callsOf(recent, othersOf))
      peers.call(owner, CONFIRM_LAPSES, { reports }, CALL_TIMEOUT_MS).catch(() => {});
  }

  /** Whether this replica still has the value, and its deadline passed while any renewal would have come here. */
  #confirms(report: Report): boolean {
    const { clock, hasher, promises, store, votes } = this.#options;
    const key = hashedKey(hasher, latin1Bytes(report.key));
    if (votes.onKey(key.hashHi, key.hashLo) !== 'granted') return false;
    const state = store.findVersion(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
    if (state === MISSING || state === CORRUPT) return false;
    if (!isSameVersion(report, expiredVersion(recordVersion(store.bytes, store.start)))) return false;
    // A proposer that got its promise before the deadline may still renew the value.
    const promise = promises.blockerOf(key, report.time, report.node);
    const ageMs = promise === undefined ? 0 : clock.monotonicMs() - promise.promisedAtMs;
    return isExpired(store.bytes, store.start, Math.min(clock.wallMs() - ageMs, this.#endMsOf(report)));
  }

  /** The wall time at which the report's replica set ended here; 0 if that is unknown. */
  #endMsOf({ slot, since }: Report): number {
    if (this.#since[partOf(slot)] === since) return Infinity;
    const cutover = this.#cutovers.get(partOf(slot));
    return cutover?.since === since ? cutover.atMs : 0;
  }
}
