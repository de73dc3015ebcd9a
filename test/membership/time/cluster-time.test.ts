/** The cluster time in every situation of up to five members with a majority of right clocks, and in some beyond. */
import t from 'tap';
import {
  type ClockEvidence,
  type ClockReading,
  clusterTime,
} from '../../../src/membership/time/cluster-time.ts';
import { PeerClock } from '../../../src/membership/time/peer-clock.ts';

const HOUR_MS = 3_600_000;
/** The true time is 0. */
const ERRORS_MS = [0, 190, -390, 5000, HOUR_MS, -HOUR_MS];
/** A TTL collects the errors of two nodes. */
const ERROR_MS_MAX = 400;

function exact(ms: number, verdict?: ClockReading['verdict']): ClockReading {
  return { lowMs: ms, highMs: ms, verdict };
}

function* combinations<T>(choices: readonly T[], length: number): Generator<T[]> {
  if (length === 0) yield [];
  else for (const rest of combinations(choices, length - 1)) for (const one of choices) yield [...rest, one];
}

/** Each peer is unheard, measured, or measured with its verdict. */
function* situations(members: number): Generator<ClockEvidence> {
  for (const [ownMs, ...others] of combinations(ERRORS_MS, members)) {
    if ([ownMs, ...others].filter((ms) => ms !== 0).length * 2 >= members) continue;
    for (const states of combinations(['unheard', 'heard', 'knows'], members - 1)) {
      const peers = others.flatMap((ms, i) => {
        const verdict = Math.abs(ms) <= 200 ? 'right' : 'wrong';
        return states[i] === 'unheard' ? [] : exact(ms, states[i] === 'knows' ? verdict : undefined);
      });
      for (const carriedMs of [undefined, 0]) yield { members, ownMs: ownMs!, peers, carriedMs };
    }
  }
}

function violations(judge: typeof clusterTime): string[] {
  return [1, 2, 3, 4, 5].flatMap((members) =>
    [...situations(members)].flatMap((evidence) => {
      const { basis, earliestMs, latestMs } = judge(evidence);
      const heard = evidence.peers.length + 1;
      const mustAgree = evidence.carriedMs !== undefined || heard === members;
      const isWrong = basis !== 'unknown' && (earliestMs > ERROR_MS_MAX || latestMs < -ERROR_MS_MAX);
      const isVague = mustAgree ? basis !== 'agreed' : basis === 'unknown' && heard * 2 > members;
      return isWrong || isVague ? JSON.stringify(evidence) : [];
    }),
  );
}

t.test('the cluster time is right, and is known whenever it can be', async (t) => {
  t.strictSame(violations(clusterTime).slice(0, 3), []);
  const believing = (evidence: ClockEvidence) =>
    clusterTime({ ...evidence, members: evidence.peers.length + 1 });
  t.not(violations(believing).length, 0, 'the check notices a majority among the heard members only');
});

const slow = (ms: number): ClockReading => ({ lowMs: ms - 3000, highMs: ms + 50, verdict: undefined });
const first = (ms: number): ClockReading => ({ lowMs: ms, highMs: undefined, verdict: 'right' });

const TABLE: [title: string, Partial<ClockEvidence>, expected: string][] = [
  ['a single member follows its clock', { members: 1, carriedMs: HOUR_MS }, 'agreed 0 0'],
  [
    'a majority is corrected',
    { peers: [exact(HOUR_MS), exact(HOUR_MS)], carriedMs: 0 },
    'agreed 3600000 3600000',
  ],
  ['two disagree after a start', { peers: [exact(-HOUR_MS)] }, 'bounded -3600000 0'],
  ['two disagree after an agreement', { peers: [exact(5000)], carriedMs: 5000 }, 'agreed 5000 5000'],
  ['of two members, neither outvotes the other', { members: 2, carriedMs: 5000 }, 'agreed 5000 5000'],
  ['a peer vouches for its clock', { peers: [exact(5000, 'right')] }, 'agreed 5000 5000'],
  ['a peer disowns its clock', { peers: [exact(5000, 'wrong')] }, 'agreed 0 0'],
  ['a first heartbeat is not carried on', { peers: [first(5000)] }, 'bounded 5000 5000'],
  ['all clocks differ', { peers: [exact(5000), exact(9000)], carriedMs: 0 }, 'agreed 5000 5000'],
  ['slow links do not contradict a right clock', { peers: [slow(0), slow(0)] }, 'agreed 0 0'],
  ['no other clock was heard', {}, 'unknown 0 0'],
];

for (const [title, evidence, expected] of TABLE) {
  t.test(title, async (t) => {
    const time = clusterTime({ members: 3, ownMs: 0, peers: [], carriedMs: undefined, ...evidence });
    t.equal(`${time.basis} ${time.earliestMs} ${time.latestMs}`, expected);
  });
}

t.test('a reading keeps its tightest bounds until the peer’s clock leaves them', async (t) => {
  const clock = new PeerClock();
  const bounds = () => [clock.read(0)?.lowMs, clock.read(0)?.highMs];
  const roundTrip = (askedMs: number, wallMs: number, answeredMs: number) => {
    clock.onAsked(askedMs);
    clock.onHeartbeat(wallMs, undefined, true, answeredMs);
  };
  t.equal(clock.read(0), undefined);
  roundTrip(0, 1005, 10);
  t.strictSame(bounds(), [995, 1005]);
  roundTrip(2000, 6000, 9000);
  clock.onHeartbeat(7000, undefined, false, 9000);
  t.strictSame(bounds(), [995, 1005], 'after a stall');
  clock.onHeartbeat(60_000, undefined, false, 10_000);
  t.strictSame(bounds(), [50_000, undefined], 'after a jump forward');
  roundTrip(11_000, 11_005, 11_010);
  t.strictSame(bounds(), [-5, 5], 'after a jump back');
});
