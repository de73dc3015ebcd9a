/** The procedures at which faults are aimed: their roles, how they begin, and the peer RPC that marks each of their steps. */

import { FLUSH_FENCE, FLUSH_HOLD, FLUSH_KEYS } from '../../../src/features/eviction/flush/rpcs.ts';
import { REPLICA_LIST } from '../../../src/features/listing/ranges/by-key/rpc.ts';
import { type ClusterConfig, memberNamed } from '../../../src/membership/config/cluster-config.ts';
import { hasPart } from '../../../src/membership/config/move.ts';
import { CONFIG_ACCEPT } from '../../../src/membership/rpcs.ts';
import { TREE_DIGEST, TREE_KEYS } from '../../../src/replication/anti-entropy/rpcs.ts';
import { BARRIER } from '../../../src/replication/recovery/recovery-reports.ts';
import { COLLECT, COLLECT_EXCLUDE, COLLECT_PROMISE } from '../../../src/replication/tombstones/rpcs.ts';
import type { PeerRpc } from '../../../src/wire/peer-rpc.ts';
import type { Call } from '../peer-calls.ts';
import { FIRST_PART, keyPlans } from './keys.ts';

/** The step is reached when a node is about to send a matching RPC. `before` is reached before the procedure begins. */
export type Step = ((call: Call) => boolean) | 'before';

export interface Procedure {
  /** The nodes, by the names of their roles. */
  readonly roles: Readonly<Record<string, string>>;
  /**
   * How one replica misses the later writes. `away`: c is down until the others have collected without it. `cut off`: c is
   * partitioned, and not yet excused. `stale`: b is up, but gets no repairs until the damage, so only a and c have those writes.
   */
  readonly lag: 'away' | 'cut off' | 'stale';
  /** The event that begins the procedure; none if time does. */
  readonly cause?: 'return' | 'lost disk' | 'lost tail' | 'join' | 'flush';
  readonly steps: Readonly<Record<string, Step>>;
}

function sending<Q, R>(rpc: PeerRpc<Q, R>, matches: (request: NoInfer<Q>) => boolean = () => true) {
  return (call: Call) => call.rpc.type === rpc.type && matches(call.request as Q);
}

const proposing = (matches: (config: ClusterConfig) => boolean) =>
  sending(CONFIG_ACCEPT, ({ config }) => matches(config as ClusterConfig));
const markOf = (config: ClusterConfig) => memberNamed(config, 'c')?.absence;
const isWatched = (slot: number) => keyPlans().some((key) => key.slot === slot);
const hasWatched = ({ slots }: { readonly slots: readonly number[] }) => slots.some(isWatched);

const report = sending(BARRIER, hasWatched);
const comparison = sending(TREE_DIGEST, (request) => request.task !== 'antiEntropy' && hasWatched(request));
const listing = sending(
  TREE_KEYS,
  ({ task, leaves }) => task !== 'antiEntropy' && leaves.some(({ slot }) => isWatched(slot)),
);

const RECOVERY = {
  roles: { holder: 'a', stale: 'b', recovering: 'c' },
  lag: 'stale',
  steps: {
    before: 'before',
    report,
    comparison,
    listing,
    'second-report': (call) => call.to === 'b' && report(call),
  },
} satisfies Procedure;

export const PROCEDURES: Readonly<Record<string, Procedure>> = {
  excusal: {
    roles: { leader: 'a', follower: 'b', member: 'c' },
    lag: 'cut off',
    steps: {
      proposal: proposing((config) => markOf(config) !== undefined),
      promise: sending(COLLECT_PROMISE, hasWatched),
      exclusion: sending(COLLECT_EXCLUDE, hasWatched),
      collection: sending(COLLECT, hasWatched),
    },
  },
  resync: {
    roles: { source: 'a', other: 'b', member: 'c' },
    lag: 'away',
    cause: 'return',
    steps: {
      before: 'before',
      returning: proposing((config) => hasPart(markOf(config)?.returning ?? 0, FIRST_PART)),
      report,
      comparison,
      listing,
      resynced: proposing((config) => markOf(config)?.behindSince[FIRST_PART] === 0),
      clearing: proposing((config) => markOf(config) === undefined),
    },
  },
  recovery: { ...RECOVERY, cause: 'lost disk' },
  reboot: { ...RECOVERY, cause: 'lost tail' },
  move: {
    roles: { holder: 'a', stale: 'b', leaving: 'c', joining: 'd' },
    lag: 'stale',
    cause: 'join',
    steps: {
      copy: comparison,
      listing,
      cutover: proposing(({ move }) => hasPart(move?.moved ?? 0, FIRST_PART)),
      'catch-up': report,
      finalization: proposing(
        ({ move, members }) =>
          move === undefined && members.every(({ weight }) => weight > 0) && members.length > 3,
      ),
    },
  },
  flush: {
    roles: { flusher: 'a', stale: 'b', holder: 'c' },
    lag: 'stale',
    cause: 'flush',
    steps: {
      hold: sending(FLUSH_HOLD),
      fence: sending(FLUSH_FENCE, ({ step }) => step === 'set'),
      listing: sending(REPLICA_LIST),
      deletion: sending(FLUSH_KEYS),
      end: sending(FLUSH_FENCE, ({ step }) => step === 'end'),
    },
  },
};
