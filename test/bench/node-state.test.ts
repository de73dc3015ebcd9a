import t from 'tap';
import { healthProblem, parseState, settlingProblem } from '../../bench/servers/node-state.ts';

const STATUS = {
  state: 'serving',
  members: [{ state: 'self' }, { state: 'alive' }, { state: 'faulty' }, 'nonsense'],
  hints: { hints: 7 },
  epoch: 9,
  move: { parts: 16 },
  copied: { slots: 70, bytes: 8000 },
};

t.test('the health and the move counters are read from a status', async (t) => {
  t.strictSame(parseState(STATUS), {
    state: 'serving',
    live: 2,
    hints: 7,
    isUpgrading: false,
    moving: { epoch: 9, isUnfinished: true, slotsCopied: 70, bytesCopied: 8000 },
  });
});

t.test('missing fields count as zero or empty', async (t) => {
  const state = parseState({});
  t.matchStrict(state, {
    state: '',
    live: 0,
    hints: 0,
    moving: { isUnfinished: false },
  });
  t.matchStrict(parseState({ hints: null, copied: 5 }), { hints: 0, moving: { slotsCopied: 0 } });
});

t.test('a cluster is healthy when all nodes serve, see each other and hold no hints', async (t) => {
  const names = ['n1', 'n2'];
  const well = parseState({ ...STATUS, hints: {} });
  const cases: [problem: string | undefined, second: typeof well | undefined][] = [
    [undefined, well],
    ['n2 does not respond', undefined],
    ['n2 is syncing', { ...well, state: 'syncing' }],
    ['n2 reports 1 of 2 members alive', { ...well, live: 1 }],
    ['n2 holds 9 hints', { ...well, hints: 9 }],
  ];
  for (const [problem, second] of cases) t.equal(healthProblem(names, [well, second]), problem);
});

t.test('a cluster has settled when it is healthy and its configuration is final', async (t) => {
  const settled = { ...STATUS, hints: {}, move: null, featureLevel: { current: 6, supported: 6 } };
  const cases: [problem: string | undefined, second: object][] = [
    [undefined, {}],
    [undefined, { move: undefined, featureLevel: undefined }],
    ['n2 is syncing', { state: 'syncing' }],
    ['n2 is rebalancing', { move: { parts: 16 } }],
    ['n2 is below its highest feature level', { featureLevel: { current: 5, supported: 6 } }],
    ['n2 and n1 are at different epochs', { epoch: 8 }],
  ];
  for (const [problem, second] of cases)
    t.equal(settlingProblem(['n1', 'n2'], [settled, { ...settled, ...second }].map(parseState)), problem);
});
