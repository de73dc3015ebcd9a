/** `/readyz?replica` on virtual nodes. `test/deploy/drain.long.test.ts` checks that a drain can rely on it. */
import t from 'tap';
import { addressOf, Cluster } from '../../support/cluster.ts';
import { HttpRig } from './rig.ts';

const FIVE = ['a', 'b', 'c', 'd', 'e'];

function probe(rig: HttpRig, name: string) {
  return rig.askNode(name, 'GET /readyz?replica');
}

async function ready(rig: HttpRig): Promise<string> {
  let names = '';
  for (const name of rig.cluster.names) if ((await probe(rig, name)).status === 200) names += name;
  return names;
}

function untilReady(rig: HttpRig, names: string): Promise<void> {
  return rig.cluster.eventually(async () => (await ready(rig)) === names);
}

/** Every set of ready nodes that occurs in this time. */
async function readyDuring(rig: HttpRig, ms: number): Promise<string[]> {
  const seen = new Set<string>();
  for (let passedMs = 0; passedMs < ms; passedMs += 250) {
    seen.add(await ready(rig));
    await rig.cluster.run(250);
  }
  return [...seen];
}

async function formed(...options: Parameters<typeof HttpRig.formed>): Promise<HttpRig> {
  const rig = await HttpRig.formed(...options);
  await untilReady(rig, rig.cluster.names.join(''));
  return rig;
}

t.test('a new cluster becomes ready, and so does one whose nodes were all stopped', async (t) => {
  const rig = new HttpRig(new Cluster({ options: { fsync: 'everysec' } }));
  const { cluster } = rig;
  const founders = { join: cluster.names.map(addressOf), bootstrapExpect: 3 };
  for (const name of 'ab') void cluster.machine(name).start(founders);
  t.strictSame(await readyDuring(rig, 5000), ['']);
  void cluster.machine('c').start(founders);
  await untilReady(rig, 'abc');
  t.equal(
    (await rig.ask('GET /readyz?replica&verbose')).text,
    'process: ok\nmember: ok\nstorage: ok\nclock: ok\nquorum: ok\ndata: ok\npeers: ok\nok\n',
  );

  for (const name of 'abc') await cluster.stop(name);
  void cluster.start('a');
  t.strictSame(await readyDuring(rig, 10_000), [''], 'one node has no quorum');
  void cluster.start('b');
  await untilReady(rig, 'ab');

  for (const name of 'ab') cluster.losePower(name);
  for (const name of 'abc') void cluster.start(name);
  await untilReady(rig, 'abc');
});

t.test('after a power loss of all nodes, those that return become ready without the last', async (t) => {
  for (const [nodes, fsync] of [
    [['a', 'b', 'c'], 'always'],
    [['a', 'b', 'c'], 'everysec'],
    [FIVE, 'everysec'],
  ] as const) {
    const rig = await formed({ nodes, options: { fsync } });
    const [, ...returning] = nodes;
    for (const name of nodes) rig.cluster.losePower(name);
    for (const name of returning) void rig.cluster.start(name);
    await rig.cluster.run(40_000);
    t.equal(await ready(rig), returning.join(''));
  }
});

t.test('a node that dies, stalls, reaches no peer or loses its storage takes no other with it', async (t) => {
  const faults: Record<string, (cluster: Cluster) => void> = {
    crash: (cluster) => cluster.crash('c'),
    stall: (cluster) => cluster.pause('c'),
    isolation: (cluster) => cluster.isolate('c'),
    storage: (cluster) => {
      cluster.disk('c').failure = 'input/output error';
      void cluster.client('a').set('key', 'value');
    },
  };
  for (const [name, fault] of Object.entries(faults)) {
    const rig = await formed();
    fault(rig.cluster);
    const others = (await readyDuring(rig, 25_000)).map((names) => names.replace('c', ''));
    t.strictSame(new Set(others), new Set(['ab']), name);
    // A stalled process answers no probe.
    if (name !== 'stall') t.equal(await ready(rig), 'ab');
  }
});

t.test('a returning node waits for all its live peers, and they stay ready', async (t) => {
  const rig = await formed({ nodes: FIVE });
  const { cluster } = rig;
  await cluster.stop('a');
  cluster.isolate('a');
  void cluster.start('a');
  t.strictSame(await readyDuring(rig, 20_000), ['bcde'], 'it has declared all peers faulty by now');
  for (const name of 'bcd') cluster.network.heal('a', name);
  t.strictSame(await readyDuring(rig, 30_000), ['bcde']);
  t.equal((await probe(rig, 'a')).text, 'peers: not every live member reaches the node\n');
  cluster.heal();
  await untilReady(rig, 'abcde');
});

t.test('a link that stays broken between two running nodes fails both', async (t) => {
  const rig = await formed();
  rig.cluster.cut('a', 'c');
  await untilReady(rig, 'b');
  t.strictSame(await readyDuring(rig, 20_000), ['b']);
  rig.cluster.heal();
  await untilReady(rig, 'abc');
});

t.test('a node that takes over slots is ready', async (t) => {
  const rig = await formed();
  const { cluster } = rig;
  cluster.add('d');
  for (const name of 'abc') cluster.network.setDelay(name, 'd', [40, 50]);
  await cluster.until(cluster.start('d'));
  await untilReady(rig, 'abcd');
  let hasTakenOver = false;
  await cluster.eventually(async () => {
    const { move } = (await cluster.status('d')) as { move: { slotsNonVoting: number } | null };
    hasTakenOver ||= (move?.slotsNonVoting ?? 0) > 0;
    if ((await ready(rig)) !== 'abcd') throw new Error('a node became unready during the move');
    return move === null;
  }, 300_000);
  t.ok(hasTakenOver);
});

t.test('a recovering node is ready once only a damaged slot is left', async (t) => {
  const rig = await formed();
  const { cluster } = rig;
  await rig.ask('PUT /v1/kv/key?w=3', { body: 'value' });
  for (const name of 'abc') await cluster.stop(name);
  for (const name of 'ab') cluster.disk(name).corrupt(cluster.engineKey('key'), 18);
  cluster.loseDisk('c');
  for (const name of 'abc') void cluster.start(name);
  await cluster.eventually(async () => /^data: the node is recovering/m.test((await probe(rig, 'c')).text));
  await untilReady(rig, 'abc');
  await cluster.run(5000);
  t.hasStrict(await cluster.status('c'), { state: 'syncing', sync: { slotsLeft: 1 } });
});

t.test('a resyncing node is ready once only a damaged slot is left', async (t) => {
  const rig = await formed({ options: { tombstoneGraceMs: 4000, excuseAfterMs: 5000, excuseAboveBytes: 0 } });
  const { cluster } = rig;
  cluster.crash('c');
  await cluster.run(3000);
  await rig.ask('DELETE /v1/kv/key?w=2');
  await cluster.eventually(() => cluster.storedValues('key', ['a', 'b']).join('') === '');
  await rig.ask('PUT /v1/kv/key', { body: 'value' });
  for (const name of 'ab') await cluster.stop(name);
  for (const name of 'ab') cluster.disk(name).corrupt(cluster.engineKey('key'), 18);
  for (const name of 'abc') void cluster.start(name);
  await untilReady(rig, 'abc');
  await cluster.run(5000);
  t.hasStrict(await cluster.status('c'), { state: 'syncing', sync: { slotsLeft: 1 } });
});
