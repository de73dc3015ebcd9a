/**
 * Finds the excused members that a recovery from a lost log tail need not wait for (`src/docs/outages.md`). `test/model/reboot.ts`
 * checks the rules.
 *
 * A member can be skipped in a part if it was in no quorum together with an acceptance that this replica has lost. That takes two facts:
 *
 * 1. **The lost tail began after the excusal.** Once a mark has taken effect here, the replica fsyncs its *intact epoch*: it had
 *    lost nothing then, and all that it accepted under older epochs is on its disk. The fsync of the configuration does not prove
 *    that, because the old epoch stays in effect until that write has ended.
 * 2. **The member has not voted since.** A return sets no fence, so it may have formed a quorum with this replica under a configuration
 *    that neither this replica nor a reporting peer has seen. The replica therefore proposes a configuration that changes nothing but
 *    the epoch, and reads the marks from that.
 */
import { assert } from '../../base/errors.ts';
import type { Agreement } from '../../membership/agreement.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { type ClusterConfig, majority } from '../../membership/config/cluster-config.ts';
import { acceptorsOf } from '../../membership/config/config-acceptors.ts';
import type { CommitWriter } from '../../storage/commit/group-committer.ts';
import { INTACT_KEY } from '../../storage/keyspace.ts';
import { readMetadata } from '../../storage/read-metadata.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import type { Coordinator } from '../coordinator.ts';
import type { RemotePeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';

/** By member name, the mask of the parts in which it can be skipped. */
export type Skips = ReadonlyMap<string, number>;

export interface SkippableMembersOptions extends Parts<'clock' | 'engine' | 'storage' | 'votes'> {
  readonly committer: CommitWriter;
  readonly state: ClusterState;
  readonly agreement: Pick<Agreement, 'change'>;
  readonly coordinator: Pick<Coordinator, 'placement'>;
  readonly peers: () => Iterable<RemotePeer>;
}

const INTACT = s.map({ clusterId: s.string, epoch: s.count });
/** The pause after a failure. Another write could fail a full disk again, and another proposal could preempt a force-removal. */
const PAUSE_MS = 5000;

export class SkippableMembers {
  readonly #options: SkippableMembersOptions;
  /** 0 for none. */
  #intactEpoch = 0;
  #notBeforeMs = 0;

  constructor(options: SkippableMembersOptions) {
    this.#options = options;
  }

  load(clusterId: string): void {
    const stored = readMetadata(this.#options.engine, INTACT_KEY);
    const intact = stored && s.parse(INTACT, decodeBody(stored));
    this.#intactEpoch = intact?.clusterId === clusterId ? intact.epoch : 0;
  }

  /** Stores the intact epoch once a member has been excused. */
  onTick(nowMs: number): void {
    const { state, coordinator, storage, committer, votes, clock } = this.#options;
    const { epoch, absences } = coordinator.placement;
    if (absences.size === 0 || nowMs < this.#notBeforeMs) return;
    if (storage.isFailed || !votes.isConfirmed || votes.unsynced.count > 0) return;
    const marks = [...absences.values()];
    if (marks.every(({ behindSince }) => Math.max(...behindSince) <= this.#intactEpoch)) return;
    // No recovery can rely on the new epoch before it is on disk, because any loss during this run withdraws it.
    this.#intactEpoch = epoch;
    committer.putDurable(INTACT_KEY, encodeBody({ clusterId: state.config!.clusterId, epoch }), (error) => {
      if (error === undefined) return;
      this.#intactEpoch = 0;
      this.#notBeforeMs = clock.monotonicMs() + PAUSE_MS;
    });
  }

  /**
   * Call it for any loss at run time. The promises in memory may then have ended through records that are gone, so the replica could not
   * tell on which keys it must not vote.
   */
  withdraw(): void {
    this.#intactEpoch = 0;
    this.#options.committer.delete(INTACT_KEY);
  }

  /**
   * Call it only after the requests from before the loss have ended, because one of them could still count the vote of a member that
   * returns later.
   * @returns undefined if no member can be skipped, or if that cannot be proved now. @throws KvError `CONFIG_CHANGING`.
   */
  async prove(): Promise<Skips | undefined> {
    const { state, agreement, clock } = this.#options;
    const config = state.config!;
    if (clock.monotonicMs() < this.#notBeforeMs || this.#skipsIn(config).size === 0) return undefined;
    if (!this.#reachesQuorum(config)) return undefined;
    try {
      const chosen = await agreement.change((base) => ({ ...base }));
      assert(chosen.epoch > config.epoch, 'the marks are read from a configuration chosen after the loss');
      // Requests for reports carry this node's epoch, and only from the chosen one on has a peer fsynced its promises.
      return state.epoch >= chosen.epoch ? this.#skipsIn(chosen) : undefined;
    } catch (error) {
      this.#notBeforeMs = clock.monotonicMs() + PAUSE_MS;
      throw error;
    }
  }

  #skipsIn({ members }: ClusterConfig): Skips {
    const skips = new Map<string, number>();
    for (const { name, absence } of members)
      for (const [part, since] of absence?.behindSince.entries() ?? [])
        if (since !== 0 && since <= this.#intactEpoch) skips.set(name, (skips.get(name) ?? 0) | (1 << part));
    return skips;
  }

  /** A hopeless proposal would hold up the copies. */
  #reachesQuorum(config: ClusterConfig): boolean {
    const { state, peers } = this.#options;
    const live = [...peers()].filter(({ isLive }) => isLive).map(({ name }) => name);
    const acceptors = acceptorsOf(config);
    const reached = acceptors.filter(({ name }) => name === state.identity.name || live.includes(name));
    return reached.length >= majority(acceptors.length);
  }
}
