/** Options of kvcli after a Redis command, where they would be sent to the node as data. */
import { PassThrough } from 'node:stream';
import { test } from 'tap';
import { buildProgram } from '../../cli/kvcli-program.ts';
import { FakeRedis } from './fake-redis.ts';
import { kvcli, type RunOptions } from './kvcli-run.ts';

const keyboard = (typed = '') => Object.assign(new PassThrough().end(typed), { isTTY: true });
const terminal = (typed?: string) => ({ isTerminal: true, stream: keyboard(typed) });

async function run(line: string, options: RunOptions = {}) {
  const network = new FakeRedis(() => '+OK\r\n');
  const { exitCode, output } = await kvcli(line === '' ? [] : line.split(' '), { ...options, network });
  const sent = network.commands.map((words) => words.join(' ')).filter((text) => !/^(PING|HELLO)/.test(text));
  return { exitCode, sent, notes: output.notes };
}

test('on a terminal the command is refused, and both suggested spellings work', async (t) => {
  t.strictSame(await run('unlink k --db 3', terminal()), {
    exitCode: 2,
    sent: [],
    notes: [
      'kvcli: --db after a Redis command would be sent as data; ' +
        'for the option, use "kvcli --db 3 unlink …"; for data, use "kvcli -- unlink …"',
    ],
  });
  t.strictSame(await run('--db 3 unlink k', terminal()), {
    exitCode: 0,
    sent: ['SELECT 3', 'unlink k'],
    notes: [],
  });
  t.strictSame(await run('-- unlink k --db 3', terminal()), {
    exitCode: 0,
    sent: ['unlink k --db 3'],
    notes: [],
  });
});

test('a script is refused too', async (t) => {
  const line = 'unlink k --db 3';
  const scripts: [args: string, options: RunOptions][] = [
    [line, {}],
    [line, { isTerminal: true }],
    [line, { stream: keyboard() }],
    ['', { isTerminal: true, input: line }],
  ];
  for (const [args, options] of scripts) {
    const { exitCode, sent, notes } = await run(args, options);
    t.strictSame([exitCode, sent, notes.length], [2, [], 1]);
    t.matchStrict(notes[0], /^kvcli: .*--db after .*"kvcli --db 3 unlink …"/);
  }
  const inMulti = await run('', { input: `multi\nunlink j\n${line}\nexec` });
  t.strictSame([inMulti.exitCode, inMulti.sent.includes('exec')], [2, false], 'its transaction does not run');
});

test('every spelling of every option is recognized', async (t) => {
  const { options } = buildProgram({ mode: 'shell', write: () => {}, run: async () => {} });
  const spellings = options
    .filter(({ long }) => long !== '--version')
    .flatMap(({ short, long, required, argChoices: [value = '2'] = [] }) => [
      ...(short ? [`${short} 2`] : []),
      ...(long ? (required ? [`${long} ${value}`, `${long}=${value}`] : [long]) : []),
    ]);
  const rows: [words: string, advice: string][] = [
    ...[...spellings, '-r2', '-p7401', '-hdb1:7400'].map((words): [string, string] => [
      words,
      `"kvcli ${words} sadd …"`,
    ]),
    ['--db', 'for data, use "kvcli -- sadd …"'],
    ['-rpush', 'for data, use "kvcli -- sadd …"'],
    ['--help', '"kvcli redis --help sadd"'],
    ['--resp3', '"kvcli redis --resp3 sadd …"'],
    ['--ttl 60', 'has no such option'],
    ['--if-version=5', 'has no such option'],
  ];
  for (const [words, advice] of rows) {
    const { exitCode, sent, notes } = await run(`sadd s ${words}`, terminal());
    t.strictSame(
      [exitCode, sent, notes[0]?.replaceAll('\\', '').includes(advice)],
      [2, [], true],
      `${words}: ${notes}`,
    );
  }
  for (const line of ['sadd s --version', 'sadd s --db x', 'sadd s -w']) {
    const { exitCode, sent } = await run(line);
    t.strictSame([exitCode, sent], [2, []], line);
  }
  t.strictSame((await run('set k v NX --db 3', terminal())).sent, [], 'a command that kvcli has too');
});

test('data that only resembles an option, and literal commands, are sent without a word', async (t) => {
  for (const line of [
    'lrange q 0 -1',
    'zrangebyscore z -inf -1.5',
    'xrange s - +',
    'acl setuser app -hset -get -@all',
    '-- rpush argv rm -r dir -p -w',
    'rpush argv --force --dbs --json=1 --',
    'redis rpush q --db 3',
    'redis -- rpush q --db 3',
    '-- rpush q -- --help',
    '-- rpush q --version --db x',
  ]) {
    const sent = [line.replace(/^(redis )?(-- )?/, '')];
    t.strictSame(await run(line, terminal()), { exitCode: 0, sent, notes: [] }, line);
  }
});

test('in a line, a short option without a plausible value is data', async (t) => {
  const line = 'rpush argv -rpush -ping -r dir -w';
  t.strictSame(await run('', { input: line }), { exitCode: 0, sent: [line], notes: [] });
});

test('a -- after the command is refused, because it would be stored', async (t) => {
  const { exitCode, sent, notes } = await run('rpush q -- -x');
  t.strictSame([exitCode, sent], [2, []]);
  t.matchStrict(notes, [/^kvcli: -- after a Redis command would be sent as data; .*"kvcli -- rpush …"/]);
});

test('the message repeats no password', async (t) => {
  for (const line of ['auth --user hunter2', 'unlink k -h quoral://app:hunter2@db1', 'auth -hhunter2:1']) {
    const { notes } = await run(line);
    t.strictSame([notes.length, notes[0]?.includes('hunter2')], [1, false], `${notes}`);
  }
});

test('the prompt refuses too, and names spellings that work there', async (t) => {
  const env = { QUORAL_HISTORY: `${t.testdir()}/history` };
  const advice = {
    'unlink k -w 3': 'for the option, use "-w 3 unlink …"; for data, use "-- unlink …"',
    'unlink k --db 3': 'for the option, leave the prompt and use "kvcli --db 3 unlink …"; for data',
  };
  for (const [line, expected] of Object.entries(advice)) {
    const { sent, notes } = await run('', { ...terminal(`${line}\r`), env });
    t.strictSame([sent, notes.at(-1)?.includes(expected)], [[], true], `${notes}`);
  }
  t.strictSame((await run('', { ...terminal('-- unlink k -w 3\r'), env })).sent, ['unlink k -w 3']);
});
