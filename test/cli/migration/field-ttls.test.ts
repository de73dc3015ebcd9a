/** Hashes with field TTLs through every tool. The installed Redis may lack them, so a node stands in for it. */

import { join } from 'node:path';
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { startNode } from '../../../cli/embed.ts';
import type { World } from '../../../cli/kvcli-main.ts';
import { definite } from '../../../src/base/errors.ts';
import { connect } from '../../../src/client/index.ts';
import { collectionFromJson } from '../../../src/collections/json.ts';
import { testWith } from '../../clients/tools.ts';
import { inFull } from '../../support/long.ts';
import { MemoryOutput } from '../memory-output.ts';
import { type Command, kvcli, scratchDirectory, send, startSource, withLimits, wordsOf } from './rig.ts';

const nodes = [await startNode(), await startNode()];
t.teardown(() => Promise.all(nodes.map((node) => node.close())));
const [from, to] = nodes.map(({ address }) => address) as [string, string];

const LATER = 4_000_000_000_000;
const BINARY = Buffer.from([0xff, 0]);
const KEYS = ['small', 'binary', 'large'];
/** The large hash is uploaded and backed up in parts. In the full form, it also exceeds a reply. */
const VALUE = 'v'.repeat(inFull(290_000, 19_000));
/** Makes kvcli download every collection in parts. */
const IN_PARTS: Partial<World> = {
  connect: async (addresses, options) =>
    Object.assign(await connect(addresses, options), {
      getAny: () => Promise.reject(definite('TOO_LARGE', 'it exceeds a reply')),
    }),
};
const expire = (key: string, atMs: number, field: string | Buffer): Command => [
  'HPEXPIREAT',
  key,
  atMs,
  'FIELDS',
  1,
  field,
];

await send(from, [
  // Sorted, as a hash is after JSON or parts.
  ['HSET', 'small', '', '3', '__proto__', '2', 'a', '1'],
  expire('small', LATER, '__proto__'),
  expire('small', 2 ** 46 - 1, ''),
  ['HSET', 'binary', BINARY, BINARY],
  expire('binary', LATER, BINARY),
  ['EXPIRE', 'binary', 3600],
  ...Array.from({ length: 60 }, (_, i) => ['HSET', 'large', `f${i}`, `${i}${VALUE}`]),
  ...Array.from({ length: 30 }, (_, i) => expire('large', LATER - (i % 7), `f${20 + i}`)),
]);

/** The fields, values and deadlines. */
async function hashOf(address: string, key: string): Promise<string> {
  const pairs = wordsOf((await send(address, [['HGETALL', key]]))[0]);
  const fields = pairs.filter((_, i) => i % 2 === 0).map((field) => Buffer.from(field, 'latin1'));
  if (fields.length === 0) return '';
  return `${pairs} ${wordsOf((await send(address, [['HPEXPIRETIME', key, 'FIELDS', fields.length, ...fields]]))[0])}`;
}

const originals = await Promise.all(KEYS.map((key) => hashOf(from, key)));

async function copied(): Promise<string[]> {
  const copies = await Promise.all(KEYS.map((key) => hashOf(to, key)));
  return KEYS.filter((_, i) => copies[i] === originals[i]);
}

/** Each test starts with an empty copy. */
function test(name: string, body: (t: Test) => Promise<void>): void {
  t.test(name, (t) => send(to, [['DEL', 'h', ...KEYS]]).then(() => body(t)));
}

const imported = (text: string, world = {}) =>
  kvcli(to, ['import', '-'], { input: Readable.from([Buffer.from(text)]), ...world });

for (const [command, cluster, redis] of [
  ['import', to, from],
  ['export', from, to],
] as const) {
  const run = async (args: string[], world = {}) => {
    const { exitCode, json } = await kvcli(
      cluster,
      [command, `redis://${redis}/0`, '--json', ...args],
      world,
    );
    return [
      exitCode,
      ...json()
        .failures.map(({ key, reason }) => `${key} ${reason}`)
        .sort(),
    ];
  };

  test(`a Redis ${command} keeps each deadline, and --verify compares it`, async (t) => {
    t.strictSame([await run([], IN_PARTS), await copied(), await run(['--verify'])], [[0], KEYS, [0]]);
    await send(to, [
      ['HPERSIST', 'binary', 'FIELDS', 1, BINARY],
      expire('large', LATER + 1, 'f20'),
      ['HSETEX', 'small', 'KEEPTTL', 'FIELDS', 1, '', 'other'],
    ]);
    t.strictSame(await run(['--verify']), [1, 'binary other-ttl', 'large other-ttl', 'small other-value']);
  });

  test(`a Redis ${command} lists what it cannot keep, unless it may drop the TTLs`, async (t) => {
    const listed = KEYS.map((key) => `${key} field-ttl`).sort();
    const world = withLimits({ nowMs: Date.now() - 600_000 });
    t.strictSame([await run([], world), await hashOf(to, 'small')], [[2, ...listed], '']);
    t.strictSame(await run(['--drop-field-ttls'], command === 'import' ? world : IN_PARTS), [0]);
    t.equal(await hashOf(to, 'small'), ',3,__proto__,2,a,1 -1,-1,-1');
    t.ok((await hashOf(to, 'large')) === `${originals[2]!.split(' ')[0]} ${Array(60).fill(-1)}`);
  });
}

test('an import from Redis keeps the order of fields with TTLs', async (t) => {
  await send(from, [['HSET', 'h', 'c', '1', 'b', '2', 'a', '3'], expire('h', LATER, 'b')]);
  await kvcli(to, ['import', `redis://${from}/0`]);
  await send(from, [['DEL', 'h']]);
  t.equal(await hashOf(to, 'h'), `c,1,b,2,a,3 -1,${LATER},-1`);
});

test('an export survives fields that expire on their way to a temporary key', async (t) => {
  const long = 'v'.repeat(300_000);
  for (const [lastMs, stored] of [
    [LATER, `b,2 ${LATER}`],
    [2, ''],
  ]) {
    const collection = collectionFromJson('hash', { a: long, b: '2' }, false, { a: 1, b: lastMs });
    const { exitCode } = await kvcli(from, ['export', `redis://${to}/0`, '--prefix', 'small', '--replace'], {
      connect: async (addresses, options) => {
        const client = await connect(addresses, options);
        const entry = await client.getAny('small');
        return Object.assign(client, { getAny: async () => ({ ...entry, collection }) });
      },
    });
    t.strictSame([exitCode, await hashOf(to, 'small')], [0, stored]);
  }
});

testWith(
  t,
  ['redis-server'],
  'the dry run of an export lists them for a Redis without field TTLs',
  async (t) => {
    const redis = await startSource(t);
    const lacksThem = await send(redis, [['HPTTL', 'k', 'FIELDS', 1, 'f']]).then(
      () => false,
      () => true,
    );
    const { text } = await kvcli(from, ['export', `redis://${redis}`, '--prefix', 'small', '--dry-run']);
    t.matchStrict(
      text,
      lacksThem ? /"small": TTLs of fields need Redis 7.4 .* --drop-field-ttls/ : /all can be copied/,
    );
  },
);

test('a backup keeps them', async (t) => {
  const file = join(await scratchDirectory(t), 'backup');
  await kvcli(from, ['backup', file]);
  t.strictSame([(await kvcli(to, ['restore', file])).exitCode, await copied()], [0, KEYS]);
});

test('JSON keeps them', async (t) => {
  const { text } = await kvcli(from, ['export']);
  t.strictSame([(await imported(text)).exitCode, await copied()], [0, KEYS]);
  const line = (await kvcli(from, ['get', 'small', '--json'])).text;
  t.ok(text.includes(line));
});

test('each part has its TTLs where an older import rejects them', async (t) => {
  const { text } = await kvcli(from, ['get', 'large', '--json'], IN_PARTS);
  const shapes = new Set(
    text
      .trim()
      .split('\n')
      .map((line) => `${Object.keys(JSON.parse(line))}`),
  );
  t.strictSame([...shapes], ['key,type,part', 'key,type,part,fieldExpiresAt']);
  t.strictSame([(await imported(text)).exitCode, await copied()], [0, ['large']]);
});

t.test('a table refuses them, and text points to JSON', async (t) => {
  t.matchStrict((await kvcli(from, ['get', 'small', '--output', 'csv'])).notes, /only strings/);
  const { text, notes } = await kvcli(from, ['get', 'binary'], { output: new MemoryOutput(true) });
  t.equal(text, '{"type":"hash","valueBase64":{"/wA=":"/wA="}}\n');
  t.matchStrict(notes, /fields with a TTL; --json/);
});

test('an import joins parts, drops what has expired, and rejects times that it cannot keep', async (t) => {
  const line = (fields: object) => JSON.stringify({ key: 'h', type: 'hash', ...fields });
  const whole = (fieldExpiresAt: unknown) => line({ value: { a: '1', b: '2' }, fieldExpiresAt });
  const part = (offset: number, value: object, beside = {}, inside = {}) =>
    line({ part: { offset, total: 2, value, ...inside }, ...beside });
  const [first, times] = [part(0, { b: '2' }), { fieldExpiresAt: { a: LATER } }];
  const rows: [text: string, message: RegExp, stored?: string][] = [
    [`${first}\n${part(1, { a: '1' }, times)}`, /none failed/, `a,1,b,2 ${LATER},-1`],
    [whole({ a: '1970-01-01', b: null }), /none failed/, 'b,2 -1'],
    [whole({ a: '2002-01-01', b: 1e12 }), /stored 0 .* 1 already expired/],
    [`${first}\n${part(1, { a: '1' }, {}, times)}`, /"fieldExpiresAt" must be beside "part"/],
    [whole({ a: 1_900_000_000 }), /"fieldExpiresAt" of "a" is 1900000000, which looks like seconds/],
    [whole({ a: 2 ** 46 }), /a date up to 4199/],
    [whole({ c: LATER }), /fieldExpiresAt.*1 failed/s],
    [whole([LATER]), /must be an object/],
    [JSON.stringify({ key: 'h', value: 'x', ...times }), /applies to a hash, but the record is a string/],
    [`key,value,fieldExpiresAt\nh,x,${LATER}\n`, /looks like an expiry/],
  ];
  for (const [input, message, stored = 'old,0 -1'] of rows) {
    await send(to, [
      ['DEL', 'h'],
      ['HSET', 'h', 'old', '0'],
    ]);
    const { notes, text } = await imported(input);
    t.matchStrict(notes + text, message);
    t.equal(await hashOf(to, 'h'), stored, input);
  }
});
