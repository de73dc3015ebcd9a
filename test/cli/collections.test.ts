/** kvcli's commands on keys that hold collections, against real nodes on a virtual network. */

import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { collectionFromJson } from '../../src/collections/json.ts';
import { connected } from '../client/on-cluster.ts';
import { Cluster } from '../support/cluster.ts';
import { restore } from './restore/rig.ts';
import { kvcli } from './virtual-kvcli.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const run = (line: string) => kvcli(cluster, 'a', ...line.split(' '));
const text = async (line: string) => (await run(line)).text;
const versionOf = async (key: string) => (await text(`get ${key} --version`)).split('\n')[0];
await cluster.until(
  Promise.all([
    kv.hashSet('c:hash', { name: 'Zoë\t\u009b' }),
    kv.command('RPUSH', 'c:list', Uint8Array.of(0xff)),
    kv.set('c:text', '{"a":"b"}'),
  ]),
);
const HASH = String.raw`{"name":"Zoë\t\u009b"}`;
const LIST = '{"type":"list","valueBase64":["/w=="]}';

t.test('get, mget and scan print collections as JSON that is safe on a terminal', async (t) => {
  t.equal(await text('get c:hash'), `${HASH}\n`);
  const lines = [`c:hash\t${HASH}`, `c:list\t${LIST}`, 'c:text\t{"a":"b"}'];
  t.equal(await text('mget c:hash c:list c:text'), `${lines.join('\n')}\n`);
  t.strictSame((await text('scan c: --values')).trim().split('\n').sort(), lines);
});

t.test('in JSON output, only a collection has a type', async (t) => {
  const records = [
    { key: 'c:hash', type: 'hash', value: { name: 'Zoë\t\u009b' } },
    { key: 'c:list', type: 'list', valueBase64: ['/w=='] },
    { key: 'c:text', value: '{"a":"b"}' },
  ];
  const sorted = async (line: string) =>
    (await run(line)).json().sort((a, b) => `${a.key}`.localeCompare(`${b.key}`));
  t.strictSame(await sorted('--json get c:hash'), records.slice(0, 1));
  t.strictSame(await sorted('--json mget c:hash c:list c:text'), records);
  t.strictSame(await sorted('--json scan c: --values'), records);
  t.strictSame(await sorted('--json scan c:'), [
    { key: 'c:hash', type: 'hash' },
    { key: 'c:list', type: 'list' },
    { key: 'c:text' },
  ]);
});

t.test('CSV output lists the key of a collection, and refuses its value', async (t) => {
  t.equal(await text('--output csv scan c:h'), 'key,expiresAt,keyBase64\nc:hash,,\n');
  const refused = await run('--output csv scan c:h --values');
  t.strictSame([refused.exitCode, refused.text], [2, '']);
  t.matchStrict(refused.notes.join(), /only strings, but .*c:hash.* is a hash/);
});

t.test('type names the type, and exits 1 for a missing key', async (t) => {
  t.strictSame([await text('type c:list'), await text('type c:text')], ['list\n', 'string\n']);
  const missing = await run('--json type none');
  t.strictSame([missing.exitCode, missing.json()], [1, [{ key: 'none', exists: false, type: null }]]);
});

t.test('commands on strings fail on a collection, also with --if-version', async (t) => {
  const version = await versionOf('c:hash');
  for (const line of ['incr c:hash', 'append c:hash x', 'getdel c:hash'])
    for (const condition of ['', ` --if-version ${version}`]) {
      const { exitCode, notes } = await run(line + condition);
      t.matchStrict([exitCode, notes.join()], [2, /WRONG_TYPE.*did not happen/], line + condition);
    }
  t.equal(await versionOf('c:hash'), version);
});

t.test('--if-version changes the TTL of a collection, and deletes it', async (t) => {
  await cluster.until(kv.command('SADD', 's', 'a'));
  const first = await versionOf('s');
  t.equal(await text(`expire s 1h --if-version ${first}`), 'done\n');
  t.equal((await run(`persist s --if-version ${first}`)).exitCode, 1);
  t.matchStrict(await text('ttl s'), /^expires in/);
  t.equal(await text(`persist s --if-version ${await versionOf('s')}`), 'done\n');
  t.strictSame([await text('ttl s'), await text('get s')], ['does not expire\n', '["a"]\n']);
  t.equal(await text(`del s --if-version ${await versionOf('s')}`), 'deleted\n');
});

t.test('repair --accept-loss restores a collection from its last readable replica', async (t) => {
  const fieldExpiresAt = { later: 4e12 };
  const kept = { later: 'x', never: 'y' };
  await cluster.until(kv.setCollection('timed', { type: 'hash', value: kept, fieldExpiresAt }));
  await cluster.until(kv.hashSetExpiring('timed', { due: 'z' }, { ttlMs: 3500 }));
  await cluster.run(3000);
  t.matchStrict(await text('repair --key c:hash'), /is readable/);
  for (const name of ['a', 'b']) {
    cluster.crash(name);
    for (const key of ['c:hash', 'timed']) cluster.disk(name).corrupt(cluster.engineKey(key), 17);
  }
  for (const name of ['a', 'b']) await cluster.until(cluster.start(name));
  await cluster.linked();
  t.hasStrict((await run('--json repair --key c:hash --accept-loss')).json(), [{ outcome: 'written again' }]);
  t.equal(await text('get c:hash'), `${HASH}\n`);
  await cluster.run(500);
  t.matchStrict(await text('repair --key timed --accept-loss'), /was rewritten/, 'also with a due field');
  t.strictSame((await cluster.until(kv.getAny('timed')))?.contents, {
    type: 'hash',
    value: kept,
    fieldExpiresAt,
  });
});

t.test('repair --accept-loss deletes no collection that is too large to be stored again', async (t) => {
  const cluster = await Cluster.formed({ options: { collectionBytesMax: 1024 } });
  const value = collectionFromJson('hash', { f: 'v'.repeat(2000) }, false);
  // A restore does not apply the limit.
  await restore(cluster, await connected(cluster), [[{ key: toBytes('h'), value, expiryMs: 0 }]]);
  await cluster.run(3000);
  for (const name of ['a', 'b']) {
    cluster.crash(name);
    cluster.disk(name).corrupt(cluster.engineKey('h'), 17);
  }
  for (const name of ['a', 'b']) await cluster.until(cluster.start(name));
  await cluster.linked();
  const { exitCode, notes } = await kvcli(cluster, 'a', 'repair', '--key', 'h', '--accept-loss');
  t.matchStrict([exitCode, notes.join()], [2, /TOO_LARGE.*--max-collection-size/]);
  t.matchStrict(
    (await kvcli(cluster, 'a', 'repair', '--key', 'h')).notes.join(),
    /corrupt on too many replicas/,
  );
});

t.test('a sorted set with numeric members is printed in rank order', async (t) => {
  await cluster.until(kv.command('ZADD', 'ranks', 1, 30, 2, '__proto__', 3, 'toJSON', 4, 10));
  const ranked = '{"30":1,"__proto__":2,"toJSON":3,"10":4}';
  for (const line of ['get ranks', 'mget ranks', 'scan ranks --values'])
    for (const form of [line, `--json ${line}`]) t.ok((await text(form)).includes(ranked), form);
  t.ok((await text('export --prefix ranks')).includes(ranked), 'export');
  const { contents } = (await cluster.until(kv.getAny('ranks')))!;
  t.doesNotThrow(() => structuredClone(contents), 'the library still returns plain data');
});
