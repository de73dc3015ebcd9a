/** A coordinator over scripted replicas. */

import { SeededRandom } from '../../src/base/seeded-random.js';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.js';
import { FlushFences } from '../../src/replication/coordinator/flush-fences.js';
import { Coordinator } from '../../src/replication/coordinator.js';
import type { Hints } from '../../src/replication/hints/hints.js';
import type { PageLoader } from '../../src/replication/pages/page-loader.js';
import type { Placement, ReplicaPeer } from '../../src/replication/peer.js';
import type { HeldVersions } from '../../src/replication/replica/held-versions.js';
import type { Replica } from '../../src/replication/replica/replica.js';
import { ReplyTimes } from '../../src/replication/reply-times.js';
import { RoundTrips } from '../../src/replication/round-trips.js';
import { MemoryBudget } from '../../src/scheduling/memory/budget.js';
import { WorkBudget } from '../../src/scheduling/work-budget.js';
import { HybridClock } from '../../src/version/hybrid-clock.js';
import { FrameDecoder } from '../../src/wire/frame-decoder.js';
import { Flusher, Outbox } from '../../src/wire/outbox.js';
import { RecordedLog } from '../storage/fixtures/recorded-log.js';
import { VirtualClock } from '../support/virtual-clock.js';
import { FrameLog, RecordingConnection, type SeenFrame } from '../support/wire.js';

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
