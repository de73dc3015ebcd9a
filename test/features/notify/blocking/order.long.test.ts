/** Blocked clients are served before the writer's next command, and producers do not pay for that. */
import t from 'tap';
import { Barriers } from '../../../../src/features/notify/blocking/barriers.ts';
import { Line } from '../../../../src/features/notify/blocking/line.ts';
import { COLLECTION_COMMANDS } from '../../../../src/ops/collections/all.ts';
import { show } from '../../../clients/resp-reply.ts';
import { patch } from '../../../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { bytes, countersOn, sessionOn } from '../../../transactions/rig.ts';

/** A command as a script. `K` stands for the key. */
const lua = (line: string, keys = '1 K') => `EVAL return(redis.call(unpack(ARGV))) ${keys} ${line}`;
const LONG_DELETE = "EVAL for\ti=1,2e7\tdo\tend;return(redis.call('del',KEYS[1])) 1 K";
const POP = 'BLPOP K 1';
const READ = 'XREAD BLOCK 1000 STREAMS K $';
const PUSH = 'RPUSH K job';
const ADD = 'XADD K 1-1 f job';

/** The waiter's command, the writer's commands, and Redis's reply to the last of them. */
type Case = readonly [wait: string, writes: readonly string[], last: string];
const CASES: readonly Case[] = [
  [READ, [ADD, 'DEL K'], ':1'],
  [READ, [ADD, 'XDEL K 1-1'], ':1'],
  [READ, [ADD, 'XTRIM K MAXLEN = 0'], ':1'],
  [READ, [ADD, 'SET K v'], '+OK'],
  [READ, [ADD, 'PEXPIRE K 0'], ':1'],
  [READ, [ADD, 'UNLINK K other'], ':1'],
  [READ, [lua(ADD), lua('DEL K')], ':1'],
  [POP, [PUSH, 'LPOP K'], '$-1'],
  [POP, [`${PUSH} second`, 'LPOP K'], '"second"'],
  [POP, [PUSH, 'LLEN K'], ':0'],
  [POP, [PUSH, 'EXISTS K other'], ':0'],
  [POP, [PUSH, 'BLPOP K 0.01'], '*-1'],
  [POP, [PUSH, 'RPOPLPUSH K other'], '$-1'],
  [POP, ['MULTI', PUSH, 'SET s 1', 'EXEC', 'DEL K'], ':0'],
  [POP, [PUSH, 'MULTI', 'LPOP K', 'LLEN K', 'EXEC'], '[$-1, :0]'],
  [POP, [PUSH, 'MULTI', 'LLEN K', 'LLEN other', 'EXEC'], '[:0, :0]'],
  [POP, [lua(PUSH, '0'), lua('LPOP K', '0')], '$-1'],
  [POP, [lua(PUSH, '2 s t'), lua('GET t', '2 s t'), lua('LPOP K', '2 s t')], '$-1'],
  ['BLPOP other K 1', [PUSH, 'DEL K'], ':0'],
  ['BLMOVE K moved LEFT LEFT 1', [PUSH, 'DEL K'], ':0'],
  ['BZPOPMIN K 1', ['ZADD K 1 job', 'ZREM K job'], ':0'],
];

async function start(options: ClusterOptions = {}) {
  const cluster = await Cluster.formed({ delayMs: [0.5, 2], ...options });
  const connect = (node: string) => RespClient.connect(cluster, node);
  const [writer, near, far] = [await connect('a'), await connect('a'), await connect('b')];
  const wordsOf = (line: string, key: string) => line.split(' ').map((word) => (word === 'K' ? key : word));
  const send = async (lines: readonly string[], key = 'k') =>
    show((await cluster.until(writer.pipeline(lines.map((line) => wordsOf(line, key))))).at(-1)!);
  /** Whether the waiter got the job, and the writer's last reply. */
  const play = async ([wait, writes]: Case, key: string, waiter = far, isPipelined = true) => {
    const waiting = waiter.ask(...wordsOf(wait, key));
    await cluster.run(40);
    let last = '';
    for (const lines of isPipelined ? [writes] : writes.map((line) => [line])) last = await send(lines, key);
    return [show((await cluster.until(waiting))!).includes('"job"'), last];
  };
  const counts = (node = 'a') => cluster.machine(node).node!.host!.notify.blocking.counts;
  return { cluster, connect, writer, near, far, send, play, counts };
}

t.test('a waiter on any node goes first, although neither node is a replica', async (t) => {
  const { writer, near, far, play, counts } = await start({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  let serial = 0;
  do serial++;
  while (/"[ab]:/.test(await writer.run('QUORAL', 'OWNERS', `k${serial}`)));
  for (const each of CASES)
    for (const waiter of [near, far])
      for (const isPipelined of [false, true]) {
        const name = `${each[0]}: ${each[1].join(isPipelined ? ' | ' : '; ')}`;
        t.strictSame(await play(each, `k${serial}`, waiter, isPipelined), [true, each[2]], name);
        await writer.run('DEL', `k${serial}`);
      }
  t.equal(counts().barrierTimeouts, 0);
});

t.test('barriers alone give the order, and each case fails without them', async (t) => {
  const { cluster, play, writer, far } = await start({
    options: { transactionLimits: { small: { keysMax: 3 } } },
  });
  const { wake } = Line.prototype;
  // As if every notification were late.
  t.teardown(
    patch(Line.prototype, {
      wake(version) {
        if (version === undefined) wake.call(this);
      },
    }),
  );
  for (const client of [writer, far]) await client.run('SELECT', '2');
  const cases: readonly Case[] = [
    ...CASES,
    [READ, [ADD, 'DEL K u v w'], ':1'],
    [READ, [ADD, LONG_DELETE], ':1'],
    [READ, [ADD, 'FLUSHDB'], '+OK'],
  ];
  for (const [i, each] of cases.entries())
    t.strictSame(await play(each, `k${i}`), [true, each[2]], `${each}`);
  t.ok(countersOn(cluster, 'a').longRuns > 0 && countersOn(cluster, 'a').large > 0);
  t.teardown(patch(Barriers.prototype, { interestIn: () => 0, serveAllKeys: async () => {} }));
  for (const [i, each] of cases.entries()) {
    t.equal((await play(each, `late${i}`))[0], false, `${each}`);
    await writer.run('DEL', 'other');
  }
});

t.test('a moved element is in its destination once the writer has read the source', async (t) => {
  const { play } = await start();
  for (let i = 0; i < 5; i++) {
    const moving: Case = [`BLMOVE K to${i} LEFT LEFT 1`, [PUSH, 'LLEN K', `LLEN to${i}`], ':1'];
    t.strictSame(await play(moving, `k${i}`, undefined, false), [true, ':1']);
  }
});

t.test('the consumers of a group on all nodes are served before the stream is deleted', async (t) => {
  const { cluster, connect, send } = await start();
  await send(['XGROUP CREATE K g $ MKSTREAM']);
  const waits = [];
  for (const node of ['a', 'b', 'b', 'c'])
    waits.push((await connect(node)).ask(...'XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS k >'.split(' ')));
  await cluster.run(40);
  await send([...waits.map(() => 'XADD K * f job'), 'DEL K']);
  for (const reply of await cluster.until(Promise.all(waits))) t.matchStrict(show(reply!), /"job"/);
});

t.test('scripts that contend on all nodes, and so are forwarded, let their waiters go first', async (t) => {
  const { cluster, connect } = await start();
  const script = "redis.call('incr', KEYS[1]) return redis.call(unpack(ARGV))";
  const clients = [];
  for (const node of cluster.names) clients.push([await connect(node), await connect('b')] as const);
  for (let round = 0; round < 6; round++) {
    const waits = clients.map(([, waiter], i) => waiter.ask('BLPOP', `k${i}`, '1'));
    await cluster.run(40);
    const call = (...words: string[]) => ['EVAL', script, '2', 'hot', 'other', ...words];
    const writes = clients.map(([writer], i) =>
      writer.pipeline([call('rpush', `k${i}`, 'job'), call('del', `k${i}`)]),
    );
    for (const replies of await cluster.until(Promise.all(writes))) t.equal(show(replies[1]!), ':0');
    await cluster.until(Promise.all(waits));
  }
  t.equal(await clients[0]![0].run('GET', 'hot'), '"36"');
  t.ok(countersOn(cluster, 'c').forwarded > 0);
});

t.test("a session's concurrent writes keep their order around a barrier", async (t) => {
  const { cluster, far, send } = await start();
  const waiting = far.ask('BLPOP', 'k', '1');
  await cluster.run(40);
  const session = sessionOn(cluster, 'a');
  const { collections } = cluster.machine('a').node!.host!.service;
  const run = (name: string, ...args: string[]) =>
    session.execute(
      bytes('k'),
      collections.commandOperation(COLLECTION_COMMANDS.get(name)!, args.map(bytes), 2),
    );
  await cluster.until(Promise.all([run('rpush', 'job'), run('lpop'), run('rpush', 'later')]));
  t.equal(show((await cluster.until(waiting))!), '["k", "job"]');
  t.equal(await send(['LRANGE K 0 -1']), '["later"]');
});

t.test('producers and other keys meet no barrier, and batches stay whole', async (t) => {
  const { cluster, connect, far, send, counts } = await start();
  cluster.network.pieceBytesMax = 0;
  const calls = [
    "'zadd','marker',0,0",
    "'xadd','k','*','f',1",
    "'xtrim','k','MAXLEN','~',5",
    "'lpush','wait',1",
  ];
  const addJob = `EVAL ${calls.map((call) => `redis.call(${call})`).join(';')} 3 marker K wait`;
  await send([addJob]);
  const attemptsOfBulk = async () => {
    const before = countersOn(cluster, 'a').attempts;
    await send(Array(50).fill(addJob));
    return countersOn(cluster, 'a').attempts - before;
  };
  const withoutWaiters = await attemptsOfBulk();
  await send(['DEL marker']);
  void (await connect('c')).ask('BZPOPMIN', 'marker', '0');
  void far.ask(...'XREAD BLOCK 0 STREAMS k 9999999999999999-0'.split(' '));
  await cluster.run(40);
  t.equal(await attemptsOfBulk(), withoutWaiters);
  t.ok(withoutWaiters > 0 && withoutWaiters < 10, `${withoutWaiters} attempts`);
  await send([
    addJob,
    'XADD K MAXLEN 5 * f 1',
    'EXPIRE K 60',
    'XACK K g 1-1',
    'XLEN K',
    'LPOP wait',
    'DEL wait x',
  ]);
  t.equal(counts().barriers, 0);
  far.close();
  await cluster.run(3000);
  await send(['DEL K']);
  t.equal(counts().barriers, 0, 'nor does a key whose waiters have left');
});

t.test('a frozen node delays a writer briefly, and a restarted one learns of the waiters', async (t) => {
  const { cluster, connect, writer, far, counts } = await start();
  void far.ask('BLPOP', 'k', '0');
  await cluster.run(40);
  cluster.pause('b');
  t.equal(show((await cluster.until(writer.ask('DEL', 'k'), 700))!), ':0');
  await cluster.run(3000);
  await writer.run('DEL', 'k');
  t.equal(counts().barrierTimeouts, 1);
  cluster.resume('b');
  cluster.crash('a');
  await cluster.restart('a');
  await cluster.linked();
  await cluster.run(1000);
  const replies = await cluster.until(
    (await connect('a')).pipeline([
      ['RPUSH', 'k', 'job'],
      ['LPOP', 'k'],
    ]),
  );
  t.equal(show(replies[1]!), '$-1');
});
