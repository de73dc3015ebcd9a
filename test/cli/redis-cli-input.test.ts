/** Input in the style of other tools, and binary data. */
import { test } from 'tap';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { FakeRedis } from './fake-redis.ts';
import { kvcli } from './kvcli-run.ts';

test('commands in upper case are kvcli’s own, and those that only Redis has go to it', async (t) => {
  const cases: [args: string[], asked: string[] | undefined, answer?: string][] = [
    [['GET', 'k'], undefined, 'v'],
    [['--json', 'Exists', 'k'], undefined, '{"key":"k","exists":true}\n'],
    [['ping'], ['ping'], 'OK\n'],
    [['-p', '7401', 'keys', '*'], ['keys', '*'], 'OK\n'],
    [['INFO', 'server'], ['INFO', 'server'], 'OK\n'],
    [['set', 'a', 'b', 'EX', '60'], ['set', 'a', 'b', 'EX', '60'], 'OK\n'],
    [['scan', '0', 'match', 'user:*'], ['scan', '0', 'match', 'user:*'], 'OK\n'],
  ];
  for (const [args, asked, answer] of cases) {
    const client = new FakeClient(new AutoClock());
    client.put('k', 'v');
    const network = new FakeRedis(() => '+OK\r\n');
    const { exitCode, output } = await kvcli(args, { client, network });
    t.equal(exitCode, 0, `${args.join(' ')} ${output.notes}`);
    t.strictSame(network.commands.slice(1), asked === undefined ? [] : [asked]);
    t.equal(output.text, answer);
  }
});

test('a redis-cli idiom with a different meaning gets a hint', async (t) => {
  const { output } = await kvcli(['scan', 'user:*']);
  t.strictSame(output.notes, ["kvcli: scan takes a prefix; for a pattern, use: kvcli redis KEYS 'user:*'"]);
  const cursor = await kvcli(['SCAN', '0']);
  t.strictSame(
    [cursor.exitCode, cursor.output.notes],
    [0, ['kvcli: scan takes 0 as a prefix; for a cursor, use: kvcli redis SCAN 0']],
  );
  t.equal((await kvcli([], { input: 'set 0a v\nscan 0' })).output.notes.length, 1, 'also if a key matches');
  t.strictSame((await kvcli([], { input: 'set 12 v\nscan 1' })).output.notes, []);
  const unknown = await kvcli(['json.set', 'k', '$', '1']);
  t.equal(unknown.exitCode, 2);
  t.matchStrict(unknown.output.notes, [/^kvcli: unknown command 'json\.set'/]);
  t.matchStrict((await kvcli([], { input: '?\nquit' })).output.text, /^Usage: kvcli /);
});

test('-p names a port, of this machine or of -h', async (t) => {
  t.strictSame((await kvcli(['get', 'k', '-p', '7401'])).hosts, ['127.0.0.1:7401']);
  t.strictSame((await kvcli(['-h', 'a', '-p', '7401', 'get', 'k'])).hosts, ['a:7401']);
  t.strictSame((await kvcli(['-h', '::1', '-p', '7401', 'get', 'k'])).hosts, ['[::1]:7401']);
  t.strictSame((await kvcli(['-p', '7401', '--json'], { input: 'get k' })).hosts, ['127.0.0.1:7401']);
});

test('an argument that is not UTF-8 is rejected with alternatives', async (t) => {
  // So Node.js gives what a shell makes of $'Zo\xeb'.
  for (const args of [
    ['set', 'a', 'Zo\ufffd'],
    ['get', 'Zo\ufffd'],
    ['redis', 'GET', 'Zo\ufffd'],
  ]) {
    const { exitCode, output, client } = await kvcli(args);
    t.equal(exitCode, 2);
    t.matchStrict(output.notes, [/^kvcli: the argument "Zo\ufffd" is not valid UTF-8; .*--hex.*--hex-keys$/]);
    t.strictSame(client.calls, []);
  }
});

test('piped commands are bytes', async (t) => {
  const client = new FakeClient(new AutoClock());
  const network = new FakeRedis(() => '+OK\r\n');
  const input = Buffer.from("set latin Zo\xeb\nset 'Zo\xeb \xc3\xa9' x\nredis SET k Zo\xeb", 'latin1');
  t.equal((await kvcli([], { client, network, input })).exitCode, 0);
  t.equal(Buffer.from(client.peek('latin')!.value).toString('hex'), '5a6feb');
  t.equal(client.peek(Buffer.from('Zo\xeb \xc3\xa9', 'latin1'))?.value.length, 1);
  t.strictSame(network.commands.at(-1)?.[2]?.length, 3);
  const ofWindows = Buffer.from('\ufeffset k é\r\n', 'utf16le');
  t.equal(String((await kvcli([], { input: ofWindows })).client.peek('k')?.value), 'é');
});

test('shell completion lists the possible next arguments', async (t) => {
  const dir = t.testdir({ 'my file.json': '', folder: { 'a.csv': '' } });
  const cases: [line: string, ...hits: string[]][] = [
    ['kvcli st', 'status'],
    ['kvcli -h a:1 --json scan --v', '--values', '--version'],
    ['kvcli redis cli', 'CLIENT'],
    ['kvcli get --ve', '--version'],
    ['kvcli per', 'persist'],
    ['kvcli del --if', '--if-version'],
    ['kvcli ex', 'exists', 'expire', 'export'],
    [`kvcli import ${dir}/`, `${dir}/folder/`, `${dir}/my\\ file.json`],
    [`kvcli import ${dir}/my\\ f`, `${dir}/my\\ file.json`],
    [`kvcli export ${dir}/folder/`, `${dir}/folder/a.csv`],
    [`kvcli import ${dir}/none/`],
  ];
  for (const [line, ...hits] of cases) {
    const { output } = await kvcli(['completion', '--line', line]);
    t.strictSame(output.text.split('\n').slice(0, -1), hits, line);
  }
  for (const shell of ['bash', 'zsh', 'fish'])
    t.matchStrict((await kvcli(['completion', shell])).output.text, /kvcli completion --line/);
  t.equal((await kvcli(['completion'])).exitCode, 2);
});
