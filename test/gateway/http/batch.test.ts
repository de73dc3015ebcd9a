/** `POST /v1/kv/batch` on a cluster of three, on the virtual network. */
import t from 'tap';
import { HttpRig } from './rig.ts';

function body(...items: readonly unknown[]): string {
  return items.map((item) => JSON.stringify(item)).join('\n');
}

t.test('each batch line gets its own result, in order', async (t) => {
  const rig = await HttpRig.formed();
  const items = [
    { op: 'set', key: 'a', value: 'one' },
    { op: 'get', key: 'a' },
    { op: 'set', keyBase64: '/wA=', valueBase64: '/w==', ttl: '1h' },
    { op: 'get', keyBase64: '/wA=' },
    { op: 'set', key: 'a', value: 'two', ttl: 90 },
    { op: 'get', key: 'a' },
    { op: 'delete', key: 'a' },
    { op: 'get', key: 'a' },
    { op: 'set', key: 'b', value: '', expiresAt: 4_000_000_000_000 },
    { op: 'get', key: 'b' },
    { op: 'set', key: 'c', value: 'x', ttl: '99999d' },
  ];
  const answer = await rig.ask('POST /v1/kv/batch', { body: `\n${body(...items)}\n\n` });
  t.matchStrict([answer.status, answer.headers['Content-Type']], [200, 'application/x-ndjson']);
  const lines = answer.text.split('\n').slice(0, -1);
  t.matchStrict(
    lines.map((line) => JSON.parse(line)),
    [
      { status: 204, version: /-/ },
      { status: 200, key: 'a', value: 'one', version: /-/ },
      { status: 204 },
      { status: 200, keyBase64: '/wA=', valueBase64: '/w==', expiresAt: Number },
      { status: 204 },
      { status: 200, value: 'two', expiresAt: Number },
      { status: 204, existed: true },
      { status: 404, code: 'KEY_ABSENT', definite: true },
      { status: 204 },
      { status: 200, value: '', expiresAt: 4_000_000_000_000 },
      { status: 400, code: 'BAD_REQUEST', detail: /too far in the future/ },
    ],
  );
  t.equal(lines.length, items.length);
});

t.test('a batch larger than the concurrency limit runs completely', async (t) => {
  const rig = await HttpRig.formed();
  const items = Array.from({ length: 100 }, (_, i) => ({ op: 'set', key: `k${i}`, value: `${i}` }));
  const stored = await rig.ask('POST /v1/kv/batch', { body: body(...items) });
  t.equal(stored.text.match(/"status":204/g)?.length, 100);
  const read = await rig.ask('POST /v1/kv/batch?r=1', {
    body: body(...items.map(({ key }) => ({ op: 'get', key }))),
  });
  const values = read.text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line).value);
  t.strictSame(
    values,
    items.map(({ value }) => value),
  );
});

t.test('an invalid line is reported by number and no operation runs', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  const cases: [line: string, detail: RegExp][] = [
    ['nonsense', /^line 2: expected a JSON object/],
    ['[1]', /expected a JSON object/],
    ['{"key":"k"}', /"op" is undefined, but must be one of get, set, delete/],
    ['{"op":"toString","key":"k"}', /"op" is "toString"/],
    ['{"op":"get"}', /specify either "key" or "keyBase64"/],
    ['{"op":"get","key":"k","keyBase64":"aw=="}', /specify either/],
    ['{"op":"get","key":""}', /a key must be 1 to 8192 bytes/],
    ['{"op":"get","key":7}', /"key" is not a valid string/],
    ['{"op":"get","key":"\\ud800"}', /"key" is not a valid string/],
    ['{"op":"get","keyBase64":"!"}', /"keyBase64" is not valid base64/],
    ['{"op":"get","key":"k","value":"x"}', /unknown field "value"; valid fields are op, key, keyBase64/],
    ['{"op":"set","key":"k"}', /specify either "value" or "valueBase64"/],
    ['{"op":"set","key":"k","value":"x","ttl":"soon"}', /"ttl" is "soon"/],
    ['{"op":"set","key":"k","value":"x","expiresAt":1900000000}', /milliseconds/],
    [
      '{"op":"set","key":"k","value":"x","ttl":1,"expiresAt":1900000000000}',
      /"ttl" or "expiresAt", not both/,
    ],
  ];
  const first = body({ op: 'set', key: 'first', value: 'x' });
  for (const [line, detail] of cases) {
    const answer = await rig.ask('POST /v1/kv/batch', { body: `${first}\n${line}` });
    t.matchStrict(answer.json(), { status: 400, code: 'BAD_REQUEST', detail }, line);
  }
  const latin1 = await rig.ask('POST /v1/kv/batch', { body: Uint8Array.of(0xe9) });
  t.matchStrict(latin1.json(), { status: 400, detail: /not valid UTF-8/ });
  t.equal((await rig.ask('GET /v1/kv/first')).status, 404);
  t.strictSame(rig.defects, []);
});
