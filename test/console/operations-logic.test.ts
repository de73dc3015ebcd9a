/** The logic of the Operations view: when a reviewed plan is stale, and which rates it accepts. */
import t from 'tap';
import { type Change, throttleOf } from '../../cli/console/views/operations/operation.ts';
import { type ChangeApi, commitReviewed, review } from '../../cli/console/views/operations/review.ts';
import type { OverviewCluster } from '../../src/base/overview.ts';

const member = (name: string, more: object = {}) => ({ name, weight: 1, zone: '', ...more });
const joining = member('c', { weight: 0, goal: { weight: 1, zone: '' } });
const BEFORE = { epoch: 7, replicas: 3, live: ['a', 'c'], members: [member('a'), member('b'), joining] };

const REMOVE: Change = { change: 'remove', name: 'b', acceptLoss: true };
const cases: [name: string, change: Change, meanwhile: object, outcome: string][] = [
  ['a removal in an unchanged cluster', REMOVE, {}, 'committed'],
  ['a removal in another epoch', REMOVE, { epoch: 8 }, 'stale'],
  ['a removal after another member has died', REMOVE, { live: ['a'] }, 'stale'],
  ['a decommissioning in another epoch', { change: 'leave', name: 'a' }, { epoch: 8 }, 'stale'],
  ['a pause while the rebalance advances', { change: 'pause' }, { epoch: 9 }, 'committed'],
  ['a resume with a new target', { change: 'resume' }, { epoch: 8, replicasGoal: 1 }, 'stale'],
  [
    'an abort after another member has begun to leave',
    { change: 'abort' },
    { epoch: 8, members: [member('a', { leaving: 'alive' }), member('b'), joining] },
    'stale',
  ],
];

for (const [name, change, meanwhile, outcome] of cases) {
  t.test(`${name} is ${outcome}`, async (t) => {
    let cluster: object = BEFORE;
    const committed: Change[] = [];
    const api: ChangeApi = {
      cluster: async () => cluster as OverviewCluster,
      plan: async () => {
        cluster = { ...BEFORE, ...meanwhile };
        return { replicas: 3, replicasAfter: 3, slots: 0, bytes: 0, members: [] };
      },
      commit: async (each) => committed.push(each),
    };
    t.equal(await commitReviewed(api, await review(api, change)), outcome);
    t.strictSame(committed, outcome === 'stale' ? [] : [change]);
  });
}

t.test('a bad rate is explained, and never removes the limit', async (t) => {
  t.strictSame(throttleOf(' 20MB/s '), { change: 'throttle', bytesPerSecond: 20e6 });
  for (const text of ['', 'fast', '-1', '0', '999', '2TB/s'])
    t.matchStrict(throttleOf(text), /^Enter /, text);
});
