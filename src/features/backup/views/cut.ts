/**
 * The initiator's side of a cut (`src/docs/backup.md`): it has the members hold their commits and pin views, resumes
 * them, and checks that the confirmed views cover every slot.
 *
 * Only members that replied before the first BACKUP_RESUME was sent can count, because only their holds overlap.
 */

import { definite } from '../../../base/errors.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { crashOnAssertion, messageOrCrash } from '../../../ports/fatal-assertion.ts';
import type { Coordinator } from '../../../replication/coordinator.ts';
import type { Placement, ReplicaPeer } from '../../../replication/peer.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';
import type { RequestOf, RpcMembers } from '../../../wire/peer-rpc.ts';
import {
  ATTEMPT_MS_MAX,
  ATTEMPT_ROUND_TRIPS,
  HOLD_MS_MAX,
  SPARE_WAIT_MS,
  SPARE_WAIT_ROUND_TRIPS,
} from './limits.ts';
import { BACKUP_HOLD, BACKUP_RELEASE, BACKUP_RESUME } from './rpcs.ts';

/** The cluster's members by name, including this node. */
export interface BackupMembers extends RpcMembers {
  /** Why the member cannot take part now; undefined if it can. */
  problemOf(name: string): string | undefined;
}

export interface Cut {
  /** The members whose views count. */
  readonly names: readonly string[];
  readonly takenAtMs: number;
  /** No version in the views has a higher time. */
  readonly versionTime: number;
  /** From sending the first hold to sending the first resume. */
  readonly pauseMs: number;
}

type Waits = Pick<Coordinator, 'roundTrips' | 'stragglers'>;

/** What BACKUP_HOLD says about the backup. */
export type CutRequest = Omit<RequestOf<typeof BACKUP_HOLD>, 'epoch'>;

/** One attempt at a cut. */
export class CutAttempt {
  readonly #id: string;
  readonly #request: CutRequest;
  readonly #placement: Placement;
  readonly #members: BackupMembers;
  readonly #waits: Waits;
  readonly #owners = new Set<ReplicaPeer>();
  readonly #clock: Clock;
  /** The members that still count, each with the slots on which it does not vote. */
  readonly #counted = new Map<string, ReadonlySet<number>>();
  /** Why the others do not count. */
  readonly #problems = new Map<string, string>();

  constructor(request: CutRequest, placement: Placement, members: BackupMembers, clock: Clock, waits: Waits) {
    this.#waits = waits;
    this.#id = request.backup;
    this.#request = request;
    this.#placement = placement;
    this.#members = members;
    this.#clock = clock;
  }

  /** @throws KvError `QUORUM_UNAVAILABLE` if a slot is not covered. No view remains then. */
  async run(): Promise<Cut> {
    const asked = this.#availableOwners();
    const startMs = this.#clock.monotonicMs();
    await this.#hold(asked);
    const [takenAtMs, pauseMs] = [Math.floor(this.#clock.wallMs()), this.#clock.monotonicMs() - startMs];
    this.#release(asked.filter((name) => !this.#counted.has(name)));
    try {
      this.#requireCoverage();
      const versionTime = await this.#resume();
      this.#requireCoverage();
      return { names: [...this.#counted.keys()], takenAtMs, versionTime, pauseMs };
    } catch (error) {
      this.#release([...this.#counted.keys()]);
      throw error;
    }
  }

  /** Fails early if these cannot cover every slot, so that a hopeless attempt pauses no writes. */
  #availableOwners(): string[] {
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      for (const owner of this.#placement.owners(slot)) this.#owners.add(owner);
    for (const { name } of this.#owners) {
      const problem = this.#members.problemOf(name);
      if (problem === undefined) this.#counted.set(name, new Set());
      else this.#problems.set(name, problem);
    }
    this.#requireCoverage();
    const names = [...this.#counted.keys()];
    this.#counted.clear();
    return names;
  }

  #hold(names: readonly string[]): Promise<void> {
    const clock = this.#clock;
    const body = { ...this.#request, epoch: this.#placement.epoch };
    const waiting = new Set(names);
    return new Promise((resolve) => {
      let spareTimer: Timer | undefined;
      const end = (): void => {
        clock.clearTimer(deadline);
        if (spareTimer !== undefined) clock.clearTimer(spareTimer);
        for (const name of waiting) this.#problems.set(name, 'did not reply in time');
        waiting.clear();
        resolve();
      };
      const deadline = clock.setTimer(
        this.#waits.roundTrips.waitMs(ATTEMPT_MS_MAX, ATTEMPT_ROUND_TRIPS),
        end,
      );
      const onReply = (name: string, record: () => void): void => {
        if (!waiting.delete(name)) return;
        record();
        if (waiting.size === 0) end();
        else if (spareTimer === undefined && this.#uncoveredSlot() === undefined)
          spareTimer = clock.setTimer(
            this.#waits.roundTrips.waitMs(SPARE_WAIT_MS, SPARE_WAIT_ROUND_TRIPS),
            end,
          );
      };
      for (const name of names) {
        this.#members.call(name, BACKUP_HOLD, body, HOLD_MS_MAX).then(
          ({ voteless }) => onReply(name, () => this.#counted.set(name, new Set(voteless))),
          (error: unknown) => {
            const problem = messageOrCrash(clock, error);
            onReply(name, () => this.#problems.set(name, problem));
          },
        );
      }
    });
  }

  /** Keeps only the members that confirm their holds in time. Returns the highest version time that one of them reports. */
  async #resume(): Promise<number> {
    const held = [...this.#owners].filter(({ name }) => this.#counted.has(name));
    const confirmed = new Map<string, number>();
    const ask = ({ name }: ReplicaPeer) =>
      this.#members.call(name, BACKUP_RESUME, { backup: this.#id }, 2 * HOLD_MS_MAX).then(
        ({ versionTime }) => confirmed.set(name, versionTime),
        (error: unknown) => this.#problems.set(name, messageOrCrash(this.#clock, error)),
      );
    const isCovered = () => this.#uncoveredSlot((name) => confirmed.has(name)) === undefined;
    await this.#waits.stragglers.askAll(held, ask, isCovered);
    const unconfirmed = [...this.#counted.keys()].filter((name) => !confirmed.has(name));
    for (const name of unconfirmed) this.#counted.delete(name);
    this.#release(unconfirmed);
    return Math.max(0, ...confirmed.values());
  }

  #release(names: readonly string[]): void {
    // A member that misses this ends its hold and its view by itself.
    for (const name of names)
      this.#members
        .call(name, BACKUP_RELEASE, { backup: this.#id }, HOLD_MS_MAX)
        .catch((error) => crashOnAssertion(this.#clock, error));
  }

  #uncoveredSlot(isIncluded = (_name: string) => true): number | undefined {
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owners = this.#placement.owners(slot);
      let votes = 0;
      for (const { name } of owners) if (isIncluded(name) && this.#votesOn(name, slot)) votes++;
      if (votes < majority(owners.length)) return slot;
    }
    return undefined;
  }

  #votesOn(name: string, slot: number): boolean {
    return this.#counted.get(name)?.has(slot) === false;
  }

  #requireCoverage(): void {
    const slot = this.#uncoveredSlot();
    if (slot === undefined) return;
    const owners = this.#placement.owners(slot);
    const reasons = owners
      .filter(({ name }) => !this.#votesOn(name, slot))
      .map(({ name }) => `${name}: ${this.#problems.get(name) ?? 'is still catching up'}`);
    const votes = `slot ${slot} has ${owners.length - reasons.length} of ${owners.length}`;
    const message = `a backup needs a majority of the replicas of every slot; ${votes} (${reasons.join('; ')})`;
    throw definite('QUORUM_UNAVAILABLE', message);
  }
}
