/** Operations on a prefix or a database read the ordered keys, and fall back to the slot scan. */

import t, { type Test } from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import { storedKey } from '../../../src/base/databases.ts';
import type { ScanOptions } from '../../../src/client/index.ts';
import { ClusterReads } from '../../../src/features/listing/cluster-reads.ts';
import { decodeCursor, encodeCursor, slotCursor } from '../../../src/features/listing/scan/cursor.ts';
import type { ScanRequest } from '../../../src/features/listing/scan/scan-order.ts';
import { OrderedKeys } from '../../../src/storage/ordered/ordered-keys.ts';
import { RecordStore } from '../../../src/storage/records/record-store.ts';
import { connected } from '../../client/on-cluster.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { IS_LONG, inLong } from '../../support/long.ts';
import { longTest } from '../../support/long-test.ts';
import { RespClient } from '../../support/resp-client.ts';
import { listingOf, restoreStep } from '../../support/sessions.ts';
import { sessionAt, WatchRecorder } from '../../support/watch-recorder.ts';

const { read } = OrderedKeys.prototype;
const { iterate } = RecordStore.prototype;
const KEYS = keysOf('p:', 10);
const REQUEST = { cursor: undefined, prefix: latin1Bytes('p:'), limit: 3, keysMax: 3, values: true, r: 0 };

function keysOf(prefix: string, count: number, database = 0): string[] {
  return Array.from({ length: count }, (_, i) => latin1(storedKey(database, latin1Bytes(prefix + i)))).sort();
}

async function fill(cluster: Cluster, keys: readonly string[]): Promise<void> {
  const session = sessionAt(cluster, 'a');
  await cluster.until(Promise.all(keys.map((key) => session.write(latin1Bytes(key), Uint8Array.of(1)))));
  await cluster.run(1000);
}

async function filled(keys: readonly string[], options?: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.formed(options);
  await fill(cluster, keys);
  return cluster;
}

/** Counts the records that all replicas take from their indexes or slots. Indexes fail once that reaches `indexedMax`. */
function meterReads(t: Test) {
  const meter = { indexed: 0, scanned: 0, indexedMax: Number.POSITIVE_INFINITY };
  t.capture(OrderedKeys.prototype, 'read', function (this: OrderedKeys, ...args: Parameters<typeof read>) {
    const found = meter.indexed < meter.indexedMax ? read.apply(this, args) : undefined;
    meter.indexed += found?.positions.length ?? 0;
    return found;
  });
  t.capture(
    RecordStore.prototype,
    'iterate',
    function (this: RecordStore, ...args: Parameters<typeof iterate>) {
      const iterator = iterate.apply(this, args);
      const next = iterator.next.bind(iterator);
      iterator.next = async (count) => {
        const chunk = await next(count);
        meter.scanned += chunk.length;
        return chunk;
      };
      return iterator;
    },
  );
  return meter;
}

/** Each operation resolves with the number of keys that it finds. */
async function operationsOn(cluster: Cluster): Promise<Record<string, () => Promise<number>>> {
  const [kv, inTwo] = [await connected(cluster), await connected(cluster, 'two', { db: 2 })];
  const redis = await RespClient.connect(cluster, 'a');
  const count = async (options: ScanOptions, client = kv) => {
    let keys = 0;
    for await (const _ of client.scan({ pageSize: 4, values: true, ...options })) keys++;
    return keys;
  };
  const flush = async (database: number) => {
    const [, before, , after] = await redis.lines(
      `SELECT ${database}`,
      'KEYS *',
      'FLUSHDB',
      'KEYS *',
      'SELECT 0',
    );
    return JSON.parse(before!).length - JSON.parse(after!).length;
  };
  return {
    'kv.scan': () => cluster.until(count({ prefix: 'p:' })),
    'the export of a prefix': () => cluster.until(count({ prefix: 'p:', allDatabases: true })),
    'the export of a database': () => cluster.until(count({}, inTwo)),
    HTTP: async () => (await new HttpRig(cluster).ask('GET /v1/kv?prefix=p:')).text.match(/"key"/g)!.length,
    KEYS: async () => JSON.parse(await redis.run('KEYS', 'p:?')).length,
    SCAN: async () => JSON.parse(await redis.run('SCAN', '0', 'MATCH', 'p:*'))[1].length,
    'the probe of a restore': async () => {
      const probe = (key: string) =>
        restoreStep(sessionAt(cluster, 'a'), { step: 'probe', prefix: latin1Bytes(key) });
      return (await cluster.until(Promise.all([...KEYS, 'none'].map(probe)))).filter(({ found }) => found)
        .length;
    },
    'a watch': async () => {
      const recorder = new WatchRecorder(sessionAt(cluster, 'a'), 'p:*');
      await cluster.eventually(() => recorder.isSynced);
      recorder.watch.close();
      return recorder.view.size;
    },
    'FLUSHDB 0': () => flush(0),
    'FLUSHDB 2': () => flush(2),
  };
}

/** The keys in the order of the scan. Each page comes from another node. */
async function scanned(cluster: Cluster, request: Partial<ScanRequest>, beforePage?: (page: number) => void) {
  const nodes = cluster.names.filter((name) => cluster.isRunning(name));
  const keys: string[] = [];
  for (let i = 0, { cursor } = request; i === 0 || cursor !== undefined; i++) {
    beforePage?.(i);
    const page = await cluster.until(
      listingOf(sessionAt(cluster, nodes[i % nodes.length]!)).scan({ ...REQUEST, ...request, cursor }),
    );
    keys.push(...page.entries.map(({ key }) => latin1(key)));
    cursor = page.cursor;
  }
  return keys;
}

t.test('the records read do not depend on the size of the store', async (t) => {
  const cluster = await Cluster.formed();
  const [meter, operations] = [meterReads(t), await operationsOn(cluster)];
  for (const size of [100, 1000]) {
    await fill(cluster, [...KEYS, ...keysOf('q:', 10, 2), ...keysOf('other', size, 1)]);
    for (const [name, run] of Object.entries(operations)) {
      Object.assign(meter, { indexed: 0, scanned: 0 });
      t.equal(await run(), 10, name);
      t.ok(
        // A flush is checked with two KEYS, each of which reads its range twice.
        meter.indexed + meter.scanned <= (name.startsWith('FLUSHDB') ? 100 : 60),
        `${name} reads ${meter.indexed} + ${meter.scanned} of ${size}`,
      );
    }
  }
});

t.test('every operation works without an index', async (t) => {
  const cluster = await filled([...KEYS, ...keysOf('q:', 10, 2)]);
  meterReads(t).indexedMax = 0;
  for (const [name, run] of Object.entries(await operationsOn(cluster))) t.equal(await run(), 10, name);
});

longTest('a scan returns each key once if the indexes fail for any one page', async (t) => {
  const keys = [
    ...KEYS,
    'p:',
    'p:1\0',
    ...keysOf('p:'.padEnd(8191, '\xff'), 6),
    ...keysOf('p:', 4, 15),
  ].sort();
  const cluster = await filled([...keys, 'p', 'p;']);
  const meter = meterReads(t);
  t.strictSame(await scanned(cluster, { inAnyDatabase: true }), keys);
  for (let failing = 0; failing < keys.length / REQUEST.limit; failing++) {
    meter.scanned = 0;
    const found = await scanned(cluster, { inAnyDatabase: true }, (page) => {
      meter.indexedMax = page === failing ? 0 : Number.POSITIVE_INFINITY;
    });
    t.strictSame([found.sort(), meter.scanned > 0], [keys, true], `page ${failing}`);
  }
});

t.test('slot cursors, and quorums other than a majority, keep their meaning', async (t) => {
  const cluster = await filled(KEYS);
  const bySlot = await scanned(cluster, { prefix: new Uint8Array(0) });
  t.strictSame(await scanned(cluster, { cursor: cluster.engineKey(bySlot[4]!) }), bySlot.slice(4));
  cluster.crash('c');
  await t.rejects(scanned(cluster, { r: 3 }), { code: 'QUORUM_UNAVAILABLE' });
  t.strictSame(await scanned(cluster, { r: 2 }), KEYS);
  cluster.crash('b');
  t.strictSame(await scanned(cluster, { r: 1 }), bySlot);
});

t.test('a scan leaves key order after its allowance of keys, and refuses a malformed cursor', async (t) => {
  const cluster = await filled(KEYS, { nodes: ['a'] });
  const meter = meterReads(t);
  const progress = { boundary: '\0p:', keysLeft: 5, slots: undefined };
  const valid = encodeCursor(progress);
  t.strictSame([(await scanned(cluster, { cursor: valid })).sort(), meter.indexed], [KEYS, 6]);
  for (let length = 0; length < valid.length; length++)
    t.equal(decodeCursor(valid.subarray(0, length)), undefined);
  for (const wrong of [
    { slots: slotCursor(4096) },
    { slots: Uint8Array.of(0) },
    { boundary: 'x'.repeat(9000) },
  ])
    await t.rejects(scanned(cluster, { cursor: encodeCursor({ ...progress, ...wrong }) }), {
      code: 'BAD_REQUEST',
    });
  t.strictSame(await scanned(cluster, { cursor: encodeCursor({ ...progress, boundary: '\xff' }) }), []);
});

t.test('operations of several pages', async (t) => {
  const [keys, many] = [keysOf('p:', 1500), keysOf('pp', inLong(7000, 1000))];
  const cluster = await filled([...keys, ...many, 'z'], { nodes: ['a'] });
  const redis = await RespClient.connect(cluster, 'a');
  const meter = meterReads(t);
  const scan = async (pattern: string) => {
    const replies: [string, string[]][] = [];
    while (replies.at(-1)?.[0] !== '0')
      replies.push(
        JSON.parse(await redis.run('SCAN', replies.at(-1)?.[0] ?? '0', 'MATCH', pattern, 'COUNT', '2600')),
      );
    return {
      isSplit: replies.length > 1,
      keys: replies
        .flatMap(([, found]) => found)
        .sort()
        .join(),
    };
  };
  const failAfterOnePage = () => Object.assign(meter, { indexed: 0, indexedMax: 1 });
  const watch = async () => {
    const recorders = ['p:*', 'p:149*', 'z*'].map(
      (pattern) => new WatchRecorder(sessionAt(cluster, 'a'), pattern),
    );
    await cluster.eventually(() => recorders.every(({ isSynced }) => isSynced));
    for (const recorder of recorders) recorder.watch.close();
    return recorders.map(({ view }) => view.size);
  };
  t.strictSame(await scan('p:*'), { isSplit: false, keys: keys.join() });
  t.strictSame(
    await scan('p*'),
    { isSplit: IS_LONG, keys: [...keys, ...many].join() },
    'over 8,000 keys take several replies',
  );
  t.strictSame(await watch(), [1500, 11, 1]);
  failAfterOnePage();
  t.equal((await scan('p:*')).keys, keys.join());
  failAfterOnePage();
  t.equal(
    JSON.parse(await redis.run('KEYS', 'p:*'))
      .sort()
      .join(),
    keys.join(),
  );
  failAfterOnePage();
  const scans = t.capture(ClusterReads.prototype, 'scanVersions', ClusterReads.prototype.scanVersions);
  t.strictSame(await watch(), [1500, 11, 1]);
  t.equal(scans().length, 2, 'the slot scan returns only the watched keys');
});
