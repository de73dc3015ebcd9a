/** `kvcli redis SUBSCRIBE`, and the channels of `kvcli user add`. */
import t from 'tap';
import { type Role, roleOf, rulesOf } from '../../cli/commands/user-roles.ts';
import { FakeRedis } from './fake-redis.ts';
import { kvcli } from './kvcli-run.ts';
import { MemoryOutput } from './memory-output.ts';

const stream = (sigil: string) =>
  `${sigil}3\r\n+subscribe\r\n+c\r\n:1\r\n${sigil}3\r\n+message\r\n+c\r\n+hello\r\n`;

t.test('a subscription prints its messages until it is interrupted', async (t) => {
  for (const [sigil, ...options] of [['*'], ['>', '--resp3']]) {
    const [output, interrupt] = [new MemoryOutput(), new AbortController()];
    const network = new FakeRedis(() => stream(sigil!));
    const running = kvcli(['redis', ...options, 'subscribe', 'c'], {
      network,
      output,
      signal: interrupt.signal,
    });
    while (!output.text.includes('hello') && output.notes.length === 0) await new Promise(setImmediate);
    // The timeout of the command passes meanwhile, because the clock advances whenever the program is idle.
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
    t.equal(network.open, 1);
    interrupt.abort();
    t.strictSame(
      [(await running).exitCode, output.text, network.open],
      [0, 'subscribe\nc\n1\nmessage\nc\nhello\n', 0],
    );
  }
});

t.test('a subscription that is refused, unanswered or cut off fails', async (t) => {
  const cases: [answer: string | null, note: RegExp][] = [
    ['-NOPERM no\r\n', /NOPERM no/],
    ['', /TIMEOUT/],
    [null, /closed the connection, which ends the subscription/],
  ];
  for (const [answer, note] of cases) {
    const { exitCode, output } = await kvcli(['redis', 'PSUBSCRIBE', '*'], {
      network: new FakeRedis(() => answer),
    });
    t.equal(exitCode, 2);
    t.matchStrict(String(output.notes), note);
  }
});

t.test('a new user gets the given channels, or all if it may write all keys', async (t) => {
  const cases: [role: Role, keys: string[], channels: string[], rules: string[]][] = [
    ['admin', [], [], ['&*']],
    ['read-write', [], [], ['&*']],
    ['read-write', ['a:*'], [], []],
    ['read-write', [], ['a', 'b'], ['&a', '&b']],
    ['read-write', ['a:*'], ['*', 'b'], ['&*']],
    ['read-only', [], [], []],
    ['read-only', [], ['a'], ['&a', '+@pubsub', '-publish', '-spublish']],
  ];
  for (const [role, keys, channels, expected] of cases) {
    const rules = rulesOf(role, { keys, channels });
    t.strictSame(
      rules.filter((rule) => /^&|pub/.test(rule)),
      expected,
    );
    t.equal(roleOf(rules.filter((rule) => /^[-+]/.test(rule)).join(' ')), role);
  }
  t.throws(() => rulesOf('admin', { keys: [], channels: ['a'] }), /--channels cannot restrict an admin/);
  t.throws(
    () => rulesOf('read-write', { keys: [], channels: ['a b'] }),
    /must not be empty or contain spaces/,
  );
});
