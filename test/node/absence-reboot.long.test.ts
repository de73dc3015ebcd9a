/** A replica loses power during a long outage, on virtual nodes. It recovers without the excused member only where that is safe. */
import t, { type Test } from 'tap';
import type { NodeStatus } from '../../src/base/node-status.ts';
import { ClusterState } from '../../src/membership/cluster-state.ts';
import { memberNamed } from '../../src/membership/config/cluster-config.ts';
import { partOf } from '../../src/membership/config/move.ts';
import { pause } from '../../src/ports/pause.ts';
import { Coordinator } from '../../src/replication/coordinator.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import { packTime } from '../../src/version/version.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import { connected } from '../client/on-cluster.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';

/** With `everysec`, a power loss costs the log's tail, so that a recovery follows. */
const OPTIONS = {
  fsync: 'everysec',
  tombstoneGraceMs: 4000,
  excuseAfterMs: 5000,
  excuseAboveBytes: 0,
} as const;
const KEYS = Array.from({ length: 12 }, (_, i) => `key${i}`);
/** Longer than a recovery takes, with its wait for earlier requests. */
const RECOVERY_MS = 20_000;

async function formed({ options, ...more }: ClusterOptions = {}) {
  const cluster = await Cluster.formed({ ...more, options: { ...OPTIONS, ...options } });
  const status = async (name: string) => (await cluster.status(name)) as unknown as NodeStatus;
  const count = (text: string) => cluster.log.filter((line) => line.includes(text)).length;
  const start = (name: string) => cluster.until(cluster.start(name));
  const write = async (via: string, value: string | undefined, keys = KEYS) => {
    const client = cluster.client(via);
    const answers = keys.map((key) =>
      value === undefined ? client.delete(key, cluster.plainWrite(via)) : client.set(key, value),
    );
    for (const answer of await cluster.until(Promise.all(answers)))
      if (answer.kind !== 'done') throw new Error(JSON.stringify(answer));
  };
  await write('a', 'old');
  await cluster.run(1500);
  return {
    cluster,
    status,
    start,
    write,
    /** Makes waiting for the members that are down expensive, until they are excused. */
    async excuse(...names: string[]) {
      await write(
        'a',
        undefined,
        KEYS.map((key) => `other ${key}`),
      );
      const isExcused = (name: string) => count(` warn ${name} was excused`) > 0;
      await cluster.eventually(() => names.every(isExcused));
      await cluster.run(500);
    },
    async reboot(name: string) {
      cluster.losePower(name, true);
      await start(name);
    },
    /** The distinct results. */
    async read(via: string, keys = KEYS, quorum = 0) {
      const client = cluster.client(via);
      const answers = await cluster.until(Promise.all(keys.map((key) => client.get(key, { quorum }))));
      return [...new Set(answers.map((answer) => (answer.kind === 'value' ? answer.value : answer.kind)))];
    },
    serving: (name: string) => cluster.eventually(async () => (await status(name)).state === 'serving'),
    resynced: (times = 1) => cluster.eventually(() => count('this node has resynced') >= times, 120_000),
    async waitsForC(t: Test, slotsLeft = SLOT_COUNT) {
      await cluster.run(RECOVERY_MS);
      t.matchStrict((await status('b')).sync, { slotsLeft, problem: /c is unavailable/ });
    },
  };
}

async function inOutage(options?: ClusterOptions) {
  const rig = await formed(options);
  rig.cluster.crash('c');
  await rig.excuse('c');
  return rig;
}

t.test('the cluster survives repeated reboots, and the member returns afterwards', async (t) => {
  const { cluster, write, read, reboot, serving, start, resynced } = await inOutage();
  const [deleted, ...kept] = KEYS as [string, ...string[]];
  await write('a', undefined, [deleted]);
  for (const [i, name] of [...'bab'].entries()) {
    await write('a', `new ${i}`, kept);
    await reboot(name);
    if (i === 2) await reboot(name);
    await serving(name);
    t.strictSame(await read(name, kept), [`new ${i}`]);
  }
  await cluster.eventually(() => cluster.storedValues(deleted).join() === ',,old');
  cluster.crash('a');
  await start('c');
  await resynced();
  t.strictSame([await read('c', kept), await read('c', [deleted])], [['new 2'], ['absent']]);
  t.strictSame(
    cluster.log.filter((line) => line.includes('permanently lost')),
    [],
  );
});

t.test('removing the member after the reboot accepts no loss', async (t) => {
  const { cluster, write, read, reboot, serving, start } = await inOutage();
  await write('a', 'new');
  await reboot('b');
  await serving('b');
  cluster.add('d');
  await start('d');
  t.equal(await cluster.change('a', 'remove', { name: 'c' }), 'done');
  await cluster.settled();
  t.strictSame(await read('d', KEYS, 3), ['new']);
});

t.test('two of five replicas are excused', async (t) => {
  const { cluster, excuse, write, read, reboot, serving } = await formed({
    nodes: [...'abcde'],
    options: { replicas: 5 },
  });
  for (const name of 'de') cluster.crash(name);
  await excuse('d', 'e');
  await write('a', 'new');
  await reboot('b');
  await serving('b');
  t.strictSame(await read('b'), ['new']);
});

t.test('a suspended move goes on after the reboot and the return', async (t) => {
  const { cluster, excuse, write, read, reboot, serving, start } = await formed();
  cluster.add('d');
  for (const name of 'abc') cluster.network.setDelay(name, 'd', [60, 60]);
  await start('d');
  await cluster.eventually(() => KEYS.some((key) => cluster.stored('d', key) !== undefined));
  cluster.crash('c');
  await excuse('c');
  for (const name of 'abc') cluster.network.setDelay(name, 'd', undefined);
  await write('a', 'new');
  await reboot('b');
  await serving('b');
  t.strictSame(await read('b'), ['new']);
  await start('c');
  await cluster.settled();
  t.strictSame(await read('d', KEYS, 3), ['new']);
});

/** Retries one increment under its request id, through `a` and `b` in turn. @returns its result. */
async function increment(cluster: Cluster, key: string, client: number, sequence: number): Promise<number> {
  const stamp = packTime(cluster.clock.wallMs() + 1);
  for (let attempt = 0; ; attempt++) {
    const connection = cluster.client('ab'[(client + attempt) % 2]!);
    const request = [client, sequence, sequence, stamp, attempt > 0];
    const call = connection.call(CHANGE, { op: 'increment', request }, key);
    const answer = await Promise.race([call, pause(cluster.clock, 3000)]);
    connection.close();
    if (answer?.kind === 'result') return Number(answer.body.value);
    await pause(cluster.clock, 300);
  }
}

t.test('increments through both nodes count exactly once across reboots', async (t) => {
  const { cluster, reboot, serving, start, resynced, read } = await inOutage({ delayMs: [2, 8] });
  const results = new Map([...'xyz'].map((key) => [key, [] as number[]]));
  let isRunning = true;
  const loads = [...results].flatMap(([key, counts]) =>
    [1, 2].map(async (client) => {
      for (let i = 1; isRunning; i++) counts.push(await increment(cluster, key, client, i));
    }),
  );
  for (const name of 'ba') {
    await cluster.run(1300);
    await reboot(name);
    await serving(name);
  }
  await cluster.run(500);
  isRunning = false;
  await cluster.until(Promise.all(loads));
  await start('c');
  await resynced();
  for (const [key, counts] of results) {
    const expected = counts.map((_, i) => i + 1);
    t.strictSame(
      counts.toSorted((p, q) => p - q),
      expected,
      `the ${counts.length} results for ${key} are consecutive`,
    );
    t.strictSame(await read('c', [key], 3), [`${counts.length}`]);
  }
});

t.test('a replica that lost its tail before the excusal waits, also after another reboot', async (t) => {
  const { cluster, write, read, reboot, start, serving, waitsForC } = await formed();
  cluster.isolate('a');
  await write('c', 'new');
  for (const name of 'ac') cluster.crash(name);
  cluster.heal();
  await start('a');
  await cluster.until(cluster.client('a').set('other', 'v', { quorum: 1 }));
  await reboot('b');
  await cluster.eventually(() => cluster.log.some((line) => line.includes('excused an absent member')));
  await waitsForC(t);
  await reboot('b');
  await waitsForC(t);
  t.strictSame(await read('a'), ['error']);
  await start('c');
  await serving('b');
  t.strictSame(await read('a'), ['new']);
});

t.test('a replica waits in the part whose return both survivors have missed', async (t) => {
  const { cluster, write, read, reboot, start, serving, waitsForC } = await inOutage();
  const inFirstPart = (key: string) => partOf(Buffer.from(cluster.engineKey(key)).readUInt16BE()) === 0;
  const keys = Array.from({ length: 100 }, (_, i) => `late${i}`).filter(inFirstPart);
  // The others accept the configuration in which c votes on that part again, but never learn that it was chosen.
  const { adopt } = ClusterState.prototype;
  let hasReturned = false;
  const restore = patch(ClusterState.prototype, {
    adopt(config) {
      if (memberNamed(config, 'c')?.absence?.behindSince[0] !== 0) return adopt.call(this, config);
      hasReturned = true;
      return this.identity.name === 'c' ? adopt.call(this, config) : Promise.resolve(false);
    },
  });
  t.teardown(restore);
  await start('c');
  await cluster.eventually(() => hasReturned);
  await cluster.run(100);
  cluster.isolate('a');
  await write('c', 'new', keys);
  for (const name of 'ac') cluster.crash(name);
  cluster.losePower('b', true);
  restore();
  cluster.heal();
  await start('a');
  await reboot('b');
  await waitsForC(t, SLOT_COUNT / 16);
  t.strictSame(await read('a', keys), ['error']);
  await start('c');
  await serving('b');
  t.strictSame(await read('a', keys), ['new']);
});

for (const next of ['a read', 'a restart', 'an operation that changes nothing'])
  t.test(`a write below a promise from before the mark is not seen and then undone: ${next}`, async (t) => {
    const { cluster, excuse, read, reboot, start, serving, resynced } = await formed();
    const key = KEYS[0]!;
    // Background rewrites would resolve the promise within seconds, but safety must not rest on that.
    const restore = patch(Coordinator.prototype, { async rewrite() {} });
    t.teardown(restore);
    cluster.isolate('a');
    await cluster.until(cluster.client('a').set(key, 'write', { quorum: 1 }));
    await cluster.run(100);
    cluster.network.onWrite = ({ host }, bytes) => {
      if (host === 'c' && Buffer.from(bytes).includes('old+proposal')) cluster.isolate('c');
    };
    await cluster.until(cluster.client('c').append(key, '+proposal'));
    cluster.network.onWrite = undefined;
    for (const name of 'abc') cluster.crash(name);
    cluster.heal();
    for (const name of 'ab') await start(name);
    await cluster.linked();
    await excuse('c');
    t.strictSame(cluster.storedValues(key), ['write', 'old', 'old+proposal']);
    await reboot('b');
    await serving('b');
    t.equal(cluster.storedValues(key)[1], 'write', 'the recovery copies the write');
    if (next === 'a restart') {
      await cluster.restart('b');
      await cluster.run(3000);
    }
    if (next === 'an operation that changes nothing') {
      const kv = await connected(cluster, 'library');
      t.equal(await cluster.until(kv.setIfAbsent(key, 'other')), null);
    } else {
      t.strictSame(await read('a', [key]), ['error']);
      restore();
      await cluster.eventually(async () => (await read('a', [key]))[0] === 'write');
    }
    await start('c');
    await resynced();
    t.strictSame(await read('c', [key], 3), ['write']);
  });

t.test('a replica waits after it has lost more than its tail', async (t) => {
  const { cluster, waitsForC } = await inOutage();
  await cluster.stop('b');
  await cluster.until(cluster.machine('b').start({ restored: true }));
  await waitsForC(t);
});
