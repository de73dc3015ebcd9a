/** Reading, storing and scanning whole collections with the library, on real nodes on a virtual clock. */
import t from 'tap';
import type { CollectionJson } from '../../src/client/index.ts';
import type { ScanOptions } from '../../src/client/options/options.ts';
import { Cluster } from '../support/cluster.ts';
import { EMPTY_STREAM, sampleStream } from '../support/stream-samples.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const run = <T>(promise: Promise<T>): Promise<T> => cluster.until(promise);

const HASH: CollectionJson = { type: 'hash', value: { name: 'Zoë' } };
const COLLECTIONS: readonly CollectionJson[] = [
  HASH,
  { type: 'set', value: ['a', 'b'] },
  { type: 'zset', value: { low: '-inf', high: 1.5 } },
  { type: 'list', valueBase64: ['/w==', 'YQ=='] },
  { type: 'hash', valueBase64: { '/w==': '' }, fieldExpiresAt: { '/w==': 4e12 } },
];

async function scanned(options: ScanOptions) {
  const entries = [];
  for await (const entry of kv.scan(options)) entries.push(entry);
  return entries.sort((a, b) => a.keyText.localeCompare(b.keyText));
}

t.test('a collection is read as it was stored, and its stored form can be copied', async (t) => {
  for (const contents of COLLECTIONS) {
    const version = await run(kv.setCollection('whole', contents, { expiresAtMs: 4e12 }));
    const entry = (await run(kv.getAny('whole')))!;
    t.strictSame(
      [entry.type, entry.contents, entry.value, entry.version, entry.expiresAtMs],
      [contents.type, contents, undefined, version, 4e12],
    );
    t.equal(await run(kv.type('whole')), contents.type);
    await run(kv.setCollection('copy', entry.collection!));
    t.strictSame((await run(kv.getAny('copy')))!.contents, contents);
  }
});

t.test('getAny and type also serve strings and absent keys', async (t) => {
  await run(kv.set('text', '\u0001'));
  const entry = (await run(kv.getAny('text')))!;
  t.strictSame([entry.type, entry.valueText, entry.contents], ['string', '\u0001', undefined]);
  t.strictSame(await run(Promise.all([kv.type('text'), kv.type('no'), kv.getAny('no')])), [
    'string',
    null,
    null,
  ]);
});

t.test('setCollection stores only if its condition holds', async (t) => {
  t.equal(await run(kv.setCollection('if', HASH, { if: 'present' })), null);
  const first = (await run(kv.setCollection('if', HASH, { if: 'absent', expiresAtMs: 4e12 })))!;
  t.equal(await run(kv.setCollection('if', HASH, { if: 'absent' })), null);
  t.ok(await run(kv.setCollection('if', COLLECTIONS[1]!, { if: first, keepExpiry: true })));
  t.equal(await run(kv.setCollection('if', HASH, { if: first })), null);
  t.hasStrict(await run(kv.getAny('if')), { type: 'set', expiresAtMs: 4e12 });
});

t.test('setCollection refuses what is not a collection', async (t) => {
  const wrong = [
    null,
    {},
    { type: 'string', value: 'a' },
    { type: 'set', value: [] },
    { type: 'hash', value: { a: 1 } },
  ];
  for (const given of wrong)
    t.matchStrict(await outcome(cluster, kv.setCollection('wrong', given as never)), /^BAD_REQUEST: /);
  t.matchStrict(
    await outcome(cluster, kv.setCollection('wrong', HASH, { if: 'NX' as never })),
    /^BAD_REQUEST: if/,
  );
  t.equal(await run(kv.exists('wrong')), false);
});

t.test('a scan lists types, and returns collections only to a caller that expects them', async (t) => {
  await run(Promise.all([kv.setCollection('scan:h', HASH), kv.set('scan:s', 'v')]));
  const prefix = 'scan:';
  const shown = async (options: ScanOptions) =>
    (await run(scanned(options))).map((entry) => [entry.type, entry.valueText, entry.contents]);
  t.strictSame(await shown({ prefix }), [
    ['hash', undefined, undefined],
    ['string', undefined, undefined],
  ]);
  t.strictSame(await shown({ prefix, values: true, anyType: true }), [
    ['hash', undefined, HASH],
    ['string', 'v', undefined],
  ]);
  t.matchStrict(
    await outcome(cluster, scanned({ prefix, values: true })),
    /^WRONG_TYPE: "scan:h" holds a hash.*anyType/,
  );
});

t.test('methods that need a string fail on a collection, and leave it unchanged', async (t) => {
  const version = await run(kv.setCollection('h', HASH));
  const calls = [
    () => kv.get('h'),
    () => kv.getBuffer('h'),
    () => kv.getEntry('h'),
    () => kv.getWithVersion('h'),
    () => kv.increment('h'),
    () => kv.append('h', 'x'),
    () => kv.getAndSet('h', 'x'),
    () => kv.getAndDelete('h'),
    () => kv.update('h', () => 'x'),
    () => kv.transaction(async (tx) => tx.set('h', `${await tx.get('h')}`)),
  ];
  for (const call of calls) t.matchStrict(await outcome(cluster, call()), /^WRONG_TYPE: /, String(call));
  await t.rejects(run(kv.getMany(['h'])), { message: /holds a hash/ });
  t.hasStrict(await run(kv.getAny('h')), { type: 'hash', version });
});

t.test('methods on a key as a whole work on a collection', async (t) => {
  const calls: [call: () => Promise<unknown>, result: unknown, typeAfter: string | null][] = [
    [() => kv.exists('h'), true, 'hash'],
    [() => kv.ttl('h'), Number.POSITIVE_INFINITY, 'hash'],
    [() => kv.expire('h', { ttlMs: 60_000 }).then(() => kv.persist('h')), true, 'hash'],
    [() => kv.transaction((tx) => tx.exists('h')), true, 'hash'],
    [() => kv.transaction(async (tx) => (await tx.ttl('h')) && tx.delete('h')), undefined, null],
    [() => kv.setIfAbsent('h', 'x'), null, 'hash'],
    [() => kv.lock('h', { ttlMs: 1000 }), null, 'hash'],
    [() => kv.delete('h'), true, null],
    [() => kv.getAny('h').then((entry) => kv.compareAndDelete('h', entry!.version)), true, null],
    [() => kv.set('h', 'x').then(Boolean), true, 'string'],
    [() => kv.setIfPresent('h', 'x').then(Boolean), true, 'string'],
  ];
  for (const [call, result, typeAfter] of calls) {
    await run(kv.setCollection('h', HASH));
    t.strictSame([await run(call()), await run(kv.type('h'))], [result, typeAfter], String(call));
  }
});

t.test('a stream reaches every reader of whole values, whether it is empty, flat or a tree', async (t) => {
  const first = async <T>(items: AsyncIterable<T>): Promise<T | undefined> => {
    for await (const item of items) return item;
    return undefined;
  };
  for (const value of [EMPTY_STREAM, sampleStream(2), sampleStream(10, 'x'.repeat(1000))]) {
    const contents = { type: 'stream', value } as const;
    await run(kv.setCollection('stream', contents));
    const options = { prefix: 'stream', values: true, anyType: true };
    const reads = [
      kv.getAny('stream'),
      first(kv.scan(options)),
      first(kv.list(options)),
      first(kv.watch('stream')),
    ];
    for (const entry of await run(Promise.all(reads))) t.strictSame(entry?.contents, contents);
    t.equal(await run(kv.type('stream')), 'stream');
  }
});
