/** The logic of the Ring view: colourings, the words for a slot, the cursor, when to reload, and the progress of background work. */
import t from 'tap';
import { activitiesOf } from '../../cli/console/activity/activities.ts';
import { Pace } from '../../cli/console/activity/pace.ts';
import { COLOURINGS, classify, MEMBER_COLOURS, memberPaint } from '../../cli/console/views/ring/colouring.ts';
import { slotAfterKey, slotAt } from '../../cli/console/views/ring/slot-grid.ts';
import { SlotIndex } from '../../cli/console/views/ring/slot-index.ts';
import { slotMapVersion } from '../../cli/console/views/ring/slot-map-version.ts';
import type { Overview, OverviewMember } from '../../src/base/overview.ts';
import { ALL_SLOTS } from '../../src/ring/slot.ts';

/** `a` stores the slots 0 to 9. */
const index = new SlotIndex({
  node: 'a',
  epoch: 1,
  members: ['a', 'b', 'c'],
  owners: ALL_SLOTS.map((slot) => (slot < 10 ? [0, 1] : [1, 2])),
  states: { in_sync: [0, 1, 2, 3], divergent: [4, 5, 6], unbuilt: [7, 8], unsynced: [9] },
  moves: [
    { step: 'copying', gaining: [2], losing: [1], slots: [0, 1] },
    { step: 'queued', gaining: [0], losing: [], slots: [10] },
    { step: 'moved', gaining: [], losing: [0], slots: [11] },
  ],
});

function overviewOf(atMs: number, members: Partial<OverviewMember>[], more: object = {}): Overview {
  const named = members.map((member, i) => ({ name: 'abc'[i], ...member }));
  return {
    node: 'a',
    atMs,
    members: named,
    cluster: { epoch: 1 },
    moves: { moves: null },
    ...more,
  } as unknown as Overview;
}

t.test(
  'each colouring puts every slot in one class, and claims nothing about slots stored elsewhere',
  async (t) => {
    const legends = COLOURINGS.map((colouring) =>
      classify(index, colouring).map(({ label, slots }) => `${label} ${slots.length}`),
    );
    t.strictSame(legends, [
      ['a 10', 'b 4086', 'c 0'],
      ['In sync 4', 'Divergent 3', 'No Merkle tree yet 2', 'Recovering 1', 'Not stored on a 4086'],
      ['Waiting to move 1', 'Copying 2', 'Catching up 0', 'Moved 1', 'Not moving 4092'],
      ['Intact 9', 'Recovering 1', 'Not stored on a 4086'],
    ]);
  },
);

t.test('a slot is described with its replicas, state and movement', async (t) => {
  t.strictSame(
    [0, 4, 10, 11].map((slot) => index.describe(slot)),
    [
      'Slot 0 on a, b. a: In sync. Copying: c replaces b.',
      'Slot 4 on a, b. a: Divergent. Not moving.',
      'Slot 10 on b, c. a: Not stored here. Waiting to move: a is added.',
      'Slot 11 on b, c. a: Not stored here. Moved: a is dropped.',
    ],
  );
  t.strictSame(
    [9, 10, 11].map((slot) => index.involves(slot, 'a')),
    [true, true, false],
  );
});

t.test('the cursor stays on the map', async (t) => {
  const cases: [from: number, key: string, to: number | undefined][] = [
    [0, 'ArrowLeft', 0],
    [63, 'ArrowRight', 64],
    [4095, 'ArrowRight', 4095],
    [5, 'ArrowUp', 5],
    [5, 'ArrowDown', 69],
    [69, 'PageUp', 5],
    [4000, 'PageDown', 4064],
    [69, 'Home', 64],
    [69, 'End', 127],
    [69, 'Tab', undefined],
  ];
  for (const [from, key, to] of cases) t.equal(slotAfterKey(from, key), to, `${key} on ${from}`);
  t.strictSame([slotAt(-0.1, 0), slotAt(0.5, 0.25), slotAt(1, 1)], [0, 16 * 64 + 32, 4095]);
});

t.test('the slot map is reloaded for a new epoch or a local change, and for nothing else', async (t) => {
  const slots = { replicated: 10, inSync: 10, divergent: 0 };
  const diverged = { slots: { ...slots, inSync: 9, divergent: 1 } };
  const differs = (a: Overview, b: Overview) => slotMapVersion(a) !== slotMapVersion(b);
  const calm = overviewOf(0, [{ slots }]);
  t.notOk(differs(calm, overviewOf(60_000, [{ slots }, diverged])));
  t.ok(differs(calm, overviewOf(0, [{ slots }], { cluster: { epoch: 2 } })));
  t.ok(differs(calm, overviewOf(0, [diverged])));
  t.ok(
    differs(calm, overviewOf(0, [{ slots, sync: { slots: 10, slotsLeft: 1, etaMs: null, problem: '' } }])),
  );
  t.ok(
    differs(overviewOf(0, [diverged]), overviewOf(5000, [diverged])),
    'other slots may diverge after a round',
  );
});

t.test('a rebalance is described as by kvcli, and has no time left while it is paused', async (t) => {
  const counts = { parts: 16, partsMoved: 4, slots: 800, slotsLeft: 550, slotsLater: 200, bytesCopied: 0 };
  const moves = {
    ...counts,
    bytesLeft: 10_240,
    bytesPerSecond: 1024,
    etaMs: 10_000,
    waitsFor: 'c to finish copying',
    problems: [],
  };
  const activity = (cluster: object) =>
    activitiesOf(overviewOf(0, [], { cluster, moves: { moves, wishes: ['b is leaving'] } }), new Pace());
  t.matchStrict(activity({ copyRate: 1024 }), [
    {
      done: 0.25,
      detail:
        '4 of 16 parts moved, 750 slots (10.0 KiB) to copy, 1.0 KiB/s, 10 s left; waiting for c to finish copying',
      notes: ['b is leaving', 'Limited to 1.0 KiB/s per receiving member'],
    },
  ]);
  t.matchStrict(activity({ isPaused: true }), [{ hold: 'Paused', detail: /to copy$/ }]);
});

t.test('hints and repairs get a time left from their observed rate', async (t) => {
  const pace = new Pace();
  const at = (atMs: number, members: Partial<OverviewMember>[]) =>
    activitiesOf(overviewOf(atMs, members), pace).map(
      ({ title, done, detail }) => `${title}, ${done}: ${detail}`,
    );
  const holding = (hints: number, draining: boolean) => {
    const holder = { hints: { hints, replayed: 0, targets: [{ target: 'c', hints, draining }] } };
    return [holder, holder, {}];
  };
  t.strictSame(at(0, holding(100, false)), [
    'Hints for c, 0: 200 hints on 2 members, kept until c can take them',
  ]);
  at(50_000, holding(100, false));
  t.strictSame(
    at(60_000, holding(75, true)),
    ['Hints for c, 0.25: 150 hints on 2 members, being delivered, about 30 s left'],
    'the wait does not count',
  );
  const repairing = (done: number) => [{ repair: { peer: 'b', done, comparisons: 100 } }];
  t.strictSame(at(0, repairing(10)), ['Repair of a, 0.1: with b, 10 of 100 comparisons done']);
  t.strictSame(at(10_000, repairing(40)), [
    'Repair of a, 0.4: with b, 40 of 100 comparisons done, about 20 s left',
  ]);
  t.strictSame(at(11_000, [{}]), []);
  t.strictSame(
    at(12_000, repairing(50)),
    ['Repair of a, 0.5: with b, 50 of 100 comparisons done'],
    'a new repair',
  );
  t.strictSame(at(0, [{ sync: { slots: 8, slotsLeft: 2, etaMs: 20_000, problem: '' } }]), [
    'Recovery of a, 0.75: 6 of 8 slots done, about 20 s left',
  ]);
});

t.test('each member has its own colour, and those of a small cluster are far apart', async (t) => {
  const paints = Array.from({ length: 256 }, (_, i) => memberPaint(i));
  t.equal(new Set(paints).size, paints.length);
  const inOklab = paints.map((paint) => {
    const [lightness, chroma, hue] = paint.match(/[\d.]+/g)!.map(Number);
    const angle = (hue! * Math.PI) / 180;
    return [lightness!, chroma! * Math.cos(angle), chroma! * Math.sin(angle)];
  });
  const distance = (a: number[], b: number[]) => Math.hypot(...a.map((value, i) => value - b[i]!));
  const closest = (count: number) =>
    Math.min(...inOklab.slice(0, count).flatMap((a, i) => inOklab.slice(0, i).map((b) => distance(a, b))));
  t.ok(closest(5) > 0.2);
  t.ok(closest(MEMBER_COLOURS) > 0.12);
});
