/**
 * A node that stalled finds replies and overdue timers at the same time, in any order. What others do once no request can be
 * in flight any more rests on this: a reply that comes after the longest budget counts no more.
 */
import t, { type Test } from 'tap';
import { ORDER_ONLY, planOf, replay } from './exploration.ts';

const PLAN = planOf(1, {
  nodes: 5,
  keys: ['k4'],
  clients: 2,
  budgetMs: 10_000,
  fsync: 'always',
  isSettled: true,
  skewMs: 0,
  weights: ORDER_ONLY,
});

/** What client 1 is told after these steps. The replicas of k4 are e, d and b. */
async function answerAfter(t: Test, steps: readonly string[], question = 'client 1 at c:'): Promise<string> {
  const story: string[] = [];
  t.strictSame(await replay(PLAN, steps, (line) => story.push(line)), []);
  const answer = story.find((line) => line.startsWith(question) && line.includes(' → '));
  return answer?.split(' → ')[1] ?? story.join('\n');
}

/** c asks two replicas, which answer; it stalls for so long, and sees their answers before its own clock. */
function stalledFor(ms: number, request: string): string[] {
  return [
    `request 1 c k4 ${request}`,
    ...['e', 'd', 'b'].flatMap((name) => [`message c ${name}`, `log ${name}`]),
    'stall c',
    `pass ${ms}`,
    'wake c',
    ...['e', 'd', 'b'].map((name) => `message ${name} c`),
  ];
}

t.test('replies after the deadline do not complete a write', async (t) => {
  t.equal(await answerAfter(t, stalledFor(5000, 'set v1')), 'done');
  t.matchStrict(await answerAfter(t, stalledFor(10_500, 'set v1')), 'QUORUM_TIMEOUT, the outcome is unknown');
});

t.test('replies after the deadline do not complete a read', async (t) => {
  t.equal(await answerAfter(t, stalledFor(5000, 'get')), 'absent');
  t.matchStrict(await answerAfter(t, stalledFor(10_500, 'get')), 'QUORUM_TIMEOUT, it did not happen');
});

t.test('replies after the deadline do not complete a shared read', async (t) => {
  const stalled = (ms: number): string[] => [
    'request 1 e k4 set v1',
    'pass 100',
    'request 1 e k4 get',
    'message e b',
    'message e d',
    'stall e',
    `pass ${ms}`,
    'wake e',
    'message b e',
    'message d e',
  ];
  const question = 'client 1 at e: get k4';
  t.equal(await answerAfter(t, stalled(5000), question), 'v1');
  t.matchStrict(await answerAfter(t, stalled(10_500), question), 'QUORUM_TIMEOUT, it did not happen');
});
