/** `GET /v1/keys` and its count, on a cluster of three on the virtual network. */

import t from 'tap';
import { ListingSession } from '../../../src/features/listing/listing-session.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { HttpRig } from './rig.ts';

const rig = await HttpRig.formed();
const { cluster } = rig;
for (const key of ['/', 'a', 'a/', 'a//b', 'a/b:c', 'a/é', 'a0', 'a:1', 'a:2', 'b'])
  await rig.ask(`PUT /v1/kv/?db=2&keyBase64=${Buffer.from(key).toString('base64url')}`, { body: 'v' });
await rig.ask('PUT /v1/kv/%FF/x?db=2', { body: 'v' });
const client = cluster.client('a');
await cluster.until(Promise.all(Array.from({ length: 1200 }, (_, i) => client.set(`${i % 30}/${i}`, 'v'))));

async function page(query: string, node = 'a') {
  const answer = await rig.askNode(node, `GET /v1/keys?${query}`, {
    headers: { accept: 'application/json' },
  });
  return answer.json() as { entries: Record<string, string>[]; cursor?: string };
}

/** Follows the cursor from node to node. Folders are in brackets. */
async function rows(query: string): Promise<string[]> {
  const found: string[] = [];
  for (let i = 0, resume = ''; ; i++) {
    const { entries, cursor } = await page(query + resume, cluster.names[i % 3]);
    found.push(...entries.map((row) => row.key ?? row.keyBase64 ?? `[${row.folder ?? row.folderBase64}]`));
    if (cursor === undefined) return found;
    resume = `&cursor=${cursor}`;
  }
}

t.test('keys and folders appear once and in order, at any page size', async (t) => {
  const cases = {
    'prefix=a/': 'a/ a//b a/b:c a/é',
    'from=a0&to=b': 'a0 a:1 a:2',
    'prefix=%FF': '/y94',
    'delimiter=/:': '[/] a [a/] a0 [a:] b [/y8=]',
    'delimiter=/:&prefix=a/': 'a/ [a//] [a/b:] a/é',
    'delimiter=/&prefix=a': 'a [a/] a0 a:1 a:2',
    'delimiter=/:&from=a/c&to=a:2': '[a/] a0 [a:]',
  };
  for (const [query, expected] of Object.entries(cases))
    for (const limit of [1, 3, 100]) {
      const target = `db=2&${query}&limit=${limit}`;
      const [forward, backward] = [await rows(target), await rows(`${target}&reverse`)];
      t.strictSame([forward.join(' '), backward.reverse().join(' ')], [expected, expected], target);
    }
  t.strictSame(await rows('db=2&prefix=a&after=a0&limit=1'), ['a:1', 'a:2']);
  t.strictSame(await rows('db=2&after=a/&reverse'), ['a', '/']);
  t.strictSame(await rows('db=2&prefix=a&after=a/&delimiter=/:'), ['a0', '[a:]'], 'after a folder');
});

t.test('a stream has all keys, with the versions of their ETags', async (t) => {
  const lines = (await rig.ask('GET /v1/keys?values')).text.trimEnd().split('\n');
  const etag = (await rig.ask('GET /v1/kv/0/0')).headers.ETag;
  t.strictSame(
    [lines.length, lines[0], lines.at(-1)],
    [1201, `{"key":"0/0","value":"v","version":${etag}}`, '{"end":true}'],
  );
});

t.test('a folder costs a few keys, and a JSON page a bounded number of steps', async (t) => {
  const steps = t.capture(ListingSession.prototype, 'list', ListingSession.prototype.list);
  for (const order of ['', '&reverse']) {
    t.equal((await rows(`delimiter=/${order}`)).length, 30);
    const keysRead = steps().reduce((sum, { args }) => sum + args[0].limit, 0);
    t.ok(keysRead <= 10 * 30, `${keysRead} keys`);
  }
  await page('delimiter=/');
  t.equal(steps().length, 16);
  t.equal((await rows('delimiter=/&prefix=7/')).length, 40);
  t.equal(steps().length, 2, 'plain keys come in growing pages');
});

t.test('a count covers a range, and stops when its client has left', async (t) => {
  for (const [query, count] of Object.entries({ '': 1200, 'db=2&prefix=a&from=a0': 3, 'db=1': 0 }))
    t.strictSame((await rig.ask(`GET /v1/keys/count?${query}`)).json(), { count });
  const client = new TestHttpClient();
  const { list } = ListingSession.prototype;
  const steps = t.capture(ListingSession.prototype, 'list', function (this: ListingSession, request) {
    client.disconnect();
    return list.call(this, { ...request, limit: 100 });
  });
  const request = {
    method: 'GET',
    target: '/v1/keys/count',
    headers: { host: '127.0.0.1' },
    remote: '127.0.0.1:1',
  };
  await cluster.until(
    rig.gateway('a').onRequest({ ...request, client, readBody: async () => new Uint8Array(0) }),
  );
  t.equal(steps().length, 1);
});

t.test('invalid parameters are rejected', async (t) => {
  const long = 'A'.repeat(12_000);
  for (const query of [
    '?limit=0',
    '?reverse=1',
    '?cursor=!',
    `?cursor=${long}`,
    `?to=${long}`,
    '?delimiter=',
    '?delimiter=::',
    '?delimiter=%FF',
    '?r=1',
    '/count?limit=1',
  ])
    t.equal((await rig.ask(`GET /v1/keys${query}`)).status, 400, query.slice(0, 20));
});
