/** `GET /v1/kv` on a cluster of three, on the virtual network. */

import t from 'tap';
import { TestHttpClient } from '../../support/http-client.ts';
import { longTest } from '../../support/long-test.ts';
import { type Answered, HttpRig } from './rig.ts';

type Line = Record<string, unknown>;

function linesOf({ text }: Answered): Line[] {
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Line);
}

async function filled(count: number): Promise<{ rig: HttpRig; keys: string[] }> {
  const rig = await HttpRig.formed();
  const client = rig.cluster.client('a');
  const keys = Array.from({ length: count }, (_, i) => `user:${i}`);
  await rig.cluster.until(Promise.all(keys.map((key) => client.set(key, `value of ${key}`))));
  await rig.ask('PUT /v1/kv/other%FF?ttl=1h', { body: Uint8Array.of(0xff) });
  return { rig, keys: keys.sort() };
}

t.test('a listing has one line per key, and an end marker', async (t) => {
  const { rig, keys } = await filled(1200);
  const answer = await rig.ask('GET /v1/kv?prefix=user:');
  t.matchStrict([answer.status, answer.headers['Content-Type']], [200, 'application/x-ndjson']);
  const lines = linesOf(answer);
  t.strictSame(lines.pop(), { end: true });
  t.strictSame(lines.map(({ key }) => key).sort(), keys);
  t.strictSame(Object.keys(lines[0]!), ['key'], 'without values unless asked for');
  const [other, end] = linesOf(await rig.ask('GET /v1/kv?prefix=other&values'));
  t.matchStrict(other, { keyBase64: 'b3RoZXL/', valueBase64: '/w==', expiresAt: Number });
  t.strictSame(end, { end: true });
});

t.test('a limited listing has a cursor that works on any node', async (t) => {
  const { rig, keys } = await filled(50);
  for (const accept of ['application/x-ndjson', 'application/json']) {
    const seen: unknown[] = [];
    let cursor = '';
    for (let i = 0; ; i++) {
      const name = rig.cluster.names[i % 3]!;
      const answer = await rig.askNode(name, `GET /v1/kv?prefix=user:&limit=7${cursor}`, {
        headers: { accept },
      });
      const { entries, ...end } = accept.endsWith('/json')
        ? (answer.json() as { entries: Line[]; cursor?: string })
        : { entries: linesOf(answer).slice(0, -1), ...linesOf(answer).at(-1) };
      seen.push(...entries.map(({ key }) => key));
      if (end.cursor === undefined) {
        t.strictSame(end, { end: true });
        break;
      }
      t.equal(entries.length, 7);
      cursor = `&cursor=${end.cursor}`;
    }
    t.strictSame(seen.sort(), keys, accept);
  }
});

t.test('a JSON page is bounded, whatever the requested limit', async (t) => {
  const { rig } = await filled(1200);
  const headers = { accept: 'application/json' };
  const many = (await rig.ask('GET /v1/kv?limit=5000', { headers })).json();
  t.equal((many.entries as Line[]).length, 1000);
  t.type(many.cursor, 'string');
  for (let i = 0; i < 8; i++) await rig.ask(`PUT /v1/kv/big:${i}`, { body: 'x'.repeat(600_000) });
  const big = (await rig.ask('GET /v1/kv?prefix=big:&values', { headers })).json();
  t.ok((big.entries as Line[]).length < 8);
  t.type(big.cursor, 'string');
});

longTest('among many tombstones, a JSON page returns early with a cursor', async (t) => {
  const { rig, keys } = await filled(1200);
  const client = rig.cluster.client('a');
  await rig.cluster.until(Promise.all(keys.map((key) => client.delete(key))));
  const headers = { accept: 'application/json' };
  let [cursor, asked, found] = ['', 0, 0];
  for (let isLeft = true; isLeft; asked++) {
    const page = (await rig.ask(`GET /v1/kv?limit=5${cursor}`, { headers })).json();
    found += (page.entries as Line[]).length;
    isLeft = page.end !== true;
    cursor = `&cursor=${String(page.cursor)}`;
  }
  t.equal(found, 1);
  t.ok(asked > 1 && asked < 10, `${asked} answers`);
});

t.test('a failure before the first line is an error status, and later the last line', async (t) => {
  const { rig } = await filled(1200);
  for (const query of ['limit=0', 'limit=x', 'cursor=!', 'cursor=_w', 'values=maybe', 'r=8'])
    t.matchStrict((await rig.ask(`GET /v1/kv?${query}`)).json(), { status: 400, code: 'BAD_REQUEST' }, query);
  const answer = await rig.cluster.until(
    rig.gateway('a').onRequest({
      method: 'GET',
      target: '/v1/kv',
      headers: {},
      remote: '',
      client: new TestHttpClient(),
      readBody: async () => new Uint8Array(0),
    }),
  );
  t.equal(answer.status, 200);
  const chunks = (answer.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
  const first = await rig.cluster.until(chunks.next());
  t.matchStrict(Buffer.from(first.value as Uint8Array).toString(), /^{"key/);
  rig.cluster.crash('b');
  rig.cluster.crash('c');
  await rig.cluster.run(5000);
  const last = JSON.parse(
    Buffer.from((await rig.cluster.until(chunks.next())).value as Uint8Array).toString(),
  );
  t.matchStrict(last, { error: { code: 'QUORUM_UNAVAILABLE', definite: true }, cursor: String });
  t.ok((await rig.cluster.until(chunks.next())).done);
  t.matchStrict((await rig.ask('GET /v1/kv')).json(), { status: 503, code: 'QUORUM_UNAVAILABLE' });
});
