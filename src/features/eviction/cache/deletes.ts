/** Deletes exactly the victims' versions from the cluster: by early expiry if possible, and otherwise atomically (`src/docs/eviction.md`). */

import { requireKvError } from '../../../base/errors.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import { ABSENT, type FoundKey } from '../../../ops/key-view.ts';
import type { AtomicOperation } from '../../../replication/atomic/operation.ts';
import { isBehind, isMoving, type RemotePeer, type ReplicaPeer } from '../../../replication/peer.ts';
import { slotOf } from '../../../ring/slot.ts';
import { MAINTENANCE_TERMS } from '../../../scheduling/request-terms.ts';
import type { ClusterParts } from '../../../service/cluster/parts.ts';
import { isSameVersion } from '../../../version/version.ts';
import { EarlyExpiry, type EarlyExpiryParts, EVICT_KEYS, EVICTED_KEYS_MAX, VERDICT } from './early-expiry.ts';
import type { Victim } from './victims.ts';

/** A failed delete may still take effect. */
export type Outcome = 'evicted' | 'spared' | 'failed';

interface Delete {
  readonly victim: Victim;
  /** The replicas that take part in an early expiry. It is empty if the victim needs an atomic operation. */
  readonly replicas: readonly ReplicaPeer[];
  readonly needed: number;
  /** The replicas' verdicts so far. */
  replaced: number;
  gone: number;
}

type DeleteParts = EarlyExpiryParts & Pick<ClusterParts, 'transactions'>;

export class Deletes {
  readonly earlyExpiry: EarlyExpiry;
  readonly #parts: DeleteParts;
  /**
   * The last round's victims that another node had already evicted. The local replica may have missed those deletes, and would then
   * count the keys as live and evict others in their place. So the next round expires them locally. Doing that at once could take a
   * vote from the other node, which needs a majority to count its eviction.
   */
  #missed: readonly Delete[] = [];

  constructor(parts: DeleteParts) {
    this.#parts = parts;
    this.earlyExpiry = new EarlyExpiry(parts);
  }

  /** @param onOutcome is called once for each victim. */
  async run(
    victims: readonly Victim[],
    onOutcome: (victim: Victim, outcome: Outcome) => void,
  ): Promise<void> {
    const { coordinator, transactions } = this.#parts;
    const { epoch } = coordinator.placement;
    const deletes: Delete[] = [];
    for (const victim of victims) {
      if (transactions.claims.holdsWrite(victim.key, 0)) onOutcome(victim, 'spared');
      else deletes.push(this.#plan(victim));
    }
    await Promise.all([
      this.#expire(epoch, deletes, (_, rank) => rank === 0),
      this.#expire(epoch, this.#missed, ({ isSelf }) => isSelf),
    ]);
    const won = deletes.filter(({ replaced }) => replaced > 0);
    const left = deletes.filter(({ replaced, gone }) => replaced + gone === 0);
    this.#missed = deletes.filter(({ gone }) => gone > 0);
    for (const { victim } of this.#missed) onOutcome(victim, 'spared');
    await Promise.all([
      this.#expire(epoch, won, (_, rank) => rank > 0).then(() => {
        for (const one of won) onOutcome(one.victim, outcomeOf(one));
      }),
      coordinator.withHeadroom(left.length, () =>
        Promise.all(left.map(async ({ victim }) => onOutcome(victim, await this.#deleteAtomically(victim)))),
      ),
    ]);
  }

  /** Compares the expiry as well as the version, because the renewal of a lease keeps the version. */
  isUnchanged({ version, expiryMs }: Victim, found: FoundKey): boolean {
    if (found.value === undefined || found.isProvisional === true) return false;
    return isSameVersion(found.version, version) && found.expiryMs === expiryMs;
  }

  #plan(victim: Victim): Delete {
    const { placement } = this.#parts.coordinator;
    const slot = slotOf(victim.key.hashHi);
    const owners = placement.owners(slot);
    const live = owners.filter((owner) => owner.isLive && !isBehind(placement, owner, slot));
    const needed = majority(owners.length);
    const mayExpire =
      live.length >= needed &&
      !isMoving(placement, slot) &&
      this.earlyExpiry.allows(victim.version.node, victim.expiryMs);
    return { victim, replicas: mayExpire ? live : [], needed, replaced: 0, gone: 0 };
  }

  /** Sends each replica its victims together, and counts the verdicts. */
  async #expire(
    epoch: number,
    deletes: readonly Delete[],
    isAsked: (replica: ReplicaPeer, rank: number) => boolean,
  ): Promise<void> {
    const shares = new Map<ReplicaPeer, Delete[]>();
    for (const one of deletes)
      for (const replica of one.replicas.filter(isAsked)) {
        if (!shares.has(replica)) shares.set(replica, []);
        shares.get(replica)!.push(one);
      }
    const calls: Promise<unknown>[] = [];
    for (const [replica, share] of shares)
      while (share.length > 0)
        calls.push(this.#ask(epoch, replica, share.splice(0, EVICTED_KEYS_MAX)).catch(requireKvError));
    await Promise.all(calls);
  }

  async #ask(epoch: number, replica: ReplicaPeer, batch: readonly Delete[]): Promise<void> {
    const keys = batch.map(
      ({ victim: { key, version } }) => [key.key(), version.time, version.node] as const,
    );
    const { verdicts } = await (replica.isSelf
      ? this.earlyExpiry.onEvict({ epoch, keys })
      : (replica as RemotePeer).call(
          EVICT_KEYS,
          { epoch, keys },
          this.#parts.coordinator.roundTrips.requestTimeoutMs,
        ));
    for (const [index, one] of batch.entries()) {
      if (verdicts[index] === VERDICT.replaced) one.replaced++;
      else if (verdicts[index] === VERDICT.gone) one.gone++;
    }
  }

  #deleteAtomically(victim: Victim): Promise<Outcome> {
    const { coordinator } = this.#parts;
    return new Promise((resolve) => {
      let isDeleted = false;
      const operation: AtomicOperation = {
        terms: MAINTENANCE_TERMS,
        isBackground: true,
        seesIntents: true,
        apply: (found) => {
          isDeleted = this.isUnchanged(victim, found);
          return isDeleted ? ABSENT : undefined;
        },
        onDone: () => resolve(isDeleted ? 'evicted' : 'spared'),
        onError: () => resolve('failed'),
      };
      coordinator.executeAtomic(victim.key, operation, coordinator.roundTrips.requestTimeoutMs);
    });
  }
}

/** A replica replaces a version once, so at most one node counts a majority. */
function outcomeOf({ replaced, gone, needed }: Delete): Outcome {
  if (replaced >= needed) return 'evicted';
  return replaced + gone >= needed ? 'spared' : 'failed';
}
