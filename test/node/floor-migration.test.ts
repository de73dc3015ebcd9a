/**
 * Data directories from below the floor, and the refusals around them. A rise of the level rewrites no record, so such a directory
 * is a current one with older metadata. `process/full-stop-upgrade.long.test.ts` runs the real releases.
 */
import t from 'tap';
import { definite, KvError } from '../../src/base/errors.ts';
import { type ClusterConfig, parseConfig } from '../../src/membership/config/cluster-config.ts';
import { successor } from '../../src/membership/config/config-changes.ts';
import {
  FEATURE_LEVEL_MAX,
  FLOOR_LEVEL,
  STORED_ACCEPTORS_LEVEL,
  storedLevelOf,
  WITNESS_LEVEL,
} from '../../src/membership/config/feature-level.ts';
import { JOIN } from '../../src/membership/rpcs.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { FULL_GRANT } from '../../src/replication/recovery/recovering-slots.ts';
import { CLUSTER_KEY, IDENTITY_KEY, LOSS_KEY, UNSYNCED_KEY } from '../../src/storage/keyspace.ts';
import { isProvisional } from '../../src/version/record.ts';
import { type Body, decodeBody, encodeBody, mapField, writeBody } from '../../src/wire/body.ts';
import { FrameConnection } from '../../src/wire/frame-connection.ts';
import { FORM, HELLO, RESTORE, RESULT, RING } from '../../src/wire/message-type.ts';
import { Flusher } from '../../src/wire/outbox.ts';
import { connected } from '../client/on-cluster.ts';
import { addressOf, Cluster } from '../support/cluster.ts';
import { sampleOf } from '../support/long.ts';

const named = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}${i}`);
const KEYS = named('k', 24);
const SWITCH = /redis-behavior 7.0.*kvcli redis CONFIG SET redis-behavior 7.4/;
const ACCOUNTS = named('account', 6);

function stored(cluster: Cluster, name: string, key: Uint8Array): Body {
  return decodeBody(cluster.disk(name).get(key)!)!;
}

const configOf = (cluster: Cluster, name: string): ClusterConfig =>
  parseConfig(mapField(stored(cluster, name, CLUSTER_KEY), 'config'))!;
const guardOf = (cluster: Cluster, name: string) => stored(cluster, name, IDENTITY_KEY).featureLevel;

/** A cluster with {@link KEYS}, in the formats of the floor. */
async function filled(options: Partial<NodeOptions> = {}): Promise<Cluster> {
  const cluster = await Cluster.formed({ options: { featureLevelMax: FLOOR_LEVEL, ...options } });
  await write(cluster, KEYS, 'v');
  return cluster;
}

async function write(cluster: Cluster, keys: readonly string[], value?: string): Promise<void> {
  const client = cluster.client('a');
  const sent = keys.map((key) => (value === undefined ? client.delete(key) : client.set(key, value)));
  for (const answer of await cluster.until(Promise.all(sent)))
    if (answer.kind !== 'done') throw new Error(JSON.stringify(answer));
}

/** The distinct values of the keys, or the kinds of the other answers. */
async function read(cluster: Cluster, name: string, keys: readonly string[] = KEYS): Promise<string[]> {
  const client = cluster.client(name);
  const answers = await cluster.until(Promise.all(keys.map((key) => client.get(key))));
  return [...new Set(answers.map((answer) => (answer.kind === 'value' ? answer.value : answer.kind)))];
}

function atLevel({ acceptors, featureLevel: _, redisBehavior: __, ...config }: ClusterConfig, level: number) {
  return {
    ...config,
    ...(level > 1 && { featureLevel: level }),
    ...(level >= STORED_ACCEPTORS_LEVEL && { acceptors }),
  };
}

/** Kills the nodes, and leaves their metadata as a release at this level wrote it. They next start with this release. */
function rewind(cluster: Cluster, level: number, names = cluster.names): void {
  for (const name of names) cluster.crash(name);
  for (const name of names) {
    const { disk, options } = cluster.machine(name);
    const { id } = stored(cluster, name, IDENTITY_KEY);
    const identity = level === 1 ? { name, id } : { name: 'too old', id, node: name, featureLevel: level };
    disk.edit(IDENTITY_KEY, encodeBody(identity));
    disk.edit(CLUSTER_KEY, encodeBody({ config: atLevel(configOf(cluster, name), level) }));
    if (level < WITNESS_LEVEL && disk.get(UNSYNCED_KEY)?.every((byte) => byte === 0))
      disk.edit(UNSYNCED_KEY, undefined);
    cluster.machine(name).options = { ...options, featureLevelMax: FEATURE_LEVEL_MAX };
  }
}

function start(cluster: Cluster, names = cluster.names): Promise<unknown> {
  return cluster.until(Promise.all(names.map((name) => cluster.start(name))));
}

function risen(cluster: Cluster, level = FEATURE_LEVEL_MAX): Promise<void> {
  return cluster.eventually(() =>
    cluster.names.every((name) => storedLevelOf(configOf(cluster, name)) === level),
  );
}

/** An older release at a node's address, which gives every request this result or error. @returns the types of the requests. */
async function runOlder(cluster: Cluster, name: string, result: Body | KvError): Promise<number[]> {
  const types: number[] = [];
  await cluster.network.host(name).listen(addressOf(name), (connection) => {
    const channel: FrameConnection = new FrameConnection(connection, new Flusher(cluster.clock), {
      onFrame({ type, id }) {
        types.push(type);
        if (result instanceof KvError) channel.refuse(id, result);
        else writeBody(channel.outbox, RESULT, id, result);
      },
      onClosed() {},
    });
    return channel;
  });
  return types;
}

for (const level of sampleOf([3, 9], 2))
  t.test(`a cluster at level ${level} that was killed during a move and transfers opens whole`, async (t) => {
    const cluster = await filled();
    await write(cluster, ACCOUNTS, '100');
    cluster.add('d');
    await start(cluster, ['d']);
    const hasCutOver = () => Boolean(cluster.machine('a').node!.config!.move?.moved);
    await cluster.clock.runUntil(cluster.clock.monotonicMs() + 20_000, hasCutOver);
    cluster.crash('d');
    const kv = await connected(cluster);
    const transfer = (from: string, to: string) =>
      kv.transaction(async (tx) => {
        tx.set(from, `${Number(await tx.get(from)) - 3}`);
        tx.set(to, `${Number(await tx.get(to)) + 3}`);
      });
    await cluster.run(3000);
    await write(cluster, KEYS.slice(12));
    for (const [i, from] of ACCOUNTS.entries()) transfer(from, ACCOUNTS.at(i - 1)!).catch(() => {});
    const hasIntent = (key: string) => isProvisional(cluster.storedBytes('a', key) ?? new Uint8Array(64), 0);
    const hints = await Promise.all(['a', 'b', 'c'].map(async (name) => (await cluster.status(name)).hints));
    await cluster.clock.runUntil(cluster.clock.monotonicMs() + 5000, () => ACCOUNTS.some(hasIntent));
    rewind(cluster, level);
    void kv.close();
    t.ok(configOf(cluster, 'a').move, 'a move is stored');
    t.ok(ACCOUNTS.some(hasIntent), 'so is an intent');
    t.ok(
      hints.some((each) => Number((each as Body).hints) > 0),
      'and a hint',
    );

    await start(cluster);
    await risen(cluster);
    await cluster.settled();
    await cluster.restart('d');
    await cluster.linked();
    const reader = await connected(cluster, 'reader', { timeoutMs: 10_000 });
    const balances = await cluster.until(reader.getMany(ACCOUNTS));
    t.equal(
      balances.reduce((sum, balance) => sum + Number(balance), 0),
      600,
    );
    t.strictSame(await read(cluster, 'd', KEYS.slice(0, 12)), ['v']);
    t.strictSame(await read(cluster, 'd', KEYS.slice(12)), ['absent']);
  });

t.test('two of three nodes serve at the floor, and the level rises once the third has started', async (t) => {
  const cluster = await filled({ holdFeatureLevel: true });
  rewind(cluster, 3);
  await start(cluster, ['a', 'b']);
  t.strictSame(await read(cluster, 'a'), ['v']);
  const kv = await connected(cluster);
  t.equal(await cluster.until(kv.command('HSET', 'hash', 'field', 'value')), 1);
  t.hasStrict(await cluster.status('a'), { featureLevel: { current: 3, stored: FLOOR_LEVEL } });
  t.matchStrict(stored(cluster, 'a', IDENTITY_KEY).name, /upgrade kvd/, 'which stops 0.1.0 and 0.2.0');
  await start(cluster, ['c']);
  await risen(cluster, FLOOR_LEVEL);
  await cluster.run(5000);
  t.equal(guardOf(cluster, 'a'), FLOOR_LEVEL, 'a hold stops the rise at the floor');
});

const NO_GRANT: Record<string, (cluster: Cluster) => void> = {
  'whose level requires one': (cluster) => {
    rewind(cluster, WITNESS_LEVEL);
    cluster.disk('a').edit(UNSYNCED_KEY, undefined);
  },
  'that was guarded for a rise to that level': (cluster) => {
    rewind(cluster, WITNESS_LEVEL - 1);
    const identity = { ...stored(cluster, 'a', IDENTITY_KEY), featureLevel: WITNESS_LEVEL };
    cluster.disk('a').edit(IDENTITY_KEY, encodeBody(identity));
  },
  'that replaces a lost one': (cluster) => {
    rewind(cluster, 3);
    const config = configOf(cluster, 'a');
    const members = config.members.with(0, { ...config.members[0]!, mustSync: true });
    cluster.disk('a').edit(CLUSTER_KEY, encodeBody({ config: { ...config, members } }));
  },
  'that has noted a loss': (cluster) => {
    rewind(cluster, 3);
    cluster.disk('a').edit(LOSS_KEY, new Uint8Array(0));
  },
  'that was still recovering': (cluster) => {
    rewind(cluster, 3);
    cluster.disk('a').edit(UNSYNCED_KEY, FULL_GRANT.slice().fill(0xff, 1, 513));
  },
};

for (const [name, prepare] of Object.entries(NO_GRANT))
  t.test(`no vote is granted to a directory ${name}`, async (t) => {
    const cluster = await filled();
    prepare(cluster);
    await start(cluster, ['a']);
    await cluster.run(5000);
    t.equal((await cluster.status('a')).state, 'syncing');
  });

for (const step of ['grant', 'guard'] as const)
  t.test(`a power loss just after the ${step} is written costs no vote`, async (t) => {
    const cluster = await filled();
    for (const name of cluster.names) await cluster.stop(name);
    rewind(cluster, 3);
    const isGranted = () => cluster.disk('a').has(UNSYNCED_KEY);
    const isGuarded = () => guardOf(cluster, 'a') === FLOOR_LEVEL;
    void cluster.start('a');
    await cluster.clock.runUntil(
      cluster.clock.monotonicMs() + 5000,
      step === 'grant' ? isGranted : isGuarded,
    );
    t.strictSame([isGranted(), isGuarded()], [true, step === 'guard']);
    cluster.losePower('a');
    await start(cluster, ['a', 'b']);
    t.strictSame(await read(cluster, 'a'), ['v']);
  });

t.test('a configuration that a majority had accepted is chosen unchanged, without acceptors', async (t) => {
  const cluster = await filled();
  rewind(cluster, 3);
  const config = configOf(cluster, 'a');
  const accepted = successor(config, { copyRate: 5_000_000 });
  const ballot = { round: 7, by: 'b' };
  const vote = { epoch: accepted.epoch, promised: ballot, accepted: { ballot, config: accepted } };
  for (const name of ['b', 'c']) cluster.disk(name).edit(CLUSTER_KEY, encodeBody({ config, vote }));
  await start(cluster);
  await cluster.clock.runUntil(
    cluster.clock.monotonicMs() + 20_000,
    () => configOf(cluster, 'a').epoch > config.epoch,
  );
  t.strictSame([configOf(cluster, 'a'), accepted.acceptors], [accepted, undefined]);
  await risen(cluster);
  t.hasStrict(configOf(cluster, 'c'), { copyRate: 5_000_000, acceptors: ['a', 'b', 'c'] });
});

t.test(
  'the oldest members stay the acceptors until the level rises, and are then spread over zones',
  async (t) => {
    const cluster = await Cluster.formed({
      nodes: ['a1', 'a2', 'b1', 'c1'],
      options: { featureLevelMax: FLOOR_LEVEL },
      optionsOf: (name) => ({ zone: name[0]! }),
    });
    const acceptors = async () => mapField(await cluster.status('b1'), 'acceptors')?.names;
    rewind(cluster, STORED_ACCEPTORS_LEVEL - 1);
    await start(cluster, ['b1', 'c1']);
    t.strictSame(await acceptors(), ['a1', 'a2', 'b1']);
    t.matchStrict(await cluster.change('c1', 'throttle', { bytesPerSecond: 1e9 }), /^CONFIG_CHANGING/);
    await start(cluster, ['a1', 'a2']);
    await risen(cluster);
    t.strictSame(await acceptors(), ['a1', 'b1', 'c1']);
  },
);

t.test('an unfinished restore can be finished', async (t) => {
  const cluster = await filled();
  const step = (body: Body) => cluster.until(cluster.client('a').call(RESTORE, body));
  const marker = { backup: 'b1', takenAtMs: 1, prefix: Uint8Array.of(120), run: 'r1', blocks: 2 };
  t.hasStrict(await step({ step: 'begin', ...marker, version: [0, 0] }), { body: { begun: true } });
  rewind(cluster, 3);
  await start(cluster, ['a', 'b']);
  t.hasStrict(await step({ step: 'inspect' }), { body: { marker: { backup: 'b1', run: 'r1', blocks: 2 } } });
  t.equal((await step({ step: 'finish', run: 'r1' })).kind, 'result');
  const after = await step({ step: 'inspect' });
  t.ok(after.kind === 'result' && after.body.marker === undefined);
});

t.test('a member with a stored absence mark resyncs, and brings no deleted key back', async (t) => {
  const cluster = await filled({ tombstoneGraceMs: 4000, excuseAfterMs: 5000, excuseAboveBytes: 0 });
  await cluster.run(1500);
  cluster.crash('c');
  await cluster.run(3000);
  await write(cluster, KEYS.slice(12));
  const isCollected = (key: string) => cluster.storedValues(key, ['a', 'b']).join('') === '';
  await cluster.eventually(() => KEYS.slice(12).every(isCollected), 90_000);
  await cluster.run(2000);
  rewind(cluster, 9);
  t.strictSame(cluster.storedValues(KEYS[12]!), ['', '', 'v']);
  const isMarked = () => configOf(cluster, 'a').members[2]!.absence !== undefined;
  t.ok(isMarked());
  await start(cluster);
  await cluster.eventually(() => !isMarked(), 120_000);
  await risen(cluster);
  cluster.crash('a');
  t.strictSame(await read(cluster, 'c', KEYS.slice(0, 12)), ['v']);
  t.strictSame(cluster.storedValues(KEYS[12]!), ['', '', '']);
  t.strictSame(await read(cluster, 'c', KEYS.slice(12)), ['absent']);
});

t.test('a node does not start beside an older member, and leaves its directory to its release', async (t) => {
  const cluster = await filled();
  rewind(cluster, 3);
  const metadata = () =>
    [IDENTITY_KEY, CLUSTER_KEY, UNSYNCED_KEY].map((key) => cluster.disk('a').get(key)?.join());
  const before = metadata();
  await runOlder(cluster, 'c', { ...configOf(cluster, 'c') });
  await t.rejects(cluster.restart('a'), {
    code: 'JOIN_REFUSED',
    message: /level 3, and an older release still runs at c:7400: stop all nodes.*earlier release again/,
  });
  t.strictSame(metadata(), before);
});

for (const code of ['BUSY', 'AUTH_FAILED'] as const)
  t.test(
    `a member that answers ${code} may be older, and stops only a node that has not migrated`,
    async (t) => {
      const cluster = await filled();
      rewind(cluster, 3);
      await start(cluster, ['b']);
      await runOlder(cluster, 'c', definite(code, 'its reason'));
      await t.rejects(cluster.restart('a'), {
        code: 'JOIN_REFUSED',
        message: /cannot tell which release runs at c:7400 \(its reason\)/,
      });
      t.equal(guardOf(cluster, 'a'), 3);
      await t.resolves(cluster.restart('b'));
    },
  );

t.test('a node that has migrated does not advise its earlier release', async (t) => {
  const cluster = await filled();
  rewind(cluster, 3);
  await start(cluster, ['a']);
  await runOlder(cluster, 'c', { ...configOf(cluster, 'c') });
  await t.rejects(cluster.restart('a'), {
    message: /stop all nodes, and then start them with this release$/,
  });
});

t.test('an older seed stops the start only if it belongs to this cluster', async (t) => {
  const cluster = await filled();
  rewind(cluster, 10);
  const machine = cluster.machine('a');
  await runOlder(cluster, 'x', { ...configOf(cluster, 'a') });
  await runOlder(cluster, 'y', { ...configOf(cluster, 'a'), clusterId: 'other' });
  machine.options = { ...machine.options, join: ['x:7400', 'y:7400'] };
  await t.rejects(cluster.restart('a'), { message: /still runs at x:7400:/ });
  machine.options = { ...machine.options, join: ['y:7400'] };
  await t.resolves(cluster.restart('a'));
});

t.test('a node that missed the rise to the floor learns of it from a peer of 0.8.0', async (t) => {
  const cluster = await filled();
  const { clusterId, epoch, members } = configOf(cluster, 'c');
  await runOlder(cluster, 'x', { ...successor(configOf(cluster, 'c'), {}) });
  rewind(cluster, 10);
  const machine = cluster.machine('a');
  machine.options = { ...machine.options, join: ['x:7400'] };
  await start(cluster, ['a']);
  const sender = {
    name: 'c',
    identity: members[2]!.identity,
    address: 'x:7400',
    featureLevelMax: FLOOR_LEVEL,
  };
  const hello = { protocol: 1, role: 'peer', clusterId, epoch: epoch + 1, ...sender };
  t.hasStrict(await cluster.until(cluster.client('a').call(HELLO, hello)), { code: 'PROTOCOL' });
  await cluster.eventually(() => storedLevelOf(configOf(cluster, 'a')) === FLOOR_LEVEL);
  void cluster.client('a').call(HELLO, hello);
  await cluster.run(50);
  t.ok(cluster.machine('a').parts!.peers.get('c')!.isUp);
});

t.test('below the floor, every older peer gets PROTOCOL, and cannot join', async (t) => {
  const cluster = await filled();
  rewind(cluster, 10);
  await start(cluster, ['a', 'b']);
  const { clusterId, epoch, members } = configOf(cluster, 'a');
  const { identity } = members[2]!;
  const call = (type: number, body: Body) => cluster.until(cluster.client('a').call(type, body));
  const message = /would run at feature level 10.*upgrade kvd on \w to 0.9.0 or later/;
  for (const support of [{}, { featureLevelMax: 10 }, { featureLevelMax: FLOOR_LEVEL }]) {
    for (const sender of [{ name: 'c', identity }, { name: 'c', identity: 'lost' }, { name: 'z' }]) {
      const hello = { protocol: 1, role: 'peer', clusterId, epoch, ...sender, ...support };
      t.matchStrict(await call(HELLO, hello), { code: 'PROTOCOL', message });
    }
    const member = { name: 'd', identity: 'd1', address: 'd:7400', weight: 1, zone: '' };
    t.matchStrict(await call(JOIN.type, { member, ...support }), { code: 'JOIN_REFUSED', message });
  }
});

t.test('an empty node does not ask a seed below the floor to admit it', async (t) => {
  const cluster = new Cluster({ nodes: ['a'], options: { join: ['x:7400'] } });
  const types = await runOlder(cluster, 'x', { clusterId: 'one', featureLevel: 10 });
  await t.rejects(cluster.restart('a'), {
    code: 'JOIN_REFUSED',
    message: /x:7400 runs an older release.*first upgrade its nodes to 0.8.0/,
  });
  t.strictSame(types, [RING]);
});

t.test(
  'a cluster at the floor on redis-behavior 7.0 refuses an upgraded node until it has switched',
  async (t) => {
    const cluster = await filled();
    const switchOff = (name: string) => {
      const { redisBehavior: _, ...config } = configOf(cluster, name);
      cluster.disk(name).edit(CLUSTER_KEY, encodeBody({ config }));
    };
    const switched = cluster.disk('a').get(CLUSTER_KEY)!;
    cluster.crash('a');
    switchOff('a');
    cluster.machine('a').options = { ...cluster.machine('a').options, featureLevelMax: FEATURE_LEVEL_MAX };
    await t.rejects(start(cluster, ['a']), { code: 'JOIN_REFUSED', message: SWITCH });
    t.strictSame([guardOf(cluster, 'a'), configOf(cluster, 'a').redisBehavior], [FLOOR_LEVEL, undefined]);
    cluster.crash('a');
    cluster.disk('a').edit(CLUSTER_KEY, switched);
    await start(cluster, ['a']);
    t.strictSame(await read(cluster, 'a'), ['v']);
  },
);

t.test('an empty node does not join such a cluster', async (t) => {
  const cluster = new Cluster({ nodes: ['a'], options: { join: ['x:7400'] } });
  const types = await runOlder(cluster, 'x', { clusterId: 'one', featureLevel: FLOOR_LEVEL });
  await t.rejects(cluster.restart('a'), { code: 'JOIN_REFUSED', message: SWITCH });
  t.strictSame(types, [RING]);
});

t.test('a cluster below the floor leaves redis-behavior 7.0 with a warning, and records that', async (t) => {
  const cluster = await filled();
  const warnings = () => cluster.log.filter((line) => /^a warn .*redis-behavior 7.0.*check that/.test(line));
  rewind(cluster, FLOOR_LEVEL - 1);
  for (const name of cluster.names)
    cluster.machine(name).options = { ...cluster.machine(name).options, featureLevelMax: FLOOR_LEVEL };
  await start(cluster);
  await risen(cluster, FLOOR_LEVEL);
  await cluster.restart('a');
  t.strictSame([warnings().length, configOf(cluster, 'a').redisBehavior], [1, '7.4']);
});

t.test('a founder waits for one that would start the cluster below the floor', async (t) => {
  const options = { join: ['a:7400', 'x:7400'], bootstrapExpect: 2 };
  const cluster = new Cluster({ nodes: ['a'], options });
  const { replicas, readQuorum, writeQuorum } = cluster.machine('a').options;
  const member = { name: 'x', identity: 'x1', address: 'x:7400', weight: 1, zone: '' };
  const founder = { member, count: 2, replicas, readQuorum, writeQuorum, featureLevel: 1 };
  const types = await runOlder(cluster, 'x', { founder });
  void cluster.start('a');
  await cluster.run(2000);
  t.strictSame([...new Set(types)], [FORM]);
  t.matchStrict(
    cluster.log.join('\n'),
    /x would start the cluster at feature level 1.*with the same release/,
  );
  const reply = await cluster.until(cluster.client('a').call(FORM, {}));
  t.ok(reply.kind === 'result' && reply.body.proposal === undefined, 'so the other cannot form it either');
});
