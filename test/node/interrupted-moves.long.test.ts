/** Removals and moves during which a member dies, stalls, recovers or is excused. */
import t from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { PARTS } from '../../src/membership/config/move.ts';
import { Cluster } from '../support/cluster.ts';
import { startAll } from '../support/copies.ts';
import { countStored, numberedKeys, readKeys, writeKeys } from '../support/many-keys.ts';

const KEYS = numberedKeys(60);
/** Long enough for the periodic fsync. */
const SYNCED_MS = 1100;

const statusOf = async (cluster: Cluster, name: string) => readStatus(await cluster.status(name));

/** A member as a sees it. */
async function member(cluster: Cluster, name: string) {
  return (await statusOf(cluster, 'a')).members?.find((each) => each.name === name);
}

t.test('a recovery that waits for a dead member ends once its loss is accepted', async (t) => {
  const cluster = await Cluster.formed({ options: { fsync: 'everysec' } });
  await writeKeys(cluster, 'a', KEYS, 'v');
  await cluster.run(SYNCED_MS);
  cluster.crash('c');
  cluster.losePower('b');
  await cluster.restart('b');
  await cluster.eventually(async () =>
    /c is unavailable/.test((await statusOf(cluster, 'b')).sync?.problem ?? ''),
  );
  t.equal(await cluster.change('a', 'remove', { name: 'c', acceptLoss: true, force: true }), 'done');
  await t.resolves(cluster.settled(), 'the move ends');
  t.notOk(cluster.losses.has('b'), 'b has recovered');
  t.strictSame(await readKeys(cluster, 'a', KEYS), ['v']);
});

t.test('a force-removal is refused while a live member does not say whether it is recovering', async (t) => {
  // The first three agree on changes, so the stalled member cannot delay the removal itself.
  const cluster = await Cluster.formed({ nodes: [...'adecb'], options: { fsync: 'everysec' } });
  cluster.crash('c');
  cluster.losePower('b');
  await cluster.restart('b');
  await cluster.eventually(async () =>
    /c is unavailable/.test((await statusOf(cluster, 'b')).sync?.problem ?? ''),
  );
  const remove = () => cluster.change('a', 'remove', { name: 'c' });
  t.matchStrict(await remove(), /b lost data and may need to recover it from c/);
  cluster.pause('b');
  cluster.clock.setTimer(1500, () => cluster.resume('b'));
  t.matchStrict(await remove(), /b did not say whether it must recover data from c/);
});

t.test('a replaced member leaves although its purge meets a corrupt record', async (t) => {
  const cluster = await Cluster.formed({
    nodes: [...'abcd'],
    optionsOf: (name) => (name === 'd' ? { weight: 0 } : {}),
  });
  await writeKeys(cluster, 'a', KEYS, 'v');
  await cluster.run(SYNCED_MS);
  cluster.disk('c').garble(cluster.engineKey('k7'));
  t.notOk(cluster.isSound('c', 'k7'), 'the record is corrupt');
  t.equal(await cluster.change('a', 'replace', { name: 'c', by: 'd' }), 'done');
  await t.resolves(
    cluster.eventually(() => cluster.isRemoved('c')),
    'c leaves',
  );
  t.equal(countStored(cluster, 'd', KEYS, 'v'), KEYS.length);
});

t.test('new owners that have caught up keep voting when another new owner is excused', async (t) => {
  const options = { tombstoneGraceMs: 15_000, excuseAfterMs: 15_000, excuseAboveBytes: 1 };
  const cluster = await Cluster.formed({ nodes: [...'abcde'], options });
  await writeKeys(cluster, 'a', KEYS, 'old');
  // c dies before its catch-up, so the move is not finalized.
  for (const name of 'abde') cluster.network.setDelay(name, 'c', [40, 40]);
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  await cluster.eventually(async () => (await statusOf(cluster, 'a')).move?.partsMoved === PARTS);
  cluster.crash('c');
  for (const name of 'ade')
    await cluster.eventually(async () => (await statusOf(cluster, name)).move?.slotsNonVoting === 0);
  await writeKeys(cluster, 'a', KEYS, 'new');
  // Without b and c, too few previous owners are left for another catch-up.
  cluster.crash('b');
  t.strictSame(await readKeys(cluster, 'a', KEYS), ['new']);
  t.notOk((await member(cluster, 'c'))?.absence, 'c is not excused yet');

  await cluster.eventually(async () => (await member(cluster, 'c'))?.absence === 'excused');
  await cluster.run(1000);
  t.ok(cluster.machine('a').node?.config?.move?.settling, 'the move is not finalized');
  t.strictSame(await readKeys(cluster, 'a', KEYS), ['new'], 'after the excusal');
  t.equal(await cluster.change('a', 'remove', { names: ['b', 'c'] }), 'done');
  await t.resolves(cluster.settled(), 'the move ends');
  t.strictSame(await readKeys(cluster, 'a', KEYS), ['new'], 'after the removal');
});

t.test('keys that are deleted while a move is suspended stay deleted after a power outage', async (t) => {
  const options = { tombstoneGraceMs: 2000, excuseAfterMs: 8000, excuseAboveBytes: 1 };
  const cluster = await Cluster.formed({ options: { ...options, fsync: 'everysec' } });
  await writeKeys(cluster, 'a', KEYS, 'old');
  cluster.add('d');
  for (const name of 'abc') cluster.network.setDelay(name, 'd', [60, 60]);
  await cluster.restart('d');
  await cluster.eventually(() => countStored(cluster, 'd', KEYS, 'old') > 0);
  cluster.crash('c');
  await cluster.run(5000);
  // d is down from before c's excusal until after its resync, so it never learns of the suspension and keeps its copy.
  cluster.crash('d');
  t.notOk((await member(cluster, 'c'))?.absence, 'c is not excused yet');
  for (const name of 'abc') cluster.network.setDelay(name, 'd', undefined);
  await writeKeys(cluster, 'a', KEYS);
  await cluster.eventually(() => KEYS.every((key) => cluster.storedValues(key, ['a', 'b']).join('') === ''));
  t.equal((await member(cluster, 'c'))?.absence, 'excused');
  await cluster.run(10_000);

  for (const name of 'ab') cluster.losePower(name);
  await startAll(cluster, ['a', 'b']);
  await cluster.eventually(() => !cluster.losses.has('a') && !cluster.losses.has('b'));
  await cluster.restart('c');
  await cluster.eventually(async () => !(await member(cluster, 'c'))?.absence);
  t.ok(countStored(cluster, 'd', KEYS, 'old') > 0, 'd still has deleted values');
  await cluster.restart('d');
  await cluster.settled();
  t.equal(countStored(cluster, 'd', KEYS, 'old'), 0, 'the catch-up has dropped them');
  t.strictSame(await readKeys(cluster, 'd', KEYS), ['absent']);
});
