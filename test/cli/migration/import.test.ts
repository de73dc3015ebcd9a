/** `kvcli import redis://…` from real Redis servers into a node in this process. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { startNode } from '../../../cli/embed.ts';
import { makeTrialCertificates } from '../../../cli/tls/certificates.ts';
import { VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { RespClient } from '../../clients/resp-client.ts';
import { testWith } from '../../clients/tools.ts';
import { freePorts, HOST } from '../../process/ports.ts';
import { until } from '../../process/program.ts';
import { inLong } from '../../support/long.ts';
import {
  differingKeys,
  dump,
  kvcli,
  SAMPLE,
  SAMPLE_FIELDS,
  SAMPLE_KEYS,
  sampleFields,
  scratchDirectory,
  send,
  sourceWith,
  startSource,
  withLimits,
  wordsOf,
} from './rig.ts';

const node = await startNode();
t.teardown(() => node.close());
const target = node.address;

/** Each test starts with an empty cluster. */
function test(name: string, body: (t: Test) => Promise<void>): Promise<void> {
  return testWith(t, ['redis-server'], name, async (t) => {
    await send(target, [['FLUSHALL']]);
    await body(t);
  });
}

const longTest = inLong(test, async () => {});
const keysIn = async (address: string) => [...(await dump(address)).contents.keys()].sort();
const listed = (failures: readonly Record<string, unknown>[]) =>
  failures.map(({ db, key, reason }) => `${reason} ${db}/${String(key).slice(0, 12)}`);

await test('every type and database is copied, whatever the clock of kvcli shows, and the source is only read', async (t) => {
  const source = await sourceWith(t, SAMPLE);
  const writes = async () =>
    /rdb_changes_since_last_save:\d+/.exec(wordsOf((await send(source, [['INFO']]))[0])[0]!)![0];
  const before = await writes();
  const world = { clock: Object.assign(new SystemClock(), { wallMs: () => Date.now() + 86_400_000 }) };
  const run = await kvcli(target, ['import', `redis://${source}`], world);
  t.equal(run.exitCode, 0, run.notes);
  t.matchStrict(
    run.text,
    /^stored 13 keys \(string 4, hash 3, set 2, zset 2, list 2\) in .*; none failed\n$/,
  );
  const copy = await dump(target);
  t.strictSame([copy.contents.size, copy.expiries.size], [SAMPLE_KEYS, 3]);
  t.strictSame(differingKeys(await dump(source), copy), []);
  const verified = await kvcli(
    target,
    ['import', `redis://${source}`, '--verify', '--ttl-tolerance', '30'],
    world,
  );
  t.matchStrict(verified.text, /^matched 13 keys .*; no differences\n$/);
  t.strictSame([verified.exitCode, await writes()], [0, before]);
});

await test('a small hash keeps its order in both directions, if the feature level allows it', async (t) => {
  const commands = SAMPLE.filter(([, key]) => key === 'hash');
  const [source, back] = await Promise.all([sourceWith(t, commands), sourceWith(t, [])]);
  await kvcli(target, ['import', `redis://${source}`], withLimits({ fieldOrder: undefined }));
  t.strictSame(await sampleFields(target), SAMPLE_FIELDS.toSorted());
  await kvcli(target, ['import', `redis://${source}`]);
  t.strictSame(await sampleFields(target), SAMPLE_FIELDS);
  await kvcli(target, ['export', `redis://${back}`]);
  t.strictSame(await sampleFields(back), SAMPLE_FIELDS);
});

await test('--verify lists each kind of difference, and repairs none', async (t) => {
  const source = await sourceWith(t, SAMPLE);
  await kvcli(target, ['import', `redis://${source}`]);
  await send(target, [
    ['DEL', 'empty'],
    ['SET', 'numbers', 'x'],
    ['HSET', 'hash', 'name', 'Zoé'],
    ['EXPIRE', 'list', 600],
    ['EXPIRE', 'text', 600],
    ['SELECT', 1],
    ['SET', 'added', 'x'],
    ['ZINCRBY', 'long:zset', 0.001, 'm700'],
    // The same elements in other pages are no difference.
    ['LINSERT', 'long:list', 'BEFORE', 'm9', 'x'.repeat(9000)],
    ['LREM', 'long:list', 0, 'x'.repeat(9000)],
    ['SELECT', 2],
    ['SET', 'text', 'x'],
  ]);
  const before = await dump(target);
  const run = await kvcli(target, [
    'import',
    `redis://${source}`,
    '--verify',
    '--ttl-tolerance',
    '30s',
    '--json',
  ]);
  t.strictSame(listed(run.json().failures), [
    'extra 1/added',
    'extra 2/text',
    'missing 0/empty',
    'other-ttl 0/list',
    'other-ttl 0/text',
    'other-type 0/numbers',
    'other-value 0/hash',
    'other-value 1/long:zset',
  ]);
  t.strictSame([run.exitCode, run.json().matching, await dump(target)], [1, SAMPLE_KEYS - 6, before]);
});

await longTest(
  'keys that cannot be copied are listed, and the source never sends a value that is too large',
  async (t) => {
    const source = await sourceWith(
      t,
      [
        ['SET', 'fine', 'x'],
        ['XADD', 'big:stream', '*', 'a', 'x'.repeat(50_001)],
        ['SET', '', 'x'],
        ['SET', 'k'.repeat(8193), 'x'],
        ['SETRANGE', 'big:string', VALUE_BYTES_MAX, 'x'],
        ['HSET', 'big:field', 'a', 'x'.repeat(2_000_000)],
        ['EVAL', "for i = 1, 2000 do redis.call('RPUSH', KEYS[1], string.rep('x', 1000)) end", 1, 'big:list'],
        ['SADD', 'big:set', 'x'.repeat(50_001)],
        ['FUNCTION', 'LOAD', "#!lua name=lib\nredis.register_function('f', function() return 1 end)"],
        ['SELECT', 1],
        ['SET', 'k'.repeat(8190), 'x'],
        ['SELECT', 20],
        ['SET', 'high', 'x'],
      ],
      ...['--databases', '32'],
    );
    const expected = [
      'database 20/high',
      'key 0/',
      'key 0/kkkkkkkkkkkk',
      'key 1/kkkkkkkkkkkk',
      ...['field', 'list', 'set', 'stream', 'string'].map((name) => `size 0/big:${name}`),
    ];
    const world = withLimits({ collectionBytesMax: 50_000 });
    const dry = await kvcli(target, ['import', `redis://${source}`, '--dry-run', '--json'], world);
    t.strictSame([dry.exitCode, dry.json().storable, listed(dry.json().failures)], [1, 1, expected]);
    t.matchStrict(String(dry.json().warnings), /1 function library/);
    t.strictSame(await keysIn(target), []);

    const rejects = join(await scratchDirectory(t), 'rejects');
    const run = await kvcli(target, ['import', `redis://${source}`, '--rejects', rejects], world);
    t.matchStrict(
      run.text,
      /^db 0 "big:string": the string has .*\nstored 1 key .*; 9 not copied \(database 1, /m,
    );
    const lines = (await readFile(rejects, 'utf8')).trim().split('\n');
    t.strictSame(listed(lines.map((line) => JSON.parse(line))).sort(), expected);
    t.strictSame([run.exitCode, await keysIn(target)], [2, ['0/fine']]);
    const sent = /total_net_output_bytes:(\d+)/.exec(wordsOf((await send(source, [['INFO']]))[0])[0]!)![1];
    t.ok(Number(sent) < 1_000_000, `the source sent ${sent} bytes`);

    const strict = await kvcli(target, [
      'import',
      `redis://${source}`,
      '--strict',
      '--concurrency',
      '1',
      '--json',
    ]);
    t.strictSame(
      [strict.exitCode, strict.json().failed, strict.json().stopped],
      [2, 1, 'a key has a problem (--strict)'],
    );
    await kvcli(target, ['--db', '2', 'import', `redis://${source}/20`]);
    t.ok((await keysIn(target)).includes('2/high'));
  },
);

await test("the URL's database is the only one read, and --db names the one that receives it", async (t) => {
  const source = await sourceWith(t, [
    ['SET', 'a', 0],
    ['SELECT', 1],
    ['SADD', 'b', 1],
  ]);
  const refused = await kvcli(target, ['--db', '1', 'import', `redis://${source}`]);
  t.matchStrict(refused.notes, /database 1 of the cluster is selected, but the source's URL names none/);
  for (const db of [[], ['--db', '0'], ['--db', '15']]) {
    t.equal((await kvcli(target, [...db, 'import', `redis://${source}/1`])).exitCode, 0);
    t.equal((await kvcli(target, [...db, 'import', `redis://${source}/1`, '--verify'])).exitCode, 0);
  }
  t.strictSame(await keysIn(target), ['0/b', '1/b', '15/b']);
  t.matchStrict(
    (await kvcli(target, ['import', `redis://${source}/16`])).notes,
    /refused SELECT 16: .*out of range/,
  );
});

await test('a source that is out of memory is copied', async (t) => {
  const source = await sourceWith(t, [
    ['SADD', 's', 1],
    ['EXPIRE', 's', 3600],
    ['CONFIG', 'SET', 'maxmemory', 1],
  ]);
  await t.rejects(send(source, [['MULTI'], ['SCARD', 's']]), /OOM/);
  const run = await kvcli(target, ['import', `redis://${source}`]);
  t.strictSame([run.exitCode, differingKeys(await dump(source), await dump(target))], [0, []], run.text);
});

await longTest(
  'a replica without INFO, CONFIG and MEMORY is copied by a user that may only read',
  async (t) => {
    const primary = await sourceWith(t, SAMPLE, '--repl-diskless-sync-delay', '0');
    const disabled = ['INFO', 'CONFIG', 'MEMORY'].flatMap((name) => ['--rename-command', name, '']);
    const source = await startSource(t, '--replicaof', ...primary.split(':'), ...disabled);
    await until(
      'the replica has the keys',
      async () => (await keysIn(source).catch(() => [])).length === SAMPLE_KEYS,
    );
    await send(source, [
      ['ACL', 'SETUSER', 'reader', 'on', '>p@ss:/%', '~*', '+@read', '+select'],
      ['ACL', 'SETUSER', 'narrow', 'on', '>pw', '~text', '+@read'],
    ]);
    const unlisted = await kvcli(target, ['import', `redis://narrow:pw@${source}`]);
    t.matchStrict(unlisted.notes, /cannot list the databases of the source.*redis:\/\/HOST\/0/);
    const narrow = await kvcli(target, ['import', `redis://narrow:pw@${source}/0`, '--json']);
    // Without INFO, the source may be a node, whose SCAN omits such keys in silence.
    t.strictSame([narrow.exitCode, await keysIn(target)], [2, []]);
    t.matchStrict(narrow.notes + narrow.text, /may not read keys outside its key patterns/);
    const run = await kvcli(target, ['import', `redis://reader:${encodeURIComponent('p@ss:/%')}@${source}`]);
    t.strictSame([run.exitCode, differingKeys(await dump(primary), await dump(target))], [0, []], run.notes);
  },
);

await longTest(
  'a source with TLS takes its own certificates and password, and no message shows the password',
  async (t) => {
    const directory = await scratchDirectory(t);
    const password = 'hunter2secret';
    for (const [name, text] of Object.entries({ ...(await makeTrialCertificates([HOST])), password }))
      await writeFile(join(directory, name), text);
    const path = (name: string) => join(directory, name);
    const [port] = await freePorts(1);
    const files = [
      '--tls-cert-file',
      path('cert'),
      '--tls-key-file',
      path('key'),
      '--tls-ca-cert-file',
      path('ca'),
    ];
    const commands = [
      ['AUTH', password],
      ['HSET', 'h', 'a', 1],
    ];
    const plain = await sourceWith(t, commands, '--requirepass', password, '--tls-port', `${port}`, ...files);
    const secure = `${HOST}:${port}`;
    const ca = ['--source-tls-ca', path('ca')];
    const tls = [...ca, '--source-tls-cert', path('cert'), '--source-tls-key', path('key')];
    const refusals: [args: string[], message: RegExp][] = [
      [[`rediss://:${password}@${secure}`], /not signed by a trusted authority; .*--source-tls-ca/],
      [[`rediss://:${password}@${secure}`, ...ca], /--source-tls-cert/],
      [[`redis://:${password}@${secure}`], /use rediss:\/\//],
      [[`rediss://${secure}`, ...tls], /requires a password; .*QUORAL_SOURCE_PASSWORD/],
      [[`redis://:${password}x@${plain}`], /refused the login \(WRONGPASS\)/],
      [[`redis://:${password}`], /invalid source URL/],
      [[`redis:/:${password}@${plain}`], /invalid source URL/],
      [[`redis://${plain}?password=${password}`], /invalid source URL/],
    ];
    for (const [args, message] of refusals) {
      const { exitCode, notes, text } = await kvcli(target, ['import', ...args]);
      t.matchStrict(notes, message);
      t.strictSame([exitCode, (notes + text).includes(password)], [2, false]);
    }
    const logins: [args: string[], env: Record<string, string>][] = [
      [[`rediss://${password}@${secure}`], {}],
      [[`rediss://default@${secure}`], { QUORAL_SOURCE_PASSWORD: password }],
      [
        [`rediss://${secure}`, '--source-password-file', path('password')],
        { QUORAL_SOURCE_PASSWORD: 'other' },
      ],
    ];
    for (const [args, env] of logins)
      t.matchStrict(
        (await kvcli(target, ['import', ...args, ...tls], { env })).text,
        /^stored 1 key \(hash 1\)/,
      );
  },
);

await longTest(
  'a node of a Redis Cluster is refused, also if it hides INFO and HELLO, unless --shard is given',
  async (t) => {
    for (const hidden of [[], ['INFO'], ['INFO', 'HELLO']]) {
      const [busPort] = await freePorts(1);
      const disabled = hidden.flatMap((name) => ['--rename-command', name, '']);
      const cluster = ['--cluster-enabled', 'yes', '--cluster-port', `${busPort}`];
      const source = await sourceWith(t, [['CLUSTER', 'ADDSLOTSRANGE', 0, 16_383]], ...cluster, ...disabled);
      for (const path of ['', '/0'])
        t.matchStrict(
          (await kvcli(target, ['import', `redis://${source}${path}`])).notes,
          /Redis Cluster.*--shard/,
        );
      if (hidden.length < 2) continue;
      await until('the cluster is up', () =>
        send(source, [['SADD', 's', 1]]).then(
          () => true,
          () => false,
        ),
      );
      const run = await kvcli(target, ['import', `redis://${source}`, '--shard']);
      t.strictSame([run.exitCode, await keysIn(target)], [0, ['0/s']], run.notes);
    }
  },
);

await test('a key that is rewritten during the import is copied in a state that it had', async (t) => {
  // A string never has a TTL, and a hash always has one. The writer can fall into step with the import, and a key that changes its type at
  // every round trip is rightly reported as a failure. Only half of the keys therefore change that often.
  const flip = `for i = 1, (ARGV[1] % 8 == 0 and 50 or 25) do
    local key = 'k' .. i
    if redis.call('TYPE', key).ok ~= 'string' then redis.call('SET', key, 's')
    else redis.call('DEL', key) redis.call('HSET', key, 'f', 'h') redis.call('EXPIRE', key, 3600) end
  end`;
  const source = await sourceWith(t, [['EVAL', flip, 0, 0]]);
  const writer = await RespClient.open(t, source);
  let isWriting = true;
  const writing = (async () => {
    for (let round = 1; isWriting; round++) await writer.command('EVAL', flip, 0, round);
  })();
  const run = await kvcli(target, ['import', `redis://${source}`, '--concurrency', '5', '--json']);
  isWriting = false;
  await writing;
  const { contents, expiries } = await dump(target);
  t.strictSame(
    [...contents].filter(([key, value]) => value.startsWith('["hash"') !== expiries.has(key)),
    [],
  );
  t.strictSame([contents.size, run.json().failures.length], [run.json().stored, 50 - contents.size]);
  t.ok(contents.size > 0);
});
