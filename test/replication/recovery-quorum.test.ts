/** From whom a replica that has forgotten something must have heard before it votes again. */
import t from 'tap';
import type { RecoveryReport } from '../../src/replication/anti-entropy/vouching.ts';
import {
  type Loss,
  type RecoveryDecision,
  RecoveryQuorum,
  type RecoverySituation,
} from '../../src/replication/recovery/recovery-quorum.ts';

function decide(
  words: readonly RecoveryReport[],
  situation: Omit<RecoverySituation, 'others'>,
): RecoveryDecision {
  const others = Array.from({ length: situation.replicas - 1 }, (_, i) => `n${i}`);
  const quorum = new RecoveryQuorum();
  for (const [i, word] of words.entries()) quorum.addReport(`n${i}`, word);
  return quorum.decide({ ...situation, others });
}

t.test('recovery needs enough intact replicas, or reports from all', async (t) => {
  const cases: [words: RecoveryReport[], replicas: number, expected: RecoveryDecision][] = [
    [[], 3, 'wait'],
    [['sure'], 3, 'wait'],
    [['weak'], 3, 'wait'],
    [['lost'], 3, 'wait'],
    [['sure', 'sure'], 3, 'sure'],
    [['sure', 'weak'], 3, 'sure'],
    [['sure', 'lost'], 3, 'sure'],
    [['weak', 'weak'], 3, 'sure'],
    [['sure'], 2, 'sure'],
    [['sure', 'sure'], 4, 'sure'],
    [['sure', 'weak'], 4, 'wait'],
    [['sure', 'sure'], 5, 'wait'],
    [['sure', 'sure', 'sure'], 5, 'sure'],
    [['sure', 'sure', 'weak'], 5, 'wait'],
    [['sure', 'sure', 'weak', 'lost'], 5, 'sure'],
  ];
  for (const [words, replicas, expected] of cases) {
    const situation = { replicas, loss: 'everything', hasPendingPeer: false } as const;
    t.equal(decide(words, situation), expected, `${words.join(' ') || 'none'} of ${replicas}`);
  }
});

t.test('with an outstanding promise, recovery needs reports from all replicas', async (t) => {
  const situation = { replicas: 5, others: ['n0', 'n1', 'n2', 'n3'], hasPendingPeer: true } as const;
  const quorum = new RecoveryQuorum();
  quorum.addReport('n0', 'sure');
  quorum.addReport('n1', 'sure', true);
  quorum.addReport('n2', 'sure');
  t.equal(quorum.decide({ ...situation, loss: 'everything' }), 'wait');
  quorum.addReport('n3', 'weak');
  t.equal(quorum.decide({ ...situation, loss: 'everything' }), 'sure');
});

t.test('a replica with an outstanding promise is asked again, and counts once it has ended', async (t) => {
  const situation = { replicas: 5, others: ['n0', 'n1', 'n2', 'n3'], loss: 'everything' } as const;
  const quorum = new RecoveryQuorum();
  t.equal(quorum.needsReportFrom('n0'), true);
  t.equal(quorum.addReport('n0', 'sure', true), true);
  t.equal(quorum.needsReportFrom('n0'), true);
  t.equal(quorum.addReport('n0', 'sure', true), false, 'it is still open');
  for (const name of ['n1', 'n2']) t.equal(quorum.addReport(name, 'sure'), true);
  t.equal(quorum.needsReportFrom('n1'), false);
  t.equal(quorum.decide({ ...situation, hasPendingPeer: true }), 'wait');
  t.equal(quorum.addReport('n0', 'sure'), true);
  t.equal(quorum.needsReportFrom('n0'), false);
  t.equal(quorum.decide({ ...situation, hasPendingPeer: true }), 'sure');
});

t.test('askAgain requests one more report from each replica that was not sure', async (t) => {
  const situation = {
    replicas: 3,
    others: ['n0', 'n1', 'n2'],
    loss: 'everything',
    hasPendingPeer: true,
  } as const;
  const cases: [first: RecoveryReport, second: RecoveryReport, isNew: boolean, RecoveryDecision][] = [
    ['weak', 'sure', true, 'sure'],
    ['lost', 'sure', true, 'sure'],
    ['weak', 'weak', false, 'wait'],
    ['lost', 'lost', false, 'wait'],
    ['lost', 'weak', false, 'wait'],
  ];
  for (const [first, second, isNew, expected] of cases) {
    const what = `${first}, then ${second}`;
    const quorum = new RecoveryQuorum();
    const toAsk = () => situation.others.filter((name) => quorum.needsReportFrom(name));
    quorum.addReport('n0', 'sure');
    quorum.addReport('n1', first);
    t.strictSame(toAsk(), ['n2'], what);
    quorum.askAgain();
    t.strictSame(toAsk(), ['n1', 'n2'], what);
    t.equal(quorum.addReport('n1', second), isNew, what);
    t.strictSame(toAsk(), ['n2'], what);
    t.equal(quorum.decide(situation), expected, what);
  }
});

t.test('after askAgain, an earlier report still counts towards reports from all', async (t) => {
  const quorum = new RecoveryQuorum();
  quorum.addReport('n0', 'lost');
  quorum.askAgain();
  quorum.addReport('n1', 'sure');
  t.equal(
    quorum.decide({ replicas: 3, others: ['n0', 'n1'], loss: 'everything', hasPendingPeer: true }),
    'sure',
  );
});

t.test('after a blackout a majority that lacks only the end of the log may go on', async (t) => {
  const cases: [
    words: RecoveryReport[],
    loss: Loss,
    hasPendingPeer: boolean,
    replicas: number,
    RecoveryDecision,
  ][] = [
    [['weak'], 'end', false, 3, 'weak'],
    [['weak'], 'end', true, 3, 'wait'],
    [['weak'], 'everything', false, 3, 'wait'],
    [['sure'], 'end', false, 3, 'wait'],
    [['lost'], 'end', false, 3, 'wait'],
    [['weak'], 'end', false, 5, 'wait'],
    [['weak', 'sure'], 'end', false, 5, 'weak'],
    [['weak', 'lost'], 'end', false, 5, 'wait'],
  ];
  for (const [words, loss, hasPendingPeer, replicas, expected] of cases) {
    const what = `${words.join(' ')} of ${replicas}, lost ${loss}${hasPendingPeer ? ', another is there' : ''}`;
    t.equal(decide(words, { replicas, loss, hasPendingPeer: hasPendingPeer }), expected, what);
  }
});

t.test(
  'a skipped member counts as a sure report, but not beside a doubtful one with a promise',
  async (t) => {
    const cases: [
      reports: RecoveryReport[],
      skipped: number,
      replicas: number,
      hasPromise: boolean,
      RecoveryDecision,
    ][] = [
      [['sure'], 1, 3, false, 'sure'],
      [['sure'], 1, 3, true, 'sure'],
      [['weak'], 1, 3, false, 'wait'],
      [['lost'], 1, 3, false, 'wait'],
      [['sure'], 1, 5, false, 'wait'],
      [['sure'], 2, 5, false, 'sure'],
      [['sure', 'sure'], 1, 5, false, 'sure'],
      [['sure', 'sure'], 1, 5, true, 'wait'],
      [['sure', 'sure', 'weak'], 1, 5, true, 'wait'],
      [['sure', 'sure', 'sure'], 1, 5, true, 'sure'],
    ];
    for (const [reports, skips, replicas, hasPromise, expected] of cases) {
      const others = Array.from({ length: replicas - 1 }, (_, i) => `n${i}`);
      const quorum = new RecoveryQuorum();
      for (const [i, report] of reports.entries()) quorum.addReport(`n${i}`, report, hasPromise);
      const situation = { replicas, others, skipped: others.slice(-skips), hasPendingPeer: true };
      const what = `${reports.join(' ')} and ${skips} skipped of ${replicas}${hasPromise ? ', with a promise' : ''}`;
      t.equal(quorum.decide({ ...situation, loss: 'end' }), expected, what);
    }
  },
);
