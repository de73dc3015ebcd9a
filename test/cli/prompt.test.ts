import { readFileSync, statSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { test } from 'tap';
import { buildProgram } from '../../cli/kvcli-program.ts';
import { complete, type Grammar } from '../../cli/prompt/completer.ts';
import { grammarOf } from '../../cli/prompt/grammar.ts';
import { HISTORY_LINES_MAX, History } from '../../cli/prompt/history.ts';
import { completePath } from '../../cli/prompt/path-completion.ts';
import { runPrompt } from '../../cli/prompt/prompt.ts';
import { tokenize } from '../../cli/prompt/tokenizer.ts';
import { namesTree, redisCommands } from '../../cli/redis/command-docs.ts';
import { DONE, type ExitCode, FAILED } from '../../cli/session.ts';
import { definite } from '../../src/base/errors.ts';
import { AutoClock } from './auto-clock.ts';
import { FakeClient } from './fake-client.ts';
import { kvcli } from './kvcli-run.ts';

test('a line is split as a shell splits it', async (t) => {
  const cases: [string, string[], string?][] = [
    ['', []],
    ['  get   k  ', ['get', 'k']],
    [`set k 'a b'`, ['set', 'k', 'a b']],
    [`set k "a \\"b\\" \\n\\t\\\\"`, ['set', 'k', 'a "b" \n\t\\']],
    [`set k "\\d"`, ['set', 'k', '\\d']],
    [`'\\n'`, ['\\n']],
    [`a\\ b c`, ['a b', 'c']],
    [`pre"mid"'post'`, ['premidpost']],
    [`set k ''`, ['set', 'k', '']],
    [`set k ""`, ['set', 'k', '']],
    [`it\\'s`, [`it's`]],
    [`set k 'open`, ['set', 'k', 'open'], `'`],
    [`set k "open \\"`, ['set', 'k', 'open "'], `"`],
    [`set k x\\`, ['set', 'k', 'x'], '\\'],
  ];
  for (const [line, words, unclosed] of cases) {
    const tokens = tokenize(line);
    t.strictSame(
      tokens.words.map((word) => word.text),
      words,
      JSON.stringify(line),
    );
    t.equal(tokens.unclosed, unclosed, JSON.stringify(line));
  }
  t.strictSame(tokenize('ab  "c"').words, [
    { text: 'ab', start: 0, isQuoted: false },
    { text: 'c', start: 4, isQuoted: true },
  ]);
});

const GRAMMAR: Grammar = {
  commands: new Map([
    ['get', []],
    ['scan', ['--values', '--limit']],
    ['redis', []],
    ['set', ['--ttl']],
    ['status', ['--all']],
    ['help', []],
  ]),
  words: new Map([['redis', new Map([['CLIENT', new Map([['KILL', new Map()]])]])]]),
  globalOptions: ['--json', '-r'],
};

test('completion', async (t) => {
  const cases: [string, string[], string][] = [
    ['', ['get', 'help', 'redis', 'scan', 'set', 'status'], ''],
    ['s', ['scan', 'set', 'status'], 's'],
    ['st', ['status '], 'st'],
    ['  st', ['status '], 'st'],
    ['x', [], 'x'],
    ['get', ['get '], 'get'],
    ['get ', [], ''],
    ['scan --v', ['--values '], '--v'],
    ['scan -', ['--json', '--limit', '--values', '-r'], '-'],
    ['set k v --t', ['--ttl '], '--t'],
    ['set k -- --t', [], '--t'],
    ['get --t', [], '--t'],
    ['help s', ['scan', 'set', 'status'], 's'],
    ['help scan -', [], '-'],
    ['nope --j', [], '--j'],
    ['set "k', [], 'set "k'],
    ['set k "--t"', [], 'set k "--t"'],
  ];
  for (const [line, hits, fragment] of cases)
    t.strictSame(complete(line, GRAMMAR), [hits, fragment], JSON.stringify(line));
});

const program = buildProgram({ mode: 'prompt', write: () => {}, run: async () => {} });

test('completion knows the commands of an operator', async (t) => {
  const grammar = grammarOf(program, new Map());
  const cases: [string, string[], string][] = [
    ['rep', ['repair '], 'rep'],
    ['repair --s', ['--slot '], '--s'],
    ['members --w', ['--watch '], '--w'],
    ['status --v', ['--verbose '], '--v'],
    ['log', ['log-level '], 'log'],
    ['log-level ', ['debug', 'info', 'warn', 'error'], ''],
    ['log-level d', ['debug '], 'd'],
    ['log-level debug ', [], ''],
    ['log-level --al', ['--all '], '--al'],
  ];
  for (const [line, hits, fragment] of cases)
    t.strictSame(complete(line, grammar), [hits, fragment], JSON.stringify(line));
});

test('completion knows the commands of Redis, in any case', async (t) => {
  const redis = grammarOf(program, namesTree(await redisCommands()));
  const cases: [string, string[] | RegExp, string][] = [
    ['red', ['redis '], 'red'],
    ['redis ', /^ACL,APPEND,ASKING,AUTH,.*GET,.*UNLINK,.*WATCH,.*ZUNIONSTORE$/, ''],
    ['redis mge', ['MGET '], 'mge'],
    ['redis CLU', ['CLUSTER '], 'CLU'],
    ['redis cl', ['CLIENT', 'CLUSTER'], 'cl'],
    ['redis CLIENT ', /^CACHING,GETNAME,.*KILL,.*SETNAME,.*UNBLOCK$/, ''],
    ['redis client no', ['NO-EVICT', 'NO-TOUCH'], 'no'],
    ['redis --resp3 --json Client kI', ['KILL '], 'kI'],
    ['redis CLIENT KILL ', [], ''],
    ['redis GET ', [], ''],
    ['redis NOPE ', [], ''],
    ['redis NOPE KI', [], 'KI'],
    ['redis --r', ['--resp3 '], '--r'],
    ['redis GET --r', [], '--r'],
    ['log-level --all D', ['debug '], 'D'],
    ['get CL', [], 'CL'],
  ];
  for (const [line, hits, fragment] of cases) {
    const [found, replaced] = complete(line, redis);
    if (Array.isArray(hits)) t.strictSame(found, hits, JSON.stringify(line));
    else t.matchStrict([...found].sort().join(), hits, JSON.stringify(line));
    t.equal(replaced, fragment);
  }
});

test('a file name with control characters is not offered as a completion', async (t) => {
  const folder = t.testdir({ 'a\x1b[2J': '', ab: '' });
  t.strictSame(
    completePath(`${folder}/a`).map((path) => path.split('/').at(-1)),
    ['ab'],
  );
});

test('history: kept privately, cut to size, without secrets and repetitions', async (t) => {
  const path = `${t.testdir({})}/history`;
  const problems: string[] = [];
  const history = new History(path, (problem) => problems.push(problem));
  t.strictSame(await history.load(), []);
  for (const line of ['get a', 'get a', ' set password x', '', 'get b', 'get a']) await history.add(line);
  t.equal(readFileSync(path, 'utf8'), 'get a\nget b\nget a\n');
  t.equal(statSync(path).mode & 0o777, 0o600);
  for (let i = 0; i < HISTORY_LINES_MAX; i += 1) await history.add(`get ${i}`);
  const lines = await new History(path, () => {}).load();
  t.equal(lines.length, HISTORY_LINES_MAX);
  t.equal(lines.at(-1), `get ${HISTORY_LINES_MAX - 1}`);
  t.equal(readFileSync(path, 'utf8').split('\n').length, HISTORY_LINES_MAX + 1, 'the file is cut as well');
  t.strictSame(problems, []);
});

test('an unusable history file is reported once and is otherwise ignored', async (t) => {
  const problems: string[] = [];
  const history = new History(t.testdir({}), (problem) => problems.push(problem));
  t.strictSame(await history.load(), []);
  await history.add('a');
  await history.add('b');
  t.matchStrict(problems, [/^cannot save history: EISDIR/]);
});

test('piped lines are commands; the exit code is that of the worst', async (t) => {
  const client = new FakeClient(new AutoClock());
  const input = `# a comment\nset k 'two words'\nget k\n\nget none\nexit\nget never\n`;
  const { output, exitCode } = await kvcli([], { client, input });
  t.equal(exitCode, 0);
  t.equal(output.text, 'two words\n\n', 'each answer ends with a line, and an absent key is an empty one');
  t.strictSame(output.notes, []);
  t.strictSame(
    client.calls.map(({ key }) => key),
    ['k', 'k', 'none'],
  );
});

test('errors do not end the prompt', async (t) => {
  const client = new FakeClient(new AutoClock());
  client.writeFault = (key) =>
    key === 'b' ? { error: definite('BUSY', 'busy'), isApplied: false } : undefined;
  const input = `gte k\nset 'k\nset b 1\nset a -\nset a 1 -h x:1\nset a 1\n`;
  const { output, exitCode } = await kvcli([], { client, input });
  t.equal(exitCode, 2);
  t.matchStrict(output.notes, [
    /^kvcli: unknown command 'gte' \(Did you mean get\?\); see "help"$/,
    /^kvcli: unclosed quote '$/,
    /^kvcli: BUSY: busy \(did not happen\)/,
    /^kvcli: cannot read a value from standard input at the prompt/,
    /^kvcli: unknown option '-h'/,
  ]);
  t.ok(client.peek('a'));
});

test('options of the shell hold for every line, and -h stays with the prompt', async (t) => {
  const client = new FakeClient(new AutoClock());
  const { hosts, output } = await kvcli(['--json', '-h', 'a:1', '-r', '2'], {
    client,
    input: 'get k\nget k -r 1\n',
  });
  t.strictSame(hosts, ['a:1']);
  t.strictSame(
    client.calls.map(({ options }) => options.r),
    [2, 1],
  );
  t.equal(output.json.length, 2);
});

interface Typing {
  readonly ended: Promise<void>;
  readonly input: PassThrough;
  readonly shown: () => string;
  readonly ran: string[][];
  readonly signals: AbortSignal[];
}

function typing(run: (words: readonly string[], signal: AbortSignal) => Promise<ExitCode>): Typing {
  const input = new PassThrough();
  const output = new PassThrough();
  let shown = '';
  output.on('data', (chunk) => {
    shown += String(chunk);
  });
  const ran: string[][] = [];
  const signals: AbortSignal[] = [];
  const ended = runPrompt({
    input,
    output,
    grammar: GRAMMAR,
    history: undefined,
    label: async () => `n${ran.length + 1}> `,
    run: (words, signal) => {
      ran.push([...words]);
      signals.push(signal);
      return run(words, signal);
    },
    note: (line) => output.write(`${line}\n`),
  });
  return { ended, input, shown: () => shown, ran, signals };
}

/** Waits for what the line editor does, which takes some turns of the event loop. */
async function until(condition: () => boolean): Promise<void> {
  for (let i = 0; i < 2000 && !condition(); i += 1) await new Promise((resolve) => setImmediate(resolve));
}

test('a terminal: prompts with the node, completes, leaves at Ctrl-D', async (t) => {
  const { ended, input, shown, ran } = typing(async () => FAILED);
  await until(() => shown().includes('n1> '));
  input.write('sta');
  input.write('\t');
  await until(() => shown().includes('status '));
  input.write('--all\r');
  await until(() => shown().includes('n2> '));
  t.strictSame(ran, [['status', '--all']]);
  input.write('\x04');
  await ended;
});

test('a terminal: completion corrects the case of a word', async (t) => {
  const { ended, input, shown, ran } = typing(async () => DONE);
  await until(() => shown().includes('n1> '));
  input.write('redis cli');
  input.write('\t');
  await until(() => shown().includes('CLIENT'));
  input.write('ki');
  input.write('\t');
  await until(() => shown().includes('KILL'));
  input.write('x\r');
  await until(() => ran.length === 1);
  t.strictSame(ran, [['redis', 'CLIENT', 'KILL', 'x']]);
  input.write('\x04');
  await ended;
});

test('a terminal: the up arrow skips a line with a password', async (t) => {
  const { ended, input, shown, ran } = typing(async () => DONE);
  for (const [i, keys] of ['get k\r', 'auth app hunter2\r', '\x1b[A\r'].entries()) {
    await until(() => shown().includes(`n${i + 1}> `));
    input.write(keys);
  }
  await until(() => ran.length === 3);
  t.strictSame(ran, [
    ['get', 'k'],
    ['auth', 'app', 'hunter2'],
    ['get', 'k'],
  ]);
  input.write('\x04');
  await ended;
});

test('Ctrl-C clears the line, or interrupts the command that runs', async (t) => {
  const { ended, input, shown, ran, signals } = typing(
    (_, signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve(FAILED))),
  );
  await until(() => shown().includes('n1> '));
  input.write('half a li');
  input.write('\x03');
  await until(() => shown().includes('Ctrl-D to exit'));
  input.write('scan\r');
  await until(() => ran.length === 1);
  t.strictSame(ran, [['scan']], 'nothing is left of the cleared line');
  input.write('\x03');
  await until(() => shown().includes('n2> '));
  t.equal(signals[0]!.aborted, true);
  input.write('quit\r');
  await ended;
});
