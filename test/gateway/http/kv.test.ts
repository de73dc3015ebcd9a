/** `/v1/kv/{key}` on a cluster of three, on the virtual network. */
import t from 'tap';
import { EXPIRY_MS_MAX, VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { type Answered, HttpRig } from './rig.ts';

/** What a program looks at first. */
function outcome(answer: Answered): unknown {
  if (answer.status < 400) return answer.status;
  const { status, code, definite } = answer.json();
  return [answer.status, status, code, definite];
}

t.test('a value is readable byte for byte on another node until it is deleted', async (t) => {
  const rig = await HttpRig.formed();
  const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
  const stored = await rig.askNode('a', 'PUT /v1/kv/k', { body: bytes });
  t.matchStrict([stored.status, stored.text, stored.headers.ETag], [204, '', /^"[0-9a-z]+-[0-9a-f]+"$/]);
  const read = await rig.askNode('b', 'GET /v1/kv/k');
  t.equal(read.status, 200);
  t.ok(read.body.equals(bytes));
  t.matchStrict(read.headers, {
    ETag: stored.headers.ETag,
    'Content-Type': 'application/octet-stream',
    'Cache-Control': 'no-cache',
    'X-Content-Type-Options': 'nosniff',
  });
  t.ok(Math.abs(Date.parse(read.headers['Last-Modified']!) - rig.cluster.clock.wallMs()) < 2000);
  const removed = await rig.askNode('c', 'DELETE /v1/kv/k');
  t.matchStrict([removed.status, removed.headers], [204, { 'Quoral-Existed': 'true' }]);
  t.matchStrict((await rig.askNode('c', 'DELETE /v1/kv/k')).headers, { 'Quoral-Existed': 'false' });
  t.strictSame(outcome(await rig.askNode('a', 'GET /v1/kv/k')), [404, 404, 'KEY_ABSENT', true]);
  t.strictSame(rig.defects, []);
});

t.test('keys are bytes: escapes stand for them, and slashes need none', async (t) => {
  const rig = await HttpRig.formed();
  const keys: [target: string, key: Record<string, string>][] = [
    ['/v1/kv/a/b%2Fc', { key: 'a/b/c' }],
    ['/v1/kv/1+1%20%c3%a9', { key: '1+1 é' }],
    ['/v1/kv/%FF%00', { keyBase64: '/wA=' }],
    ['/v1/kv/?keyBase64=Li4=', { key: '..' }],
    ['/v1/kv/?keyBase64=-_8', { keyBase64: '+/8=' }],
    ['/v1/kv/?keyBase64=+/8=', { keyBase64: '+/8=' }],
    ['http://127.0.0.1:8400/v1/kv/whole', { key: 'whole' }],
    ['/v1/kv/incr', { key: 'incr' }],
  ];
  for (const [target, key] of keys) {
    t.equal((await rig.ask(`PUT ${target}`, { body: target })).status, 204, target);
    const read = await rig.ask(`GET ${target}`, { headers: { accept: 'application/json' } });
    t.matchStrict(read.json(), { ...key, value: target, version: /./ });
    t.equal(read.headers['Content-Type'], 'application/json');
  }
});

t.test('a key expires after its TTL', async (t) => {
  const rig = await HttpRig.formed();
  const nowMs = Math.floor(rig.cluster.clock.wallMs());
  const ways: [target: string, headers: Record<string, string>][] = [
    ['/v1/kv/a?ttl=5', {}],
    ['/v1/kv/b?ttl=5000ms', {}],
    ['/v1/kv/c', { 'quoral-ttl': '5s' }],
    [`/v1/kv/d?expires_at=${nowMs + 5000}`, {}],
  ];
  for (const [target, headers] of ways) {
    t.equal((await rig.ask(`PUT ${target}`, { headers, body: 'x' })).status, 204, target);
    const path = target.slice(0, '/v1/kv/a'.length);
    const read = await rig.ask(`GET ${path}`);
    const expiresAt = Number(read.headers['Quoral-Expires-At']);
    t.ok(expiresAt >= nowMs + 5000 && expiresAt < nowMs + 6000, `${path} expires at ${expiresAt}`);
  }
  await rig.cluster.run(6000);
  for (const name of ['a', 'b', 'c', 'd']) t.equal((await rig.ask(`GET /v1/kv/${name}`)).status, 404);
});

t.test('a read with the current ETag gets 304', async (t) => {
  const rig = await HttpRig.formed();
  const { ETag = '' } = (await rig.ask('PUT /v1/kv/k', { body: 'x' })).headers;
  for (const known of [ETag, `W/${ETag}`, `"other", ${ETag}`, '*']) {
    const again = await rig.ask('GET /v1/kv/k', { headers: { 'if-none-match': known } });
    t.matchStrict([again.status, again.text, again.headers.ETag], [304, '', ETag]);
  }
  const other = await rig.ask('GET /v1/kv/k', { headers: { 'if-none-match': '"other"' } });
  t.strictSame([other.status, other.text], [200, 'x']);
});

t.test('an invalid request is rejected with a reason and changes nothing', async (t) => {
  const rig = await HttpRig.formed();
  await rig.ask('PUT /v1/kv/k', { body: 'old' });
  const cases: [
    line: string,
    headers: Record<string, string>,
    status: number,
    code: string,
    detail: RegExp,
  ][] = [
    ['PUT /v1/kv/', {}, 400, 'BAD_REQUEST', /a key must be 1 to 8192 bytes/],
    [`PUT /v1/kv/${'k'.repeat(8193)}`, {}, 413, 'TOO_LARGE', /8193/],
    ['PUT /v1/kv/%', {}, 400, 'BAD_REQUEST', /"%" in the URL is not a valid escape.*%25/],
    ['PUT /v1/kv/%4g', {}, 400, 'BAD_REQUEST', /"%4g"/],
    [
      'PUT /v1/kv/k?tll=5',
      {},
      400,
      'BAD_REQUEST',
      /unknown parameter "tll"; valid parameters are db, w, timeout, ttl/,
    ],
    ['PUT /v1/kv/k?ttl=5&ttl=6', {}, 400, 'BAD_REQUEST', /"ttl" appears twice in the query/],
    ['PUT /v1/kv/k?ttl=soon', {}, 400, 'BAD_REQUEST', /ttl is "soon", but must be a number of seconds/],
    ['PUT /v1/kv/k?ttl=0', {}, 400, 'BAD_REQUEST', /ttl/],
    ['PUT /v1/kv/k?ttl=99999d', {}, 400, 'BAD_REQUEST', new RegExp(`${EXPIRY_MS_MAX}`)],
    ['PUT /v1/kv/k?ttl=5', { 'quoral-ttl': '5' }, 400, 'BAD_REQUEST', /specify only one of/],
    ['PUT /v1/kv/k?expires_at=1900000000', {}, 400, 'BAD_REQUEST', /milliseconds since 1970/],
    ['PUT /v1/kv/k?w=8', {}, 400, 'BAD_REQUEST', /w is "8", but must be a whole number from 0 to 7/],
    ['PUT /v1/kv/k?w=4', {}, 400, 'BAD_REQUEST', /w is 4, but keys have 3 replicas in this cluster/],
    ['GET /v1/kv/k?r=4', {}, 400, 'BAD_REQUEST', /r is 4/],
    ['GET /v1/kv?r=4', {}, 400, 'BAD_REQUEST', /r is 4/],
    ['POST /v1/kv/batch?w=4', {}, 400, 'BAD_REQUEST', /w is 4/],
    ['GET /v1/kv/k?r=-1', {}, 400, 'BAD_REQUEST', /r is "-1"/],
    ['GET /v1/kv/k?timeout=11s', {}, 400, 'BAD_REQUEST', /up to 10s/],
    ['GET /v1/kv/k?keyBase64=YQ==', {}, 400, 'BAD_REQUEST', /in keyBase64, not both/],
    ['GET /v1/kv/?keyBase64=!', {}, 400, 'BAD_REQUEST', /must be base64/],
    ['PUT /v1/kv/k', { 'if-match': '"a-1"' }, 412, 'CONDITION_FAILED', /nothing was changed/],
    ['PUT /v1/kv/k', { 'if-match': 'a-1' }, 400, 'BAD_REQUEST', /must be ETags in quotes, or \*/],
    ['PUT /v1/kv/k', { 'if-none-match': '*' }, 412, 'CONDITION_FAILED', /nothing was changed/],
    [
      'PUT /v1/kv/k',
      { 'if-match': '*', 'if-none-match': '*' },
      412,
      'CONDITION_FAILED',
      /nothing was changed/,
    ],
    ['PUT /v1/kv/k', { 'if-unmodified-since': 'now' }, 501, 'UNKNOWN_TYPE', /use if-match with the ETag/],
    ['PUT /v1/kv/k?w=1', { 'if-match': '*' }, 400, 'BAD_REQUEST', /w is not allowed/],
    ['DELETE /v1/kv/k', { 'if-match': '"a-1"' }, 412, 'CONDITION_FAILED', /nothing was changed/],
    ['POST /v1/kv/k/incr', {}, 400, 'BAD_REQUEST', /not an integer/],
    ['POST /v1/kv/k/incr?by=9223372036854775808', {}, 400, 'BAD_REQUEST', /by is .* 64-bit integer/],
    ['POST /v1/kv/k/incr?by=much', {}, 400, 'BAD_REQUEST', /by is "much"/],
    ['PUT /v1/kv/k', { 'content-range': 'bytes 0-1/9' }, 400, 'BAD_REQUEST', /send the whole value/],
    ['PUT /v1/kv/k', { 'content-encoding': 'gzip' }, 415, 'BAD_REQUEST', /without Content-Encoding/],
    ['PATCH /v1/kv/k', {}, 405, 'UNKNOWN_METHOD', /supports GET, HEAD, PUT, DELETE, not PATCH/],
    ['GET /v2/kv/k', {}, 404, 'UNKNOWN_ROUTE', /no route matches \/v2\/kv\/k/],
  ];
  for (const [line, headers, status, code, detail] of cases) {
    const answer = await rig.ask(line, { headers, body: 'new' });
    t.matchStrict(answer.json(), { status, code, definite: true, detail }, line.slice(0, 60));
    t.equal(answer.status, status);
    t.equal(answer.headers['Content-Type'], 'application/problem+json');
  }
  const large = await rig.ask('PUT /v1/kv/k', { body: new Uint8Array(VALUE_BYTES_MAX + 1) });
  t.strictSame(outcome(large), [413, 413, 'TOO_LARGE', true]);
  t.equal((await rig.ask('GET /v1/kv/k')).text, 'old');
  t.strictSame(rig.defects, []);
});

t.test('increments and decrements all count', async (t) => {
  const rig = await HttpRig.formed();
  const texts = [];
  for (const query of ['', '?by=41', '?by=-2', '?by=0.5', '?by=1e-2'])
    texts.push((await rig.askNode('a', `POST /v1/kv/visits/incr${query}`)).text);
  for (const path of ['/v1/kv//incr', '/v1/kv/incr'])
    texts.push((await rig.askNode('a', `POST ${path}?keyBase64=dmlzaXRz&by=0.5`)).text);
  t.strictSame(texts, ['1', '42', '40', '40.5', '40.51', '41.01', '41.51']);
  await Promise.all(
    ['a', 'b', 'c'].flatMap((node) => [1, 2, 3].map(() => rig.askNode(node, 'POST /v1/kv/n/incr'))),
  );
  t.equal((await rig.ask('GET /v1/kv/n')).text, '9');
  t.strictSame(rig.defects, []);
});

t.test('a write with If-Match takes effect only if the key is unchanged', async (t) => {
  const rig = await HttpRig.formed();
  const write = async (method: string, headers: Record<string, string>) => {
    const { status, headers: answered } = await rig.ask(`${method} /v1/kv/k`, { headers, body: method });
    return { status, etag: answered.ETag ?? '' };
  };
  const made = await write('PUT', { 'if-none-match': '*' });
  t.equal(made.status, 204);
  t.equal((await write('PUT', { 'if-none-match': '*' })).status, 412, 'it is there');
  const read = await rig.ask('GET /v1/kv/k');
  t.equal(read.headers.ETag, made.etag);
  const changed = await write('PUT', { 'if-match': made.etag });
  t.equal(changed.status, 204);
  t.equal((await write('PUT', { 'if-match': made.etag })).status, 412, 'the key has changed since');
  t.equal((await write('DELETE', { 'if-match': made.etag })).status, 412);
  t.equal((await write('DELETE', { 'if-match': changed.etag })).status, 204);
  t.equal((await write('DELETE', { 'if-match': '*' })).status, 412, 'it is gone');
  t.strictSame(rig.defects, []);
});

t.test('errors say whether the write may have happened', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  await rig.ask('PUT /v1/kv/k', { body: 'old' });
  t.strictSame(outcome(await rig.ask('PUT /v1/kv/k?w=4', { body: 'x' })), [400, 400, 'BAD_REQUEST', true]);
  // The others are gone, and not suspected yet.
  cluster.isolate('a');
  const unknown = await rig.ask('PUT /v1/kv/k?timeout=200ms', { body: 'new' });
  t.strictSame(outcome(unknown), [504, 504, 'QUORUM_TIMEOUT', false]);
  t.equal(unknown.headers['Retry-After'], undefined, 'it is not safe to repeat');
  await cluster.run(5000);
  const refused = await rig.ask('PUT /v1/kv/k', { body: 'new' });
  t.strictSame(outcome(refused), [503, 503, 'QUORUM_UNAVAILABLE', true]);
  t.equal(refused.headers['Retry-After'], '1');
  const alone = await rig.ask('GET /v1/kv/k?r=1');
  t.equal(alone.status, 200, 'one replica is enough for a request with that quorum');
});
