/** A page that exists nowhere costs only its key, and only the operator gives that up. */
import t from 'tap';
import { toBytes } from '../../../src/base/bytes.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { hashedKey } from '../../../src/ring/key-ref.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { kvcli } from '../../cli/virtual-kvcli.ts';
import { PageAudit } from '../../support/page-audit.ts';
import { KEY, PagedCluster } from './paged-cluster.ts';

const hasher = await loadKeyHasher();

function keyInSameSlot(): string {
  for (let i = 0; ; i++)
    if (slotOf(hashedKey(hasher, toBytes(`k${i}`)).hashHi) === slotOf(KEY.hashHi)) return `k${i}`;
}

async function withDamagedLeaf(nodes: string[]): Promise<PagedCluster> {
  const paged = await PagedCluster.withFields(200, { nodes });
  paged.damage('a', paged.treeOn('a').refs.at(-1)!);
  await paged.reopen('a');
  return paged;
}

for (const { remedy, type } of [
  { remedy: 'DEL h', type: /none/ },
  { remedy: 'SET h v', type: /string/ },
  { remedy: 'repair --key h --accept-loss', type: /none/ },
]) {
  t.test(`after the other replica has lost its disk, the key fails until ${remedy}`, async (t) => {
    const paged = await withDamagedLeaf(['a', 'b']);
    const { cluster } = paged;
    const [neighbor, version] = [keyInSameSlot(), paged.versionOn('a')];
    await paged.run('a', `SET ${neighbor} 1`);
    cluster.loseDisk('b');
    await cluster.restart('b');
    await cluster.run(30_000);
    t.matchStrict(await paged.run('a', 'HLEN h'), /^-/);
    t.equal(await paged.run('b', `INCR ${neighbor}`), ':2');
    await paged.reopen('b');
    await cluster.run(15_000);
    t.matchStrict(await paged.run('b', 'HLEN h'), /^-/);
    t.equal(paged.versionOn('a'), version);
    t.equal(paged.treeOn('a').missing.length, 1);

    if (remedy.startsWith('repair')) await kvcli(cluster, 'a', ...remedy.split(' '));
    else await paged.run('a', remedy);
    t.matchStrict(await paged.run('b', 'TYPE h'), type);
  });
}

t.test('the audit excuses the recovered root only if it has injected the damage', async (t) => {
  for (const isInjected of [true, false]) {
    const paged = await PagedCluster.withFields(200, { nodes: ['a', 'b'] });
    const { cluster } = paged;
    const problems: string[] = [];
    const source = new PageAudit('a', cluster.disk('a'), () => {});
    const audit = new PageAudit('b', cluster.disk('b'), (problem) => problems.push(problem));
    audit.recoverySources = () => (cluster.losses.has('b') ? [source] : []);
    if (isInjected) source.harm('h', -1, 'damage');
    else paged.damage('a', paged.treeOn('a').refs.at(-1)!);
    await paged.reopen('a');
    cluster.loseDisk('b');
    await cluster.restart('b');
    await cluster.run(30_000);
    await paged.reopen('b');
    t.strictSame(audit.findIncomplete(), ['b lacks pages of h']);
    t.equal(problems.length, isInjected ? 0 : 1);
  }
});

t.test('a replica that is still empty does not make the other remove the key', async (t) => {
  const paged = await withDamagedLeaf(['a', 'b']);
  const { cluster } = paged;
  const version = paged.versionOn('a');
  cluster.loseDisk('b');
  // The scrub finds the damage, so the wait of the repair is over when b returns.
  await cluster.run(330_000);
  cluster.disk('b').writeMs = [500, 500];
  await cluster.restart('b');
  await cluster.run(15_000);
  t.equal(paged.versionOn('a'), version);
});

t.test('the log names the key that blocks a move, and the remedy', async (t) => {
  const paged = await withDamagedLeaf(['a']);
  const { cluster } = paged;
  cluster.add('b');
  await cluster.until(cluster.start('b'));
  await paged.logged('a error a page of a collection is lost');
  t.matchStrict(
    cluster.log.find((line) => line.includes('is lost')),
    /delete or overwrite.*key\W+h\b/,
  );
  t.equal(await paged.run('a', 'DEL h'), ':1');
  await cluster.settled();
});
