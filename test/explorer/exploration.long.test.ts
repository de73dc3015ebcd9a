/** What the explorer itself must be able to do: repeat itself, and make a schedule short that shows a bug. */
import t from 'tap';
import { ORDER_BUGS } from '../simulation/planted/order-bugs.ts';
import { explore, type GivenPlan, ORDER_ONLY, planOf, replay } from './exploration.ts';
import { failureText } from './report.ts';
import { World } from './world.ts';

/** The bug that is told is found by fewer, of such as are soon made short. */
const SEEDS_MAX = 200;
const SHORT: GivenPlan = {
  strategy: 'chance',
  steps: 40,
  isChanging: false,
  clients: 6,
  weights: ORDER_ONLY,
};

t.test('a seed repeats its schedule, and a replay has the same result', async (t) => {
  const plan = planOf(7);
  const first = await explore(plan);
  t.ok(first.schedule.length >= 50);
  t.strictSame(await explore(plan), first);
  t.strictSame(await replay(plan, first.schedule), first.problems);
});

t.test('a failing schedule is shrunk and printed step by step', async (t) => {
  const bug = ORDER_BUGS.find(({ name }) => name.startsWith('STALE is answered before'))!;
  t.teardown(bug.plant());
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const plan = planOf(seed, SHORT);
    const { schedule, problems } = await explore(plan);
    if (problems.length === 0) continue;
    const text = await failureText(plan, schedule);
    t.matchStrict(text, /client \d at [a-e]: (set|brief|append) k\d+ \+?v\d+/);
    t.matchStrict(text, /a majority is without it/);
    t.ok(Number(/(\d+) of \d+ steps/.exec(text)![1]) < 25, text);
    return;
  }
  t.fail(`not found by ${SEEDS_MAX} seeds`);
});

t.test('a formed cluster has all its links', async (t) => {
  const { world } = planOf(1, { nodes: 5 });
  t.ok((await World.formed(world)).isWell);
});

t.test('the explorer does not destroy the last copy of an acknowledged atomic operation', async (t) => {
  const steps = ['request 2 c k0 append +v28;', 'crash a stored', 'pass 600', 'disk b', 'disk c'];
  t.strictSame(await replay(planOf(210509174, { strategy: 'forgotten write-backs' }), steps), []);
});

t.test('a write is not resent when the one replica that accepted it becomes the only owner', async (t) => {
  const steps = [
    'request 4 c k1 set v7',
    'change a replicas 1',
    'until alone:b:k1',
    'request 6 b k1 get',
    'message a b',
    'request 5 b k1 delete 1',
    'message b c &',
    'request 4 c k1 set v12',
    'message b c',
    'log b',
    'request 3 b k1 set v16',
    'onward',
    'request 3 b k1 get',
  ];
  t.strictSame(await replay(planOf(653799463, { strategy: 'sent again, then moved' }), steps), []);
});

t.test(
  'a crashed node whose join is agreed at the very end is restarted before the last reads',
  async (t) => {
    const plan = planOf(1, {
      nodes: 3,
      keys: ['k1'],
      isChanging: true,
      isAtomic: true,
      isSettled: true,
      skewMs: 0,
      strategy: 'chance',
    });
    const steps = [
      'pass 600',
      'call x k1 append v1',
      'hold a b',
      'hold a c',
      'join z',
      'pass 100',
      'crash z stored',
    ];
    t.strictSame(await replay(plan, steps), []);
  },
);
