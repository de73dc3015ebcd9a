/** Calls that wait without a limit outlast outages, and throw once no retry can help. */
import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import type { KvError } from '../../src/base/errors.ts';
import type { KvClient } from '../../src/client/index.ts';
import { handshakeError } from '../../src/os/tls/failures.ts';
import { Cluster } from '../support/cluster.ts';
import { connected } from './on-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

const FOREVER = { waitMs: Number.POSITIVE_INFINITY };
const HOUR_MS = 3_600_000;

async function drain(events: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of events);
}

const WAITS: Record<string, (kv: KvClient) => Promise<unknown>> = {
  campaign: (kv) => kv.election('held').campaign('v'),
  renewingLock: (kv) => kv.lock('held', { renew: true, waitMs: HOUR_MS }),
  listPop: (kv) => kv.listPop('list', FOREVER),
  listMove: (kv) => kv.listMove('list', 'other', 'left', 'right', FOREVER),
  sortedSetPop: (kv) => kv.sortedSetPop('scores', FOREVER),
  streamRead: (kv) => kv.streamRead('stream', { after: '$', ...FOREVER }),
  streamReadGroup: (kv) => kv.streamReadGroup('stream', { group: 'g', consumer: 'c' }, FOREVER),
  command: (kv) => kv.command('BLPOP', 'list', 0),
  observe: (kv) => drain(kv.election('held').observe()),
  watch: (kv) => drain(kv.watch('held')),
  subscribe: async (kv) => drain(await kv.subscribe('news')),
};

/** How each of the calls has ended so far. */
function startAll(kv: KvClient, names = Object.keys(WAITS)): Record<string, KvError | 'pending' | 'ended'> {
  const ends: ReturnType<typeof startAll> = {};
  for (const name of names) {
    ends[name] = 'pending';
    WAITS[name]!(kv).then(
      () => Object.assign(ends, { [name]: 'ended' }),
      (error: KvError) => Object.assign(ends, { [name]: error }),
    );
  }
  return ends;
}

function codesOf(ends: ReturnType<typeof startAll>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(ends).map(([name, end]) => [name, typeof end === 'string' ? end : end.code]),
  );
}

const all = (code: string) => Object.fromEntries(Object.keys(WAITS).map((name) => [name, code]));

async function waiting(password?: string) {
  const cluster = new Cluster();
  const credentials = {
    clusterSecrets: [toBytes('s'.repeat(32))],
    passwords: [toBytes(password ?? '')],
  };
  if (password !== undefined)
    for (const name of cluster.names) cluster.machine(name).credentials = credentials;
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.run(10_000);
  const kv = await connected(cluster, 'library', password === undefined ? {} : { password });
  await cluster.until(Promise.all([kv.set('held', 'v'), kv.streamCreateGroup('stream', 'g')]));
  const ends = startAll(kv);
  await cluster.run(1000);
  return { cluster, kv, ends, credentials };
}

async function replace(cluster: Cluster, names: readonly string[]): Promise<void> {
  for (const name of cluster.names) {
    cluster.crash(name);
    cluster.disk(name).lose();
  }
  for (const name of names) await cluster.until(cluster.start(name));
}

for (const names of [['a', 'b', 'c'], ['a']])
  t.test(`waits throw when another cluster has ${names.length} of the 3 addresses`, async (t) => {
    const { cluster, kv, ends } = await waiting();
    await replace(cluster, names);
    await cluster.run(names.length === 3 ? 10_000 : 60_000);
    t.strictSame(codesOf(ends), all('PROTOCOL'));
    t.matchStrict(ends.campaign, { message: /belongs to another cluster/ });
    t.matchStrict(ends.listPop, { definite: false }, 'the old cluster may have popped an element');
    const later = startAll(kv, ['campaign', 'listPop']);
    await cluster.run(10_000);
    t.strictSame(codesOf(later), { campaign: 'PROTOCOL', listPop: 'PROTOCOL' });
  });

t.test('a lock with a long TTL ends when its renewal finds another cluster', async (t) => {
  const { cluster, kv } = await waiting();
  const { signal } = (await cluster.until(kv.lock('mine', { renew: true, ttlMs: 30_000 })))!;
  await replace(cluster, cluster.names);
  await cluster.run(15_000);
  t.matchStrict(signal.reason, { code: 'PROTOCOL', message: /belongs to another cluster/ });
});

t.test('waits outlast an outage of all nodes, and end when the client closes during one', async (t) => {
  const { cluster, kv, ends } = await waiting();
  for (const name of cluster.names) cluster.crash(name);
  await cluster.run(60_000);
  t.strictSame(codesOf(ends), all('pending'));
  await cluster.until(kv.close());
  await cluster.run(1000);
  t.strictSame(codesOf(ends), { ...all('CLOSED'), observe: 'ended', watch: 'ended', subscribe: 'ended' });
});

t.test('waits throw when their login is refused', async (t) => {
  const { cluster, ends, credentials } = await waiting('old');
  credentials.passwords = [toBytes('new')];
  for (const name of cluster.names) cluster.network.reset('library', name);
  await cluster.run(10_000);
  t.strictSame(codesOf(ends), all('AUTH_FAILED'));
});

/** Nodes that never reply to a wait. `failTls` gives a node a certificate that the client does not trust. */
async function scripted() {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  for (const node of cluster.nodes) node.script = () => true;
  const ends = startAll(kv, ['campaign', 'listPop']);
  await cluster.pass(100);
  const failTls = (index: number) => {
    const node = cluster.nodes[index]!;
    const cause = Object.assign(new Error('untrusted'), { code: 'SELF_SIGNED_CERT_IN_CHAIN' });
    node.connectError = handshakeError(node.address, cause);
    node.crash();
  };
  return { cluster, ends, failTls };
}

t.test('waits throw when the certificates of all nodes keep failing', async (t) => {
  const { cluster, ends, failTls } = await scripted();
  for (const index of [0, 1, 2]) failTls(index);
  await cluster.pass(10_000);
  for (const end of Object.values(ends)) t.matchStrict(end, { message: /not signed by a trusted/ });
});

t.test('one node that refuses the client ends no wait during a short outage of the others', async (t) => {
  const { cluster, ends, failTls } = await scripted();
  failTls(0);
  for (let outages = 0; outages < 3; outages++) {
    await cluster.pass(30_000);
    for (const node of cluster.nodes.slice(1)) node.crash();
    await cluster.pass(10_000);
    for (const node of cluster.nodes.slice(1)) node.listens = 'yes';
  }
  t.strictSame(codesOf(ends), { campaign: 'pending', listPop: 'pending' });
});
