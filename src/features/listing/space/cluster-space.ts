/** Measures space across the cluster. One replica answers for each slot, so the figures describe one copy of the data, and need no quorum. */

import { definite } from '../../../base/errors.ts';
import { requireMembership } from '../../../membership/availability.ts';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../../ring/slot.ts';
import type { StoreParts } from '../../../service/cluster/parts.ts';
import { callLocally, type PeerRpc } from '../../../wire/peer-rpc.ts';
import type { SpaceReport } from '../../../wire/requests/space.ts';
import { type Answers, askOneReplicaEach } from './one-replica.ts';
import type { ReplicaSpace } from './replica-space.ts';
import { reportOf } from './report.ts';
import { type SpaceQuery, SURVEY_SPACE, VALUE_SIZES } from './rpc.ts';

/** A survey of cold data takes thousands of disk reads. */
const SURVEY_TIMEOUT_MS = 12_000;
const SIZES_TIMEOUT_MS = 500;
/** Each holds the members' replies. */
const REPORTS_MAX = 4;

export type ClusterSpaceParts = StoreParts<'coordinator' | 'peers' | 'self' | 'transactions'>;

export class ClusterSpace {
  readonly #parts: ClusterSpaceParts;
  readonly #local: ReplicaSpace;
  #reports = 0;

  constructor(parts: ClusterSpaceParts, local: ReplicaSpace) {
    this.#parts = parts;
    this.#local = local;
  }

  /** @throws KvError `BUSY`, or `QUORUM_UNAVAILABLE` if no member can answer. */
  async report(query: SpaceQuery, limit: number): Promise<SpaceReport> {
    const { coordinator, transactions } = this.#parts;
    requireMembership(coordinator.placement);
    if (this.#reports === REPORTS_MAX)
      throw definite(
        'BUSY',
        `this node is already preparing ${REPORTS_MAX} space reports; try again in a moment`,
      );
    this.#reports++;
    try {
      // A transaction replies before it has released its keys.
      await transactions.released();
      const answers = await this.#ask(ALL_SLOTS, (member, slots) =>
        this.#call(member, SURVEY_SPACE, { ...query, slots }, SURVEY_TIMEOUT_MS),
      );
      if (answers.missingSlots < SLOT_COUNT)
        return await coordinator.work.run(() => reportOf(query, limit, answers));
      const reasons = [...answers.failures].map(([member, reason]) => `; ${member}: ${reason}`).join('');
      throw definite('QUORUM_UNAVAILABLE', `no up-to-date replica can measure its keys now${reasons}`);
    } finally {
      this.#reports--;
    }
  }

  /** The sizes of the values of stored keys. A size is undefined if the key is absent, or no replica answers. */
  async valueSizes(keys: readonly Uint8Array[]): Promise<(number | undefined)[]> {
    const slots = keys.map((key) => this.#local.slotOfKey(key));
    const sizes = new Map<Uint8Array, number | null | undefined>();
    await this.#ask([...new Set(slots)], async (member, assigned) => {
      const own = new Set(assigned);
      const asked = keys.filter((_, i) => own.has(slots[i]!));
      const reply = await this.#call(member, VALUE_SIZES, { keys: asked }, SIZES_TIMEOUT_MS);
      for (const [i, key] of asked.entries()) sizes.set(key, reply.sizes[i]);
      return reply;
    });
    return keys.map((key) => sizes.get(key) ?? undefined);
  }

  #ask<Reply extends { readonly skipped: readonly Slot[] }>(
    slots: readonly Slot[],
    ask: (member: string, slots: readonly Slot[]) => Promise<Reply>,
  ): Promise<Answers<Reply>> {
    const { peers, coordinator } = this.#parts;
    const absent = new Map<string, string>();
    for (const link of peers.links()) {
      if (!link.isLive) absent.set(link.name, 'it is down or unreachable');
    }
    return askOneReplicaEach(coordinator.placement, slots, absent, ask);
  }

  #call<Q, R>(member: string, rpc: PeerRpc<Q, R>, request: Q, timeoutMs: number): Promise<R> {
    const { self, peers } = this.#parts;
    if (member === self.name) return callLocally(this.#local.handlers, member, rpc, request);
    return peers.call(member, rpc, request, timeoutMs);
  }
}
