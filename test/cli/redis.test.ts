/** `kvcli redis`: what is sent, what is shown, and how it ends. */
import t from 'tap';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { FakeRedis, type Script } from './fake-redis.ts';
import { kvcli, type RunOptions } from './kvcli-run.ts';

/** One run against nodes that answer as the script says. */
async function run(
  script: Script,
  args: readonly string[],
  options: RunOptions & { network?: FakeRedis } = {},
) {
  const network = options.network ?? new FakeRedis(script);
  const { exitCode, output } = await kvcli(args, { network, ...options });
  const { text, notes, bytes } = output;
  return { exitCode, text, notes, bytes, network, asked: network.commands.slice(1) };
}

const OK: Script = () => '+OK\r\n';

t.test('arguments are sent unchanged', async (t) => {
  const cases: [args: string[], asked: string[]][] = [
    [['redis', 'PING'], ['PING']],
    [
      ['redis', 'set', 'k', 'é "x"', ''],
      ['set', 'k', 'é "x"', ''],
    ],
    [
      ['redis', 'SET', 'k', '-r', '--json', '-h'],
      ['SET', 'k', '-r', '--json', '-h'],
    ],
    [
      ['redis', 'GETRANGE', 'k', '0', '-1'],
      ['GETRANGE', 'k', '0', '-1'],
    ],
    [
      ['redis', 'SET', '--help'],
      ['SET', '--help'],
    ],
    [
      ['redis', 'SET', 'k', '--', 'v'],
      ['SET', 'k', '--', 'v'],
    ],
    [
      ['redis', '--resp3', 'GET', '--resp3'],
      ['GET', '--resp3'],
    ],
    [
      ['redis', '--timeout', '5s', 'redis', '-w'],
      ['redis', '-w'],
    ],
    [
      ['--timeout', '5s', 'redis', 'GET', '-h', 'x'],
      ['GET', '-h', 'x'],
    ],
    [
      ['redis', '--', '--odd', '-r'],
      ['--odd', '-r'],
    ],
  ];
  for (const [args, asked] of cases) {
    const result = await run(OK, args);
    t.strictSame(result.asked, [asked], args.join(' '));
    t.equal(result.exitCode, 0, `${args.join(' ')} ${result.notes}`);
    t.equal(result.network.open, 0, 'the connection is closed');
  }
});

t.test('at a terminal, redirected, as JSON; exit codes', async (t) => {
  const script: Script = ([name]) =>
    ({ GET: '$5\r\nhello\r\n', NONE: '$-1\r\n', TTL: ':1\r\n', LIST: '*2\r\n+a\r\n_\r\n' })[name!] ??
    '-ERR no\r\n';
  const cases: [name: string, exitCode: number, terminal: string, raw: string, json: string][] = [
    ['GET', 0, '"hello"\n', 'hello\n', '"hello"\n'],
    ['NONE', 1, '(nil)\n', '\n', 'null\n'],
    ['TTL', 0, '(integer) 1\n', '1\n', '1\n'],
    ['LIST', 0, '1) a\n2) (nil)\n', 'a\n\n', '["a",null]\n'],
    ['NOPE', 2, '', '', ''],
  ];
  for (const [name, exitCode, terminal, raw, json] of cases) {
    const shown = await run(script, ['redis', name], { isTerminal: true });
    const piped = await run(script, ['redis', name]);
    const asJson = await run(script, ['redis', '--json', name]);
    t.strictSame([shown.exitCode, piped.exitCode, asJson.exitCode], [exitCode, exitCode, exitCode], name);
    t.strictSame([shown.text, piped.text, asJson.text], [terminal, raw, json], name);
    if (exitCode !== 2) continue;
    t.strictSame(shown.notes, ['(error) ERR no']);
    t.strictSame(JSON.parse(asJson.notes[0]!), { error: { code: 'ERR', message: 'no', definite: true } });
  }
  const binary = await run(() => '$3\r\n\0\xff\n\r\n', ['redis', 'GET', 'k']);
  t.strictSame([...binary.bytes], [0, 255, 10, 10]);
});

t.test('replies of INFO and CLIENT LIST are printed as lines', async (t) => {
  const script: Script = () => '$12\r\n# Server\r\na:\r\n';
  for (const words of [['INFO'], ['info', 'server'], ['Client', 'List']]) {
    t.equal((await run(script, ['redis', ...words], { isTerminal: true })).text, '# Server\na:\n');
  }
  t.equal((await run(script, ['redis', 'GET', 'INFO'], { isTerminal: true })).text, '"# Server\\r\\na:"\n');
});

t.test('an indeterminate error is marked as such', async (t) => {
  const script: Script = () => '-QUORUM_TIMEOUT 1 of 2 acks; it may have happened\r\n';
  const { notes, exitCode } = await run(script, ['redis', '--json', 'SET', 'k', 'v']);
  t.equal(exitCode, 2);
  const { error } = JSON.parse(notes[0]!) as { error: { code: string; definite: boolean } };
  t.strictSame([error.code, error.definite], ['QUORUM_TIMEOUT', false]);
});

t.test('wrong arguments print the syntax of the command', async (t) => {
  const script: Script = (words) => `-ERR wrong number of arguments for '${words[0]}' command\r\n`;
  const set = await run(script, ['redis', 'set', 'k']);
  t.equal(set.exitCode, 2);
  t.matchStrict(set.notes, [
    /^\(error\) ERR wrong number/,
    /^SET key value \[NX \| XX \| IFEQ ifeq-value \| IFNE ifne-value\] \[GET\] \[EX seconds \| .*\]\n {4}Sets the value of a key/,
  ]);
  const kill = await run(script, ['redis', 'client', 'kill']);
  t.matchStrict(kill.notes[1], /^CLIENT KILL </);
  const json = await run(script, ['redis', '--json', 'GET']);
  t.matchStrict(JSON.parse(json.notes[0]!), {
    error: { code: 'ERR', advice: 'GET key: Returns the value of a key.' },
  });
  t.equal((await run(script, ['redis', 'NOT-HERE'])).notes.length, 1, 'the node may know more commands');
  t.equal((await run(() => '-ERR syntax error\r\n', ['redis', 'SET'])).notes.length, 1);
});

t.test('help, without asking a node', async (t) => {
  const general = await run(OK, ['redis', '--help']);
  t.matchStrict(
    general.text,
    /^Usage: kvcli redis [\s\S]*Redis commands:\n {2}ACL APPEND ASKING AUTH BITCOUNT BITFIELD BITFIELD_RO BITOP /,
  );
  const one = await run(OK, ['redis', '--help', 'get']);
  t.equal(one.text, 'GET key\n    Returns the value of a key.\n');
  t.matchStrict((await run(OK, ['help', 'redis'])).text, /^Usage: kvcli redis /);
  const none = await run(OK, ['redis', '--help', 'nope']);
  t.matchStrict(none.notes, [
    /^kvcli: no help for Redis command nope; a newer node may still support it; see /,
  ]);
  t.strictSame([general.exitCode, one.exitCode, none.exitCode], [0, 0, 2]);
  for (const { network } of [general, one, none]) t.strictSame(network.hosts, []);
});

t.test('invalid usage is rejected before anything is sent', async (t) => {
  const cases: [args: string[], problem: RegExp][] = [
    [['redis'], /missing Redis command/],
    [['redis', '--hex', 'GET', 'k'], /does not support --hex/],
    [['--hex-keys', 'redis', 'GET', 'k'], /does not support --hex/],
    [['redis', '--nope', 'GET', 'k'], /unknown option '--nope'/],
    [['redis', '--timeout', '31s', 'GET'], /timeout/],
  ];
  for (const [args, problem] of cases) {
    const { exitCode, notes, network } = await run(OK, args);
    t.equal(exitCode, 2);
    t.matchStrict(notes, [problem]);
    t.strictSame(network.hosts, []);
  }
});

t.test('RESP3 and quorums are set before the command', async (t) => {
  t.strictSame((await run(OK, ['redis', '--resp3', 'GET', 'k'])).network.commands, [
    ['HELLO', '3'],
    ['GET', 'k'],
  ]);
  const both = await run(OK, ['-r', '1', 'redis', 'GET', 'k']);
  t.strictSame(both.network.commands, [['PING'], ['QUORAL', 'LEVEL', '1', '0'], ['GET', 'k']]);
  const refused = await run(
    ([name]) => (name === 'QUORAL' ? '-ERR no\r\n' : '+OK\r\n'),
    ['redis', '-w', '3', 'GET'],
  );
  t.strictSame([refused.exitCode, refused.notes, refused.asked.length], [2, ['(error) ERR no'], 1]);
  const network = new FakeRedis(() => '-NOPROTO unsupported\r\n');
  network.greets = false;
  const old = await run(OK, ['redis', '--resp3', 'GET', 'k'], { network });
  t.strictSame([old.exitCode, old.notes, old.asked], [2, ['(error) NOPROTO unsupported'], []]);
});

t.test('the command goes to the first host that responds', async (t) => {
  const network = new FakeRedis(OK);
  network.refusing.add('a:1');
  network.silent.add('b:1');
  const { exitCode } = await run(OK, ['-h', 'a:1,b:1,c:1,d:1', 'redis', 'PING'], { network });
  t.equal(exitCode, 0);
  t.strictSame(network.hosts, ['a:1', 'b:1', 'c:1']);
});

t.test('the error is definite when no host replies', async (t) => {
  const refusing = new FakeRedis(OK);
  refusing.refusing.add('a:1');
  const refused = await run(OK, ['-h', 'a:1', 'redis', 'SET', 'k', 'v'], { network: refusing });
  t.matchStrict(refused.notes, [
    /^kvcli: CONNECT_FAILED: cannot connect to a:1: connection refused \(did not happen\); start a cluster/,
  ]);
  const silent = new FakeRedis(OK);
  silent.silent.add('a:1');
  const unconnected = await run(OK, ['-h', 'a:1', 'redis', '--timeout', '1500', 'PING'], { network: silent });
  t.matchStrict(unconnected.notes, [
    /^kvcli: TIMEOUT: a:1: cannot connect to a:1 in 1,500 ms \(did not happen\); increase --timeout/,
  ]);
  for (const [answer, problem] of [
    [
      'HTTP/1.1 400 Bad Request\r\n\r\n',
      /^kvcli: PROTOCOL: a:1: malformed Redis reply: unknown type byte "H" \(did not happen\); check that the address given with -h is a Quoral node/,
    ],
    ['', /^kvcli: TIMEOUT: a:1: no reply in 3,000 ms \(did not happen\)/],
    [null, /^kvcli: CONNECTION_LOST: a:1: the node closed the connection without a reply \(did not happen\)/],
  ] as const) {
    const network = new FakeRedis(() => answer);
    network.greets = false;
    const { exitCode, notes } = await run(OK, ['-h', 'a:1', 'redis', 'SET', 'k', 'v'], { network });
    t.equal(exitCode, 2);
    t.matchStrict(notes, [problem]);
    t.strictSame(network.commands, [['PING']]);
    t.equal(network.open, 0);
  }
});

t.test('a command without a reply fails as "may have happened"', async (t) => {
  const cases: [answer: string | null, problem: RegExp][] = [
    ['', /^kvcli: TIMEOUT: no reply in 700 ms \(may have happened\); some commands, such as SHUTDOWN/],
    [
      null,
      /^kvcli: CONNECTION_LOST: the node closed the connection without a reply \(may have happened\); some commands/,
    ],
    ['*2\r\n:1\r\n', /^kvcli: TIMEOUT: the reply was incomplete after 700 ms \(may have happened\)/],
    ['>1\r\n+a\r\n', /^kvcli: TIMEOUT: no reply in 700 ms, only push messages \(may have happened\)/],
    ['?', /^kvcli: PROTOCOL: malformed Redis reply: .* \(may have happened\)/],
  ];
  for (const [answer, problem] of cases) {
    const { exitCode, notes, network, text } = await run(() => answer, ['redis', '--timeout', '700', 'X']);
    t.equal(exitCode, 2);
    t.matchStrict(notes, [problem]);
    t.equal(network.open, 0);
    t.equal(text, answer?.startsWith('>') ? 'a\n' : '', 'what was pushed is shown');
  }
  const default2s = await run(() => '', ['redis', 'CLIENT', 'REPLY', 'OFF']);
  t.matchStrict(default2s.notes, [/no reply in 2,000 ms/]);
});

t.test('a node that keeps sending: its first reply, and what it pushed before', async (t) => {
  const chatty = await run(() => '+OK\r\n+1\r\n+2\r\n', ['redis', 'X']);
  t.strictSame([chatty.exitCode, chatty.text], [0, 'OK\n']);
  const subscribed = await run(() => '>1\r\n+a\r\n>1\r\n+b\r\n:1\r\n', ['redis', '--resp3', 'X']);
  t.strictSame([subscribed.exitCode, subscribed.text], [0, 'a\nb\n1\n']);
});

t.test('an interrupt ends the command', async (t) => {
  const interrupt = new AbortController();
  const script: Script = () => {
    setImmediate(() => interrupt.abort());
    return '';
  };
  const { exitCode, notes, network } = await run(script, ['redis', 'X'], { signal: interrupt.signal });
  t.equal(exitCode, 2);
  t.matchStrict(notes, [/^kvcli: ABORTED: interrupted before the node replied \(may have happened\)/]);
  t.equal(network.open, 0);
  const before = await run(OK, ['-h', 'a:1,b:1', 'redis', 'X'], { signal: AbortSignal.abort() });
  t.matchStrict(before.notes, [/ABORTED: .* \(did not happen\)/]);
  t.strictSame(before.network.commands, []);
});

t.test('no timer is left, and a large reply comes whole', async (t) => {
  const clock = new AutoClock();
  const value = 'x'.repeat(100_000);
  const { text } = await run(() => `$${value.length}\r\n${value}\r\n`, ['redis', 'GET', 'k'], {
    client: new FakeClient(clock),
  });
  t.equal(text, `${value}\n`);
  t.equal(clock.pending, 0);
});

t.test('at the prompt: one connection; no option of kvcli after the command', async (t) => {
  const network = new FakeRedis(([name]) => (name === 'GET' ? '$1\r\nv\r\n' : '-ERR no\r\n'));
  const input = 'redis GET -r\nredis NOPE\nredis --json GET k\n';
  const { exitCode, output } = await kvcli(['--timeout', '500'], { network, input });
  t.equal(exitCode, 2);
  t.equal(output.text, 'v\n"v"\n');
  t.strictSame(output.notes, ['(error) ERR no']);
  t.equal(network.hosts.length, 1);
});

t.test('a blocking command gets the time that it asks for', async (t) => {
  const { notes } = await run(() => '', ['blpop', 'k', '60']);
  t.matchStrict(notes, [/no reply in 72,000 ms/]);
});
