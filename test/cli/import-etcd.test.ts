/** `kvcli import` of dumps of etcd. The samples are output of etcd 3.4. */
import { gzipSync } from 'node:zlib';
import { test } from 'tap';
import { kvcli, type RunOptions } from './kvcli-run.ts';

const HEADER =
  '"header":{"cluster_id":7801232528081817440,"member_id":13458989633860879742,"revision":5,"raft_term":2}';
const EMPTY = '{"key":"YXBwLw==","create_revision":2,"mod_revision":2,"version":1}';
const LOCK =
  '{"key":"YXBwL2xvY2s=","create_revision":4,"mod_revision":4,"version":1,"value":"bWU=","lease":5007618840560773127}';
const NAME = '{"key":"YXBwL25hbWU=","create_revision":3,"mod_revision":3,"version":1,"value":"QWRh"}';
const BINARY = '{"key":"/wAB","create_revision":5,"mod_revision":5,"version":1,"value":"AP8="}';

const response = (kvs: string[], end = `"count":${kvs.length}`) =>
  `{${HEADER},"kvs":[${kvs.join()}],${end}}\n`;
const page = (kvs: string[], count: number) => response(kvs, `"more":true,"count":${count}`);
const asGateway = (dump: string) => dump.replace(/:(\d+)/g, ':"$1"').trim();
const asJq = (dump: string) => `${JSON.stringify(JSON.parse(dump), null, 2)}\n`;
const bytewise = (text: string) => [...Buffer.from(text)].map((byte) => Buffer.of(byte));

const DUMP = response([EMPTY, NAME, BINARY]);
const LEASED = response([LOCK, NAME]);
const ADA = { 'app/name': 'Ada' };
const ALL = { 'app/': '', ...ADA, '\xff\x00\x01': '\x00\xff' };

async function imported(input: NonNullable<RunOptions['input']>, ...args: string[]) {
  const { client, output, exitCode } = await kvcli(['import', '-', ...args], { input });
  const stored: Record<string, string> = {};
  const ttlSeconds: Record<string, number> = {};
  for await (const { key, value, expiresAtMs } of client.scan({ values: true })) {
    const name = Buffer.from(key).toString('latin1');
    stored[name] = Buffer.from(value!).toString('latin1');
    if (expiresAtMs) ttlSeconds[name] = Math.round((expiresAtMs - client.clock.wallMs()) / 1000);
  }
  return { stored, ttlSeconds, exitCode, output, notes: output.notes.join('\n') };
}

test('every form of a complete dump is imported', async (t) => {
  const pages = [page([EMPTY], 3), page([NAME], 2), response([BINARY])];
  const headless = `{"kvs":[${EMPTY},${NAME},${BINARY}]}`;
  const cases: [what: string, input: NonNullable<RunOptions['input']>, ...args: string[]][] = [
    ['etcdctl', DUMP],
    ['the HTTP API', asGateway(DUMP)],
    ['a lease of zero', asGateway(DUMP.replaceAll('"version":1', '"version":1,"lease":0'))],
    ['indented, byte by byte', bytewise(asJq(DUMP))],
    ['without a header, byte by byte', bytewise(asJq(headless))],
    ['sorted fields', `{"count":3,${HEADER},${headless.slice(1)}`],
    ['PowerShell', Buffer.from(`\ufeff${asJq(DUMP).replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['gzip', gzipSync(DUMP)],
    ['pages', pages.join('')],
    ['pages of the HTTP API', pages.map(asGateway).join('')],
    ['pages with byte-order marks', pages.map((each) => `\ufeff${each}`).join('')],
    ['pages that overlap', page([EMPTY, NAME], 3) + response([NAME, BINARY])],
    ['several prefixes', `${response([BINARY])}{${HEADER}}\n${response([EMPTY, NAME])}`],
    ['--format json', bytewise(DUMP), '--format', 'json'],
    ['--format jsonl', DUMP, '--format', 'jsonl'],
  ];
  for (const [what, input, ...args] of cases) {
    const { stored, exitCode, notes } = await imported(input, ...args);
    t.strictSame([stored, exitCode, notes], [ALL, 0, ''], what);
  }
});

test('an object with keys named like the fields of etcd maps keys to values', async (t) => {
  for (const object of [
    { header: 'cluster_id', kvs: '[]' },
    { kvs: `[${NAME}]`, more: 'true' },
    { count: '1', header: '{"cluster_id":1}' },
  ]) {
    const { stored, exitCode } = await imported(bytewise(JSON.stringify(object)));
    t.strictSame([stored, exitCode], [object, 0]);
  }
});

test('a dump that lacks keys or values never looks complete', async (t) => {
  const cases: [input: string, stored: object, exitCode: number, notes: RegExp][] = [
    [`{${HEADER}}\n`, {}, 0, /no records found$/],
    [response([EMPTY]), { 'app/': '' }, 0, /every value is empty; .*--keys-only/],
    [asGateway(`{${HEADER},"count":4}`), {}, 2, /counted 4 keys but returned none; .*--count-only/],
    [page([NAME], 2), ADA, 2, /incomplete: etcd has more keys after "app\/name" .*--limit/],
    [page([EMPTY], 4) + response([NAME, BINARY]), ALL, 2, /had 3 more keys after "app\/", .* counts 2;/],
    [response([NAME, BINARY]).slice(0, -30), ADA, 2, /after record 1, key "app\/name": .*truncated/],
    [`${response([NAME])}Error: context deadline exceeded\n`, ADA, 2, /"Error: context .* is not JSON/],
    [`{${HEADER},"deleted":1,"prev_kvs":[${NAME}]}`, {}, 2, /"deleted" is not a field of a response/],
    [response([NAME.replace('QWRh', 'Ada'), BINARY]), {}, 2, /value of "app\/name" is not base64/],
    [response([LOCK.replace('lease', 'ttl'), NAME]), ADA, 2, /^record 1, key "app\/lock": "ttl" is not/],
  ];
  for (const [input, expected, expectedCode, message] of cases) {
    const { stored, exitCode, notes } = await imported(input);
    t.strictSame([stored, exitCode], [expected, expectedCode], String(message));
    t.matchStrict(notes, message);
  }
});

test('a dump fails wherever it is cut', async (t) => {
  const dump = response([NAME]).trim();
  const accepted: string[] = [];
  for (let length = 1; length < dump.length; length++)
    if ((await imported(dump.slice(0, length))).exitCode !== 2) accepted.push(dump.slice(0, length));
  t.strictSame(accepted, []);
});

test('a leased key fails by default, and its lease id is exact or omitted', async (t) => {
  for (const [input, id] of [
    [LEASED, ' 457ea2cdd22da807'],
    [asGateway(LEASED), ' 457ea2cdd22da807'],
    [LEASED.replace('5007618840560773127', '255'), ' 00000000000000ff'],
    [asJq(LEASED), ''],
    [LEASED.replace('5007618840560773127', '5007618840560773120'), ''],
    [LEASED.replace('5007618840560773127', '5.007618840560773e+18'), ''],
  ] as const) {
    const { stored, exitCode, notes } = await imported(input);
    t.strictSame([stored, exitCode], [ADA, 2]);
    t.matchStrict(notes, new RegExp(`^record 1, key "app/lock": .* lease${id}; .*skip.*permanent.*30s$`));
  }
  t.matchStrict((await imported(LEASED, '--json')).output.json, [
    { failed: 1, leased: { failed: 1 }, failures: [{ line: 1, key: 'app/lock' }] },
  ]);
});

test('--leases decides what becomes of a leased key', async (t) => {
  const both = { 'app/lock': 'me', ...ADA };
  for (const [choice, expected, ttls, leased, summary] of [
    ['skip', ADA, {}, { stored: 0, skipped: 1 }, /; 1 leased key skipped; none failed/],
    ['permanent', both, {}, { stored: 1, skipped: 0 }, /; 1 leased key made permanent;/],
    ['30s', both, { 'app/lock': 30 }, { stored: 1, skipped: 0 }, /; 1 leased key given a TTL of 30 s;/],
  ] as const) {
    const { stored, ttlSeconds, exitCode, output } = await imported(LEASED, '--leases', choice);
    t.strictSame([stored, ttlSeconds, exitCode], [expected, ttls, 0], choice);
    t.matchStrict(output.text, summary);
    t.matchStrict((await imported(LEASED, '--leases', choice, '--json')).output.json, [{ leased }]);
  }
  const { stored, exitCode, notes } = await imported(LEASED, '--leases', '0');
  t.strictSame([stored, exitCode], [{}, 2]);
  t.matchStrict(notes, /skip, permanent, or a TTL/);
});

test('rejected keys keep their leases, and can be imported with --leases', async (t) => {
  const rejects = `${t.testdir()}/leased.json`;
  const input = response([LOCK, NAME, BINARY.replace('}', ',"lease":7}')]).replaceAll(',', ',\r\n  ');
  await imported(input, '--rejects', rejects);
  const refused = await kvcli(['import', rejects]);
  t.matchStrict(refused.output.notes, [/"app\/lock".* 457ea2cdd22da807;/, /"\\xff\\x00\\x01"/]);
  t.matchStrict(await kvcli(['import', rejects, '--leases', '1h']), { exitCode: 0, client: { size: 2 } });
});
