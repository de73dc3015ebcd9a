/** Every HTTP route for keys, on keys that hold collections. */
import t from 'tap';
import { EMPTY_STREAM, sampleStream } from '../../support/stream-samples.ts';
import { HttpRig } from './rig.ts';

const rig = await HttpRig.formed({ nodes: ['a'], options: { collectionBytesMax: 1000 } });
const HASH = { type: 'hash', value: { name: 'Zoë' } };
const post = (target: string, body: unknown) => rig.ask(`POST ${target}`, { body: JSON.stringify(body) });
const linesOf = (text: string) =>
  text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

/** @returns the ETag. */
async function storeHash(query = ''): Promise<string> {
  return (await rig.ask(`PUT /v1/kv/h?type=hash${query}`, { body: JSON.stringify(HASH) })).headers.ETag!;
}

t.test('GET returns a collection as JSON with its type, and PUT accepts that response', async (t) => {
  const collections = [
    HASH,
    { ...HASH, fieldExpiresAt: { name: 4e12 } },
    { type: 'zset', value: { a: '-inf', b: 2 } },
    { type: 'list', valueBase64: ['/w=='] },
    { type: 'stream', value: EMPTY_STREAM },
    { type: 'stream', value: sampleStream(2) },
  ];
  for (const json of collections) {
    const put = await rig.ask('PUT /v1/kv/c', {
      headers: { 'quoral-type': json.type },
      body: JSON.stringify(json),
    });
    const { headers, json: body } = await rig.ask('GET /v1/kv/c');
    t.hasStrict(headers, {
      'Content-Type': 'application/json',
      'Quoral-Type': json.type,
      ETag: put.headers.ETag,
    });
    t.strictSame(body(), json);
  }
  const etag = await storeHash('&expires_at=4000000000000');
  const entry = await rig.ask('GET /v1/kv/h', { headers: { accept: 'application/json' } });
  t.strictSame(entry.json(), { key: 'h', ...HASH, version: etag.slice(1, -1), expiresAt: 4e12 });
  t.equal(entry.headers['Quoral-Type'], 'hash');
  t.hasStrict(await rig.ask('HEAD /v1/kv/h'), { status: 200, headers: { 'Quoral-Type': 'hash' } });
  t.equal((await rig.ask('GET /v1/kv/h', { headers: { 'if-none-match': etag } })).status, 304);
});

t.test('offset and limit select elements through any node, and are ignored for a string', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a', 'b', 'c', 'd'], options: { pageBytes: 64 } });
  const scores = Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`m${i}`, 49 - i]));
  const long = ['a'.repeat(70_000), 'b'];
  await rig.ask('PUT /v1/kv/z?type=zset', { body: JSON.stringify({ value: scores }) });
  await rig.ask('PUT /v1/kv/l?type=list', { body: JSON.stringify({ value: long }) });
  await rig.ask('PUT /v1/kv/h?type=hash', { body: '{"value":{"a":"1","b":"2"}}' });
  await rig.ask('PUT /v1/kv/s', { body: '{"value":"text"}' });
  const rows = [
    ['z?offset=3&limit=2', { m46: 3, m45: 4 }, '50'],
    ['z?offset=49', { m0: 49 }, '50'],
    ['z?offset=50', {}, '50'],
    ['h?limit=1', { a: '1' }, '2'],
    ['l?offset=0', long.slice(0, 1), '2'],
    ['s?offset=1&limit=1', 'text', undefined],
  ] as const;
  for (const node of ['a', 'b', 'c', 'd'])
    for (const [target, value, total] of rows) {
      const { headers, text } = await rig.askNode(node, `GET /v1/kv/${target}`);
      t.strictSame([JSON.parse(text).value, headers['Quoral-Elements']], [value, total], target);
    }
  t.equal((await rig.ask('GET /v1/kv/z?offset=-1')).status, 400);
});

t.test('a slice of a stream has its state and groups', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'], options: { pageBytes: 64 } });
  const value = sampleStream(30, 'x'.repeat(1000));
  await rig.ask('PUT /v1/kv/s?type=stream', { body: JSON.stringify({ value }) });
  t.strictSame((await rig.ask('GET /v1/kv/s')).json(), { type: 'stream', value });
  const { consumers, pending, entries, ...head } = value;
  for (const offset of [0, 29, 30]) {
    const { headers, text } = await rig.ask(`GET /v1/kv/s?offset=${offset}&limit=2`);
    t.strictSame(
      [JSON.parse(text).value, headers['Quoral-Elements']],
      [{ ...head, entries: entries.slice(offset, offset + 2) }, '30'],
    );
  }
});

t.test('a body without a requested type stays text, whatever it looks like', async (t) => {
  const body = JSON.stringify(HASH);
  await rig.ask('PUT /v1/kv/text', { headers: { 'content-type': 'application/json' }, body });
  const { headers, text } = await rig.ask('GET /v1/kv/text');
  t.strictSame([headers['Quoral-Type'], text], [undefined, body]);
});

t.test('an invalid collection is refused, and changes nothing', async (t) => {
  const etag = await storeHash();
  const requests: [query: string, body: string, status: number][] = [
    ['type=set', '["a"]', 400],
    ['type=set', '{"value":[]}', 400],
    ['type=set', '{"value":["a"],"ttl":5}', 400],
    ['type=set', '{"type":"list","value":["a"]}', 400],
    ['type=hash', '{"value":{"a":1}}', 400],
    ['type=stream', '{"value":["a"]}', 400],
    ['type=set&w=1', '{"value":["a"]}', 400],
    ['type=set', `{"value":["${'a'.repeat(1000)}"]}`, 413],
  ];
  for (const [query, body, status] of requests)
    t.equal(
      (await rig.ask(`PUT /v1/kv/h?${query}`, { body })).status,
      status,
      `${query} ${body.slice(0, 40)}`,
    );
  t.equal((await rig.ask('GET /v1/kv/h')).headers.ETag, etag);
});

t.test('a collection far above the limit is refused before it is built', async (t) => {
  const members = Array.from({ length: 500 }, (_, i) => `m${i}`);
  // Building one would reach its last element, which is invalid.
  const collections = [
    { type: 'list', value: [...members, null] },
    { type: 'set', valueBase64: [...members.map(btoa), '!'] },
    { type: 'hash', value: { ...Object.fromEntries(members.map((name) => [name, ''])), last: null } },
    { type: 'zset', value: { ...Object.fromEntries(members.map((name) => [name, 1])), last: null } },
  ];
  for (const json of collections) {
    const operation = { op: 'set', key: 'large', ...json };
    const answers = [
      await rig.ask(`PUT /v1/kv/large?type=${json.type}`, { body: JSON.stringify(json) }),
      await post('/v1/txn', { operations: [operation] }),
      await post('/v1/kv/batch', operation),
    ];
    for (const { text } of answers) t.matchStrict(text, /the limit is 1000 /, json.type);
  }
  const repeated = JSON.stringify({ value: members.map(() => 'the same member') });
  t.equal((await rig.ask('PUT /v1/kv/small?type=set', { body: repeated })).status, 204);
});

t.test('conditional writes see the version of a collection', async (t) => {
  const status = async (line: string, headers: Record<string, string>) =>
    (await rig.ask(line, { headers, body: line.startsWith('PUT') ? '{"value":["a"]}' : '' })).status;
  for (const line of ['PUT /v1/kv/h', 'PUT /v1/kv/h?type=set', 'DELETE /v1/kv/h']) {
    t.equal(await status(line, { 'if-none-match': await storeHash() }), 412, line);
    t.equal(await status(line, { 'if-none-match': '*' }), 412, line);
    t.equal(await status(line, { 'if-match': await storeHash() }), 204, line);
    t.equal(await status(line, { 'if-match': `"other", ${await storeHash()}` }), 204, line);
  }
  await storeHash();
  t.equal((await rig.ask('DELETE /v1/kv/h')).headers['Quoral-Existed'], 'true');
});

t.test('routes that need a string respond with 409', async (t) => {
  const etag = await storeHash();
  const answers = [
    await rig.ask('POST /v1/kv/h/incr'),
    await rig.ask('POST /v1/kv/h/incr', { headers: { 'if-match': etag } }),
    await rig.ask('GET /get?key=h'),
    await rig.ask('GET /get/key=h'),
    await rig.ask('GET /GET', { body: '{"Key":"h"}' }),
    await post('/v1/txn', { operations: [{ op: 'append', key: 'h', value: 'x' }] }),
  ];
  for (const answer of answers)
    t.hasStrict(answer.json(), { status: 409, code: 'WRONG_TYPE', definite: true });
  t.equal((await rig.ask('GET /v1/kv/h')).headers.ETag, etag);
});

t.test('listings, batches and transactions name the type', async (t) => {
  const set = { key: 'set', type: 'set', value: ['a'] };
  const body = [
    { op: 'set', ...set },
    { op: 'get', key: 'set' },
  ]
    .map((line) => JSON.stringify(line))
    .join('\n');
  const [written, read] = linesOf((await rig.ask('POST /v1/kv/batch?db=2', { body })).text);
  t.strictSame(read, { status: 200, ...set, version: written.version });
  t.strictSame(linesOf((await rig.ask('GET /v1/kv?db=2')).text), [
    { key: 'set', type: 'set' },
    { end: true },
  ]);
  t.strictSame(linesOf((await rig.ask('GET /v1/kv?db=2&values')).text), [set, { end: true }]);
  const transaction = await post('/v1/txn?db=2', {
    conditions: [{ key: 'set', version: written.version }],
    operations: [
      { op: 'expire', key: 'set', ttl: 60 },
      { op: 'set', key: 'h', ...HASH },
      { op: 'get', key: 'h' },
    ],
  });
  t.strictSame(transaction.json(), { results: [{ changed: true }, {}, { key: 'h', exists: true, ...HASH }] });
  t.strictSame(rig.defects, []);
});

t.test('every route writes a sorted set with numeric members in rank order', async (t) => {
  const ranked = '"value":{"30":1,"x":2,"10":3}';
  await rig.ask('PUT /v1/kv/ranks?type=zset', { body: `{"type":"zset",${ranked}}` });
  const get = { op: 'get', key: 'ranks' };
  const answers = [
    await rig.ask('GET /v1/kv/ranks'),
    await rig.ask('GET /v1/kv/ranks', { headers: { accept: 'application/json' } }),
    await rig.ask('GET /v1/kv/ranks?offset=0&limit=3'),
    await rig.ask('GET /v1/kv?prefix=ranks&values'),
    await post('/v1/kv/batch', get),
    await post('/v1/txn', { operations: [get] }),
  ];
  for (const { text } of answers) t.ok(text.includes(ranked), text);
});
