/** One bug for each check that the mix `features` adds, and for the audit's rules on groups, cuts and transactions. */
import { Pipeline } from '../../../src/client/transport/pipeline.ts';
import { Subscriptions } from '../../../src/features/notify/changes/subscriptions.ts';
import { Broadcasts } from '../../../src/features/notify/tracking/broadcasts.ts';
import { AdmissionControl } from '../../../src/replication/coordinator/admission/admission-control.ts';
import { HeldGroup } from '../../../src/replication/groups/held-group.ts';
import { GroupHolder } from '../../../src/replication/groups/holder.ts';
import { Staging } from '../../../src/replication/groups/staging.ts';
import { KeyPromises } from '../../../src/replication/replica/acceptor/key-promises.ts';
import { Holds } from '../../../src/replication/replica/holds.ts';
import { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { ListedRange } from '../../../src/transactions/listings/listed-range.ts';
import { RangePasses } from '../../../src/transactions/listings/range-passes.ts';
import { Locks } from '../../../src/transactions/sharing/locks.ts';
import type { GivenOptions } from '../options.ts';
import { type Finder, simulated } from './finders.ts';
import { type PlantedBug, patch, withPatch } from './planted-bug.ts';

/** A run like those of the mix, with only the workload that the bug needs. */
function brief(given: GivenOptions): Finder {
  return simulated({
    nodes: 3,
    replicas: 3,
    weights: [1, 1, 1],
    clients: 1,
    thinkMs: 100,
    delayMs: [0.1, 3],
    largeKeys: 0,
    changeEveryMs: 0,
    repairEveryMs: 0,
    requestsMax: 100_000,
    virtualSeconds: 5,
    faults: [],
    mishaps: true,
    ...given,
  });
}

const CROWDS = brief({ shortWorkloads: ['crowds'], backupEveryMs: 250 });

export const FEATURE_BUGS: readonly PlantedBug[] = [
  {
    name: 'features: a group may write a key with an outstanding promise',
    run: CROWDS,
    violation: /^audit: grant/,
    plant: () =>
      withPatch(Staging.prototype, 'answer', () =>
        patch(KeyPromises.prototype, { isOutstanding: () => false }),
      ),
  },
  {
    name: 'features: a batched read ignores a hold',
    run: CROWDS,
    violation: /^audit: hold: . answers a batched read/,
    plant: () => patch(Holds.prototype, { isExclusive: () => false }),
  },
  {
    name: 'features: the readers of many keys do not wait for groups',
    run: CROWDS,
    violation: /^audit: hold: . answers [A-Z_]+ before/,
    plant: () => patch(Holds.prototype, { whenSettled: () => undefined }),
  },
  {
    name: 'features: a replica answers an inquiry without fencing the group',
    run: brief({ shortWorkloads: ['crowds'], virtualSeconds: 12 }),
    violation: /^audit: inquiry/,
    plant: () => patch(GroupHolder.prototype, { onInquire: () => ({ fenced: true }) }),
  },
  {
    name: 'features: a replica confirms a group before its records are in the log',
    run: brief({ shortWorkloads: ['crowds'], auditsSteps: true, virtualSeconds: 2 }),
    violation: /^audit: logged: .* GROUP_COMMIT/,
    plant() {
      const { commit } = HeldGroup.prototype;
      return patch(HeldGroup.prototype, {
        commit(outcome) {
          commit.call(this, outcome);
          this.onCommit(0, 0, true);
          this.onCommit(0, 0, true);
        },
      });
    },
  },
  {
    name: 'features: a replica goes on committing during a cut',
    run: CROWDS,
    violation: /^audit: cut/,
    plant: () => patch(GroupCommitter.prototype, { hold: GroupCommitter.prototype.whenCommitted }),
  },
  {
    name: 'features: a lane is reused although a release has failed',
    run: brief({ transactions: true }),
    violation: /^audit: transaction: . gives up a committed record/,
    plant() {
      const { release } = Locks.prototype;
      return patch(Locks.prototype, {
        async release(writes) {
          await release.call(this, writes);
          return true;
        },
      });
    },
  },
  {
    name: 'features: the library repeats its calls in the reverse order',
    run: brief({ shortWorkloads: ['calls'] }),
    violation: /^calls/,
    plant() {
      const { nextRound } = Pipeline.prototype;
      return patch(Pipeline.prototype, {
        nextRound() {
          return nextRound.call(this).toReversed();
        },
      });
    },
  },
  {
    name: 'features: a transaction does not list its ranges again',
    run: brief({ shortWorkloads: ['ranges'] }),
    violation: /^ranges/,
    plant: () => patch(RangePasses.prototype, { second: async () => true }),
  },
  {
    name: 'features: a second pass ignores tombstones',
    run: brief({ shortWorkloads: ['ranges'], auditsSteps: true, mishaps: false, virtualSeconds: 3 }),
    violation: /^audit: range/,
    plant() {
      const { compare } = ListedRange.prototype;
      return patch(ListedRange.prototype, {
        compare(own) {
          const { accepts, isComplete } = compare.call(this, own);
          return {
            accepts: (name, record) =>
              accepts(name, record) || (record !== 'unreadable' && record.type === undefined),
            isComplete,
          };
        },
      });
    },
  },
  {
    name: 'features: a key is not checked when its tracking begins',
    run: brief({
      shortWorkloads: ['caches'],
      nodes: 5,
      weights: [1, 1, 1, 1, 1],
      mishaps: false,
      virtualSeconds: 1,
    }),
    violation: /^caches: .*raced/,
    plant() {
      const { add } = Subscriptions.prototype;
      return patch(Subscriptions.prototype, {
        add(target, listener) {
          if (target.isPrefix) return add.call(this, target, listener);
          let gaps = 0;
          add.call(this, target, { ...listener, onGap: () => gaps++ > 0 && listener.onGap() });
        },
      });
    },
  },
  {
    name: 'features: a gap does not reset the caches of a prefix',
    run: brief({ shortWorkloads: ['caches'], nodes: 5, weights: [1, 1, 1, 1, 1] }),
    violation: /^caches/,
    plant: () => patch(Broadcasts.prototype, { onGap() {} }),
  },
  {
    name: 'features: a node admits requests during a load',
    run: brief({ shortWorkloads: ['loads'] }),
    violation: /^loads/,
    plant() {
      const { problemWith } = AdmissionControl.prototype;
      return patch(AdmissionControl.prototype, {
        problemWith(...args) {
          const problem = problemWith.apply(this, args);
          return problem?.code === 'LOADING' ? undefined : problem;
        },
      });
    },
  },
];
