/** Planted bugs in the rules that keep a stored tree complete, and that free all other pages (`src/docs/collections.md`). */
import { copyBytes } from '../../../src/base/bytes.ts';
import { TreeCompletion } from '../../../src/replication/pages/completion.ts';
import { TreeRepair } from '../../../src/replication/pages/tree-repair.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import { KeySweep } from '../../../src/storage/pages/key-sweep.ts';
import { PageListing } from '../../../src/storage/pages/page-listing.ts';
import { PageStore } from '../../../src/storage/pages/page-store.ts';
import { PageSweeper } from '../../../src/storage/pages/page-sweeper.ts';
import { CORRUPT, MISSING, RecordStore } from '../../../src/storage/records/record-store.ts';
import { isProvisional } from '../../../src/version/record.ts';
import { RecordRef } from '../../../src/version/record-ref.ts';
import { explore } from '../../explorer/exploration.ts';
import { pagePlanOf } from '../../explorer/page-plan.ts';
import { ONE_PLOT } from './explored-transaction-bugs.ts';
import { type Finder, finder, simulated } from './finders.ts';
import * as scripts from './page-scripts.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';

const NEVER_STORED = / holds a root of \S+ with a page that it never had/;
const SWEPT_TOO_EARLY = / holds a root of \S+ with a page that it no longer has/;

const { has } = PageStore.prototype;
const { newestRoot } = PageSweeper.prototype;

function inPlot(strategy: string): Finder {
  const problems = async (seed: number) =>
    (await explore(pagePlanOf(seed, { ...ONE_PLOT, strategy }))).problems;
  return finder('explorer', problems, `pages: ${strategy}`);
}

function trustEveryRoot(): () => void {
  return patch(TreeCompletion.prototype, { admits: () => true });
}

function storeAfterFetch(): () => void {
  const { apply } = Replica.prototype;
  let applyAgain = (): void => {};
  return undoAll(
    patch(Replica.prototype, {
      apply(key, record, ...rest) {
        const [ownKey, bytes] = [
          key.copy(),
          copyBytes(record.bytes.subarray(record.start, record.start + record.length)),
        ];
        applyAgain = () => apply.call(this, ownKey, new RecordRef().setWhole(bytes), ...rest);
        apply.call(this, key, record, ...rest);
      },
    }),
    patch(TreeCompletion.prototype, {
      onRefused(key, root, from) {
        const store = applyAgain;
        void this.complete(key, root, from).then((release) => {
          if (release === undefined) return;
          store();
          release();
        });
      },
    }),
  );
}

function markOnlyTheCut(): () => void {
  const { step } = KeySweep.prototype;
  return patch(KeySweep.prototype, {
    step() {
      const restore = patch(PageSweeper.prototype, { newestRoot: () => undefined });
      const progress = step.call(this);
      restore();
      return progress;
    },
  });
}

function ignoreIntents(): () => void {
  const { find } = RecordStore.prototype;
  let isIntent = false;
  return undoAll(
    patch(RecordStore.prototype, {
      find(...args) {
        const state = find.apply(this, args);
        isIntent = state !== MISSING && state !== CORRUPT && isProvisional(this.bytes, this.start);
        return state;
      },
    }),
    patch(PageSweeper.prototype, {
      newestRoot(ledger) {
        const root = newestRoot.call(this, ledger);
        return isIntent ? undefined : root;
      },
    }),
  );
}

export const PAGE_BUGS: readonly PlantedBug[] = [
  {
    name: 'pages: a replica stores a root before its pages',
    run: simulated({
      pages: true,
      nodes: 3,
      replicas: 3,
      faults: ['crash'],
      faultEveryMs: 1000,
      virtualSeconds: 8,
    }),
    violation: NEVER_STORED,
    plant: trustEveryRoot,
  },
  {
    name: 'pages: a lagging replica stores a root before its pages',
    run: inPlot('lagging replica'),
    violation: NEVER_STORED,
    plant: trustEveryRoot,
  },
  {
    name: 'pages: a page that is only cached counts as stored',
    run: inPlot('dead delete'),
    violation: / holds a root of /,
    plant: () =>
      patch(PageStore.prototype, {
        has(key, name) {
          return has.call(this, key, name) || this.stored.findInMemory(key, name) instanceof Uint8Array;
        },
      }),
  },
  {
    name: 'pages: a fetch stores the refused record',
    run: scripts.refusedEverywhere,
    violation: /^a push that failed definitely has taken effect/,
    plant: storeAfterFetch,
  },
  {
    name: 'pages: a sweep ignores a root that was stored after its cut',
    run: inPlot('dead delete'),
    violation: SWEPT_TOO_EARLY,
    plant: markOnlyTheCut,
  },
  {
    name: 'pages: the view of a backup does not keep its trees',
    run: scripts.deletedDuringBackup,
    violation: /^the backup failed: .* cannot read a part/,
    plant: () => patch(PageStore.prototype, { pinSnapshot: () => ({ bytes: 0, release() {} }) }),
  },
  {
    name: 'pages: a sweep frees the tree of a corrupt record',
    run: scripts.sweptWhileCorrupt,
    violation: SWEPT_TOO_EARLY,
    plant: () =>
      patch(PageSweeper.prototype, {
        newestRoot(ledger) {
          const root = newestRoot.call(this, ledger);
          return root === 'unreadable' ? undefined : root;
        },
      }),
  },
  {
    name: 'pages: nothing is swept after a crash',
    run: scripts.crashedBeforeSweep,
    violation: /^b leaks pages/,
    plant: () => patch(PageListing.prototype, { onTick() {} }),
  },
  {
    name: 'pages: a replica votes after a loss without verifying its trees',
    run: scripts.pageLostWithPower,
    violation: /^b lacks pages/,
    plant: () => patch(TreeRepair.prototype, { verify: async () => true }),
  },
  {
    name: 'pages: an intent does not keep the previous tree',
    run: scripts.sweptWhileLocked,
    violation: SWEPT_TOO_EARLY,
    plant: ignoreIntents,
  },
];
