import t from 'tap';
import { healthProblem, parseState, settlingProblem } from '../../bench/servers/node-state.ts';

const STATUS = {
  state: 'serving',
  members: [{ state: 'self' }, { state: 'alive' }, { state: 'faulty' }, 'nonsense'],
  hints: { hints: 7, replayed: 5 },
  memory: { rssBytes: 1000, keys: 9, capacityKeys: 100 },
  storage: { diskBytes: 2000, entries: 11 },
  tombstones: { waiting: 6 },
  antiEntropy: {
    lastRound: { at: 123, peer: 'n2', slotsDiffering: 4 },
    totals: { rounds: 3, keysFetched: 10, keysSent: 20, bytes: 400 },
    slots: { divergent: 1, unbuilt: 2 },
    trees: { bytes: 5000, recordsRead: 60 },
  },
  epoch: 9,
  move: { parts: 16 },
  copied: { slots: 70, bytes: 8000 },
};

t.test('the repair and move counters are read from a status', async (t) => {
  t.strictSame(parseState(STATUS), {
    state: 'serving',
    live: 2,
    hints: 7,
    hintsReplayed: 5,
    rssBytes: 1000,
    diskBytes: 2000,
    entries: 11,
    keys: 9,
    capacityKeys: 100,
    tombstones: 6,
    isUpgrading: false,
    antiEntropy: {
      rounds: 3,
      keysMoved: 30,
      bytes: 400,
      slotsDivergent: 1,
      slotsUnbuilt: 2,
      treeBytes: 5000,
      recordsRead: 60,
      lastRoundAt: 123,
      lastPeer: 'n2',
      lastSlotsDiffering: 4,
    },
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
    antiEntropy: { rounds: 0, lastPeer: '' },
  });
  t.matchStrict(parseState({ antiEntropy: { lastRound: null, totals: 5 } }), {
    antiEntropy: { lastRoundAt: 0 },
  });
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
