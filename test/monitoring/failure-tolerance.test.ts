/** The failures that a cluster tolerates, by quorum, member state and move. */
import t from 'tap';
import { returnsNeeded, toleranceOf, type Voter } from '../../src/monitoring/failure-tolerance.ts';

const CUTOVER_EPOCH = 7;
const serving = (fields: object = {}): Voter => ({
  isLive: true,
  status: { state: 'serving', epoch: CUTOVER_EPOCH, nonVoting: new Uint8Array(0), ...fields },
});
const UP = serving();
const DOWN: Voter = { isLive: false, status: undefined };
const SILENT: Voter = { isLive: true, status: undefined };
/** Without a vote on slots 1 and 3, or on slot 0. */
const RECOVERING_ODD = serving({ state: 'syncing', nonVoting: Uint8Array.of(0b1010) });
const RECOVERING_EVEN = serving({ state: 'syncing', nonVoting: Uint8Array.of(0b0001) });
const BEHIND_IN_ONE_PART = { epoch: 9, behindSince: [8, ...new Array<number>(15).fill(0)], returning: 1 };
const plain = (fields: object): Voter => serving({ nonVoting: undefined, ...fields });

interface Case {
  readonly name: string;
  readonly voters: readonly Voter[];
  /** The slots cycle through these replica sets. */
  readonly sets?: readonly (readonly number[])[];
  /** The previous owners of the odd slots. */
  readonly previous?: readonly number[];
  readonly r?: number;
  readonly w?: number;
  readonly expected: readonly [tolerates: number, slotsUnavailable: number];
}

const APART = [
  [0, 1, 2],
  [3, 4, 5],
];
const SHARED = [
  [0, 1, 2],
  [2, 3, 4],
];
const FIVE = [[0, 1, 2, 3, 4]];
const MOVED = {
  sets: [
    [0, 1, 2],
    [0, 1, 3],
  ],
  previous: [0, 1, 2],
};

const CASES: readonly Case[] = [
  { name: 'three replicas', voters: [UP, UP, UP], expected: [1, 0] },
  {
    name: 'a mark that is newer than the status',
    voters: [UP, UP, { ...UP, absence: BEHIND_IN_ONE_PART }],
    expected: [0, 0],
  },
  {
    name: 'a marked member without a status',
    voters: [UP, DOWN, { ...SILENT, absence: BEHIND_IN_ONE_PART }],
    expected: [0, 256],
  },
  { name: 'a full disk', voters: [UP, UP, serving({ disk: { state: 'full' } })], expected: [0, 0] },
  { name: 'full memory', voters: [UP, UP, serving({ memory: { state: 'full' } })], expected: [0, 0] },
  { name: 'one replica', voters: [UP], sets: [[0]], expected: [0, 0] },
  { name: 'two replicas', voters: [UP, UP], sets: [[0, 1]], expected: [0, 0] },
  { name: 'five replicas', voters: [UP, UP, UP, UP, UP], sets: FIVE, expected: [2, 0] },
  { name: 'five replicas, one down', voters: [UP, DOWN, UP, UP, UP], sets: FIVE, expected: [1, 0] },
  { name: 'more members than replicas', voters: [UP, UP, UP, UP, UP, UP], sets: APART, expected: [1, 0] },
  { name: 'one down', voters: [UP, DOWN, UP], expected: [0, 0] },
  { name: 'two down', voters: [UP, DOWN, DOWN], expected: [0, 4096] },
  { name: 'two down that share no slot', voters: [DOWN, UP, UP, UP, DOWN], sets: SHARED, expected: [0, 0] },
  { name: 'two down that share half', voters: [DOWN, UP, DOWN, UP, UP], sets: SHARED, expected: [0, 2048] },
  { name: 'a member without data is down', voters: [UP, UP, UP, DOWN], expected: [1, 0] },
  { name: 'R = W = 1', voters: [UP, UP, UP], r: 1, w: 1, expected: [2, 0] },
  { name: 'R = 1 and a majority W', voters: [UP, UP, UP], r: 1, expected: [1, 0] },
  { name: 'W = N', voters: [UP, UP, UP], r: 1, w: 3, expected: [0, 0] },
  { name: 'R = N, one down', voters: [UP, UP, DOWN], r: 3, w: 1, expected: [0, 4096] },
  { name: 'W above the actual replicas', voters: [UP, UP], sets: [[0, 1]], w: 3, expected: [0, 0] },
  { name: 'failed storage', voters: [UP, UP, serving({ state: 'storage-failed' })], expected: [0, 0] },
  { name: 'a live member without a status', voters: [UP, UP, SILENT], expected: [0, 0] },
  { name: 'two live members without a status', voters: [UP, SILENT, SILENT], expected: [0, 0] },
  { name: 'one recovering', voters: [UP, UP, RECOVERING_ODD], expected: [0, 0] },
  { name: 'one recovering, one down', voters: [UP, DOWN, RECOVERING_ODD], expected: [0, 2] },
  { name: 'two recovering different slots', voters: [UP, RECOVERING_EVEN, RECOVERING_ODD], expected: [0, 0] },
  {
    name: 'a plain status, recovering',
    voters: [UP, DOWN, plain({ state: 'syncing' })],
    expected: [0, 4096],
  },
  { name: 'a new owner has caught up', voters: [UP, UP, UP, UP], ...MOVED, expected: [1, 0] },
  {
    name: 'a new owner is catching up',
    voters: [UP, UP, UP, serving({ nonVoting: Uint8Array.of(2) })],
    ...MOVED,
    expected: [0, 0],
  },
  { name: 'a previous owner is no voter', voters: [DOWN, UP, UP, DOWN], ...MOVED, expected: [0, 2048] },
  {
    name: 'a status from before the cutover',
    voters: [UP, UP, UP, serving({ epoch: 6 })],
    ...MOVED,
    expected: [0, 0],
  },
  { name: 'a new owner without a status', voters: [UP, UP, UP, SILENT], ...MOVED, expected: [0, 0] },
  {
    name: 'a plain status, catching up',
    voters: [DOWN, UP, UP, plain({ move: { slotsNonVoting: 1 } })],
    ...MOVED,
    expected: [0, 2048],
  },
  {
    name: 'a plain status, caught up',
    voters: [UP, UP, UP, plain({ move: { slotsNonVoting: 0 } })],
    ...MOVED,
    expected: [1, 0],
  },
];

t.test('the worst slot decides', async (t) => {
  for (const { name, voters, sets = [[0, 1, 2]], previous, r = 0, w = 0, expected } of CASES) {
    const slots = {
      owners: (slot: number) => sets[slot % sets.length]!,
      previous: (slot: number) => (slot % 2 === 1 ? previous : undefined),
      since: () => CUTOVER_EPOCH,
    };
    const { tolerates, slotsUnavailable } = toleranceOf({ readQuorum: r, writeQuorum: w }, slots, voters);
    t.strictSame([tolerates, slotsUnavailable], expected, name);
  }
});

t.test('any such number of the absent members restores the quorums', async (t) => {
  const everyThree = [0, 1, 2, 3, 4].flatMap((a) => [1, 2].map((gap) => [a, (a + 1) % 5, (a + 1 + gap) % 5]));
  const FAILED = serving({ state: 'storage-failed' });
  const cases: [name: string, Voter[], sets: number[][], members: number[], count: number][] = [
    ['none lacks', [UP, UP, DOWN], [[0, 1, 2]], [], 0],
    ['two of three', [UP, DOWN, FAILED], [[0, 1, 2]], [1, 2], 1],
    ['two of five', [UP, UP, UP, DOWN, DOWN], everyThree, [3, 4], 1],
    ['three of five', [UP, UP, DOWN, DOWN, DOWN], everyThree, [2, 3, 4], 2],
    ['three of five replicas', [UP, UP, DOWN, DOWN, DOWN], FIVE, [2, 3, 4], 1],
    ['one shares no slot with the others', [UP, DOWN, DOWN, UP, UP, DOWN], APART, [1, 2], 1],
    ['two beside a recovery', [DOWN, DOWN, RECOVERING_ODD], [[0, 1, 2]], [0, 1], 2],
    ['only recoveries', [UP, RECOVERING_ODD, RECOVERING_ODD], [[0, 1, 2]], [], 0],
  ];
  for (const [name, voters, sets, members, count] of cases) {
    const slots = {
      owners: (slot: number) => sets[slot % sets.length]!,
      previous: () => undefined,
      since: () => 0,
    };
    const needed = returnsNeeded({ readQuorum: 0, writeQuorum: 0 }, slots, voters);
    t.strictSame([needed.members.sort(), needed.count], [members, count], name);
  }
});
