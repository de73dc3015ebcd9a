/** Whole hashes with field TTLs, as the library and HTTP read and store them. */
import t from 'tap';
import { type Collection, encodeValue } from '../../src/collections/collection.ts';
import { collectionFromJson, collectionToJson } from '../../src/collections/json.ts';
import { parseCollection } from '../../src/collections/parse.ts';
import { decodePart } from '../../src/collections/parts.ts';
import { pause } from '../../src/ports/pause.ts';
import { packRecords } from '../../src/wire/backup-records.ts';
import { connected } from '../client/on-cluster.ts';
import { HttpRig } from './http/rig.ts';
import { all, backUp, VALUES, WHOLE_READS } from './whole-reads.ts';

const LATER_MS = 4e12;
const rig = await HttpRig.formed({ nodes: ['a'], options: { pageBytes: 64 } });
const { cluster } = rig;
const run = <T>(promise: Promise<T>): Promise<T> => cluster.until(promise);
const kv = await connected(cluster);

/** Stores the key `h`, and lets `count` fields expire. Returns the rest. */
async function store(count: number, valueBytes: number) {
  const plain = { type: 'hash', value: { later: 'x', never: 'v'.repeat(valueBytes) } } as const;
  const timed = { ...plain, fieldExpiresAt: { later: LATER_MS } };
  const fields = Array.from({ length: count }, (_, i) => [`gone${i}`, 'g'.repeat(count)] as const);
  await run(kv.setCollection('h', timed));
  await run(kv.hashSetExpiring('h', fields, { ttlMs: 5 }));
  await cluster.run(10);
  return { timed };
}

for (const [shape, count, valueBytes] of [
  ['a flat hash', 1, 1],
  ['a tree', 60, 1],
  ['a large tree', 200, 70_000],
] as const) {
  t.test(`${shape} is read without its expired fields`, async (t) => {
    for (const read of WHOLE_READS) {
      const { timed } = await store(count, valueBytes);
      const entry = await run<{ collection?: Collection } | null | undefined>(read(kv));
      // The parser refuses an encoding that only hides a field.
      t.strictSame(collectionToJson(parseCollection(entry!.collection!.encode())), timed, String(read));
    }
    t.equal(await run(kv.type('h')), 'hash');
  });

  t.test(`${shape} is downloaded in parts, which can be uploaded again`, async (t) => {
    const { timed } = await store(count, valueBytes);
    const { size, fieldTtls, parts, close } = (await run(kv.readParts('h')))!;
    const read = [...(await run(all(parts(0)))), ...(fieldTtls ? await run(all(parts(1))) : [])];
    await run(close());
    t.equal(size, 2);
    t.ok(read.every((part) => decodePart(part).strings.length > 0));
    await run(kv.writeParts('copy', 'hash', read, { fieldTtls }));
    t.strictSame((await run(kv.getAny('copy')))!.contents, timed);
  });

  t.test(`${shape} is backed up with its TTLs`, async (t) => {
    const { timed } = await store(count, valueBytes);
    await run(kv.hashLength('h'));
    const records = await run(backUp(kv, 'h'));
    const values = records.map(({ value }) => encodeValue(value));
    if (records[0]!.part === undefined) await run(kv.setCollection('copy', parseCollection(values[0]!)));
    else await run(kv.writeParts('copy', 'hash', values, { fieldTtls: true }));
    t.strictSame((await run(kv.getAny('copy')))!.contents, timed);
    t.notOk(Buffer.concat(values).includes('gone'));
  });

  t.test(`${shape} has its TTLs in every HTTP response`, async (t) => {
    const get = { op: 'get', key: 'h' };
    for (const [line, json] of [
      ['GET /v1/kv/h'],
      ['GET /v1/kv?prefix=h&values'],
      ['POST /v1/kv/batch', get],
      ['POST /v1/txn', { operations: [get] }],
    ] as const) {
      const { timed } = await store(count, valueBytes);
      const { text } = await rig.ask(line, json && { body: JSON.stringify(json) });
      t.ok(text.includes(JSON.stringify(timed).slice(1, -1)), line);
    }
    const slice = await rig.ask('GET /v1/kv/h?limit=1');
    t.strictSame(
      [slice.json(), slice.headers['Quoral-Elements']],
      [{ type: 'hash', value: { later: 'x' }, fieldExpiresAt: { later: LATER_MS } }, '2'],
    );
  });
}

t.test('an export has a hash with TTLs', async (t) => {
  await store(0, 1);
  t.equal((await run(all(kv.scan({ ...VALUES, allDatabases: true })))).length, 1);
});

t.test('the library refuses deadlines in seconds', async (t) => {
  const hash = { type: 'hash', value: { a: '1' }, fieldExpiresAt: { a: 1_900_000_000 } } as const;
  await t.rejects(run(kv.setCollection('h', hash)), { code: 'BAD_REQUEST', message: /looks like seconds/ });
});

t.test('a transaction runs again if a deadline that it set changes a result before the commit', async (t) => {
  await run(kv.hashSet('last', 'a', 1));
  const expiresAtMs = Math.ceil(cluster.clock.wallMs()) + 100;
  const wasSet = kv.transaction(async (tx) => {
    void tx.hashExpire('last', 'a', { expiresAtMs });
    const result = await tx.setIfAbsent('last', 'text');
    await pause(cluster.clock, 200);
    return result;
  });
  t.strictSame([await run(wasSet), await run(kv.get('last'))], [true, 'text']);
});

t.test('HTTP stores deadlines, and refuses those that belong to no field', async (t) => {
  const timed = { type: 'hash', value: { a: '1' }, fieldExpiresAt: { a: LATER_MS } };
  const set = (fields: object) =>
    rig.ask('POST /v1/kv/batch', { body: JSON.stringify({ op: 'set', key: 'put', ...timed, ...fields }) });
  await rig.ask('PUT /v1/kv/put?type=hash', { body: JSON.stringify(timed) });
  for (const wrong of [
    { type: 'string', value: 'a' },
    { type: 'set', value: ['a'] },
    { fieldExpiresAt: { b: LATER_MS } },
    { fieldExpiresAt: { a: '1h' } },
    { fieldExpiresAt: { a: 1_900_000_000 } },
  ])
    t.matchStrict(await set(wrong), { status: 400, text: /fieldExpiresAt/ });
  t.strictSame((await rig.ask('GET /v1/kv/put')).json(), timed);
  await set({ fieldExpiresAt: { a: 1e12 } });
  t.equal((await rig.ask('GET /v1/kv/put')).status, 404);
});

t.test('a restore counts a hash as expired only if all its fields are', async (t) => {
  const { version } = await run(kv.restoreStep({ step: 'inspect' }));
  await run(
    kv.restoreStep({
      step: 'begin',
      backup: 'b',
      takenAtMs: 1,
      prefix: new Uint8Array(),
      run: 'r',
      blocks: 0,
      version,
    }),
  );
  const records = [{ a: 1, b: 2 }, { a: 1 }, { a: 1, b: LATER_MS }].map((deadlines, i) => ({
    key: Buffer.from(`r${i}`),
    expiryMs: 0,
    value: collectionFromJson('hash', { a: '', b: '' }, false, deadlines),
  }));
  t.strictSame(
    await run(kv.restoreStep({ step: 'write', run: 'r', block: 0, records: packRecords(records) })),
    { done: 3, expired: 1, present: 0 },
  );
  t.strictSame(await run(Promise.all(records.map(({ key }) => kv.hashFields(key)))), [[], ['b'], ['b']]);
});
