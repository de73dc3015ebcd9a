/** FLUSHALL and FLUSHDB beside later writes, wrong clocks and faults. */
import t, { type Test } from 'tap';
import { definite } from '../../../src/base/errors.ts';
import { boundaryPast, positionOf } from '../../../src/base/key-range.ts';
import { FLUSH_FENCE } from '../../../src/features/eviction/flush/rpcs.ts';
import { ClusterReads } from '../../../src/features/listing/cluster-reads.ts';
import { OwnSteps } from '../../../src/features/notify/blocking/own-steps.ts';
import { PeerLink } from '../../../src/links/peer-link.ts';
import { pause } from '../../../src/ports/pause.ts';
import { FENCE_LEASE_MS, FlushFences } from '../../../src/replication/coordinator/flush-fences.ts';
import { Coordinator } from '../../../src/replication/coordinator.ts';
import { FieldSweep } from '../../../src/replication/tombstones/field-sweep.ts';
import { Grants } from '../../../src/service/access/grants.ts';
import { FULL_ACCESS } from '../../../src/service/access/rules.ts';
import { LeafStore } from '../../../src/storage/ordered/leaf-store.ts';
import { Space } from '../../../src/storage/space/space.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { isSameVersion } from '../../../src/version/version.ts';
import { refOf } from '../../replication/anti-entropy/anti-entropy-rig.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { leaveCommitted } from '../../transactions/readers/rig.ts';
import { add, bytes, get, sessionOn, transfer } from '../../transactions/rig.ts';
import { listerOn, numberedKeys } from '../listing/ranges/rig.ts';
import { Rig } from '../notify/blocking/rig.ts';

const OLD = numberedKeys('old', 30);
const LATER = [...numberedKeys('new', 10), ...OLD.slice(0, 5)];

async function filled(options?: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.formed(options);
  await listerOn(cluster).write(OLD, '1000');
  return cluster;
}

/** Starts a flush through `a`, and stalls it before it reads any key. @returns a function that finishes it. */
async function stalledFlush(cluster: Cluster, command = 'FLUSHALL'): Promise<() => Promise<string>> {
  let resume: (() => void) | undefined;
  const undos = (['scan', 'list', 'scanVersions', 'listVersions'] as const).map((name) => {
    const read = ClusterReads.prototype[name] as (...args: unknown[]) => unknown;
    return patch(ClusterReads.prototype, {
      async [name](...args: unknown[]) {
        await new Promise<void>((resolve) => (resume = resolve));
        return read.apply(this, args);
      },
    });
  });
  const client = await RespClient.connect(cluster, 'a');
  client.send(encodeCommand([command]));
  await cluster.eventually(() => resume !== undefined);
  for (const undo of undos) undo();
  return async () => {
    resume!();
    await cluster.eventually(() => client.replies.length > 0);
    return client.replies[0]!;
  };
}

const keysOn = (cluster: Cluster, name = 'a') => listerOn(cluster, sessionOn(cluster, name)).keys();
const writeLater = (cluster: Cluster, name: string) =>
  listerOn(cluster, sessionOn(cluster, name)).write(LATER);

const SITUATIONS: Record<string, (cluster: Cluster) => unknown> = {
  'a healthy cluster': () => {},
  'a node down': (cluster) => cluster.crash('b'),
  'a node paused': (cluster) => cluster.pause('b'),
  'old keys from a fast clock': async (cluster) => {
    cluster.skew('b', 3_600_000);
    await listerOn(cluster, sessionOn(cluster, 'b')).write(OLD);
    cluster.crash('b');
  },
  'a writer with a slow clock, which the flush cannot reach': (cluster) => {
    cluster.skew('c', -3_600_000);
    cluster.cut('a', 'c');
  },
};

for (const command of ['FLUSHALL', 'FLUSHDB'])
  for (const [name, prepare] of Object.entries(SITUATIONS))
    t.test(`${command} deletes the old keys and spares later writes, with ${name}`, async (t) => {
      const cluster = await filled();
      await prepare(cluster);
      const finish = await stalledFlush(cluster, command);
      await writeLater(cluster, 'c');
      t.equal(await finish(), '+OK');
      t.strictSame(await keysOn(cluster), LATER);
    });

t.test(
  'a node that hears everything seconds late gets no version below the fence acknowledged',
  async (t) => {
    const cluster = await filled();
    cluster.skew('c', -3_600_000);
    // A sudden delay would look like silence, and the links would go down by themselves.
    for (let delayMs = 200; delayMs <= 4000; delayMs += 200) {
      for (const name of 'ab') cluster.network.setDelayOneWay(name, 'c', [delayMs, delayMs]);
      await cluster.run(500);
    }
    const finish = await stalledFlush(cluster);
    const session = sessionOn(cluster, 'c');
    session.timeoutMs = 10_000;
    const written = LATER.map((key) =>
      session.write(bytes(key), bytes('v')).then(
        () => key,
        () => [],
      ),
    );
    const acknowledged = (await cluster.until(Promise.all(written))).flat();
    for (const name of 'ab') cluster.network.setDelayOneWay(name, 'c', undefined);
    await cluster.run(5000);
    await cluster.linked();
    await listerOn(cluster, session).write(['reconnected']);
    t.equal(await finish(), '+OK');
    const kept = await keysOn(cluster);
    t.strictSame(
      [...acknowledged, 'reconnected'].filter((key) => !kept.includes(key)),
      [],
    );
  },
);

t.test('later atomic operations and transactions start from an absent key', async (t) => {
  const cluster = await filled();
  const redis = await RespClient.connect(cluster, 'b');
  await redis.lines('INCR fast', 'INCR fast', 'RPUSH list old', 'SELECT 1', 'SET other 1000', 'SELECT 0');
  const release = await leaveCommitted(cluster, { first: 'old', locked: 'old' });
  const finish = await stalledFlush(cluster, 'FLUSHDB');
  release();
  t.strictSame(
    await redis.lines('INCR fast', 'RPUSH list new', 'EXPIRE old0000 1000', 'SELECT 1', 'INCR other'),
    [':1', ':1', ':0', '+OK', ':1001'],
  );
  const keys = OLD.slice(1, 4);
  const run = sessionOn(cluster, 'c').transact({
    keys: keys.map(bytes),
    run: (view) => [add(view, keys[0]!, 1), add(view, keys[1]!, 1), view.read(bytes(keys[2]!)).value],
  });
  t.matchStrict(await cluster.until(run), { result: [1, 1, undefined] });
  t.equal(await finish(), '+OK');
  t.strictSame(await keysOn(cluster), ['fast', 'list', 'old0001', 'old0002']);
});

t.test('a transaction that locked its keys before the fence starts again, and survives whole', async (t) => {
  const cluster = await filled();
  const { isLocked } = Steps.prototype;
  const held: (() => void)[] = [];
  const undo = patch(Steps.prototype, {
    async isLocked(...args) {
      await new Promise<void>((resolve) => held.push(resolve));
      return isLocked.apply(this, args);
    },
  });
  const transferred = transfer(sessionOn(cluster, 'b'), OLD[0]!, OLD[1]!);
  await cluster.eventually(() => held.length === 2).finally(undo);
  const finish = await stalledFlush(cluster);
  for (const resume of held) resume();
  t.matchStrict(await cluster.until(transferred), { result: [-1, 1] });
  t.equal(await finish(), '+OK');
  t.strictSame(await keysOn(cluster), OLD.slice(0, 2));
});

t.test(
  'a transaction that begins after the fence finds an old key absent, also if it only reads it',
  async (t) => {
    const cluster = await filled();
    const read = () =>
      sessionOn(cluster, 'b').transact({
        keys: [bytes('first'), bytes('second')],
        run: (view) => view.read(bytes(OLD[0]!)).value !== undefined,
      });
    // The undeclared key makes the next one speculate.
    t.matchStrict(await cluster.until(read()), { result: true });
    const finish = await stalledFlush(cluster);
    t.matchStrict(await cluster.until(read()), { result: false });
    t.equal(await finish(), '+OK');
  },
);

longTest('counters that every node increments throughout are reset exactly once', async (t) => {
  const cluster = await filled();
  // With a TTL, each increment takes a new time, and passes the reported ones before the last report arrives.
  await listerOn(cluster).write(OLD, '1000', Math.floor(cluster.clock.wallMs()) + 60_000);
  cluster.network.setDelay('a', 'c', [20, 20]);
  let isOver = false;
  const counting = cluster.names.map(async (name, i) => {
    const session = sessionOn(cluster, name);
    const drops: number[] = [];
    for (let last = 1000; !isOver;) {
      const { result } = await session.execute(bytes(OLD[i]!), { op: 'increment', by: '1' });
      if (Number(result.value) !== last + 1) drops.push(Number(result.value));
      last = Number(result.value);
    }
    return drops;
  });
  await cluster.run(10);
  t.equal(await (await RespClient.connect(cluster, 'a')).run('FLUSHALL'), '+OK');
  isOver = true;
  t.strictSame(await cluster.until(Promise.all(counting)), [[1], [1], [1]]);
});

/** Runs a fault during which `c` appends to an old key, by calling `append`. */
type Fault = (cluster: Cluster, append: () => Promise<unknown>) => Promise<unknown>;

const stallOf =
  (stallMs: number): Fault =>
  async (cluster, append) => {
    cluster.pause('a');
    await cluster.run(stallMs);
    await append();
    cluster.resume('a');
  };

const LOST_HOLDS: Record<string, { fault: Fault; delayMs?: number; appended?: string }> = {
  'its node stalls': { fault: stallOf(1500) },
  'its node stalls until its links close': { fault: stallOf(8000) },
  'a member gets the hold late': { delayMs: 600, fault: (_, append) => append() },
  'a member gets everything very late': { delayMs: 1500, fault: (_, append) => append() },
  'a member gets the fence late': { fault: delayFence },
  'a member restarts': {
    // The other replicas have the fence by then.
    appended: ':1',
    async fault(cluster, append) {
      await cluster.restart('c');
      await append();
    },
  },
};

async function delayFence(cluster: Cluster, append: () => Promise<unknown>): Promise<void> {
  cluster.network.setDelayOneWay('a', 'c', [1800, 1800]);
  cluster.network.setDelayOneWay('a', 'b', [1800, 1800]);
  await cluster.run(1100);
  await append();
  for (const name of 'bc') cluster.network.setDelayOneWay('a', name, undefined);
}

const appendOn = async (cluster: Cluster) =>
  (await RespClient.connect(cluster, 'c')).run('APPEND', OLD[0]!, 'x');

for (const [name, { fault, delayMs = 0, appended = ':5' }] of Object.entries(LOST_HOLDS))
  t.test(`a flush deletes a key that an atomic operation has extended, if ${name}`, async (t) => {
    const cluster = await filled();
    const holds = t.capture(FlushFences.prototype, 'hold', FlushFences.prototype.hold);
    const redis = await RespClient.connect(cluster, 'a');
    // The fault begins before b's report arrives.
    cluster.network.setDelayOneWay('b', 'a', [200, 200]);
    if (delayMs > 0) cluster.network.setDelayOneWay('a', 'c', [delayMs, delayMs]);
    redis.send(encodeCommand(['FLUSHALL']));
    await cluster.run(15);
    t.equal(holds().length, delayMs > 0 ? 2 : 3);
    await fault(cluster, async () => t.equal(await appendOn(cluster), appended));
    await cluster.eventually(() => redis.replies.length > 0, 60_000);
    t.strictSame(redis.replies, ['+OK']);
    t.strictSame(await keysOn(cluster, 'b'), []);
  });

for (const [name, isUsed] of [
  ['succeeds if no operation has passed it', false],
  ['fails if an operation has passed it', true],
] as const)
  longTest(`a flush whose fence has lapsed spares later writes, and ${name}`, async (t) => {
    const cluster = await filled();
    const finish = await stalledFlush(cluster);
    await listerOn(cluster).write(['later']);
    await stallOf(11_000)(cluster, async () => isUsed && appendOn(cluster));
    await cluster.run(100);
    await cluster.linked();
    t.matchStrict(await finish(), isUsed ? /^-TIMEOUT old keys may remain.*may have happened/ : /^\+OK/);
    t.strictSame(await keysOn(cluster), isUsed ? ['later', OLD[0]] : ['later']);
  });

/** Each hash has a field that stays, and one that is due within three seconds after `ttlMs`. */
async function writeTimedHashes(cluster: Cluster, ttlMs: number): Promise<void> {
  const redis = await RespClient.connect(cluster, 'b');
  const lines = numberedKeys('hash', 30).flatMap((key, i) => [
    `HSET ${key} due old stays old`,
    `HPEXPIRE ${key} ${ttlMs + 100 * i} FIELDS 1 due`,
  ]);
  for (const line of lines) redis.send(encodeCommand(line.split(' ')));
  await cluster.eventually(() => redis.replies.length === lines.length);
}

longTest('a flush deletes hashes with due fields, if a node reconnects while it runs', async (t) => {
  const cluster = await filled();
  await writeTimedHashes(cluster, 6000);
  cluster.isolate('c');
  await cluster.run(7500);
  const finish = await stalledFlush(cluster);
  await cluster.run(200);
  cluster.heal();
  await cluster.run(3000);
  t.equal(await finish(), '+OK');
  t.strictSame(await keysOn(cluster), []);
});

/** As if each relay had come while the node's link was down. @returns the undo. */
function keepFencesFrom(name: string): () => void {
  const { call } = PeerLink.prototype;
  return patch(PeerLink.prototype, {
    call(rpc, request, timeoutMs) {
      const isLost = rpc.type === FLUSH_FENCE.type && this.name === name;
      return (isLost ? Promise.resolve({}) : call.call(this, rpc, request, timeoutMs)) as never;
    },
  });
}

async function coordinatorOn(cluster: Cluster, name: string): Promise<Coordinator> {
  let found: Coordinator | undefined;
  const { get: read } = Coordinator.prototype;
  const undo = patch(Coordinator.prototype, {
    get(this: Coordinator, ...args) {
      found ??= this;
      read.apply(this, args);
    },
  });
  await cluster.until(get(sessionOn(cluster, name), 'unused')).finally(undo);
  return found!;
}

/** What promise resolution, corruption repair, the version audit, moves and resyncs all do. */
async function rewriteOn(cluster: Cluster, name: string, key: string): Promise<void> {
  const before = cluster.stored(name, key)!.version;
  void (await coordinatorOn(cluster, name)).rewrite(refOf(key));
  await cluster.eventually(() => !isSameVersion(before, cluster.stored(name, key)!.version));
}

/** `prepare` runs before the flush, and returns the write that `c` makes during it. */
const UNASKED_WRITES: Record<string, (cluster: Cluster, t: Test) => Promise<() => Promise<unknown>>> = {
  async 'the field sweep'(cluster) {
    await writeTimedHashes(cluster, 1000);
    return () => cluster.run(5000);
  },
  async 'a read of due fields'(cluster, t) {
    await writeTimedHashes(cluster, 1000);
    t.teardown(patch(FieldSweep.prototype, { onTick() {} }));
    return async () => {
      await cluster.run(1500);
      return (await RespClient.connect(cluster, 'c')).run('HGETALL', 'hash0000');
    };
  },
  'an unchanged rewrite': async (cluster) => () => rewriteOn(cluster, 'c', OLD[0]!),
  async 'the resolution of an intent'(cluster) {
    await leaveCommitted(cluster, { first: 'old', locked: 'old' });
    return () => cluster.until(get(sessionOn(cluster, 'c'), 'locked'));
  },
};

for (const [name, prepare] of Object.entries(UNASKED_WRITES))
  t.test(`${name} carries nothing over a flush, on a node that has not heard of it`, async (t) => {
    const cluster = await filled();
    cluster.cut('a', 'c');
    await cluster.run(3000);
    t.teardown(keepFencesFrom('c'));
    const write = await prepare(cluster, t);
    const finish = await stalledFlush(cluster);
    await write();
    t.equal(await finish(), '+OK');
    t.strictSame(await keysOn(cluster), []);
  });

t.test('a node that the flush cannot reach rewrites no key during the hold', async (t) => {
  const cluster = await filled();
  cluster.cut('a', 'c');
  await cluster.run(3000);
  cluster.network.setDelayOneWay('b', 'a', [200, 200]);
  const redis = await RespClient.connect(cluster, 'a');
  redis.send(encodeCommand(['FLUSHALL']));
  await cluster.run(50);
  await rewriteOn(cluster, 'c', OLD[0]!);
  await cluster.eventually(() => redis.replies.length > 0);
  t.strictSame([redis.replies, await keysOn(cluster)], [['+OK'], []]);
});

/** `c` is cut off before the flush, and rewrites a key with `b`'s promise while both are cut off from `a`. */
const LOST_FENCES: Record<string, (cluster: Cluster, rewrite: () => Promise<void>) => Promise<void>> = {
  async 'has restarted'(cluster, rewrite) {
    await cluster.restart('b');
    await rewrite();
  },
  async 'has restarted before and after'(cluster, rewrite) {
    await cluster.restart('b');
    await rewrite();
    await cluster.restart('b');
  },
  async 'has let the fence lapse'(cluster, rewrite) {
    await cluster.run(FENCE_LEASE_MS);
    await rewrite();
  },
};

for (const [name, fault] of Object.entries(LOST_FENCES))
  longTest(`a flush fails after a rewrite that no replica could stop, because one ${name}`, async (t) => {
    const cluster = await filled();
    cluster.isolate('c');
    await cluster.run(3000);
    const undo = keepFencesFrom('c');
    const finish = await stalledFlush(cluster);
    cluster.heal();
    cluster.isolate('a');
    await fault(cluster, () => cluster.run(5000).then(() => rewriteOn(cluster, 'c', OLD[0]!))).finally(undo);
    cluster.heal();
    await cluster.linked();
    t.matchStrict(await finish(), /^-TIMEOUT old keys may remain.*without the fence.*may have happened/);
    t.strictSame(await keysOn(cluster), [OLD[0]]);
  });

for (const [name, elements, isCutOff] of [
  ['has taken part in', 'old', false],
  ['has missed', 'old other', true],
] as const)
  t.test(`a node puts no popped element back after a flush that it ${name}`, async (t) => {
    const rig = await Rig.formed({ delayMs: [5, 5] });
    const { cluster } = rig;
    await rig.write(`rpush queue ${elements}`);
    const undo = patch(OwnSteps.prototype, { putBack: () => Promise.reject(definite('NO_SPACE', 'full')) });
    const waiter = rig.start('blpop queue 0', 'c');
    await cluster.run(25);
    waiter.cancel('gone');
    await cluster.run(100);
    if (isCutOff) cluster.isolate('c');
    await cluster.run(3000);
    t.equal(await (await RespClient.connect(cluster, 'a')).run('FLUSHALL').finally(undo), '+OK');
    cluster.heal();
    await cluster.run(3000);
    t.strictSame(await keysOn(cluster), []);
  });

longTest('a flush outlasts the tombstone grace period, and its tombstones are collected', async (t) => {
  const cluster = await filled({ options: { tombstoneGraceMs: 30_000 } });
  await listerOn(cluster).write(numberedKeys('dead', 2000), null);
  const finish = await stalledFlush(cluster);
  await writeLater(cluster, 'c');
  await cluster.eventually(() => cluster.storedValues('dead0000').join('') === '', 120_000);
  t.equal(await finish(), '+OK');
  await cluster.eventually(() => cluster.storedValues(OLD.at(-1)!).join('') === '', 120_000);
  t.strictSame(await keysOn(cluster), LATER);
});

longTest('FLUSHALL reads each leaf of the ordered index only a few times', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const keys = numberedKeys('key', 2000).map((key) => key.padEnd(4000, 'k'));
  await listerOn(cluster).write(keys);
  await cluster.run(1000);
  let leafBytes = 0;
  const { read } = LeafStore.prototype;
  t.teardown(
    patch(LeafStore.prototype, {
      read(leaf) {
        const content = read.call(this, leaf);
        leafBytes += content.length;
        return content;
      },
    }),
  );
  t.equal(await (await RespClient.connect(cluster, 'a')).run('FLUSHALL'), '+OK');
  const times = leafBytes / keys.join('').length;
  t.ok(times < 8, `${times} times`);
  t.strictSame(await keysOn(cluster), []);
});

longTest('tombstone GC leaves the slots alone while a flush adds tombstones to them', async (t) => {
  const cluster = await filled({ nodes: ['a'], options: { tombstoneGraceMs: 15_000 } });
  const { listVersions } = ClusterReads.prototype;
  t.teardown(
    patch(ClusterReads.prototype, {
      async listVersions(ranges) {
        await pause(cluster.clock, 1000);
        const keys = (await listVersions.call(this, ranges)).keys.slice(0, 1);
        return { keys, boundary: keys[0] && boundaryPast(positionOf(keys[0].key), false) };
      },
    }),
  );
  const redis = await RespClient.connect(cluster, 'a');
  redis.send(encodeCommand(['FLUSHALL']));
  await cluster.eventually(() => redis.replies.length > 0, 60_000);
  t.matchStrict((await cluster.status('a')).tombstones, { waiting: OLD.length, collected: 0 });
  await cluster.run(10_000);
  t.matchStrict((await cluster.status('a')).tombstones, { waiting: 0, collected: OLD.length });
});

longTest('a flush continues while nodes join and restart', async (t) => {
  const cluster = await filled();
  const finish = await stalledFlush(cluster);
  await cluster.restart('c');
  cluster.add('d');
  cluster.skew('d', -3_600_000);
  await cluster.until(cluster.start('d'));
  await cluster.linked();
  await writeLater(cluster, 'd');
  t.equal(await finish(), '+OK');
  await cluster.settled();
  t.strictSame(await keysOn(cluster, 'd'), LATER);
});

for (const resource of ['disk', 'memory'] as const)
  t.test(`a flush works with a node down and no ${resource} left`, async (t) => {
    const cluster = await filled();
    cluster.crash('c');
    for (const name of 'ab') {
      const space = cluster.machine(name).node!.space!;
      space.report = () => {};
      Space.prototype.report.call(space, resource, 'exhausted');
    }
    await cluster.run(1000);
    t.equal(await (await RespClient.connect(cluster, 'a')).run('FLUSHALL'), '+OK');
    cluster.crash('a');
    await cluster.restart('c');
    t.strictSame(await keysOn(cluster, 'c'), []);
  });

t.test('a flush deletes records from a clock that is years ahead', async (t) => {
  const cluster = await filled({ nodes: ['a'] });
  cluster.skew('a', 1000 * 86_400_000);
  await cluster.restart('a');
  await listerOn(cluster).write(['future']);
  cluster.skew('a', 0);
  await cluster.restart('a');
  t.equal(await (await RespClient.connect(cluster, 'a')).run('FLUSHALL'), '+OK');
  t.strictSame(await keysOn(cluster), []);
});

t.test('a flush without a quorum fails definitely, and leaves no fence', async (t) => {
  const cluster = await filled();
  for (const name of 'bc') cluster.crash(name);
  const redis = await RespClient.connect(cluster, 'a');
  t.matchStrict(await redis.run('FLUSHALL'), /^-QUORUM_UNAVAILABLE (?!.*may have happened)/);
  await cluster.restart('b');
  await cluster.linked();
  t.equal(await redis.run('INCR', OLD[0]!), ':1001');
});

t.test('a flush that is cut short says how many keys are gone, and ends its fence', async (t) => {
  const cluster = await filled();
  const { scanVersions } = ClusterReads.prototype;
  t.teardown(
    patch(ClusterReads.prototype, {
      listVersions: () => Promise.reject(definite('SYNCING', 'no index')),
      async scanVersions(request, cursor) {
        if (cursor !== undefined) throw definite('QUORUM_UNAVAILABLE', 'no reply');
        const { keys } = await scanVersions.call(this, request, cursor);
        return { keys: keys.slice(0, 2), cursor: new Uint8Array(2) };
      },
    }),
  );
  t.equal(
    await (await RespClient.connect(cluster, 'a')).run('FLUSHALL'),
    '-QUORUM_UNAVAILABLE no reply, after 2 keys were deleted; it may have happened',
  );
  const [key] = await keysOn(cluster);
  t.equal(await (await RespClient.connect(cluster, 'b')).run('INCR', key!), ':1001');
});

t.test('a flush fails if its user loses access to keys meanwhile', async (t) => {
  const cluster = await filled();
  const { allowsAllKeys } = Grants.prototype;
  const finish = await stalledFlush(cluster);
  const none = new Grants({ ...FULL_ACCESS, keys: [] });
  const undo = patch(Grants.prototype, { allowsAllKeys: (access) => allowsAllKeys.call(none, access) });
  t.matchStrict(await finish().finally(undo), /^-NOPERM this user may no longer/);
  t.equal(await cluster.until(get(sessionOn(cluster, 'b'), OLD[0]!)), '1000');
});
