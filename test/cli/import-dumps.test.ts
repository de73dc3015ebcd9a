/** `kvcli import` refuses dumps of other stores whose keys or values are not what they seem, and says what to do. */
import { execFileSync, spawnSync } from 'node:child_process';
import { test } from 'tap';
import { parseRecord } from '../../cli/transfer/record-line.ts';
import { typeOf } from '../../src/collections/collection.ts';
import { skip } from '../support/skip.ts';
import { kvcli } from './kvcli-run.ts';

async function imported(input: string) {
  const { client, output, exitCode } = await kvcli(['import', '-'], { input });
  const stored: Record<string, string> = {};
  for await (const { key, value } of client.scan({ values: true }))
    stored[Buffer.from(key).toString()] = Buffer.from(value!).toString();
  return { stored, exitCode, notes: output.notes.join('\n') };
}

const consulExport = [
  { key: 'app/', flags: 0, value: '' },
  { key: 'app/name', flags: 42, value: 'QWRh' },
];
const consulApi = [
  { LockIndex: 0, Key: 'app/', Flags: 0, Value: null, CreateIndex: 7, ModifyIndex: 7 },
  { LockIndex: 0, Key: 'app/name', Flags: 0, Value: 'QWRh', CreateIndex: 8, ModifyIndex: 9 },
];
// etcd omits an empty value.
const kvs = [
  { key: 'YXBwLw==', create_revision: 2, mod_revision: 2, version: 1 },
  { key: 'YXBwL25hbWU=', create_revision: 3, mod_revision: 4, version: 2, value: 'QWRh' },
];

const DUMPS: [what: string, input: string, cause: RegExp][] = [
  ['consul kv export', JSON.stringify(consulExport, null, '\t'), /Consul.*base64/],
  ["Consul's HTTP API", JSON.stringify(consulApi), /Consul.*base64/],
  ['an array of etcd records', JSON.stringify(kvs), /etcd.*base64/],
  ['lines of etcd records', kvs.map((kv) => JSON.stringify(kv)).join('\n'), /etcd.*base64/],
];

test('a dump in base64 is refused with its cause', async (t) => {
  for (const [what, input, cause] of DUMPS) {
    const { stored, exitCode, notes } = await imported(input);
    t.strictSame([stored, exitCode], [{}, 2], what);
    t.matchStrict(notes, cause, what);
  }
});

test('the advised jq filter makes the dump importable', async (t) => {
  if (spawnSync('jq', ['--version']).error !== undefined) return skip(t, 'jq is not installed');
  for (const [what, input] of DUMPS) {
    const filter = /jq -c '([^']+)'/.exec((await imported(input)).notes)?.[1] ?? '.';
    const { stored, exitCode } = await imported(execFileSync('jq', ['-c', filter], { input }).toString());
    t.strictSame([stored, exitCode], [{ 'app/': '', 'app/name': 'Ada' }, 0], what);
  }
});

test("a dump of etcd's v2 API stores nothing, and its advice imports it", async (t) => {
  const nodes = [
    { key: '/app/name', value: 'Ada', expiration: '2100-01-01T12:01:21.874888581-08:00', ttl: 9 },
  ];
  const dump = {
    action: 'get',
    node: {
      dir: true,
      nodes: [
        { key: '/app', dir: true, nodes },
        { key: '/k', value: '' },
      ],
    },
  };
  for (const input of [JSON.stringify(dump), JSON.stringify(dump, null, 2)]) {
    const { stored, exitCode, notes } = await imported(input);
    t.strictSame([stored, exitCode], [{}, 2]);
    if (spawnSync('jq', ['--version']).error !== undefined) return skip(t, 'jq is not installed');
    const filter = /jq -c '([^']+)'/.exec(notes)![1]!;
    const converted = await imported(execFileSync('jq', ['-c', filter], { input }).toString());
    t.strictSame([converted.stored, converted.exitCode], [{ '/app/name': 'Ada', '/k': '' }, 0]);
  }
});

test('a failure in a map of keys to values names its key', async (t) => {
  const { stored, notes } = await imported('{"a":"1","caf\\u00e9":[1],"c":"3"}');
  t.strictSame(stored, { a: '1', c: '3' });
  t.matchStrict(notes, /record 2, key "?café"?: /);
});

/** One record, as a JSON line and as a table. */
function formsOf(record: Record<string, unknown>): string[] {
  return [JSON.stringify(record), `${Object.keys(record).join()}\n${Object.values(record).join()}\n`];
}

test('a field or column that changes the meaning of a record is never ignored', async (t) => {
  for (const [others, cause] of [
    [{ encoding: 'base64' }, /"encoding" .*encoded.*"valueBase64"/],
    [{ value_encoding: 'BASE64' }, /"value_encoding" .*encoded/],
    [{ type: 'base64' }, /"type" .*encoded/],
    [{ base64: true }, /"base64" .*encoded/],
    [{ isBase64Encoded: 1 }, /"isBase64Encoded" .*encoded/],
    [{ encoding: 'hex' }, /"encoding" .*encoded/],
    [{ flags: 0 }, /Consul/],
    [{ modRevision: '4' }, /etcd/],
    [{ type: 'hash' }, /Redis hash.*kvcli import redis:/],
    [{ Type: 'ZSET' }, /Redis zset/],
    [{ type: 'ReJSON-RL' }, /Redis rejson-rl/],
    [{ db: 0, type: 'TSDB-TYPE' }, /Redis tsdb-type/],
    [{ db: 16, type: 'string' }, /Redis database 16.*overwrite/],
  ] as const) {
    for (const input of formsOf({ key: 'a', value: 'QWRh', ...others })) {
      const { stored, exitCode, notes } = await imported(input);
      t.strictSame([stored, exitCode], [{}, 2], input);
      t.matchStrict(notes, cause);
    }
  }
});

test('the type of a Redis record is reported before its TTL', async (t) => {
  const { notes } = await imported('{"db":0,"key":"a","ttl":-1,"type":"stream","value":["x"]}');
  t.matchStrict(notes, /Redis stream/);
});

test('similar fields that change nothing are ignored', async (t) => {
  for (const fields of [
    { value: 'Ada', encoding: 'utf-8' },
    { value: 'Ada', base64: false },
    { value: 'Ada', db: 0, type: 'string', encoding: 'embstr' },
    { value: 'Ada', type: 'user', format: 'hex', comment: 'base64' },
    { value: 'Ada', flags: 0 },
    { valueBase64: 'QWRh', flags: 0, LockIndex: 0, encoding: 'base64' },
  ]) {
    for (const input of formsOf({ key: 'a', ...fields })) {
      const { stored, exitCode } = await imported(input);
      t.strictSame([stored, exitCode], [{ a: 'Ada' }, 0], input);
    }
  }
});

test('the JSON of Redis dump tools is refused, and its advice imports it', async (t) => {
  if (spawnSync('jq', ['--version']).error !== undefined) return skip(t, 'jq is not installed');
  const input = [
    { db: 0, key: 'plain', ttl: -1, type: 'string', value: 'Ada', size: 3 },
    { db: 0, key: 'brief', ttl: 600, type: 'string', value: 'x', size: 1 },
    { db: 0, key: 'hash', ttl: -1, type: 'hash', value: { a: '1' }, size: 2 },
    { db: 0, key: 'list', ttl: -1, type: 'list', value: ['a', 'b'], size: 2 },
    { db: 0, key: 'set', ttl: -1, type: 'set', value: ['a'], size: 1 },
    { db: 1, key: 'zset', ttl: -1, type: 'zset', value: [['a', 1.5]], size: 4 },
  ]
    .map((record) => JSON.stringify(record))
    .join('\n');
  const refused = await imported(input);
  t.strictSame([refused.stored, refused.exitCode], [{}, 2]);
  const filter = /Redis dump tool.*jq -c '([^']+)'/.exec(refused.notes)![1]!;
  const lines = execFileSync('jq', ['-c', filter], { input }).toString().trim().split('\n');
  const records = lines.map((line) => parseRecord(Buffer.from(line)));
  t.strictSame(
    records.map(({ value, db, expiresAtMs }) => [typeOf(value), db, expiresAtMs !== null]),
    [
      ['string', undefined, false],
      ['string', undefined, true],
      ['hash', 0, false],
      ['list', 0, false],
      ['set', 0, false],
      ['zset', 1, false],
    ],
  );
  t.ok(Math.abs(records[1]!.expiresAtMs! - Date.now() - 600_000) < 60_000, 'the TTL starts now');
});
