/** The commands that change a key by what it holds. */
import { test } from 'tap';
import { definite, indefinite } from '../../src/base/errors.ts';
import { Cluster } from '../support/cluster.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { FakeRedis } from './fake-redis.ts';
import { kvcli } from './kvcli-run.ts';
import { kvcli as kvcliOn } from './virtual-kvcli.ts';

function withKeys(keys: Record<string, string | Uint8Array>): FakeClient {
  const client = new FakeClient(new AutoClock());
  for (const [key, value] of Object.entries(keys)) client.put(key, value);
  return client;
}

test('each operation has the expected text, JSON and exit code', async (t) => {
  const cases: [args: string[], exitCode: number, text: string, json: object][] = [
    [['incr', 'n'], 0, '8\n', { key: 'n', value: '8' }],
    [['incr', 'n', '+5'], 0, '12\n', { key: 'n', value: '12' }],
    [['incr', 'n', '-10'], 0, '-3\n', { key: 'n', value: '-3' }],
    [['decr', 'none'], 0, '-1\n', { key: 'none', value: '-1' }],
    [['decr', 'n', '-9223372036854775800'], 0, '9223372036854775807\n', { value: '9223372036854775807' }],
    [['append', 'word', 'é'], 0, '5\n', { key: 'word', length: 5 }],
    [['setnx', 'none', 'v'], 0, 'stored\n', { key: 'none', done: true, version: '3-2' }],
    [['setnx', 'word', 'v'], 1, 'not stored: the key has a value\n', { key: 'word', done: false }],
    [['cas', 'word', '2-2', 'v'], 0, 'stored\n', { key: 'word', done: true, version: '3-2' }],
    [['cas', 'word', '1-2', 'v'], 1, 'not stored: the key has another version\n', { done: false }],
    [['cas', 'none', 'none', 'v'], 0, 'stored\n', { key: 'none', done: true, version: '3-2' }],
    [
      ['set', 'word', 'v', '--if-version', '1-2'],
      1,
      'not stored: the key has another version\n',
      { key: 'word', done: false },
    ],
    [['del', 'word', '--if-version', '2-2'], 0, 'deleted\n', { key: 'word', deleted: true }],
    [
      ['del', 'word', '--if-version', '1-2'],
      1,
      'not deleted: the key has another version, or is absent\n',
      { key: 'word', deleted: false },
    ],
    [['expire', 'word', '10m'], 0, 'done\n', { key: 'word', done: true }],
    [['expire', 'none', '60'], 1, 'absent\n', { key: 'none', done: false }],
    [['persist', 'word'], 1, 'absent, or without expiry\n', { key: 'word', done: false }],
    [['getdel', 'word'], 0, 'Ada', { key: 'word', value: 'Ada' }],
    [['getdel', 'none'], 1, '', { key: 'none', value: null }],
    [['incr', 'n', '2', '--if-version', '1-2'], 0, '9\n', { key: 'n', value: '9' }],
    [['decr', 'n', '--if-version', '1-2'], 0, '6\n', { key: 'n', value: '6' }],
    [['incr', 'none', '--if-version', 'none'], 0, '1\n', { key: 'none', value: '1' }],
    [['append', 'word', '!', '--if-version', '2-2'], 0, '4\n', { key: 'word', length: 4 }],
    [['expire', 'word', '10m', '--if-version', '2-2'], 0, 'done\n', { key: 'word', done: true }],
    [['persist', 'word', '--if-version', '2-2'], 1, 'absent, or without expiry\n', { done: false }],
    [['getdel', 'word', '--if-version', '2-2'], 0, 'Ada', { key: 'word', value: 'Ada' }],
    ...[
      ['incr', 'n'],
      ['append', 'word', '!'],
      ['expire', 'word', '10m'],
      ['persist', 'word'],
      ['getdel', 'word'],
    ].map((args): [string[], number, string, object] => [
      [...args, '--if-version', '9-2'],
      1,
      'not done: the key has another version\n',
      { key: args[1], done: false },
    ]),
    [['get', 'word', '--version'], 0, '2-2\nAda', { key: 'word', value: 'Ada', version: '2-2' }],
    [['get', 'none', '--version'], 1, '', { key: 'none', value: null, version: null }],
  ];
  for (const [args, exitCode, text, json] of cases) {
    const shown = await kvcli(args, { client: withKeys({ n: '7', word: 'Ada' }) });
    t.strictSame(
      [shown.exitCode, shown.output.text, shown.output.notes],
      [exitCode, text, []],
      args.join(' '),
    );
    const asJson = await kvcli([...args, '--json'], { client: withKeys({ n: '7', word: 'Ada' }) });
    t.equal(asJson.exitCode, exitCode);
    t.matchStrict(asJson.output.json, [json], args.join(' '));
  }
});

test('--if-version changes nothing that was written after it was read', async (t) => {
  for (const args of [
    ['incr', 'n'],
    ['append', 'n', '1'],
    ['expire', 'n', '60'],
    ['getdel', 'n'],
  ]) {
    const client = withKeys({ n: '7' });
    const { getAny } = client;
    client.getAny = async (key, options) => {
      const entry = await getAny.call(client, key, options);
      client.put('n', '100');
      return entry;
    };
    const run = await kvcli([...args, '--if-version', '1-2'], { client });
    t.strictSame([run.exitCode, run.output.text], [1, 'not done: the key has another version\n'], args[0]!);
    t.equal(String(client.peek('n')!.value), '100');
  }
});

test('times as people type them, and values from standard input', async (t) => {
  const client = withKeys({ k: 'v' });
  const leftMs = () => client.peek('k')!.expiresAtMs! - client.clock.wallMs();
  for (const [time, ms] of [
    ['60', 60_000],
    ['500ms', 500],
    ['1.5h', 5_400_000],
    ['2d', 172_800_000],
  ] as const) {
    await kvcli(['expire', 'k', time], { client });
    t.equal(leftMs(), ms, time);
  }
  t.equal((await kvcli(['persist', 'k'], { client })).exitCode, 0);
  t.equal(client.peek('k')!.expiresAtMs, null);
  await kvcli(['append', 'k', '-'], { client, input: Uint8Array.of(0, 255) });
  t.strictSame([...client.peek('k')!.value], [118, 0, 255]);
  t.equal((await kvcli(['getdel', 'k', '--hex'], { client })).output.text, '7600ff\n');
  await kvcli(['setnx', 'k', 'v', '--ttl', '10m'], { client });
  t.equal(leftMs(), 600_000);
});

test('bad input is refused before anything is sent', async (t) => {
  const cases: [args: string[], note: RegExp][] = [
    [['incr', 'n', '1.5'], /invalid increment "1.5": expected a 64-bit integer/],
    [['incr', 'n', 'two'], /invalid increment/],
    [['incr', 'n', ''], /invalid increment/],
    [['incr', 'n', '9223372036854775808'], /invalid increment/],
    [['decr', 'n', '-9223372036854775808'], /invalid increment/],
    [['incr', 'n', '1', '2'], /too many arguments/],
    [['incr', ''], /the key is empty/],
    [['expire', 'n'], /missing required argument 'time'/],
    [['expire', 'n', 'soon'], /the TTL must be a positive number of seconds, or have a unit/],
    [['expire', 'n', '0'], /the TTL must be a positive number of seconds/],
    [['expire', 'n', '-5'], /the TTL must be a positive number of seconds/],
    [['expire', 'n', '99999d'], /the TTL is too large: the latest possible expiry is 2109/],
    [['cas', 'n', 'v1', 'x'], /invalid version "v1": use the output of "get KEY --version", or none for/],
    [['cas', 'n', 'zzzzzzzzzzz-1', 'x'], /invalid version/],
    [['set', 'n', 'x', '--if-version', '7'], /invalid version "7"/],
    [['del', 'n', 'm', '--if-version', '1-2'], /--if-version accepts only one key/],
    [['del', 'n', '--if-version', 'none'], /needs the version of an existing key/],
  ];
  for (const [args, note] of cases) {
    const { exitCode, output, client } = await kvcli(args, { client: withKeys({ n: '7' }) });
    t.equal(exitCode, 2, args.join(' '));
    t.matchStrict(output.notes, [note]);
    t.strictSame(client.calls, []);
  }
  const word = await kvcli(['incr', 'w'], { client: withKeys({ w: 'Ada' }) });
  t.equal(word.exitCode, 2);
  t.strictSame(word.output.notes, [
    'kvcli: BAD_REQUEST: value is not an integer or out of range (did not happen)',
  ]);
});

test('an indeterminate atomic operation advises reading the key before a retry', async (t) => {
  const client = withKeys({ n: '7' });
  client.writeFault = () => ({ error: indefinite('CONNECTION_LOST', 'it went away'), isApplied: true });
  for (const args of [
    ['incr', 'n'],
    ['append', 'n', '1'],
    ['set', 'n', '1', '--if-version', '2-2'],
  ])
    t.strictSame((await kvcli(args, { client })).output.notes, [
      'kvcli: CONNECTION_LOST: it went away (may have happened); read the key before retrying, or the operation may be applied twice',
    ]);
  client.writeFault = () => ({ error: definite('BUSY', 'too much'), isApplied: false });
  t.matchStrict((await kvcli(['incr', 'n'], { client })).output.notes, [/\(did not happen\); retry shortly/]);
});

test('the global --version and Redis options keep their meaning', async (t) => {
  t.matchStrict((await kvcli(['--version'])).output.text, /^\d+\.\d+\.\d+\n$/);
  t.matchStrict((await kvcli(['set', 'k', 'v', '--version'])).output.text, /^\d+\.\d+\.\d+\n$/);
  const client = withKeys({ k: 'v' });
  t.equal((await kvcli(['GET', '--version', 'k'], { client })).output.text, '1-2\nv');
  client.put('--version', 'dashes');
  t.equal((await kvcli(['get', '--', '--version'], { client })).output.text, 'dashes');
  t.equal(
    (await kvcli([], { client, input: 'get k --version\nincr n\nsetnx n 5' })).output.text,
    '1-2\nv\n1\nnot stored: the key has a value\n',
  );
  const network = new FakeRedis(() => ':1\r\n');
  await kvcli(['expire', 'k', '60', 'NX'], { client, network });
  t.strictSame(network.commands.at(-1), ['expire', 'k', '60', 'NX']);
});

test('atomic operations work on real nodes', async (t) => {
  const cluster = await Cluster.formed();
  const run = async (...args: string[]) => {
    const { exitCode, text, notes } = await kvcliOn(cluster, 'b', ...args);
    return [exitCode, text, notes.join()];
  };
  t.strictSame(await run('incr', 'n', '41'), [0, '41\n', '']);
  t.strictSame(await run('append', 'n', 'x'), [0, '3\n', '']);
  t.matchStrict(await run('incr', 'n'), [
    2,
    '',
    /^kvcli: BAD_REQUEST: value is not an integer .*\(did not happen\)$/,
  ]);
  const [version] = String((await run('get', 'n', '--version'))[1]).split('\n');
  t.strictSame(await run('cas', 'n', version!, '9223372036854775807'), [0, 'stored\n', '']);
  t.matchStrict(await run('incr', 'n'), [
    2,
    '',
    /^kvcli: BAD_REQUEST: increment or decrement would overflow /,
  ]);
  t.strictSame(await run('cas', 'n', version!, '1'), [1, 'not stored: the key has another version\n', '']);
  t.strictSame(await run('setnx', 'n', '1'), [1, 'not stored: the key has a value\n', '']);
  t.strictSame(await run('expire', 'n', '1h'), [0, 'done\n', '']);
  t.matchStrict(await run('ttl', 'n'), [0, /^expires in (1h 0m|59m 59s), at /, '']);
  t.strictSame(await run('persist', 'n'), [0, 'done\n', '']);
  t.strictSame(await run('getdel', 'n'), [0, '9223372036854775807', '']);
  t.strictSame(await run('get', 'n'), [1, '', '']);
});
