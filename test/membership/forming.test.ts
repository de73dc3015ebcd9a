/** How clusters form: one node, more nodes, many at the same moment, and who is not let in. */
import t from 'tap';
import { ownSupport } from '../../src/membership/config/feature-level.ts';
import { JOIN } from '../../src/membership/rpcs.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { versionNode } from '../../src/version/version.ts';
import type { Body } from '../../src/wire/body.ts';
import { OWNERS, RING } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { codeOf } from '../support/code-of.ts';
import { brief } from '../support/frame-client.ts';
import { longTest } from '../support/long-test.ts';

async function members(cluster: Cluster, name: string): Promise<string[]> {
  const answer = await cluster.until(cluster.client(name).call(RING, {}));
  if (answer.kind !== 'result') return [brief(answer)];
  return (answer.body.members as { name: string }[]).map((member) => member.name).sort();
}

t.test('a founder is a cluster of its own', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a'] });
  const client = cluster.client('a');
  t.equal(brief(await cluster.until(client.set('k', 'v'))), 'done');
  t.equal(brief(await cluster.until(client.get('k'))), 'v');
  t.matchStrict(await cluster.status('a'), {
    state: 'serving',
    epoch: 1,
    replicas: 3,
    effectiveReplicas: 1,
    readQuorum: 1,
    writeQuorum: 1,
    underReplicated: true,
  });
});

t.test('two nodes: both replicas for everything, one cannot write alone', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
  t.equal(brief(await cluster.until(cluster.client('a').set('k', 'v'))), 'done');
  t.strictSame(cluster.storedValues('k'), ['v', 'v']);
  t.matchStrict(await cluster.status('b'), {
    effectiveReplicas: 2,
    writeQuorum: 2,
    underReplicated: true,
  });
  cluster.crash('b');
  await cluster.run(20);
  t.matchStrict(await cluster.until(cluster.client('a').set('k', 'w')), {
    code: 'QUORUM_UNAVAILABLE',
    definite: true,
  });
});

t.test('as soon as all nodes are members, every key has N owners', async (t) => {
  for (const nodes of [
    ['a', 'b', 'c'],
    ['a', 'b', 'c', 'd', 'e'],
  ]) {
    const cluster = new Cluster({ nodes });
    await cluster.until(cluster.start('a'));
    const started = nodes.slice(1).map((name) => cluster.start(name));
    await cluster.eventually(async () => (await members(cluster, 'a')).length === nodes.length);
    const answer = await cluster.until(cluster.client('a').call(OWNERS, {}, 'k'));
    const owners = answer.kind === 'result' ? (answer.body.owners as { name: string }[]) : [];
    t.equal(new Set(owners.map(({ name }) => name)).size, 3, `${nodes.length} nodes`);
    await cluster.until(Promise.all(started));
  }
});

longTest('joins at the same moment, asked of different members, all take effect', async (t) => {
  for (let seed = 0; seed < 8; seed++) {
    const cluster = new Cluster({ seed, nodes: ['a', 'b'], delayMs: [0.1, 40] });
    await cluster.until(cluster.start('a'));
    await cluster.until(cluster.start('b'));
    for (const [i, name] of ['c', 'd', 'e', 'f'].entries())
      cluster.add(name, { join: [`${i % 2 === 0 ? 'b' : 'a'}:7400`] });
    await cluster.until(Promise.all(['c', 'd', 'e', 'f'].map((name) => cluster.start(name))));
    await cluster.linked();
    for (const name of cluster.names) {
      t.strictSame(await members(cluster, name), ['a', 'b', 'c', 'd', 'e', 'f'], `seed ${seed}: ${name}`);
      t.equal(
        brief(await cluster.until(cluster.client(name).set(`k-${name}`, 'v'))),
        'done',
        `seed ${seed}: ${name}`,
      );
    }
  }
});

t.test('two names with the same hash are two nodes: they never issue the same version', async (t) => {
  const names = ['kv-11284', 'kv-34221'];
  const hasher = await loadKeyHasher();
  t.equal(versionNode(hasher.hash32(names[0]!)), versionNode(hasher.hash32(names[1]!)));
  const cluster = await Cluster.joined({ nodes: names });
  const issued = names.map(async (name) => {
    t.equal(brief(await cluster.client(name).set(name, 'value')), 'done');
    return cluster.stored(name, name)!.version.node;
  });
  const [first, second] = await cluster.until(Promise.all(issued));
  t.not(first, second);
});

t.test('the answer to a JOIN is lost: asked again, it is the same member', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
  cluster.add('c');
  cluster.network.cutOneWay('a', 'c');
  const starting = cluster.start('c');
  await cluster.run(500);
  cluster.network.reset('a', 'c');
  cluster.heal();
  await cluster.until(starting);
  await cluster.linked();
  for (const name of cluster.names) t.strictSame(await members(cluster, name), ['a', 'b', 'c']);
});

t.test('a late JOIN does not replace a member that was admitted since', async (t) => {
  const cluster = await Cluster.joined();
  cluster.crash('c');
  await cluster.run(8000);
  const { epoch } = await cluster.status('a');
  const member = { name: 'c', identity: 'of an earlier life', address: 'c:7400', weight: 1, zone: '' };
  const ask = async (body: Body): Promise<string> =>
    brief(await cluster.until(cluster.client('a').call(JOIN.type, { ...body, ...ownSupport({}) })));
  t.equal(await ask({ member, replaces: 'whoever was there before' }), 'CONFIG_CHANGING!');
  t.equal((await cluster.status('a')).epoch, epoch);
  // The same question in time.
  await ask({ member });
  t.equal((await cluster.status('a')).epoch, Number(epoch) + 1);
});

t.test('a node that crashes while it joins comes back as the same member', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
  cluster.add('c');
  cluster.network.setDelay('a', 'c', [100, 100]);
  cluster.start('c').catch(() => undefined);
  await cluster.run(450);
  cluster.crash('c');
  await cluster.restart('c');
  await cluster.linked();
  await cluster.settled();
  t.strictSame(await members(cluster, 'c'), ['a', 'b', 'c']);
});

t.test(
  'a name is refused while its member runs, and admitted as a replacement once it is gone',
  async (t) => {
    const cluster = await Cluster.joined();
    const { epoch } = await cluster.status('a');
    cluster.add('c2', { name: 'c' });
    t.equal(await cluster.until(codeOf(cluster.start('c2'))), 'JOIN_REFUSED');
    cluster.crash('c2');
    cluster.crash('c');
    await cluster.run(100);
    cluster.add('c3', { name: 'c', weight: 2 });
    await cluster.until(cluster.start('c3'));
    t.strictSame(await members(cluster, 'a'), ['a', 'b', 'c']);
    t.equal((await cluster.status('a')).epoch, Number(epoch) + 1, 'one more change');
  },
);

t.test('the founder can be replaced while a majority of the acceptors is up', async (t) => {
  const cluster = await Cluster.joined();
  const { epoch } = await cluster.status('b');
  cluster.crash('a');
  cluster.disk('a').lose();
  cluster.add('a2', { name: 'a', join: ['b:7400', 'c:7400'] });
  cluster.crash('c');
  const starting = cluster.start('a2');
  await cluster.run(9000);
  t.equal((await cluster.status('b')).epoch, epoch, 'one of three decides nothing');
  await cluster.until(cluster.start('c'));
  await cluster.until(starting);
  t.equal((await cluster.status('b')).epoch, Number(epoch) + 1);
  t.equal((await cluster.status('c')).epoch, Number(epoch) + 1);
});

t.test('a disk that belongs to another name is refused', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
  cluster.add('x');
  cluster.disk('x').copyFrom(cluster.disk('b'));
  t.equal(await cluster.until(codeOf(cluster.start('x'))), 'NOT_A_MEMBER');
});

t.test('members that restart take their places, all at once too', async (t) => {
  const cluster = await Cluster.joined();
  await cluster.until(cluster.client('a').set('k', 'v'));
  await cluster.run(50);
  for (const name of cluster.names) cluster.crash(name);
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  for (const name of cluster.names) t.equal(brief(await cluster.until(cluster.client(name).get('k'))), 'v');
});

t.test('one of two members is down: joining waits for it, and then succeeds', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
  cluster.crash('a');
  cluster.add('c', { join: ['b:7400'] });
  const starting = cluster.start('c');
  await cluster.run(2000);
  t.ok(cluster.log.some((line) => line.startsWith('c ') && line.includes('waiting to join')));
  await cluster.restart('a');
  await cluster.until(starting);
  t.strictSame(await members(cluster, 'c'), ['a', 'b', 'c']);
});

t.test('a returning node learns the configuration from any member, even an unknown one', async (t) => {
  const cluster = await Cluster.joined();
  cluster.crash('b');
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  for (const name of ['a', 'c']) cluster.crash(name);
  await cluster.until(cluster.start('b'));
  await cluster.eventually(async () => (await members(cluster, 'b')).includes('d'));
  await cluster.linked();
  t.strictSame(await members(cluster, 'b'), ['a', 'b', 'c', 'd']);
});

t.test('the configuration reaches a member that was down when it changed', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b', 'c'] });
  cluster.crash('c');
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.restart('c');
  await cluster.linked();
  await cluster.settled();
  t.strictSame(await members(cluster, 'c'), ['a', 'b', 'c', 'd']);
  t.equal(brief(await cluster.until(cluster.client('c').set('k', 'v'))), 'done');
});
