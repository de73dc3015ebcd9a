/** Pipelined scripts on simulated nodes: how many transactions they take, and that each behaves as it would alone. */
import { createHash } from 'node:crypto';
import t, { type Test } from 'tap';
import { definite, indefinite, type KvError } from '../../../src/base/errors.ts';
import { PIPELINE_MODES } from '../../../src/options/redis-modes.ts';
import type { CallContext } from '../../../src/service/call-context.ts';
import { Service } from '../../../src/service/service.ts';
import { ServiceSession } from '../../../src/service/session.ts';
import type { TransactionRequest } from '../../../src/transactions/request.ts';
import { Cluster } from '../../support/cluster.ts';
import { longTest } from '../../support/long-test.ts';
import { hostPrograms } from '../../support/programs.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';
import { holdKey } from '../../transactions/held-key.ts';
import { SecuredRig } from './secured-rig.ts';

type Words = readonly string[];

const ABORTED = /^-ABORTED not executed, .* unknown$/;
const UNKNOWN = /^-QUORUM_TIMEOUT .*; it may have happened$/;
const rig = await SecuredRig.formed(['a', 'b'], { workLimits: { longSteps: 5_500_000 } });
const { cluster, admin } = rig;
const { statistics } = cluster.machine('a').node!.host!.redis;
cluster.network.pieceBytesMax = 0;

const times = <T>(count: number, item: (i: number) => T) => Array.from({ length: count }, (_, i) => item(i));
const upTo = (count: number) => times(count, (i) => `:${i + 1}`);
/** Increments its first key, runs `body`, and returns the number. */
const script = (body = '', keys = ['n', 'other']): Words => [
  'EVAL',
  `local n = redis.call('INCR', KEYS[1]) ${body} return n`,
  String(keys.length),
  ...keys,
];

function send(client: RespClient, commands: readonly Words[]): void {
  client.send(Buffer.concat(commands.map((words) => encodeCommand(words))));
}

async function run(commands: readonly Words[], client = admin): Promise<string[]> {
  client.replies.length = 0;
  send(client, commands);
  await cluster.eventually(() => client.replies.length >= commands.length);
  return [...client.replies];
}

/** Records the transactions from now on. @param first delays the first of them, and fails it if it resolves with an error. */
function record(t: Test, first?: Promise<KvError | undefined>) {
  const { transact } = ServiceSession.prototype;
  const seen = { keyCounts: [] as number[], runs: 0, runningMax: 0 };
  let running = 0;
  t.teardown(() => {
    ServiceSession.prototype.transact = transact;
  });
  ServiceSession.prototype.transact = async function <R>(
    this: ServiceSession,
    request: TransactionRequest<R>,
    context?: CallContext,
  ) {
    const error = seen.keyCounts.push(new Set(request.keys.map(String)).size) === 1 ? await first : undefined;
    if (error !== undefined) throw error;
    seen.runningMax = Math.max(seen.runningMax, ++running);
    const counted: typeof request.run = (view) => {
      seen.runs++;
      return request.run(view);
    };
    return (transact<R>).call(this, { ...request, run: counted }, context).finally(() => running--);
  };
  return seen;
}

const after = (ms: number, error?: KvError) =>
  new Promise<KvError | undefined>((resolve) => cluster.clock.setTimer(ms, () => resolve(error)));

t.beforeEach(async () => {
  await admin.lines('DEL n', 'QUORAL PIPELINE fenced');
  // The node may be resting from long scripts.
  await cluster.run(500);
});

for (const mode of PIPELINE_MODES)
  for (const keys of [['n'], ['n', 'other']]) {
    const one = script('', keys);

    t.test(
      `${mode}, keys ${keys}: scripts share a transaction, and other commands keep their places`,
      async (t) => {
        await admin.run('QUORAL', 'PIPELINE', mode);
        const seen = record(t);
        t.strictSame(await run(times(41, (i) => (i === 20 ? ['INCR', 'n'] : one))), upTo(41));
        t.strictSame(
          seen.keyCounts,
          times(mode === 'fenced' ? 2 : 1, () => keys.length),
        );
      },
    );

    t.test(
      `${mode}, keys ${keys}: scripts that arrive during another share the next transaction`,
      async (t) => {
        await admin.run('QUORAL', 'PIPELINE', mode);
        const seen = record(t, after(100));
        admin.replies.length = 0;
        for (const words of [one, one, one, ['INCR', 'n'], one]) {
          send(admin, [words]);
          await cluster.run(10);
        }
        await cluster.eventually(() => admin.replies.length === 5);
        t.strictSame([admin.replies, seen.keyCounts.length], [upTo(5), mode === 'fenced' ? 3 : 2]);
      },
    );
  }

t.test('one-key scripts on distinct keys run in parallel, also after a batch', async (t) => {
  const seen = record(t);
  await run(times(9, (i) => script('', [`limit${Math.max(1, i)}`])));
  t.matchStrict(seen, { keyCounts: times(8, () => 1), runningMax: 6 });
});

const WRITE_JOB = "redis.call('SET', 'job:' .. n, n)";
const MANY_CALLS = "for i = 1, 110 do redis.call('GET', KEYS[2]) end";
for (const [count, body] of [
  [50, WRITE_JOB],
  [5, `${WRITE_JOB} ${MANY_CALLS}`],
  [5, `${MANY_CALLS} ${WRITE_JOB}`],
] as const)
  t.test(`${count} scripts find their undeclared keys in one void run: ${body}`, async (t) => {
    await holdKey(t, 'job:1', () => admin.run(...script('', ['job:1', 'job:0'])));
    const seen = record(t);
    t.strictSame(await run(times(count, () => script(body))), upTo(count));
    t.equal(seen.runs, 2);
  });

t.test('each script has its own error and statistics', async (t) => {
  statistics.reset();
  const missing = ['EVALSHA', '0'.repeat(40), '2', 'n', 'other'];
  const readOnly = ['EVAL', "#!lua flags=no-writes\nreturn redis.call('GET', 'n')", '0'];
  t.matchStrict(
    await run([
      script(),
      script("error('x')"),
      script(),
      missing,
      script(),
      script('('),
      readOnly,
      script('', ['', 'n']),
      script(),
    ]),
    [':1', /^-ERR .* x /, ':3', /^-NOSCRIPT/, ':4', /^-ERR Error compiling/, '"4"', /^-ERR a key/, ':5'],
  );
  t.matchStrict(Object.fromEntries(statistics.commands), {
    eval: { calls: 8, failed: 3 },
    evalsha: { calls: 1, failed: 1 },
    incr: { calls: 6, failed: 1 },
  });
  t.equal(statistics.errorReplies, 5);
});

longTest('each script has its own limits', async (t) => {
  const loop = (count: number) => script(`for i = 1, ${count} do end`);
  t.matchStrict(await run([loop(1e6), loop(5e6), script(), loop(1e9), script()]), [
    ...upTo(3),
    /^-ERR Script exceeded the limit/,
    ':4',
  ]);
  await cluster.run(500);
  const large = script("redis.call('SETRANGE', KEYS[2], 13000000, 'x')");
  t.matchStrict(await run([script(), large, script()]), [':5', ':6', ':7']);
});

t.test('after a definite failure, each script runs alone', async (t) => {
  const seen = record(t, after(50, definite('QUORUM_TIMEOUT', 'blocked')));
  t.strictSame([await run(times(3, () => script())), seen.keyCounts.length], [upTo(3), 4]);
});

t.test(
  'a batch shares an indeterminate outcome, and aborts the scripts and the long run behind it',
  async (t) => {
    record(t, after(100, indefinite('QUORUM_TIMEOUT', 'lost')));
    send(
      admin,
      times(2, () => script('', ['n'])),
    );
    await cluster.run(20);
    await run(times(10, (i) => script('do end', [i === 0 ? 'n' : `later${i}`])));
    await cluster.eventually(() => admin.replies.length === 12);
    t.matchStrict(admin.replies, [UNKNOWN, UNKNOWN, ...times(10, () => ABORTED)]);
    t.strictSame(await run([script(), script()]), upTo(2));
  },
);

for (const state of ['isFull', 'isOverloaded'] as const)
  t.test(`${state}: scripts wait for the connection's running command, and for nothing else`, async (t) => {
    const seen = record(t, after(200));
    admin.replies.length = 0;
    for (let i = 0; i < 3; i++) {
      send(admin, [script()]);
      await cluster.run(10);
    }
    t.intercept(Service.prototype, state, { value: true });
    send(admin, [script(), script()]);
    await cluster.run(100);
    t.strictSame([admin.replies, seen.keyCounts.length], [[], 1]);
    await cluster.eventually(() => admin.replies.length === 5);
    t.strictSame(admin.replies, upTo(5));
    t.equal(
      seen.keyCounts.length,
      4,
      'the two held scripts share a transaction, and no later one joins them',
    );
    t.equal(seen.runningMax, 1);
  });

// A kill also drops the running script, whose commit has not begun.
for (const [line, count] of [
  ['ACL SETUSER app -eval', '"1"'],
  ['CLIENT KILL USER app', '$-1'],
] as const)
  t.test(`held scripts do not run after ${line}`, async (t) => {
    const client = await rig.user('app', '~* +@all');
    record(t, after(1000));
    for (let i = 0; i < 3; i++) {
      send(client, [script()]);
      await cluster.run(20);
    }
    await admin.lines(line);
    await cluster.run(2000);
    t.equal(await admin.run('GET', 'n'), count);
  });

longTest('a batch is one program, which ends early rather than outgrow its result', async (t) => {
  const { programs, refusals } = await hostPrograms(t, cluster, await rig.user('root', '~* +@all', 'b'));
  const replies = await run(times(6, () => script('do return string.rep(n, 50000) end')));
  t.equal(replies.map((reply) => reply.at(-2)).join(''), '123456');
  t.strictSame([programs.length, refusals], [2, []]);
});

t.test('pipelined calls of a missing script share a lookup, and later ones make their own', async (t) => {
  const cluster = await Cluster.formed();
  cluster.network.pieceBytesMax = 0;
  const [client, other] = [await RespClient.connect(cluster, 'a'), await RespClient.connect(cluster, 'b')];
  for (const peer of ['b', 'c']) cluster.network.setDelay('a', peer, [10, 10]);
  const source = 'return 7';
  const sha = createHash('sha1').update(source).digest('hex');
  for (const keysOf of [
    () => ['0'],
    () => ['1', 'k'],
    (i: number) => ['1', `k${i}`],
    () => ['2', 'k', 'l'],
  ]) {
    const calls = Array.from({ length: 200 }, (_, i) => ['EVALSHA', sha, ...keysOf(i)]);
    const startMs = cluster.clock.monotonicMs();
    const replies = await cluster.until(client.pipeline(calls));
    t.ok(replies.every((reply) => reply?.kind === 'error' && reply.text.startsWith('NOSCRIPT')));
    t.ok(cluster.clock.monotonicMs() - startMs < 60, 'they take one round trip between the nodes');
  }
  // EVAL leaves the script only on its own node.
  await other.run('EVAL', source, '0');
  t.equal(await client.run('EVALSHA', sha, '0'), ':7');
});
