/** A member that stays dead is removed by itself, where the operator has said after how long. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';

const AFTER_MS = 60_000;

async function formed(nodes: readonly string[], autoRemoveAfterMs = AFTER_MS): Promise<Cluster> {
  return Cluster.formed({ nodes, options: { autoRemoveAfterMs } });
}

async function membersOf(cluster: Cluster, name: string): Promise<string> {
  const { members } = await cluster.status(name);
  return (members as { name: string }[]).map((member) => member.name).join(' ');
}

t.test('any member that stays dead is removed automatically', async (t) => {
  const cluster = await formed(['a', 'b', 'c', 'd', 'e']);
  for (const [dead, left] of [
    ['d', 'a b c e'],
    ['a', 'b c e'],
  ] as const) {
    cluster.crash(dead);
    await cluster.run(AFTER_MS - 5000);
    t.matchStrict(await membersOf(cluster, 'c'), dead, 'not before its time');
    await cluster.run(30_000);
    t.equal(await membersOf(cluster, 'c'), left);
  }
  cluster.crash('b');
  await cluster.run(2 * AFTER_MS);
  t.equal(await membersOf(cluster, 'c'), 'b c e', 'never when fewer members than replicas would be left');
});

t.test('no member is removed while several are dead, after it returns, or by default', async (t) => {
  const cluster = await formed(['a', 'b', 'c', 'd', 'e']);
  cluster.crash('b');
  cluster.crash('d');
  await cluster.run(2 * AFTER_MS);
  t.equal(await membersOf(cluster, 'a'), 'a b c d e');
  await cluster.restart('b');
  await cluster.restart('d');
  await cluster.run(2 * AFTER_MS);
  t.equal(await membersOf(cluster, 'a'), 'a b c d e');

  const patient = await formed(['a', 'b', 'c', 'd'], 0);
  patient.crash('d');
  await patient.run(2 * AFTER_MS);
  t.equal(await membersOf(patient, 'a'), 'a b c d');
});
