/** A limit of a whole transaction discards all of it, wherever it is reached. Other errors fail only their command. */
import t, { type Test } from 'tap';
import { DeliveryQueue } from '../../../src/features/notify/pubsub/delivery-queue.ts';
import { SpeculativeSeries } from '../../../src/transactions/sharing/speculation.ts';
import { EVAL } from '../../../src/wire/message-type.ts';
import { type BudgetRig, budgetRig, LIMIT, times, type Words } from '../../budgets/rig.ts';
import { hostPrograms } from '../../support/programs.ts';
import { encodeCommand } from '../../support/resp-client.ts';

const OUT_OF_STEPS = /^-EXECABORT .*: Script exceeded the limit of 20000000 steps; .* --max-script-steps$/;
const TOO_MANY_MESSAGES = /^-(ERR|EXECABORT) .*the messages of one transaction may have at most/;
const MARK = "redis.call('incr', KEYS[1])";

const rig = await budgetRig(['a', 'b'], {
  clientMemoryBytes: 256 * LIMIT,
  // A program that `hostPrograms` runs has no sender to return to, and ends at `atomicSteps`.
  workLimits: { longSteps: 20_000_000, atomicSteps: 20_000_000 },
});
const { cluster, admin } = rig;
const subscriber = await rig.connect();
await subscriber.run('SUBSCRIBE', 'news');

/** Increments `key`, and then runs `body`. */
const script = (body: string, key = 'n'): Words => ['EVAL', `${MARK} ${body}`, '1', key];
/** Takes as many steps, in far less time than a loop would. */
const work = (millions: number) =>
  `local s = string.rep('x', 2^14) for _ = 1, ${millions * 200} do redis.sha1hex(s) end`;
const publish = (count: number, call = 'pcall') =>
  `local m = ('x'):rep(2^10):rep(2^12) for _ = 1, ${count} do redis.${call}('publish', 'unheard', m) end`;

async function pipeline(commands: readonly Words[], on: BudgetRig = rig): Promise<string[]> {
  on.admin.replies.length = 0;
  on.admin.send(Buffer.concat(commands.map(encodeCommand)));
  await on.cluster.eventually(() => on.admin.replies.length === commands.length);
  return [...on.admin.replies];
}

async function multi(commands: readonly Words[], on: BudgetRig = rig): Promise<string> {
  return (await pipeline([['MULTI'], ...commands, ['EXEC']], on)).at(-1)!;
}

/** Surrounds the commands with writes and a message. */
const amidWrites = (...commands: readonly Words[]): Words[] => [
  ['SET', 'before', '1'],
  ['PUBLISH', 'news', 'm'],
  ...commands,
  ['SET', 'after', '1'],
];

async function requireNoEffect(t: Test): Promise<void> {
  t.equal(await admin.run('MGET', 'before', 'n', 'after'), '[$-1, $-1, $-1]');
  t.strictSame(subscriber.replies, []);
}

t.beforeEach(async () => {
  await admin.lines('DEL before n after');
  // The node may be resting from long scripts.
  await cluster.run(500);
  subscriber.replies.length = 0;
});

const SCRIPTS = times(40, () => script(work(1)));

for (const [name, commands] of [
  ['40 scripts', amidWrites(...SCRIPTS)],
  ['40 scripts on one key', SCRIPTS],
  [
    'a last script that never ends, under pcall',
    [['SET', 'before', '1'], script(`pcall(function() ${work(99)} end)`)],
  ],
  [
    'scripts with undeclared keys',
    amidWrites(...times(40, (i) => script(`redis.call('incr', 'u${i}') ${work(1)}`))),
  ],
] as const)
  t.test(`${name}: beyond the step limit, EXEC writes nothing`, async (t) => {
    t.matchStrict(await multi(commands), OUT_OF_STEPS);
    await requireNoEffect(t);
  });

t.test('the same holds for a speculative run', async (t) => {
  const undeclared = script("redis.call('incr', 'u')", 'before');
  t.equal(await multi([undeclared, ['DEL', 'before']]), '[$-1, :1]');
  const speculations = t.capture(SpeculativeSeries.prototype, 'end', SpeculativeSeries.prototype.end);
  t.matchStrict(await multi([undeclared, ...SCRIPTS]), OUT_OF_STEPS);
  t.ok(speculations().length > 0);
  await requireNoEffect(t);
});

t.test('the same holds on the node to which the transaction is forwarded', async (t) => {
  const { refusals } = await hostPrograms(t, cluster);
  t.matchStrict(await multi(amidWrites(...SCRIPTS)), OUT_OF_STEPS);
  t.strictSame(refusals, ['TOO_LARGE']);
  await requireNoEffect(t);
});

t.test('the same holds over HTTP', async (t) => {
  const { status, text } = await cluster.until(
    rig.http('POST /redis/multi-exec', JSON.stringify(amidWrites(...SCRIPTS))),
  );
  t.equal(status, 400);
  t.matchStrict(`-${JSON.parse(text).error}`, OUT_OF_STEPS);
  await requireNoEffect(t);
});

t.test('a run that reaches a limit only because it lacks a key is repeated', async (t) => {
  await admin.run('SET', 'ready', '1');
  for (const excess of [work(99), publish(7)])
    t.equal(
      await multi([
        script(`if not redis.call('get', 'ready') then ${excess} end`, 'first'),
        ['DEL', 'first'],
      ]),
      '[$-1, :1]',
    );
});

t.test('pipelined scripts do not share a limit, and one that exceeds its own fails alone', async (t) => {
  const [small, messages] = [script(''), script(publish(4, 'call'))];
  t.matchStrict(
    await pipeline([
      ...SCRIPTS,
      script(work(99)),
      small,
      messages,
      messages,
      small,
      script(publish(7)),
      small,
    ]),
    [
      ...SCRIPTS.map(() => '$-1'),
      /^-ERR Script exceeded the limit/,
      ...times(4, () => '$-1'),
      TOO_MANY_MESSAGES,
      '$-1',
    ],
  );
  t.equal(await admin.run('GET', 'n'), '"45"');
});

t.test("a command's own error or limit does not undo the others", async (t) => {
  const failing = [
    ['LPUSH', 'before', 'x'],
    ['SETRANGE', 'before', '20000000', 'x'],
    script("error('raised')"),
    script('local function f() return 1 + f() end f()'),
  ];
  t.matchStrict(
    await multi(amidWrites(...failing)),
    /^\[\+OK, :1, -WRONGTYPE .*, -ERR .*, -ERR .*raised.*, -ERR .*stack overflow.*, \+OK\]$/,
  );
  t.equal(await admin.run('MGET', 'before', 'n', 'after'), '["1", "1", "1"]');
});

t.test('too many messages discard the writes and the earlier messages', async (t) => {
  for (const call of ['call', 'pcall'])
    t.matchStrict(
      await admin.run(...script(`redis.call('publish', 'news', 'm') ${publish(7, call)}`)),
      TOO_MANY_MESSAGES,
    );
  t.matchStrict(await multi(amidWrites(script(publish(4)), script(publish(4)))), TOO_MANY_MESSAGES);
  await requireNoEffect(t);
});

t.test('a node that has no room for messages refuses a transaction that publishes', async (t) => {
  const original = Object.getOwnPropertyDescriptor(DeliveryQueue.prototype, 'isFull')!;
  const setFull = (get: () => boolean) => Object.defineProperty(DeliveryQueue.prototype, 'isFull', { get });
  t.teardown(() => setFull(original.get!));
  setFull(() => true);
  t.matchStrict(await admin.run('PUBLISH', 'news', 'm'), /^-BUSY /);
  t.matchStrict(await admin.run(...script("redis.pcall('publish', 'news', 'm')")), /^-BUSY /);
  t.matchStrict(await multi(amidWrites()), /^-EXECABORT .*BUSY /);
  t.matchStrict(await multi(amidWrites(script(''))), /^-EXECABORT .*BUSY /);
  await requireNoEffect(t);
  setFull(() => cluster.stored('a', 'after')?.tombstone === false);
  t.equal(await multi(amidWrites()), '[+OK, :1, +OK]', 'an admitted transaction sends its messages');
});

t.test('renaming a collection beyond the size of a transaction discards the transaction', async (t) => {
  const one = await budgetRig(['a'], {
    clientMemoryBytes: 256 * LIMIT,
    transactionLimits: { large: { writtenBytesMax: 12 * 2 ** 20 } },
  });
  for (let i = 0; i < 13; i++) await one.admin.run('RPUSH', 'large', 'x'.repeat(2 ** 20));
  t.matchStrict(
    await multi(amidWrites(['RENAME', 'large', 'n']), one),
    /^-EXECABORT .* --max-transaction-size/,
  );
  t.strictSame(await one.admin.lines('EXISTS before n after', 'LLEN large'), [':0', ':13']);
});

t.test('a native script whose reply does not fit in a frame writes nothing', async (t) => {
  const client = cluster.client('a');
  await cluster.until(client.connect());
  const source = Buffer.from(
    `${MARK} local s = ('x'):rep(2^10):rep(2^10) local t = {} for i = 1, 17 do t[i] = s end return t`,
  );
  t.matchStrict(await cluster.until(client.call(EVAL, { source, keys: [Buffer.from('n')], args: [] })), {
    code: 'TOO_LARGE',
    definite: true,
  });
  await requireNoEffect(t);
});

t.test('with little memory for clients', async (t) => {
  const small = await budgetRig(['a'], { workLimits: { atomicSteps: 2_000_000, longSteps: 1_000_000 } });
  const value = 'x'.repeat(LIMIT / 8);
  const mget = ['MGET', ...times(20, () => 'k')];
  await small.admin.run('SET', 'k', value);

  await t.test('an MGET beyond the memory of a request discards its transaction', async (t) => {
    const tooLarge = /^-(ERR|EXECABORT) .*the values exceed/;
    t.matchStrict(await multi([['SET', 'n', '1'], mget], small), tooLarge);
    t.matchStrict(await multi([['APPEND', 'k', 'x'], mget], small), tooLarge);
    t.matchStrict(await small.admin.run(...script('redis.pcall(unpack(ARGV))'), ...mget), tooLarge);
    t.strictSame(await small.admin.lines('EXISTS n', 'STRLEN k'), [':0', `:${value.length}`]);
  });

  await t.test('a MULTI on one key reports a limit as any other does', async (t) => {
    for (const read of [
      ['GET', 'k'],
      ['BITCOUNT', 'k'],
    ])
      t.matchStrict(await multi([['APPEND', 'k', 'x'], ...times(100, () => read)], small), /^-EXECABORT /);
    t.equal(await small.admin.run('STRLEN', 'k'), `:${value.length}`);
  });

  await t.test('after the commit, long replies are omitted, but every command runs', async (t) => {
    const reply = await multi(
      [
        ['SET', 'n', '1'],
        ...times(20, () => ['ECHO', value]),
        ['PUBLISH', 'c', 'm'],
        ['CLIENT', 'SETNAME', 'ran'],
      ],
      small,
    );
    t.matchStrict(reply.slice(-200), /-ERR the command has run, but .* bytes[^,]*, :0, \+OK\]$/);
    t.equal(await small.admin.run('CLIENT', 'GETNAME'), '"ran"');
  });
});
