/** Runs on the virtual worker: how many they take, what they ask for, and how they end. */
import t, { type Test } from 'tap';
import { definite } from '../../../src/base/errors.ts';
import { PageLoader } from '../../../src/replication/pages/page-loader.ts';
import { RunPages } from '../../../src/transactions/pages/run-pages.ts';
import { EVAL } from '../../../src/wire/message-type.ts';
import { show } from '../../clients/resp-reply.ts';
import { answerOf, HttpRig } from '../../gateway/http/rig.ts';
import { SecuredRig } from '../../gateway/redis/secured-rig.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { VirtualWorker } from '../../support/virtual-worker.ts';
import { longRig } from './rig.ts';

const MARK = "redis.call('set', KEYS[1], 'lost')";
const OUT_OF_STEPS = /^-ERR Script exceeded the limit of 2000000 steps; .* --max-script-steps$/;
const KILLED = '-ERR Script killed by user with SCRIPT KILL...';
const NOT_BUSY = '-NOTBUSY No scripts in execution right now.';

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));
const { cluster, client, connect, service, pipeline } = await longRig(['a', 'b'], {
  workLimits: { longSteps: 2_000_000 },
});
const other = await connect();

/** Counts the runs and their questions from now on. */
function counting(t: Test): Record<string, number> {
  const counts: Record<string, number> = { runs: 0 };
  const { run } = VirtualWorker.prototype;
  t.capture(VirtualWorker.prototype, 'run', function (this: VirtualWorker, input, answer) {
    counts.runs!++;
    return run.call(this, input, (question) => {
      const [name] = question as [string];
      counts[name] = (counts[name] ?? 0) + 1;
      return answer(question);
    });
  });
  return counts;
}

function slowWorker(t: Test, delayMs: number): void {
  const usual = VirtualWorker.delayMs;
  VirtualWorker.delayMs = delayMs;
  t.teardown(() => {
    VirtualWorker.delayMs = usual;
  });
}

t.test('a loop over a collection is one run, and reads ahead', async (t) => {
  const { client } = await longRig(['a'], { pageBytes: 256 });
  await client.run('RPUSH', 'from', ...numbers(3000));
  const counts = counting(t);
  const move = "while redis.call('lmove', KEYS[1], KEYS[2], 'right', 'left') do end";
  t.equal(await client.run('EVAL', move, '2', 'from', 'to'), '$-1');
  t.equal(counts.runs, 1);
  t.ok(counts.pages! < 30, `${counts.pages} questions for about 70 pages`);
  t.equal(
    await client.run('LRANGE', 'to', '0', '-1'),
    `[${numbers(3000)
      .map((n) => `"${n}"`)
      .join(', ')}]`,
  );
});

t.test('a run that lacks many pages leaves the event loop without loading them', async (t) => {
  const { client } = await longRig(['a'], { workLimits: { loopSteps: 100_000 } });
  for (const _ of numbers(4)) await client.run('RPUSH', 'l', ...numbers(100).map((n) => n.padEnd(500)));
  t.teardown(patch(PageLoader.prototype, { get: () => undefined }));
  const { load } = RunPages.prototype;
  let loadedBytes = 0;
  t.capture(RunPages.prototype, 'load', function (this: RunPages) {
    loadedBytes = this.lackedBytes;
    return load.call(this);
  });
  t.equal(await client.run('EVAL_RO', "return #redis.call('lrange', KEYS[1], 0, -1)", '1', 'l'), ':400');
  t.ok(loadedBytes < 10_000, 'only inner pages');
});

t.test('steps grow with the data, and only once', async (t) => {
  await client.run('RPUSH', 'elements', ...numbers(2500));
  // The elements earn 200,000 steps, and reading them takes fewer.
  const reaches = async (steps: number, reads: number) => {
    const source = `for _ = 1, ${reads} do redis.call('lpos', KEYS[1], 'none') end for _ = 1, ${steps} do end`;
    return (await client.run('EVAL_RO', source, '1', 'elements')) === '$-1';
  };
  t.strictSame(
    [await reaches(2.05e6, 0), await reaches(2.05e6, 1), await reaches(2.05e6, 200)],
    [false, true, false],
  );
});

t.test('an endless script ends without effect', async (t) => {
  for (const body of [
    '',
    "redis.pcall('incr', KEYS[1])",
    "redis.call('publish', 'c', '')",
    "redis.call('rpush', 'l', 1)",
  ])
    t.matchStrict(
      await client.run('EVAL', `${MARK} while true do ${body} end`, '1', 'k'),
      OUT_OF_STEPS,
      body,
    );
  t.equal(await client.run('EXISTS', 'k', 'l'), ':0');
  const native = cluster.client('a');
  await cluster.until(native.connect());
  const request = { source: Buffer.from(`${MARK} while true do end`), keys: [Buffer.from('k')], args: [] };
  t.matchStrict(await cluster.until(native.call(EVAL, request)), { code: 'SCRIPT_FAILED', definite: true });
});

t.test('keys that each name the next take a few runs', async (t) => {
  await client.run('MSET', ...numbers(100).flatMap((n) => [`link${n}`, `link${Number(n) + 1}`]));
  const counts = counting(t);
  const follow = "local k, n = 'link0', 0 while k do k = redis.call('getdel', k) n = n + 1 end return n";
  t.equal(await client.run('EVAL', follow, '0'), ':101');
  t.ok(counts.runs! <= 10, `${counts.runs} runs`);
  t.equal(await client.run('EXISTS', 'link0', 'link99'), ':0');
});

t.test('a run that has peeked does not count', async (t) => {
  await client.run('MSET', ...numbers(20).flatMap((n) => [`link${n}`, `link${Number(n) + 1}`]));
  const { run } = VirtualWorker.prototype;
  t.capture(VirtualWorker.prototype, 'run', async function (this: VirtualWorker, input, answer) {
    const report = await run.call(this, input, answer);
    if ((input as { mayPeek: boolean }).mayPeek) await other.ask('SET', 'link19', 'changed', 'XX');
    return report;
  });
  const last = "local k, last = 'link0' while k do last, k = k, redis.call('get', k) end return last";
  t.equal(await client.run('EVAL_RO', last, '0'), '"changed"');
});

t.test('all runs of a script draw the same numbers', async (t) => {
  const counts = counting(t);
  const key = await client.run(
    'EVAL',
    "local k = 'r' .. math.random(1e9) redis.call('set', k, 1) return k",
    '0',
  );
  t.equal(await client.run('EXISTS', JSON.parse(key)), ':1');
  t.equal(counts.runs, 2);
});

t.test('a script publishes after its commit, and learns the number of receivers', async (t) => {
  const subscriber = await connect();
  await subscriber.run('SUBSCRIBE', 'news');
  subscriber.replies.length = 0;
  const source = "redis.call('set', 'undeclared', 1) return redis.call('publish', 'news', 'm')";
  t.equal(await client.run('EVAL', source, '0'), ':1');
  await cluster.run(50);
  t.strictSame(subscriber.replies, ['["message", "news", "m"]']);
});

t.test("a script's scan handles are those of its node", async (t) => {
  await client.run('SADD', 'members', ...numbers(3000));
  const scan = `local cursor, n = '0', 0
    repeat local page = redis.call('sscan', KEYS[1], cursor, 'COUNT', 500) cursor, n = page[1], n + #page[2] until cursor == '0'
    return n`;
  t.equal(await client.run('EVAL', scan, '1', 'members'), ':3000');
});

t.test("the user's rules apply, and a denial is logged", async (t) => {
  const rig = await SecuredRig.formed(['a'], { workLimits: { loopSteps: 1 } });
  await rig.admin.run('ACL', 'SETUSER', 'u', 'on', '>a-long-password', '+@all', '~mine*');
  const user = await rig.connect();
  await user.run('AUTH', 'u', 'a-long-password');
  t.matchStrict(
    await user.run('EVAL', "redis.call('get', 'theirs')", '1', 'mine'),
    /No permissions to access a key/,
  );
  t.matchStrict(await rig.admin.run('ACL', 'LOG'), /"count", :1, .*"theirs"/);
});

t.test('SCRIPT KILL ends the script on the worker, also one that has written, and its MULTI', async (t) => {
  slowWorker(t, 1000);
  t.equal(await other.run('SCRIPT', 'KILL'), NOT_BUSY);
  const [killed, queued] = [
    client.ask('EVAL', MARK, '1', 'k'),
    (await connect()).ask('EVAL', 'return 1', '1', 'q'),
  ];
  await cluster.run(300);
  t.equal(await other.run('SCRIPT', 'KILL'), '+OK');
  const replies = await cluster.until(Promise.all([killed, queued]));
  t.strictSame(
    replies.map((reply) => show(reply!)),
    [KILLED, ':1'],
  );
  const multi = pipeline([['MULTI'], ['SET', 'l', '1'], ['EVAL', MARK, '1', 'k'], ['EXEC']]);
  cluster.clock.setTimer(300, () => void other.ask('SCRIPT', 'KILL'));
  t.matchStrict((await multi).at(-1), /^-EXECABORT .*Script killed/);
  t.strictSame(await other.lines('EXISTS k l', 'SCRIPT KILL'), [':0', NOT_BUSY]);
});

t.test("killing another user's script or function needs client|kill", async (t) => {
  const rig = await SecuredRig.formed(['a'], { workLimits: { loopSteps: 1 } });
  await rig.admin.run('FUNCTION', 'LOAD', "#!lua name=l\nredis.register_function('f', function() end)");
  const rules = '~* +@all -@admin';
  const [owner, sameUser] = [await rig.user('owner', rules), await rig.user('owner', rules)];
  const writer = await rig.user('writer', rules);
  const operator = await rig.user('operator', '+@scripting +client|kill');
  slowWorker(t, 1000);
  t.equal(await writer.run('SCRIPT', 'KILL'), NOT_BUSY);
  for (const [kind, killer, ...lines] of [
    ['SCRIPT', sameUser, 'EVAL return 1 k'],
    ['FUNCTION', operator, 'FCALL f 1 k'],
    ['SCRIPT', sameUser, 'MULTI', 'FCALL f 1 k', 'EXEC'],
  ] as const) {
    const replies = owner.pipeline(lines.map((line) => line.split(' ')));
    await rig.cluster.run(300);
    t.matchStrict(await writer.run(kind, 'KILL'), /^-NOPERM .* another user.*'client\|kill'/);
    t.equal(await killer.run(kind, 'KILL'), '+OK');
    t.matchStrict(show((await rig.cluster.until(replies)).at(-1)!), /Script killed/);
  }
  t.matchStrict(await rig.admin.run('ACL', 'LOG'), /"count", :3, .*"client\|kill", "username", "writer"/);
});

t.test('a script that waits for the worker is dropped when its client leaves', async (t) => {
  slowWorker(t, 1000);
  const leaving = await connect();
  const first = client.ask('EVAL', 'return 1', '1', 'q');
  await cluster.run(100);
  void leaving.ask('EVAL', MARK, '1', 'k');
  await cluster.run(100);
  leaving.close();
  await cluster.until(first);
  await cluster.run(2000);
  t.equal(await client.run('EXISTS', 'k'), ':0');
});

t.test('a run that outlasts the deadline of a small transaction completes', async (t) => {
  slowWorker(t, 15_000);
  t.equal(await client.run('EVAL', "return redis.call('incr', KEYS[1])", '1', 'slow'), ':1');
});

t.test('scripts wait behind long scripts for as long as those take, on every protocol', async (t) => {
  const { cluster, connect, service } = await longRig(['a'], {
    workLimits: { loopSteps: 20_000, longSteps: 100_000 },
  });
  const gateway = new HttpRig(cluster).gateway('a');
  const [SHORT, LONG] = ['', 'for _ = 1, 50000 do end'].map(
    (loop) => `${loop} redis.call('incr', KEYS[1]) return 1`,
  ) as [string, string];
  /** Sends them at once, by turns over Redis and HTTP. */
  async function outcomes(commands: readonly string[][]): Promise<string[]> {
    const clients = [];
    for (const _ of commands) clients.push(await connect());
    const replies: string[] = [];
    for (const [i, words] of commands.entries()) {
      const reply =
        i % 2 === 0
          ? clients[i]!.pipeline([words]).then(([reply]) => show(reply!))
          : answerOf(gateway, 'POST /redis', { body: JSON.stringify(words) }).then(({ json }) =>
              json().error === undefined ? `:${json().result}` : `-${json().error}`,
            );
      void reply.then((text) => replies.push(text.split(' ')[0]!));
      await cluster.run(5);
    }
    while (replies.length < commands.length) await cluster.run(1000);
    return replies;
  }
  const sources = [LONG, LONG, LONG, SHORT, LONG, SHORT];
  slowWorker(t, 0);
  for (const [what, runMs, keysOf] of [
    ['one key', 6000, () => ['k']],
    ['one key, and one of its own', 6000, (i: string) => ['k', `k${i}`]],
    ['runs that outlast a small transaction', 12_000, (i: string) => [`k${i}`]],
  ] as const) {
    VirtualWorker.delayMs = runMs;
    const commands = sources.map((source, i) => {
      const keys = keysOf(String(i));
      return ['EVAL', source, String(keys.length), ...keys];
    });
    t.strictSame(
      await outcomes(commands),
      sources.map(() => ':1'),
      what,
    );
  }
  VirtualWorker.delayMs = 4000;
  const flood = await outcomes(numbers(6).map((i) => ['EVAL', 'while true do end', '1', `k${i}`]));
  t.ok(flood.includes('-QUORUM_TIMEOUT'), 'but a flood of endless ones times out');
  t.equal(service.memory.ledger.blocked, 0);
});

t.test('a failure of the worker fails only its request', async (t) => {
  const { run } = VirtualWorker.prototype;
  let failures = 1;
  t.capture(VirtualWorker.prototype, 'run', function (this: VirtualWorker, input, answer) {
    return failures-- > 0 ? Promise.reject(definite('INTERNAL', 'crashed')) : run.call(this, input, answer);
  });
  t.equal(await client.run('EVAL', MARK, '1', 'k'), '-INTERNAL crashed');
  t.equal(await client.run('EVAL', "return redis.call('exists', KEYS[1])", '1', 'k'), ':0');
  t.equal(service.memory.ledger.kept, 0);
});
