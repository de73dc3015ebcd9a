/** Expiry and tombstone GC on the log engine, which reads the names of due keys from the log. */
import t, { type Test } from 'tap';
import { DueIndex } from '../../src/storage/due/due-index.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

const GRACE_MS = 4000;
const named = (prefix: string) => Array.from({ length: 200 }, (_, i) => `${prefix}${i}`.padEnd(300, 'k'));

async function filled(t: Test) {
  const options = { replicas: 1, tombstoneGraceMs: GRACE_MS };
  const cluster = await Cluster.formed({ nodes: ['a'], options });
  const redis = await RespClient.connect(cluster, 'a');
  const run = (prefix: string, command: string) =>
    cluster.until(redis.pipeline(named(prefix).map((key) => command.replace('?', key).split(' '))));
  for (const prefix of ['plain', 'deleted']) await run(prefix, 'SET ? v');
  for (const prefix of ['expiring', 'persisted', 'extended']) await run(prefix, 'SET ? v EX 20');
  await run('shortened', 'SET ? v EX 9000');
  await run('deleted', 'DEL ?');
  await run('persisted', 'PERSIST ?');
  await run('extended', 'EXPIRE ? 9000');
  await run('shortened', 'EXPIRE ? 20');
  // Every record of a slot that is read whole is offered to the index.
  const fills = t.capture(DueIndex.prototype, 'fill', DueIndex.prototype.fill);
  const left = () =>
    ['plain', 'deleted', 'expiring', 'persisted', 'extended', 'shortened'].map(
      (prefix) => named(prefix).filter((key) => cluster.stored('a', key) !== undefined).length,
    );
  return { cluster, fills, left };
}

t.test('exactly the due keys go, and no slot is read whole', async (t) => {
  const { cluster, fills, left } = await filled(t);
  await cluster.run(17_000);
  t.strictSame(left(), [200, 0, 200, 200, 200, 200]);
  await cluster.run(6000);
  t.equal(cluster.machine('a').node!.status().tombstones!.expired, 400, 'within three seconds');
  await cluster.run(4 * GRACE_MS);
  t.strictSame([left(), fills().length], [[200, 0, 0, 200, 200, 0], 0]);
});

t.test('a restart loses the marks, and the same keys go', async (t) => {
  const { cluster, fills, left } = await filled(t);
  await cluster.restart('a');
  await cluster.run(25_000 + 4 * GRACE_MS);
  t.strictSame(left(), [200, 0, 0, 200, 200, 0]);
  t.ok(fills().length > 0);
});
