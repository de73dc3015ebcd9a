/** Preconditions (RFC 9110, section 13) on every route, and other headers that must not be ignored. */
import t from 'tap';
import { EXAMPLES } from './every-route.ts';
import { HttpRig } from './rig.ts';

type Headers = Record<string, string>;
type Request = readonly [line: string, body?: string, headers?: Headers];

const READS: readonly Request[] = [
  ['GET /v1/kv/k'],
  ['HEAD /v1/kv/k'],
  ['GET /v1/kv/k', '', { accept: 'application/json' }],
  ['GET /get?key=k'],
  ['GET /get/key=k'],
  ['GET /GET', '{"Key":"k"}'],
];
const WRITES: readonly Request[] = [
  ['PUT /v1/kv/k', '2'],
  ['DELETE /v1/kv/k'],
  ['POST /v1/kv/k/incr'],
  ['POST /v1/kv/k/incr?by=0.5'],
  ['GET /set?key=k&value=2'],
  ['POST /set?key=k&value=2'],
  ['POST /set/k/2'],
  ['DELETE /delete?key=k'],
  ['PUT /put', '{"key":"k","value":"2"}'],
  ['PUT /PUT', '{"Key":"k","Value":"2"}'],
];
const PAST = 'Sun, 06 Nov 1994 08:49:37 GMT';

/** Stores 1 in the key `k`, and returns its ETag. */
async function reset(rig: HttpRig): Promise<string> {
  return (await rig.ask('PUT /v1/kv/k', { body: '1' })).headers.ETag!;
}

t.test('every read of a key evaluates preconditions', async (t) => {
  const rig = await HttpRig.formed();
  const [stale, etag] = [await reset(rig), await reset(rig)];
  const modified = (await rig.ask('GET /v1/kv/k')).headers['Last-Modified']!;
  const later = new Date(Date.parse(modified) + 1000).toUTCString();
  const cases: [Headers, number][] = [
    [{ 'if-match': etag }, 200],
    [{ 'if-match': `"a,b", ${etag}` }, 200],
    [{ 'if-match': '*' }, 200],
    [{ 'if-match': stale }, 412],
    [{ 'if-match': `W/${etag}` }, 412],
    [{ 'if-match': '"foreign"' }, 412],
    [{ 'if-match': etag.slice(1, -1) }, 400],
    [{ 'if-none-match': `W/${etag}` }, 304],
    [{ 'if-none-match': stale }, 200],
    [{ 'if-match': stale, 'if-none-match': etag }, 412],
    [{ 'if-unmodified-since': PAST }, 412],
    [{ 'if-unmodified-since': 'Sunday, 06-Nov-94 08:49:37 GMT' }, 412],
    [{ 'if-unmodified-since': 'Sun Nov  6 08:49:37 1994' }, 412],
    [{ 'if-unmodified-since': '1' }, 200],
    [{ 'if-unmodified-since': modified }, 200],
    [{ 'if-unmodified-since': PAST, 'if-match': etag }, 200],
    [{ 'if-modified-since': later }, 304],
    // The client may have the stale version, which was written in the same second.
    [{ 'if-modified-since': modified }, 200],
    [{ 'if-modified-since': later, 'if-none-match': stale }, 200],
  ];
  for (const [line, body = '', own] of READS) {
    t.equal((await rig.ask(line, { body, headers: { ...own } })).headers.ETag, etag, line);
    for (const [headers, status] of cases) {
      const answer = await rig.ask(line, { body, headers: { ...own, ...headers } });
      t.equal(answer.status, status, `${line} ${JSON.stringify(headers)}`);
    }
  }
  t.equal((await rig.ask('GET /v1/kv/none', { headers: { 'if-match': etag } })).status, 404);
  t.strictSame(rig.defects, []);
});

t.test('every write of a key evaluates preconditions', async (t) => {
  const rig = await HttpRig.formed();
  const stale = await reset(rig);
  const cases: [headersOf: (etag: string) => Headers, outcome: number | 'done'][] = [
    [(etag) => ({ 'if-match': etag }), 'done'],
    [(etag) => ({ 'if-match': `${stale}, ${etag}` }), 'done'],
    [() => ({ 'if-match': '*' }), 'done'],
    [() => ({ 'if-none-match': stale }), 'done'],
    [() => ({ 'if-match': '*', 'if-none-match': stale }), 'done'],
    [(etag) => ({ 'if-match': etag, 'if-unmodified-since': PAST }), 'done'],
    [() => ({ 'if-match': stale }), 412],
    [(etag) => ({ 'if-match': `W/${etag}` }), 412],
    [(etag) => ({ 'if-match': `"0${etag.slice(1)}` }), 412],
    [() => ({ 'if-match': '"foreign"' }), 412],
    [() => ({ 'if-none-match': '*' }), 412],
    [(etag) => ({ 'if-none-match': `W/${etag}` }), 412],
    [(etag) => ({ 'if-match': etag, 'if-none-match': etag }), 412],
    [(etag) => ({ 'if-none-match': etag.slice(1, -1) }), 400],
    [() => ({ 'if-match': '' }), 400],
    [() => ({ 'if-unmodified-since': PAST }), 501],
  ];
  for (const [line, body = ''] of WRITES) {
    for (const [headersOf, outcome] of cases) {
      const etag = await reset(rig);
      const headers = headersOf(etag);
      const { status } = await rig.ask(line, { body, headers });
      const isChanged = (await rig.ask('GET /v1/kv/k')).headers.ETag !== etag;
      t.strictSame(
        [status < 300 ? 'done' : status, isChanged],
        [outcome, outcome === 'done'],
        `${line} ${JSON.stringify(headers)}`,
      );
    }
    await rig.ask('DELETE /v1/kv/k');
    t.equal((await rig.ask(line, { body, headers: { 'if-match': '*' } })).status, 412, `${line}, absent`);
    t.ok((await rig.ask(line, { body, headers: { 'if-none-match': '*' } })).status < 300, `${line}, absent`);
  }
  t.strictSame(rig.defects, []);
});

t.test('conditional increments are atomic, and keep the expiry', async (t) => {
  const rig = await HttpRig.formed();
  const { ETag = '' } = (await rig.ask('PUT /v1/kv/k?ttl=1h', { body: '0' })).headers;
  const expiresAt = (await rig.ask('GET /v1/kv/k')).headers['Quoral-Expires-At'];
  const race = async (match: string) => {
    const asked = { headers: { 'if-match': match } };
    const answers = await Promise.all(
      ['a', 'b', 'c', 'a'].map((name) => rig.askNode(name, 'POST /v1/kv/k/incr', asked)),
    );
    return answers.map(({ status, text }) => (status === 200 ? text : String(status))).sort();
  };
  t.strictSame(await race(ETag), ['1', '412', '412', '412']);
  t.strictSame(await race('*'), ['2', '3', '4', '5']);
  const { text, headers } = await rig.ask('GET /v1/kv/k');
  t.strictSame([text, headers['Quoral-Expires-At']], ['5', expiresAt]);
});

t.test('no route ignores If-Match or a transfer coding', async (t) => {
  const rig = await HttpRig.formed();
  for (const { line, body = '', isEndless = false } of EXAMPLES) {
    const statusWith = async (headers: Headers) => (await rig.ask(line, { body, isEndless, headers })).status;
    t.matchStrict(String(await statusWith({ 'if-match': '"a-1"' })), /^(404|412|501)$/, line);
    t.equal(await statusWith({ 'transfer-encoding': 'gzip, chunked' }), 501, line);
  }
  t.equal((await rig.ask('GET /v1/kv')).text, '{"end":true}\n', 'nothing was stored');
  t.equal((await rig.ask('PUT /v1/kv/k', { headers: { 'transfer-encoding': 'Chunked' } })).status, 204);
  t.equal((await rig.ask('GET /redis/get/k', { headers: { 'if-none-match': '"a-1"' } })).status, 200);
});

t.test('a compressed or partial body is not stored through a Redis command', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a'] });
  const statusWith = async (headers: Headers) =>
    (await rig.ask('POST /redis/set/k', { body: 'x', headers })).status;
  t.equal(await statusWith({ 'content-encoding': 'gzip' }), 415);
  t.equal(await statusWith({ 'content-range': 'bytes 0-0/9' }), 400);
  t.equal((await rig.ask('GET /v1/kv/k')).status, 404);
});
