/** The audit's rule `deletion` tells the collection of a tombstone from the purge of a slot that has moved. */
import t from 'tap';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { slotOfEngineKey } from '../../../src/storage/keyspace.ts';
import { Cluster } from '../cluster.ts';
import { RespClient } from '../resp-client.ts';
import { Audit } from './audit.ts';

const KEY = 'k';

/** A key has expired below its slot's collected time. Its last owner was down meanwhile, and still has the value. */
async function expiredWithoutOneOwner() {
  const problems: string[] = [];
  const audit = new Audit({ isDurable: true, onProblem: (problem) => problems.push(problem) });
  const nodes = ['a', 'b', 'c', 'd'];
  const cluster = await Cluster.formed({ nodes, audit, options: { tombstoneGraceMs: 2000 } });
  const slotOf = (key: string) => slotOfEngineKey(cluster.engineKey(key));
  const owners = cluster.machine('a').parts!.coordinator.placement.owners(slotOf(KEY));
  const [first, second, last] = owners.map(({ name }) => name) as [string, string, string];
  let neighbor = 0;
  while (slotOf(`${neighbor}`) !== slotOf(KEY)) neighbor++;
  const client = await RespClient.connect(cluster, first);
  await client.lines(`SET ${KEY} v EX 15`, `SET ${neighbor} v`, `DEL ${neighbor}`);
  await cluster.eventually(() => cluster.storedValues(`${neighbor}`).join('') === '');
  await cluster.run(2000);
  cluster.crash(last);
  await cluster.eventually(() => cluster.storedValues(KEY, [first, second]).join('') === '--');
  return { cluster, audit, problems, first, second, last };
}

t.test('the purge of an expired form is no collection', async (t) => {
  const { cluster, audit, problems, first, second, last } = await expiredWithoutOneOwner();
  t.equal(await cluster.change(first, 'weight', { name: second, weight: 0 }), 'done');
  await cluster.until(cluster.start(last));
  await cluster.eventually(() => cluster.stored(second, KEY) === undefined);
  audit.check();
  t.strictSame(cluster.storedValues(KEY, [first, last]), ['-', 'v']);
  t.strictSame(problems, []);
});

t.test('an owner that removes the same tombstone is caught', async (t) => {
  const { cluster, audit, problems, second, last } = await expiredWithoutOneOwner();
  const { replica } = cluster.machine(second).parts!;
  const [hasher, bytes, ref] = [await loadKeyHasher(), Buffer.from(KEY), new KeyRef()];
  hasher.hash(bytes);
  ref.set(bytes, 0, bytes.length, hasher.hi, hasher.lo);
  const { time, node } = cluster.stored(second, KEY)!.version;
  t.not(replica.maintenance.dropTombstone(ref, time, node), 0);
  await cluster.until(cluster.start(last));
  await cluster.eventually(
    () => cluster.machine(last).parts!.votes.onKey(ref.hashHi, ref.hashLo) === 'granted',
  );
  audit.check();
  t.matchStrict(problems.join(), new RegExp(`^deletion: ${last} votes with a value`));
});
