/** The feature level in virtual clusters. A node that supports only the floor stands for the last release. */
import t from 'tap';
import { type ClusterConfig, parseConfig } from '../../src/membership/config/cluster-config.ts';
import {
  FLOOR_LEVEL as FLOOR,
  FEATURE_LEVEL_MAX as MAX,
  storedLevelOf,
} from '../../src/membership/config/feature-level.ts';
import { CONFIG_ACCEPT, LEVEL_PREPARE } from '../../src/membership/rpcs.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { CLUSTER_KEY, IDENTITY_KEY } from '../../src/storage/keyspace.ts';
import { type Body, decodeBody, mapField } from '../../src/wire/body.ts';
import { HELLO } from '../../src/wire/message-type.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { impostor } from '../support/impostor.ts';

const OLD = { featureLevelMax: FLOOR, holdFeatureLevel: false };
const NEW = { featureLevelMax: MAX, holdFeatureLevel: false };
const HELD = { featureLevelMax: MAX, holdFeatureLevel: true };
/** Much longer than a rise takes. */
const LONG_MS = 15_000;

function storedConfig(cluster: Cluster, name: string): ClusterConfig | undefined {
  const bytes = cluster.disk(name).get(CLUSTER_KEY);
  return bytes && parseConfig(mapField(decodeBody(bytes)!, 'config'));
}

function storedIdentity(cluster: Cluster, name: string): Body {
  return decodeBody(cluster.disk(name).get(IDENTITY_KEY)!)!;
}

/** Whether the last release would refuse the directory. */
function isGuarded(cluster: Cluster, name: string): boolean {
  return storedIdentity(cluster, name).featureLevel === MAX;
}

function guarded(cluster: Cluster): string[] {
  return cluster.names.filter((name) => isGuarded(cluster, name));
}

function levels(cluster: Cluster, names = cluster.names): number[] {
  return names.map((name) => storedLevelOf(storedConfig(cluster, name)));
}

function risen(cluster: Cluster, names = cluster.names): Promise<void> {
  return cluster.eventually(() => levels(cluster, names).every((level) => level === MAX));
}

async function heldBackBy(cluster: Cluster, name: string): Promise<unknown> {
  return mapField(await cluster.status(name), 'featureLevel')?.heldBackBy;
}

function restartAs(cluster: Cluster, name: string, version: Partial<NodeOptions>): Promise<void> {
  const machine = cluster.machine(name);
  machine.options = { ...machine.options, ...version };
  return cluster.restart(name);
}

/** A cluster at the floor that only the version of `c` keeps from rising. */
async function heldBackByC(version: Partial<NodeOptions>, options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.joined({ ...options, options: version });
  for (const name of ['a', 'b']) await restartAs(cluster, name, NEW);
  await cluster.linked();
  return cluster;
}

/** Stops the clock at the first event after which `condition` holds. */
async function runUntil(cluster: Cluster, condition: () => boolean): Promise<void> {
  await cluster.clock.runUntil(cluster.clock.monotonicMs() + LONG_MS, condition);
  if (!condition()) throw new Error(`the condition never held (seed ${cluster.seed})`);
}

t.test('a new cluster starts at the highest level, and every member guards its storage', async (t) => {
  const cluster = new Cluster();
  await cluster.until(cluster.start('a'));
  t.strictSame([storedConfig(cluster, 'a')?.epoch, levels(cluster, ['a'])], [1, [MAX]]);
  for (const name of ['b', 'c']) await cluster.until(cluster.start(name));
  await cluster.settled();
  t.strictSame(levels(cluster), [MAX, MAX, MAX]);
  t.strictSame(guarded(cluster), ['a', 'b', 'c']);
  const expected = { current: MAX, supported: MAX, stored: MAX, hold: false, heldBackBy: [] };
  t.strictSame((await cluster.status('b')).featureLevel, expected);
});

t.test('the level rises after the last upgrade, and rules out a rollback', async (t) => {
  const cluster = await heldBackByC(OLD);
  await cluster.run(LONG_MS);
  t.strictSame([levels(cluster), guarded(cluster)], [[FLOOR, FLOOR, FLOOR], []]);
  t.strictSame(await heldBackBy(cluster, 'a'), [{ name: 'c', reason: 'older-version' }]);
  const before = storedConfig(cluster, 'a')!;
  await restartAs(cluster, 'c', NEW);
  await risen(cluster);
  const after = { ...before, epoch: before.epoch + 1, featureLevel: MAX, acceptors: ['a', 'b', 'c'] };
  t.strictSame(storedConfig(cluster, 'c'), after, 'no slot has another `since` epoch');
  t.strictSame(guarded(cluster), ['a', 'b', 'c']);
  await t.rejects(
    restartAs(cluster, 'b', OLD),
    new RegExp(`feature level ${MAX}.*only level ${FLOOR}.*newer version of kvd`),
  );
  await restartAs(cluster, 'b', NEW);
  await cluster.linked();
});

t.test('no request fails while the level rises', async (t) => {
  const cluster = await heldBackByC(HELD);
  await restartAs(cluster, 'c', NEW);
  const clients = cluster.names.map((name) => cluster.client(name));
  const answers = new Set<string>();
  t.strictSame(levels(cluster), [FLOOR, FLOOR, FLOOR]);
  await runUntil(cluster, () => isGuarded(cluster, 'c'));
  for (let i = 0; i < 20 || levels(cluster).includes(FLOOR); i++) {
    const written = await cluster.until(
      Promise.all(clients.map((client, at) => client.set(`${at}-${i}`, 'v'))),
    );
    for (const answer of written) answers.add(answer.kind);
  }
  t.strictSame([...answers], ['done']);
});

t.test('one held member keeps the level down, and every member can be rolled back', async (t) => {
  const cluster = await heldBackByC(HELD);
  await cluster.run(LONG_MS);
  t.strictSame([levels(cluster), guarded(cluster)], [[FLOOR, FLOOR, FLOOR], []]);
  for (const name of ['a', 'c'])
    t.strictSame(await heldBackBy(cluster, name), [{ name: 'c', reason: 'held' }]);
  for (const name of cluster.names) await restartAs(cluster, name, OLD);
  await cluster.linked();
});

t.test('a member guards its storage at LEVEL_PREPARE, unless it is held or lacks the level', async (t) => {
  const cluster = await Cluster.joined({ options: HELD });
  const prepare = async (level: unknown) =>
    brief(await cluster.until((await impostor(cluster)).call(LEVEL_PREPARE.type, { level })));
  cluster.crash('c');
  t.equal(await prepare(MAX), 'BAD_REQUEST!');
  await restartAs(cluster, 'a', NEW);
  t.equal(await prepare(MAX + 1), 'BAD_REQUEST!');
  t.equal(await prepare('two'), 'BAD_REQUEST!');
  t.strictSame(guarded(cluster), []);
  await prepare(MAX);
  t.strictSame([levels(cluster), guarded(cluster)], [[FLOOR, FLOOR, FLOOR], ['a']]);
});

t.test('a member that is down holds the level back until it is removed', async (t) => {
  const cluster = await heldBackByC(HELD);
  cluster.crash('c');
  await cluster.run(LONG_MS);
  t.strictSame([levels(cluster), guarded(cluster)], [[FLOOR, FLOOR, FLOOR], []]);
  t.strictSame(await heldBackBy(cluster, 'b'), [{ name: 'c', reason: 'unreachable' }]);
  t.equal(await cluster.change('a', 'remove', { name: 'c', force: true }), 'done');
  await risen(cluster, ['a', 'b']);
});

t.test('after a crash between the two phases the guards hold, and the level rises', async (t) => {
  const cluster = await heldBackByC(OLD);
  await restartAs(cluster, 'c', NEW);
  await runUntil(cluster, () => cluster.names.every((name) => isGuarded(cluster, name)));
  for (const name of cluster.names) cluster.crash(name);
  t.strictSame(levels(cluster), [FLOOR, FLOOR, FLOOR]);
  await t.rejects(restartAs(cluster, 'a', OLD), /newer version of kvd/);
  await restartAs(cluster, 'a', HELD);
  t.ok(cluster.log.some((line) => line.startsWith('a warn --hold-feature-level came too late')));
  for (const name of cluster.names) await restartAs(cluster, name, NEW);
  await risen(cluster);
  t.strictSame(guarded(cluster), ['a', 'b', 'c']);
});

t.test('an older node that joins during the rise is either refused or keeps the level down', async (t) => {
  const outcomes = new Set<string>();
  // The first attempt to raise the level is made at a heartbeat tick: the join starts from 20 ms before it to 6 ms after.
  const prepared = async (): Promise<Cluster> => {
    const cluster = await heldBackByC(OLD);
    cluster.add('d', { ...OLD, weight: 0 });
    await restartAs(cluster, 'c', NEW);
    return cluster;
  };
  const trial = await prepared();
  await runUntil(trial, () => isGuarded(trial, 'a'));
  for (let offsetMs = -20; offsetMs <= 6; offsetMs += 2) {
    const cluster = await prepared();
    await cluster.run(trial.clock.monotonicMs() + offsetMs - cluster.clock.monotonicMs());
    const joined = await cluster.until(cluster.start('d')).then(
      () => 'joined',
      (error) => error.code,
    );
    await cluster.run(5000);
    const guard = isGuarded(cluster, 'a') ? 'guarded' : 'unguarded';
    outcomes.add(`${joined}, level ${levels(cluster, ['a'])}, ${guard}`);
  }
  t.strictSame([...outcomes].sort(), [
    `JOIN_REFUSED, level ${MAX}, guarded`,
    `joined, level ${FLOOR}, guarded`,
    `joined, level ${FLOOR}, unguarded`,
  ]);
});

t.test('a replaced disk is refused with an older version, and guarded with this one', async (t) => {
  const cluster = await Cluster.joined();
  cluster.loseDisk('c');
  await t.rejects(restartAs(cluster, 'c', OLD), {
    code: 'JOIN_REFUSED',
    message: `the cluster is at feature level ${MAX}, but c supports only level ${FLOOR}: upgrade kvd on c`,
  });
  t.notOk(isGuarded(cluster, 'c'));
  await restartAs(cluster, 'c', HELD);
  t.strictSame(
    [levels(cluster), guarded(cluster)],
    [
      [MAX, MAX, MAX],
      ['a', 'b', 'c'],
    ],
  );
  t.ok(cluster.log.some((line) => line.startsWith('c warn --hold-feature-level has no effect')));
});

t.test('an older version on a backup from before the rise gets no link in either direction', async (t) => {
  const cluster = await heldBackByC(OLD);
  const backup = new Map(cluster.disk('b').content);
  const { id } = storedIdentity(cluster, 'b');
  await restartAs(cluster, 'c', NEW);
  await risen(cluster);
  await cluster.stop('b');
  for (const [key, value] of backup) cluster.disk('b').edit(key, value);
  const sinceLine = cluster.log.length;
  await restartAs(cluster, 'b', OLD);
  await cluster.run(LONG_MS);
  const links = cluster.log.slice(sinceLine).filter((line) => /^[ac] info peer connected/.test(line));
  t.strictSame([links, levels(cluster)], [[], [MAX, FLOOR, MAX]]);
  const hello = {
    protocol: 1,
    role: 'peer',
    name: 'b',
    identity: id,
    clusterId: storedConfig(cluster, 'a')!.clusterId,
  };
  t.matchStrict(await cluster.until(cluster.client('c').call(HELLO, hello)), {
    code: 'PROTOCOL',
    message: new RegExp(`feature level ${MAX}.*upgrade kvd on b`),
  });
});

t.test('a node that finds its configuration without the guard writes the guard again', async (t) => {
  const cluster = await heldBackByC(OLD);
  const unguarded = cluster.disk('b').get(IDENTITY_KEY)!;
  await restartAs(cluster, 'c', NEW);
  await risen(cluster);
  await cluster.stop('b');
  cluster.disk('b').edit(IDENTITY_KEY, unguarded);
  t.notOk(isGuarded(cluster, 'b'));
  await cluster.restart('b');
  t.ok(isGuarded(cluster, 'b'));
});

t.test('a founder that lost its disk and returns to a cluster at the floor can be rolled back', async (t) => {
  const cluster = await heldBackByC(OLD);
  cluster.loseDisk('a');
  await restartAs(cluster, 'a', { join: [] });
  await cluster.eventually(() => storedConfig(cluster, 'a')?.members.length === 3);
  t.strictSame([levels(cluster), guarded(cluster)], [[FLOOR, FLOOR, FLOOR], []]);
});

t.test('an acceptor refuses a configuration that drops the level or the acceptors', async (t) => {
  const cluster = await Cluster.joined();
  cluster.crash('c');
  const base = storedConfig(cluster, 'a')!;
  const peer = await impostor(cluster);
  const accept = async (changes: Body) => {
    const config = { ...base, epoch: base.epoch + 1, ...changes };
    return cluster.until(peer.call(CONFIG_ACCEPT.type, { base, ballot: { round: 99, by: 'c' }, config }));
  };
  for (const featureLevel of [undefined, 3])
    t.equal(brief(await accept({ featureLevel, acceptors: undefined })), 'BAD_REQUEST!');
  t.equal(brief(await accept({ acceptors: undefined })), 'BAD_REQUEST!');
  t.strictSame(await accept({}), { kind: 'result', body: { agreed: true } });
});

t.test('the level survives every kind of configuration change', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b', 'c', 'd'] });
  const changes: [string, Body][] = [
    ['weight', { name: 'b', weight: 2 }],
    ['abort', {}],
    ['replicas', { replicas: 2 }],
    ['throttle', { bytesPerSecond: 1e9 }],
    ['leave', { name: 'd' }],
  ];
  for (const [change, fields] of changes) t.equal(await cluster.change('b', change, fields), 'done');
  await cluster.eventually(() => storedConfig(cluster, 'a')?.members.length === 3);
  const logged = cluster.log.filter((line) => line.includes('cluster feature level'));
  t.strictSame(
    logged,
    cluster.names.map(
      (name) => `${name} info cluster feature level {"featureLevel":${MAX},"supported":${MAX}}`,
    ),
  );
});
