/** Rules of atomic operations, one left out at a time. */

import { EarlyExpiry } from '../../../src/features/eviction/cache/early-expiry.ts';
import { FastPath } from '../../../src/replication/atomic/fast-path.ts';
import { COMPUTE, PromiseQuorum, WRITE_BACK } from '../../../src/replication/atomic/promise-quorum.ts';
import { RecoveryQuorum } from '../../../src/replication/recovery/recovery-quorum.ts';
import { KeyPromises } from '../../../src/replication/replica/acceptor/key-promises.ts';
import { PromiseSpan } from '../../../src/replication/replica/acceptor/promise-span.ts';
import { RecentRepairs } from '../../../src/replication/replica/recent-repairs.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { Reply } from '../../../src/replication/reply.ts';
import { COUNTER_LIMIT, isInChain } from '../../../src/version/version.ts';
import type { WorkloadOptions } from '../../support/workload.ts';
import { appendThatOnlyOneHas } from '../scenarios/append-that-only-one-has.ts';
import { appendToAnUncommittedWrite } from '../scenarios/append-to-an-uncommitted-write.ts';
import { evictionRacesAnIncrement } from '../scenarios/eviction-races-an-increment.ts';
import { lostDiskBesideADeadCoordinator } from '../scenarios/lost-disk-beside-a-dead-coordinator.ts';
import { ownerDiesWithAnOutstandingPromise } from '../scenarios/owner-dies-with-an-outstanding-promise.ts';
import { promiseAfterARestart } from '../scenarios/promise-after-a-restart.ts';
import { promiseLostWithADisk } from '../scenarios/promise-lost-with-a-disk.ts';
import { promisesAfterABlackout } from '../scenarios/promises-after-a-blackout.ts';
import { twoPhaseWriteRacesAnAppend } from '../scenarios/two-phase-write-races-an-append.ts';
import { explored, playing, workload } from './finders.ts';
import { type PlantedBug, patch } from './planted-bug.ts';
import * as schedules from './schedules.ts';
import { NOT_LINEARIZABLE } from './violations.ts';

/** One key that every client appends to, over slow links. */
const CROWDED: Partial<WorkloadOptions> = {
  appends: 4,
  keys: 1,
  clients: 8,
  thinkMs: 15,
  delayMs: [0.1, 30],
  durationMs: 2000,
  quietMs: 500,
  faults: [],
};

const nothingBarred: PlantedBug = {
  name: 'a promise blocks no write',
  run: workload(CROWDED),
  violation: NOT_LINEARIZABLE,
  plant: () => patch(KeyPromises.prototype, { blockerOf: () => undefined, rivalOf: () => undefined }),
};

const baseNotSettled: PlantedBug = {
  name: 'an atomic operation uses an uncommitted base',
  run: schedules.appendToAWriteAtOne,
  violation: NOT_LINEARIZABLE,
  plant() {
    const { decide } = PromiseQuorum.prototype;
    return patch(PromiseQuorum.prototype, {
      decide(open) {
        const decision = decide.call(this, open);
        return decision === WRITE_BACK ? COMPUTE : decision;
      },
    });
  },
};

const baseBelowPromise: PlantedBug = {
  name: 'a replica stores a base below an outstanding promise',
  run: schedules.baseBelowAProposal,
  violation: NOT_LINEARIZABLE,
  plant: () => patch(KeyPromises.prototype, { isBelowOutstanding: () => false, rivalOf: () => undefined }),
};

const passedIsAccepted: PlantedBug = {
  name: 'a two-phase write is ordered before an atomic operation that did not see it',
  run: playing(twoPhaseWriteRacesAnAppend),
  violation: /^a read at b: expected new, found old\+$/,
  plant() {
    return patch(Reply.prototype, {
      passed() {
        return this;
      },
    });
  },
};

const spanIgnored: PlantedBug = {
  name: 'a replica counts a write as accepted although its promise skipped it',
  run: playing(twoPhaseWriteRacesAnAppend),
  violation: /^a read at b: expected new, found old\+$/,
  plant: () => patch(PromiseSpan.prototype, { statusOf: () => 'clear' }),
};

const skippedProposalAccepted: PlantedBug = {
  name: 'a replica counts a proposal as accepted although a later promise skipped it',
  run: schedules.proposalSkipped,
  violation: NOT_LINEARIZABLE,
  plant() {
    const { statusOf } = PromiseSpan.prototype;
    return patch(PromiseSpan.prototype, {
      statusOf(time, node) {
        return isInChain(node) ? 'own' : statusOf.call(this, time, node);
      },
    });
  },
};

const countedOnIsDenied: PlantedBug = {
  name: 'a replica denies a version that was used as a base',
  run: playing(appendToAnUncommittedWrite),
  violation: /^a read at c: expected new\+, found new$/,
  plant: () => patch(RecentRepairs.prototype, { wasUsedAsBase: () => false }),
};

const promisesForgotten: PlantedBug = {
  name: 'promises to atomic operations do not outlive a restart',
  run: playing(promiseAfterARestart),
  violation: /^a read at b, back again: expected new, found old\+$/,
  plant: () => patch(KeyPromises.prototype, { async load() {} }),
};

const syncIgnoresPromises: PlantedBug = {
  name: 'a recovering replica ignores the outstanding promises of its peers',
  run: playing(promiseLostWithADisk),
  violation: /what was read is not lost/,
  plant() {
    const { addReport: hear } = RecoveryQuorum.prototype;
    return patch(RecoveryQuorum.prototype, {
      addReport(peer, word) {
        return hear.call(this, peer, word, false);
      },
    });
  },
};

const promiseBarsSync: PlantedBug = {
  name: 'a non-voting replica refuses records below its promise',
  run: playing(promisesAfterABlackout),
  violation: /all nodes vote again/,
  plant() {
    const { apply } = Replica.prototype;
    return patch(Replica.prototype, {
      apply(key, record, repair, client, id) {
        apply.call(this, key, record, repair, client, id, false);
      },
    });
  },
};

const movesIgnorePromises: PlantedBug = {
  name: 'a new owner does not inherit the promises of the previous owners',
  run: explored({ strategy: 'moved with an append open' }),
  violation: NOT_LINEARIZABLE,
  plant: () => patch(KeyPromises.prototype, { inherit: () => {} }),
};

const heldBelowAPromiseCounts: PlantedBug = {
  name: 'the record of a new owner counts although it is below an inherited promise',
  run: playing(ownerDiesWithAnOutstandingPromise),
  violation: /^a read at c, while d is silent: expected new, found old\+$/,
  plant: () => patch(KeyPromises.prototype, { isNonVotingKey: () => false }),
};

const promiseHeardOnce: PlantedBug = {
  name: 'recovery does not ask a replica again after its outstanding promise has ended',
  run: playing(lostDiskBesideADeadCoordinator),
  violation: /^a read at all that are left: expected old, found QUORUM_UNAVAILABLE!$/,
  plant() {
    const { hasReportFrom: hasHeard } = RecoveryQuorum.prototype;
    return patch(RecoveryQuorum.prototype, {
      needsReportFrom(peer) {
        return !hasHeard.call(this, peer);
      },
    });
  },
};

const notAdjacent: PlantedBug = {
  name: 'the fast path leaves a gap after the previous version',
  run: schedules.writeBetweenAppends,
  violation: NOT_LINEARIZABLE,
  plant() {
    return patch(FastPath.prototype, {
      after: ({ version: { time, node } }) => ({ time: time + 20 * COUNTER_LIMIT, node: node + 2 }),
    });
  },
};

const baseExpiresEarly: PlantedBug = {
  name: 'an eviction expires a base of the fast path',
  run: playing(evictionRacesAnIncrement),
  violation: /^an increment after the eviction: expected 1, found 6$/,
  plant: () => patch(EarlyExpiry.prototype, { allows: () => true }),
};

const expiredIsFollowed: PlantedBug = {
  name: 'the fast path builds on a record that may have expired',
  run: schedules.expiredBetweenAppends,
  violation: NOT_LINEARIZABLE,
  plant: () => patch(FastPath.prototype, { allows: ({ value }) => value !== undefined }),
};

const followedTwice: PlantedBug = {
  name: 'a version is reused although its outcome is unknown',
  run: playing(appendThatOnlyOneHas),
  violation: /^the fourth append, to: expected 123, found 12$/,
  plant: () => patch(FastPath.prototype, { consume: () => undefined }),
};

export const ATOMIC_BUGS: readonly PlantedBug[] = [
  nothingBarred,
  baseNotSettled,
  baseBelowPromise,
  passedIsAccepted,
  spanIgnored,
  skippedProposalAccepted,
  countedOnIsDenied,
  promisesForgotten,
  syncIgnoresPromises,
  promiseBarsSync,
  movesIgnorePromises,
  heldBelowAPromiseCounts,
  promiseHeardOnce,
  notAdjacent,
  expiredIsFollowed,
  baseExpiresEarly,
  followedTwice,
];
