/** kvcli on collections that exceed a reply. They are small here, and the client only pretends that they do. */
import t from 'tap';
import { definite } from '../../../src/base/errors.ts';
import { VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { withToArray } from '../../../src/client/finite-iterator.ts';
import type { KvClient } from '../../../src/client/kv-client.ts';
import type { ScanEntry } from '../../../src/client/scan.ts';
import { connected } from '../../client/on-cluster.ts';
import { Cluster } from '../../support/cluster.ts';
import { sampleStream } from '../../support/stream-samples.ts';
import { kvcli as onFakeCluster } from '../kvcli-run.ts';
import { kvcli, kvcliWith, type VirtualOptions } from '../virtual-kvcli.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const names = Array.from({ length: 30 }, (_, i) => `é${i}`.padEnd(10_000, '.'));
await cluster.until(
  kv.sortedSetAdd(
    'z',
    names.map((name, i) => [name, -1 / i] as const),
    { ttlMs: 3_600_000 },
  ),
);
await cluster.until(kv.listPush('l', [...names, Uint8Array.of(0xff)]));
await cluster.until(kv.setCollection('x', { type: 'stream', value: sampleStream(30, `\u009b${names[0]}`) }));

function refuseCollections(client: KvClient): void {
  const [getAny, scan] = [client.getAny.bind(client), client.scan.bind(client)];
  client.getAny = async (key, options) => {
    const entry = await getAny(key, options);
    if (entry?.collection !== undefined) throw definite('TOO_LARGE', 'too large');
    return entry;
  };
  client.scan = (options) => withToArray(asTooLarge(scan(options)));
}

async function* asTooLarge(entries: AsyncIterable<ScanEntry>) {
  for await (const entry of entries)
    yield entry.collection === undefined
      ? entry
      : Object.assign(entry, { collection: undefined, isTooLarge: true });
}

/** Runs `action` before the first download. */
function beforeDownload(action: () => Promise<unknown>): VirtualOptions {
  return {
    onClient(client) {
      refuseCollections(client);
      const readParts = client.readParts.bind(client);
      client.readParts = (key, options) => {
        client.readParts = readParts;
        return action().then(() => readParts(key, options));
      };
    },
  };
}

const usual = async (line: string) => (await kvcli(cluster, 'a', ...line.split(' '))).text;
const run = (line: string, options?: VirtualOptions) =>
  kvcliWith(cluster, ['-h', 'a:7400', ...line.split(' ')], { onClient: refuseCollections, ...options });

t.test('text is the same as for a small collection', async (t) => {
  for (const line of ['get z --version', 'mget none l', 'get x', 'scan z --values'])
    t.ok((await run(line)).text === (await usual(line)), line);
  t.matchStrict((await run('scan z --values', { isTerminal: true })).text, /^z {2}\(too large/);
  t.matchStrict((await run('--output csv get z')).notes.join(), /only strings, but .*z.* is a zset/);
});

t.test('JSON comes in parts that an import joins', async (t) => {
  for (const [line, key] of [
    ['export --prefix l', 'l'],
    ['--json get l', 'l'],
    ['--json get x', 'x'],
  ] as const) {
    const { text, json } = await run(line);
    t.ok(json().length > 1, line);
    const { client } = await onFakeCluster(['import', '-'], { input: text });
    t.ok((await onFakeCluster(['get', key], { client })).output.text === (await usual(`get ${key}`)));
  }
});

t.test('an export retries a download, and follows a key that changes before it', async (t) => {
  const rows: [action: () => Promise<unknown>, records: object[]][] = [
    [
      () => Promise.reject(definite('CONFLICT', 'lost')),
      [{ key: 's', type: 'set', part: { offset: 0, total: 1, value: ['a'] } }],
    ],
    [() => kv.delete('s'), []],
    [() => kv.set('s', 'text'), [{ key: 's', value: 'text' }]],
  ];
  for (const [action, records] of rows) {
    await cluster.until(kv.setAdd('s', 'a'));
    const { exitCode, json } = await run('export --prefix s', beforeDownload(action));
    t.strictSame([exitCode, json()], [0, records]);
  }
});

t.test('--if-version changes the TTL without a download', async (t) => {
  const noDownload = beforeDownload(() => Promise.reject(new Error('downloaded')));
  const [version] = (await usual('get z --version')).split('\n');
  const { version: old } = (await cluster.until(kv.getHeader('z')))!;
  t.matchStrict((await run(`incr z --if-version ${version}`, noDownload)).notes.join(), /WRONG_TYPE/);
  t.equal((await run(`persist z --if-version ${version}`, noDownload)).exitCode, 0);
  t.equal((await run(`expire z 1h --if-version ${version}`, noDownload)).exitCode, 1);
  t.equal(await cluster.until(kv.compareAndExpire(Buffer.from('z'), old, { ttlMs: 1000 })), false);
  t.equal(await usual('ttl z'), 'does not expire\n');
});

t.test('repair --accept-loss downloads from the last readable replica', async (t) => {
  const before = await usual('get l');
  await cluster.run(3000);
  for (const name of ['a', 'b']) {
    cluster.crash(name);
    cluster.disk(name).corrupt(cluster.engineKey('l'), 17);
  }
  for (const name of ['a', 'b']) await cluster.until(cluster.start(name));
  await cluster.linked();
  const failing = beforeDownload(() => Promise.reject(definite('QUORUM_UNAVAILABLE', 'restarted')));
  t.equal(
    (await run('repair --key l --accept-loss', failing)).exitCode,
    2,
    'a failed download deletes nothing',
  );
  const { text, notes } = await run('repair --key l --accept-loss');
  t.matchStrict(text + notes, /was rewritten/);
  t.ok((await usual('get l')) === before);
});

t.test('an element of the largest size is stored and read, and a larger one is refused', async (t) => {
  const push = (bytes: number) => cluster.until(kv.listPush('largest', [new Uint8Array(bytes)]));
  await t.rejects(push(VALUE_BYTES_MAX + 1), { code: 'TOO_LARGE' });
  t.equal(await push(VALUE_BYTES_MAX), 1);
  t.equal((await cluster.until(kv.listPop('largest')))?.length, VALUE_BYTES_MAX);
});
