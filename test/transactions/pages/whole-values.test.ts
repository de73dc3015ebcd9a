/** Every route that returns whole values sends the elements of a paged collection, and the others load none of its pages. */
import t from 'tap';
import { PageFetcher } from '../../../src/replication/pages/fetcher.ts';
import { holdsRoot } from '../../../src/version/record.ts';
import { HttpRig } from '../../gateway/http/rig.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { succeeded } from '../../support/resp-client.ts';
import { valueText, WatchRecorder } from '../../support/watch-recorder.ts';
import { sessionOn } from '../rig.ts';
import { first, numbers, pagedCluster } from './rig.ts';

const { cluster, a, b, list, hash, library } = await pagedCluster(64);
const http = new HttpRig(cluster);
const client = library();
const SIZE = 150;
const contents = { type: 'list', value: numbers(SIZE) };
const ELEMENTS = new RegExp(`\\["${contents.value.join('","')}"]`);

const { fetch } = PageFetcher.prototype;
let [fetches, failures] = [0, 0];
t.teardown(
  patch(PageFetcher.prototype, {
    async fetch(key, refs, from) {
      fetches++;
      return failures-- > 0 ? refs.map(() => undefined) : fetch.call(this, key, refs, from);
    },
  }),
);

t.test('the library', async (t) => {
  const options = { values: true, anyType: true } as const;
  const routes: Record<string, (key: string) => Promise<{ contents: unknown } | null | undefined>> = {
    scan: () => first(client.scan(options)),
    prefixScan: (prefix) => first(client.scan({ prefix, ...options })),
    list: (prefix) => first(client.list({ prefix, ...options })),
    getAny: (key) => client.getAny(key),
    watch: (key) => first(client.watch(key)),
  };
  for (const [name, read] of Object.entries(routes)) {
    const key = await list(SIZE);
    t.ok(holdsRoot(cluster.storedBytes('b', key)!));
    t.strictSame((await cluster.until(read(key)))?.contents, contents, name);
  }
});

t.test('HTTP, although the first pages that it asks for are gone', async (t) => {
  for (const [line, body = ''] of [
    ['GET /v1/kv/KEY'],
    ['GET /v1/kv?prefix=KEY&values=true'],
    ['GET /v1/keys?prefix=KEY&values=true'],
    ['POST /v1/kv/batch', '{"op":"get","key":"KEY"}'],
    ['POST /v1/txn', '{"operations":[{"op":"get","key":"KEY"},{"op":"set","key":"x","value":"1"}]}'],
  ]) {
    const key = await list(SIZE);
    failures = 1;
    const { text } = await http.ask(line!.replace('KEY', key), { body: body.replace('KEY', key) });
    t.matchStrict(text, ELEMENTS, line!);
  }
  failures = 0;
});

t.test('scans and listings of another database', async (t) => {
  await b.run('MOVE', await list(SIZE), '3');
  for (const path of ['kv', 'keys'])
    t.matchStrict((await http.ask(`GET /v1/${path}?db=3&values=true`)).text, ELEMENTS);
});

t.test('a watch follows the changes, and outlasts pages that are gone', async (t) => {
  const key = await list(SIZE);
  const recorder = new WatchRecorder(sessionOn(cluster, 'a'), key);
  await cluster.eventually(() => recorder.isSynced);
  failures = 1;
  await b.run('RPUSH', key, String(SIZE));
  await cluster.run(2000);
  t.equal(valueText(recorder.view.get(key)!), numbers(SIZE + 1).join(''));
  recorder.watch.close();
});

t.test('requests that return no elements load no page', async (t) => {
  const key = await list(SIZE);
  fetches = 0;
  const recorder = new WatchRecorder(sessionOn(cluster, 'a'), key, { values: false });
  await cluster.eventually(() => recorder.isSynced);
  for (const line of ['GET /v1/kv', `GET /v1/keys?prefix=${key}`])
    t.matchStrict((await http.ask(line)).text, new RegExp(`"key":"${key}","type":"list"`));
  for (const line of ['MGET KEY', 'MGET KEY x', 'EXISTS KEY x', 'TYPE KEY', 'MEMORY USAGE KEY'])
    t.ok(succeeded(await a.run(...line.replace('KEY', key).split(' '))), line);
  t.equal((await http.ask(`DELETE /v1/kv/${key}`, { headers: { 'if-none-match': '"other"' } })).status, 204);
  t.equal(fetches, 0);
});

t.test('OBJECT ENCODING depends on the elements, and not on the pages', async (t) => {
  t.equal(await a.run('OBJECT', 'ENCODING', await hash(512)), '"listpack"');
  t.equal(await a.run('OBJECT', 'ENCODING', await hash(513)), '"hashtable"');
});
