/** The health verdict, on the statuses of simulated nodes and checked against what their slots really have. */
import t from 'tap';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { replicationProblems } from '../../src/monitoring/cluster-health.ts';
import { Cluster } from '../support/cluster.ts';

async function problemsOf(cluster: Cluster): Promise<string[]> {
  const statuses = (await Promise.all(cluster.names.map((name) => cluster.status(name)))) as ReportedStatus[];
  return replicationProblems(statuses);
}

t.test('a forming cluster is healthy only once a key survives the loss of its founder', async (t) => {
  for (const seed of [1, 2]) {
    const cluster = new Cluster({ seed });
    await cluster.until(cluster.start('a'));
    await cluster.until(cluster.client('a').set('k', 'v'));
    await cluster.until(Promise.all([cluster.start('b'), cluster.start('c')]));
    t.not((await problemsOf(cluster)).length, 0, 'all three serve, but the data has not moved');
    while ((await problemsOf(cluster)).length > 0) await cluster.run(5);
    t.strictSame(cluster.storedValues('k'), ['v', 'v', 'v']);
    cluster.crash('a');
    t.matchStrict(await cluster.until(cluster.client('b').get('k')), { kind: 'value' });
  }
});

t.test('growing from three to four is unhealthy only while the new replica cannot vote', async (t) => {
  const cluster = await Cluster.formed({ delayMs: [5, 10] });
  t.equal(await cluster.change('a', 'pause'), 'done');
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.run(3000);
  t.strictSame(await problemsOf(cluster), [], 'the move is paused, and every slot has three voters');
  t.equal(await cluster.change('a', 'resume'), 'done');
  const seen = new Set<string>();
  while ((await cluster.status('a')).move !== null)
    for (const line of await problemsOf(cluster)) seen.add(line);
  t.ok(
    [...seen].some((line) => /^d is not yet voting on [\d,]+ slots$/.test(line)),
    [...seen].join('; '),
  );
  await cluster.settled();
  t.strictSame(await problemsOf(cluster), []);
});

t.test('the target is min(N, members that keep data)', async (t) => {
  const holder = { weight: 1 };
  const joiner = { weight: 0, goal: { weight: 1 } };
  const twoOfThree = ['some slots have 2 of 3 replicas'];
  const cases: [name: string, status: ReportedStatus, problems: string[]][] = [
    ['fewer members than N', { members: [holder, holder] }, []],
    ['a member that only coordinates', { members: [holder, holder, { weight: 0 }] }, []],
    ['a member that leaves', { members: [holder, holder, { weight: 0, leaving: 'alive' }] }, []],
    ['a member that joins', { members: [holder, holder, joiner] }, twoOfThree],
    [
      'a join during a move to fewer replicas',
      {
        effectiveReplicas: 3,
        move: { replicasMin: 2 },
        members: [holder, holder, { ...holder, leaving: 'alive' }, joiner],
      },
      twoOfThree,
    ],
  ];
  for (const [name, status, problems] of cases)
    t.strictSame(
      replicationProblems([{ name: 'n1', replicas: 3, effectiveReplicas: 2, ...status }]),
      problems,
      name,
    );
  for (const other of [
    { clusterId: 'a', epoch: 5 },
    { clusterId: 'b', epoch: 4 },
  ])
    t.strictSame(replicationProblems([{ clusterId: 'a', epoch: 4 }, other]), [
      'the members have different configurations',
    ]);
});
