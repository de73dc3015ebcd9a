/** A coordinator over scripted replicas. */

import { SeededRandom } from '../../src/base/seeded-random.ts';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.ts';
import { FlushFences } from '../../src/replication/coordinator/flush-fences.ts';
import { Coordinator } from '../../src/replication/coordinator.ts';
import type { GroupHolder } from '../../src/replication/groups/holder.ts';
import type { Hints } from '../../src/replication/hints/hints.ts';
import type { PageLoader } from '../../src/replication/pages/page-loader.ts';
import type { Placement, ReplicaPeer } from '../../src/replication/peer.ts';
import type { HeldVersions } from '../../src/replication/replica/held-versions.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import { ReplyTimes } from '../../src/replication/reply-times.ts';
import { RoundTrips } from '../../src/replication/round-trips.ts';
import { MemoryBudget } from '../../src/scheduling/memory/budget.ts';
import { WorkBudget } from '../../src/scheduling/work-budget.ts';
import { HybridClock } from '../../src/version/hybrid-clock.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import { Flusher, Outbox } from '../../src/wire/outbox.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { FrameLog, RecordingConnection, type SeenFrame } from '../support/wire.ts';

export type Peer = { -readonly [Field in keyof ReplicaPeer]: ReplicaPeer[Field] };

export interface CoordinatorRig {
  readonly clock: VirtualClock;
  readonly coordinator: Coordinator;
  /** The replicas of every key. */
  readonly peers: readonly Peer[];
  readonly placement: Placement;
  /** The coordinator's own replica: it caches nothing, and a test gives it any other methods that it needs. */
  readonly replica: Partial<Replica>;
  /** What the replicas have been sent since the last call. */
  sent(): readonly SeenFrame[];
}

/** @param isCatchingUp new owners may still be non-voting. */
export function coordinating(replicas: number, isCatchingUp = false): CoordinatorRig {
  const clock = new VirtualClock();
  const connection = new RecordingConnection();
  const flusher = new Flusher(clock);
  const outbox = new Outbox(connection, flusher);
  const peer = (name: string): Peer => ({
    ...{
      name,
      address: name,
      isSelf: false,
      isLive: true,
      isSuspect: false,
      outbox,
    },
    ...{ isConnecting: false, latencyMs: 1, unsureUntilMs: 0, replyTimes: new ReplyTimes(clock) },
    roundTripMs: 0,
  });
  const peers = Array.from({ length: replicas }, (_, i) => peer(`n${i + 1}`));
  const placement: Placement = {
    ...{ epoch: 1, readQuorum: 0, writeQuorum: 0 },
    ...{
      owners: () => peers,
      since: () => 1,
      incomingOwners: () => [],
      absences: new Map(),
      isLoading: false,
      loadEpoch: 0,
      lossAccepted: new Set(),
    },
    featureLevel: FEATURE_LEVEL_MAX,
    previousOwners: () => (isCatchingUp ? peers : undefined),
  };
  const acceptor: Partial<Replica['acceptor']> = { cached: () => undefined };
  const replica: Partial<Replica> = { acceptor: acceptor as Replica['acceptor'] };
  const coordinator = new Coordinator({
    flushFences: new FlushFences(clock, 0),
    roundTrips: new RoundTrips(),
    work: new WorkBudget(clock),
    clock,
    random: new SeededRandom(1),
    hybridClock: new HybridClock({
      clock,
      agreedMs: () => clock.wallMs(),
      storedBound: 0,
      persist: (_, done) => done(undefined),
    }),
    replica: replica as Replica,
    heldVersions: {} as HeldVersions,
    groupHolder: {} as GroupHolder,
    flusher,
    pages: {} as PageLoader,
    hints: { keep() {} } as unknown as Hints,
    memory: new MemoryBudget(clock, new RecordedLog()),
    self: peer('self'),
    versionNode: 2,
    placement,
  });
  const seen = new FrameLog();
  const decoder = new FrameDecoder(seen);
  let written = 0;
  return {
    ...{ clock, coordinator, peers, placement, replica },
    sent() {
      clock.runDeferred();
      for (; written < connection.copies.length; written++) decoder.push(connection.copies[written]!);
      return seen.frames.splice(0);
    },
  };
}
