/** Clusters with a secret: which nodes link and join, and that membership and recovery work as they do without one. */
import t from 'tap';
import type { NodeOptions } from '../../src/node/options.ts';
import { HELLO, STATUS } from '../../src/wire/message-type.ts';
import { addressOf, Cluster } from '../support/cluster.ts';
import { brief, type FrameClient } from '../support/frame-client.ts';
import { OTHER_SECRET, SECRET } from '../support/peer-login.ts';

const THIRD_SECRET = 'third-secret-'.padEnd(32, '3');
const PASSWORD = 'open sesame';

function credentialsOf(secrets: readonly string[], passwords: readonly string[] = []) {
  const bytes = (text: string) => new TextEncoder().encode(text);
  return { clusterSecrets: secrets.map(bytes), passwords: passwords.map(bytes) };
}

function configure(
  cluster: Cluster,
  name: string,
  secrets: readonly string[],
  options: Partial<NodeOptions> = {},
) {
  const machine = cluster.machine(name);
  machine.credentials = credentialsOf(secrets);
  machine.options = { ...machine.options, ...options };
}

/** Its clients log in, so that the helpers that read the status work. */
class LockedCluster extends Cluster {
  override client(name: string): FrameClient {
    const client = super.client(name);
    void client.call(HELLO, { protocol: 1, role: 'client', fieldTtls: true, password: PASSWORD });
    return client;
  }
}

async function lockedCluster(options: Partial<NodeOptions> = {}): Promise<Cluster> {
  const cluster = new LockedCluster({ credentials: credentialsOf([SECRET], [PASSWORD]), options });
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  await cluster.settled();
  return cluster;
}

async function problemOf(cluster: Cluster, observer: string, peer: string): Promise<string | undefined> {
  const members = (await cluster.status(observer)).members as { name: string; problem?: string }[];
  return members.find(({ name }) => name === peer)?.problem;
}

type Side = readonly [secrets: readonly string[], authOptional: boolean];
const [REQUIRED, OPTIONAL] = [false, true];
const PAIRS: readonly (readonly [
  name: string,
  a: Side,
  b: Side,
  outcome: 'proved' | 'unproved' | 'refused',
])[] = [
  ['the same secret', [[SECRET], REQUIRED], [[SECRET], REQUIRED], 'proved'],
  ['a second secret', [[SECRET, OTHER_SECRET], REQUIRED], [[OTHER_SECRET], REQUIRED], 'proved'],
  ['opposite orders', [[SECRET, OTHER_SECRET], REQUIRED], [[OTHER_SECRET, SECRET], REQUIRED], 'proved'],
  [
    'only the second in common',
    [[SECRET, OTHER_SECRET], REQUIRED],
    [[THIRD_SECRET, OTHER_SECRET], REQUIRED],
    'proved',
  ],
  ['optional and required', [[SECRET], OPTIONAL], [[SECRET], REQUIRED], 'proved'],
  ['optional and no secret', [[SECRET], OPTIONAL], [[], REQUIRED], 'unproved'],
  ['different secrets', [[SECRET], REQUIRED], [[OTHER_SECRET], REQUIRED], 'refused'],
  ['different secrets, both optional', [[SECRET], OPTIONAL], [[OTHER_SECRET], OPTIONAL], 'refused'],
  ['required and no secret', [[SECRET], REQUIRED], [[], REQUIRED], 'refused'],
];

for (const [name, first, second, outcome] of PAIRS) {
  for (const [a, b] of [
    [first, second],
    [second, first],
  ] as const) {
    const title = `${name}${a === first ? '' : ', reversed'}`;
    const configureBoth = (cluster: Cluster): void => {
      configure(cluster, 'a', a[0], { authOptional: a[1] });
      configure(cluster, 'b', b[0], { authOptional: b[1] });
    };

    t.test(`link, ${title}: ${outcome}`, async (t) => {
      const cluster = await Cluster.joined({ nodes: ['a', 'b'] });
      configureBoth(cluster);
      for (const node of cluster.names) cluster.crash(node);
      await cluster.until(Promise.all(cluster.names.map((node) => cluster.start(node))));
      await cluster.run(3000);
      for (const [node, peer] of [
        ['a', 'b'],
        ['b', 'a'],
      ] as const) {
        const status = await cluster.status(node);
        t.matchStrict(status, { connections: { peers: outcome === 'refused' ? 0 : 1 } });
        const { unauthenticatedPeers } = status.security as { unauthenticatedPeers: string[] };
        t.strictSame(unauthenticatedPeers, outcome === 'unproved' ? [peer] : []);
        if (outcome === 'refused') t.matchStrict(await problemOf(cluster, node, peer), /cluster secret/);
      }
    });

    t.test(`join, ${title}: ${outcome}`, async (t) => {
      const cluster = new Cluster({ nodes: ['a', 'b'] });
      configureBoth(cluster);
      await cluster.until(cluster.start('a'));
      const joined = cluster.until(cluster.start('b'));
      if (outcome === 'refused')
        await t.rejects(joined, { code: /^AUTH_/, message: /--cluster-secret-file/ });
      else await joined;
      t.equal(((await cluster.status('a')).members as unknown[]).length, outcome === 'refused' ? 1 : 2);
    });
  }
}

t.test('a secured cluster grows, restarts, recovers a lost disk and shrinks', async (t) => {
  const cluster = await lockedCluster();
  const keys = Array.from({ length: 20 }, (_, i) => `key${i}`);
  const writer = cluster.client('a');
  for (const key of keys) t.equal(brief(await cluster.until(writer.set(key, key, { quorum: 3 }))), 'done');
  cluster.add('d');
  await cluster.until(cluster.start('d'));
  await cluster.settled();
  t.ok(
    keys.some((key) => cluster.stored('d', key) !== undefined),
    'slots have moved',
  );
  await cluster.restart('b');
  cluster.loseDisk('c');
  await cluster.restart('c');
  await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
  await cluster.linked();
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  await cluster.eventually(() => cluster.isRemoved('b'));
  for (const key of keys) t.strictSame(cluster.storedValues(key, ['a', 'c', 'd']), [key, key, key]);
  t.strictSame(
    cluster.log.filter((line) => line.includes('login failed')),
    [],
  );
});

t.test('a bootstrap node that lost its disk hears its peers while it holds back clients', async (t) => {
  const cluster = await lockedCluster();
  const { clusterId } = await cluster.status('b');
  cluster.crash('a');
  cluster.disk('a').lose();
  const from = cluster.log.length;
  cluster.machine('a').options = { ...cluster.machine('a').options, founderWaitMs: 600_000 };
  await cluster.restart('a');
  t.equal((await cluster.status('a')).clusterId, clusterId);
  t.ok(cluster.log.slice(from).some((line) => line.includes('rejoining')));
});

t.test('a node that was removed while it was down learns so', async (t) => {
  const cluster = await lockedCluster();
  cluster.crash('c');
  await cluster.eventually(
    async () => (await cluster.change('a', 'remove', { name: 'c', force: true })) === 'done',
  );
  await cluster.settled();
  await cluster.restart('c');
  await cluster.eventually(() => cluster.isRemoved('c'));
  t.matchStrict(cluster.machine('c').node?.removal, /was removed/);
});

t.test('a copy of a running node is recognized at startup', async (t) => {
  const cluster = await lockedCluster();
  cluster.add('copy', { name: 'c' });
  cluster.disk('copy').copyFrom(cluster.disk('c'));
  await t.rejects(cluster.until(cluster.start('copy')), { message: /c is already running/ });
});

t.test('a node at its connection limit still admits a link', async (t) => {
  const cluster = await lockedCluster({ clientsMax: 16 });
  cluster.crash('a');
  // b cannot dial a at its new address, so the link must come in.
  cluster.machine('a').options = { ...cluster.machine('a').options, listen: 'a:7401' };
  await cluster.run(100);
  const clients = Array.from({ length: 16 }, () => cluster.client('b'));
  await cluster.run(100);
  t.equal(brief(await cluster.until(cluster.client('b').get('k'))), 'CONNECTION_LOST?', 'b is full');
  cluster.crash('c');
  await cluster.restart('a');
  await cluster.run(1000);
  t.matchStrict(await cluster.until(clients[0]!.call(STATUS, {})), { body: { connections: { peers: 1 } } });
});

t.test('a node joins over a slow network, although the login adds round trips', async (t) => {
  const cluster = new Cluster({
    nodes: ['a', 'b'],
    delayMs: [150, 160],
    credentials: credentialsOf([SECRET]),
  });
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  t.matchStrict(await cluster.status('a'), { members: [{ name: 'a' }, { address: addressOf('b') }] });
});

t.test('a new secret applies to the next login, and keeps the links that exist', async (t) => {
  const credentials = credentialsOf([SECRET]);
  const cluster = await Cluster.joined({ credentials });
  const from = cluster.log.length;
  Object.assign(credentials, credentialsOf([OTHER_SECRET]));
  await cluster.run(3000);
  t.strictSame(
    cluster.log.slice(from).filter((line) => line.includes('not connected')),
    [],
  );
  cluster.add('d');
  configure(cluster, 'd', [SECRET]);
  await t.rejects(cluster.until(cluster.start('d')), { code: 'AUTH_FAILED' });
  configure(cluster, 'd', [OTHER_SECRET]);
  await cluster.restart('d');
  await cluster.linked();
});

t.test('failed logins are logged with the address, ever more rarely', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b'], credentials: credentialsOf([SECRET]) });
  configure(cluster, 'a', [OTHER_SECRET]);
  await cluster.restart('a');
  await cluster.run(30_000);
  const lines = cluster.log.filter((line) => line.startsWith('b warn peer login failed'));
  t.strictSame(
    lines.map((line) => /"count":(\d+)/.exec(line)?.[1]),
    ['1', '10'],
  );
  t.matchStrict(lines[0], /"peer":"a","from":"a:\d+","problem":"wrong cluster secret/);
  t.notOk(cluster.log.some((line) => line.includes(SECRET) || line.includes(OTHER_SECRET)));
});
