/** Reads and atomic operations on paged collections whose pages are cold, remote or gone. */

import t from 'tap';
import { Collection } from '../../src/collections/collection.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import { pause } from '../../src/ports/pause.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { Executor } from '../../src/service/execution/executor.ts';
import { connected } from '../client/on-cluster.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { ROUND_TRIP_MS, requestRig, times } from './request-rig.ts';

// A single node would answer each quorum read at once, so no commands would share one.
t.test('on two nodes', async (t) => {
  const { cluster, connect, chill, coordinatorOf, isPaged } = await requestRig(['a', 'b'], {
    clientMemoryBytes: 1024 * 1024,
  });
  const [client, other, kv] = [await connect('a'), await connect('a'), await connected(cluster)];
  const { memory, counters } = coordinatorOf('a');
  let cold = chill('a', 'b');
  t.afterEach(async () => {
    cold.restore();
    cold = chill('a', 'b');
    await cluster.run(20);
    t.equal(memory.status().usedBytes, 0, 'no memory stays reserved');
  });

  await t.test('a void run leaves no receipts, so each request takes effect once', async (t) => {
    await cluster.until(kv.listPush('list', times(300, String)));
    t.ok(isPaged('a', 'list'));
    // The expiry needs no page, so it succeeds in the void runs too.
    const first = kv.listPush('list', 'x');
    const expiring = kv.expire('list', { ttlMs: 500_000 });
    const lengths = await cluster.until(Promise.all([first, ...times(50, () => kv.listPush('list', 'x'))]));
    await cluster.until(expiring);
    t.strictSame(
      lengths,
      times(51, (i) => 301 + i),
    );
    t.strictSame(await client.run('LLEN list', 'PERSIST list'), [':351', ':1']);
    t.ok(cold.loads > 0);
  });

  await t.test('a sequence and a batch load each level once', async (t) => {
    await client.fill('wide', 1000);
    await client.run('HGET wide f0');
    const levels = cold.loads;
    t.strictSame(
      await client.run(...times(100, (i) => `HINCRBY wide f${10 * i} 1`)),
      times(100, () => ':1'),
    );
    await cluster.until(Promise.all(times(100, (i) => kv.hashSet('wide', `f${10 * i}`, '2'))));
    t.ok(cold.loads <= 5 * levels, `${cold.loads} loads for ${levels} levels`);
  });

  await t.test('a batch ends once it has a megabyte of new pages', async (t) => {
    await client.fill('cut', 200);
    cold.restore();
    const { atomics } = counters;
    const store = cluster.machine('a').node!.host!.service;
    const executor = new Executor(cluster.clock, await loadKeyHasher(), coordinatorOf('a'));
    const writes = times(9, (i) => {
      const args = [Buffer.from(`large${i}`), Buffer.alloc(600_000)];
      const operation = store.collections.commandOperation(COLLECTION_COMMANDS.get('hset')!, args, 2);
      return executor.write(Buffer.from('cut'), operation, { terms: NODE_TERMS, timeoutMs: 0 });
    });
    await cluster.until(Promise.all(writes));
    t.equal(counters.atomics - atomics, 5);
    t.strictSame(await client.run('HLEN cut'), [':209']);
    const fields = times(9, (i) => `large${i}`).join(' ');
    t.matchStrict(await client.run(`HMGET cut ${fields}`), [/one request may (read|hold) at most/]);
  });

  await t.test('a lock does not share a batch with an earlier change of the tree', async (t) => {
    await client.fill('locked', 300);
    const third = await connect('a');
    // The first write keeps the key busy, so that the second and the lock queue together.
    cold.before = () => pause(cluster.clock, 5);
    const line = 'HINCRBY locked f0 1';
    const sent = [client.send(line), other.send(line), third.send('MULTI', line, 'SET beside 1', 'EXEC')];
    await cluster.until(Promise.all(sent));
    t.strictSame(await client.run('HGET locked f0'), ['"3"']);
  });

  await t.test('an operation whose page is lost fails alone', async (t) => {
    await client.fill('torn', 300);
    await client.run('HSET torn f150 lost');
    cold.lostText = 'lost';
    const lines = [
      'HINCRBY torn f0 1',
      'HINCRBY torn f1 1',
      'HDEL torn f150',
      'HINCRBY torn f99 1',
      'HGET torn f150',
    ];
    const clients = [client, other, await connect('a'), await connect('a'), await connect('a')];
    const replies = await cluster.until(Promise.all(lines.map((line, i) => clients[i]!.send(line))));
    const gone = /no reachable replica has all pages/;
    t.matchStrict(replies.flat(), [/^:1$/, /^:1$/, gone, /^:1$/, gone]);
    t.strictSame(await client.run('DEL torn'), [':1']);
  });

  /** While the next load waits, the hash is replaced and the page of `f150` disappears. */
  async function replaceDuringLoad(key: string): Promise<void> {
    await client.fill(key, 300, 'old');
    await client.run(`HSET ${key} f150 swept`);
    cold.lostText = 'swept';
    let replaced: Promise<unknown> | undefined;
    const fields = times(300, (i) => `f${i} new`).join(' ');
    cold.before = () => {
      replaced ??= other.send('MULTI', `DEL ${key}`, `HSET ${key} ${fields}`, 'EXEC');
      return replaced;
    };
  }

  for (const mode of ['fenced', 'strict'])
    await t.test(`${mode} reads whose pages are gone read again, in the connection's order`, async (t) => {
      const reader = await connect('a');
      t.strictSame(await reader.run(`QUORAL PIPELINE ${mode}`), ['+OK']);
      await replaceDuringLoad(mode);
      const reads = ['f0', 'f150', 'f99'].map((field) => `HGET ${mode} ${field}`);
      const replies = await reader.run(`HLEN ${mode}`, ...reads, `GET ${mode}`, `SET ${mode} later`);
      t.matchStrict(replies, [':300', '"old"', '"new"', '"new"', /^-WRONGTYPE/, '+OK']);
      t.strictSame(await reader.run(`GET ${mode}`), ['"later"'], 'the write waited for the reads');
    });

  await t.test("the library's reads do too", async (t) => {
    await replaceDuringLoad('native');
    const values = await cluster.until(Promise.all(times(3, () => kv.hashGet('native', 'f150'))));
    t.strictSame(values.map(String), ['new', 'new', 'new']);
  });

  await t.test("the library's reads have no order, so one whose page is gone moves no other", async (t) => {
    await replaceDuringLoad('unordered');
    const reads = ['f0', 'f150', 'f99'].map((field) => kv.hashGet('unordered', field));
    t.strictSame((await cluster.until(Promise.all(reads))).map(String), ['old', 'new', 'old']);
  });

  await t.test('a write that times out during a load has no effect', async (t) => {
    await client.fill('slow', 300);
    cold.before = () => pause(cluster.clock, 5000);
    t.matchStrict(await client.run('HINCRBY slow f0 1'), [/^-QUORUM_TIMEOUT (?!.*may have)/]);
    cold.restore();
    await cluster.run(5000);
    t.strictSame(await client.run('HINCRBY slow f0 1'), [':1']);
  });

  await t.test('large reads take turns within the memory budget', async (t) => {
    await client.run(`RPUSH long ${times(100, () => 'x'.repeat(3000)).join(' ')}`);
    const readers = [];
    for (let i = 0; i < 12; i++) readers.push(await connect('a'));
    memory.counters.peakBytes = 0;
    const replies = await cluster.until(Promise.all(readers.map(({ send }) => send('LPOS long y COUNT 0'))));
    t.strictSame(
      replies.flat(),
      times(12, () => '[]'),
    );
    const { peakBytes } = memory.counters;
    t.ok(peakBytes > 300_000 && peakBytes < memory.ledger.limitBytes, `${peakBytes} bytes`);
  });
});

t.test('a read that outlasts the sweep of its tree returns the newer value', async (t) => {
  const { cluster, connect, chill } = await requestRig(['a'], { cacheBytes: 0 });
  const [reader, writer] = [await connect('a'), await connect('a')];
  await writer.fill('k', 300, 'old');
  const cold = chill('a');
  cold.before = () => pause(cluster.clock, 20_000);
  const reply = reader.send('HGET k f0');
  await cluster.eventually(() => cold.loads > 0);
  cold.restore();
  await writer.fill('k', 300, 'new');
  t.strictSame(await cluster.until(reply), ['"new"']);
});

t.test('on four nodes', async (t) => {
  const { cluster, connect, chill } = await requestRig(['a', 'b', 'c', 'd']);
  const client = await connect('a');

  async function create(key: string, fields: number) {
    await client.run(`SET ${key} x`, `DEL ${key}`);
    const replicas = cluster.names.filter((name) => cluster.stored(name, key) !== undefined);
    const onReplica = await connect(replicas[0]!);
    await onReplica.fill(key, fields);
    return { replicas, onReplica, outsider: cluster.names.find((name) => !replicas.includes(name))! };
  }

  await t.test(
    'a node that is no replica needs no more round trips than for a flat collection',
    async (t) => {
      const { run } = await connect((await create('remote', 1000)).outsider);
      await run('HGET remote f0');
      for (const [line, reply, roundTrips] of [
        ['HGET remote f$', '"0"', 2],
        ['HINCRBY remote f$5 1', ':1', 4],
      ] as const) {
        const startMs = cluster.clock.monotonicMs();
        for (let i = 1; i <= 10; i++) t.strictSame(await run(line.replace('$', String(9 * i))), [reply]);
        const taken = (cluster.clock.monotonicMs() - startMs) / 10 / ROUND_TRIP_MS;
        t.ok(taken < roundTrips + 0.5, `${line}: ${taken} round trips, with that of the client`);
      }
      const startMs = cluster.clock.monotonicMs();
      t.strictSame(
        await run(...times(100, (i) => `HGET remote f${10 * i}`)),
        times(100, () => '"0"'),
      );
      t.ok(cluster.clock.monotonicMs() - startMs < 15 * ROUND_TRIP_MS, 'pipelined reads fetch together');
    },
  );

  await t.test('a write whose pages are gone starts over on the newer record', async (t) => {
    const { onReplica, outsider } = await create('moved', 300);
    await onReplica.run('HSET moved f150 swept');
    const cold = chill(outsider);
    t.teardown(cold.restore);
    cold.lostText = 'swept';
    cold.before = () => cold.loads === 1 && onReplica.send('HSET moved f150 41');
    t.strictSame(await (await connect(outsider)).run('HINCRBY moved f150 1'), [':42']);
  });

  await t.test('the bytes of a write grow with the logarithm of the size', async (t) => {
    const sent: number[] = [];
    for (const fields of [100, 10_000]) {
      const { onReplica, replicas } = await create(`size${fields}`, fields);
      let bytes = 0;
      cluster.network.onWrite = ({ host }, { length }) => {
        if (host === replicas[0]) bytes += length;
      };
      for (let i = 0; i < 20; i++) await onReplica.run(`HSET size${fields} f${(i * fields) / 20} 1`);
      cluster.network.onWrite = undefined;
      sent.push(bytes / 20);
    }
    t.ok(sent[1]! < 3 * sent[0]!, `${sent.join(' and ')} bytes`);
  });
});

for (const [line, reply] of [
  ['HGET k f7', '"1"'],
  ['HINCRBY k f7 1', ':2'],
] as const)
  t.test(`${line} waits for a needed replica that must copy pages`, async (t) => {
    const { cluster, connect } = await requestRig(['a', 'b', 'c'], { hintsMax: 0 });
    const client = await connect('a');
    await cluster.stop('c');
    await client.fill('k', 300, '1');
    await cluster.until(cluster.start('c'));
    await cluster.linked();
    await cluster.stop('b');
    t.equal(cluster.stored('c', 'k'), undefined);
    t.strictSame(await client.run(line), [reply]);
  });

t.test('a large collection that is stored flat converts at its next write', async (t) => {
  const { cluster, connect, isPaged } = await requestRig(['a']);
  const undo = patch(Collection.prototype, {
    store() {
      return this;
    },
  });
  await (await connect('a')).fill('k', 300);
  undo();
  await cluster.restart('a');
  const { run } = await connect('a');
  const before = await run('HGETALL k');
  t.notOk(isPaged('a', 'k'));
  await run('EXPIRE k 1000');
  t.ok(isPaged('a', 'k'));
  t.strictSame(await run('HGETALL k'), before);
  t.strictSame(await run(`HDEL k ${times(299, (i) => `f${i}`).join(' ')}`, 'HGET k f299'), [':299', '"0"']);
  t.notOk(isPaged('a', 'k'));
});
