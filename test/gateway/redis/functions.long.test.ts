/** Function libraries in a cluster. `test/clients/differential/function-cases.ts` compares the replies with Redis's. */
import t from 'tap';
import { COPY_AGE_MS_MAX } from '../../../src/service/scripts/function-libraries.ts';
import { RecordSync } from '../../../src/service/system/record-sync.ts';
import { SystemRecord } from '../../../src/service/system/system-record.ts';
import { Contention } from '../../../src/transactions/contention/contention.ts';
import { Receiver } from '../../../src/transactions/forwarding/receiver.ts';
import { show } from '../../clients/resp-reply.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { VirtualWorker } from '../../support/virtual-worker.ts';
import { longRig } from '../../transactions/long/rig.ts';

const NOT_FOUND = '-ERR Function not found';
const loading = (name: string, body: string, top = '') => [
  'FUNCTION',
  'LOAD',
  'REPLACE',
  `#!lua name=${name}\n${top} redis.register_function('${name}', function(keys, args) ${body} end)`,
];

const cluster = await Cluster.formed({ nodes: [...'abcd'] });
cluster.network.pieceBytesMax = 0;
const connectAll = () =>
  cluster.until(Promise.all(cluster.names.map((name) => RespClient.open(cluster, name))));
let clients = await connectAll();
const onFirst = (...words: string[]) => clients[0]!.run(...words);

/** The distinct replies of all nodes. */
async function onAll(line: string): Promise<string> {
  const replies = await cluster.until(Promise.all(clients.map((client) => client.ask(...line.split(' ')))));
  return [...new Set(replies.map((reply) => show(reply!)))].join();
}

t.beforeEach(() => onFirst('FUNCTION', 'FLUSH'));

t.test('every node sees an acknowledged change, without a read for the call', async (t) => {
  const loads = t.capture(SystemRecord.prototype, 'load', SystemRecord.prototype.load);
  t.capture(RecordSync.prototype, 'onTick');
  for (const [i, client] of clients.entries()) {
    await client.run(...loading('f', `return ${i}`));
    loads();
    t.equal(await onAll('FCALL f 0'), `:${i}`);
    t.equal(loads().length, 0);
  }
  await onFirst('FUNCTION', 'DELETE', 'f');
  t.equal(await onAll('FCALL f 0'), NOT_FOUND);
});

t.test(
  'concurrent loads all last through FLUSHALL and a restart of every node, and are no keys',
  async (t) => {
    await cluster.until(
      Promise.all(clients.map((client, i) => client.ask(...loading(`f${i}`, `return ${i}`)))),
    );
    t.strictSame(await clients[0]!.lines('DBSIZE', 'KEYS *', 'FLUSHALL', 'SCRIPT FLUSH'), [
      ':0',
      '[]',
      '+OK',
      '+OK',
    ]);
    for (const name of cluster.names) cluster.crash(name);
    await cluster.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
    await cluster.settled();
    clients = await connectAll();
    for (const i of clients.keys()) t.equal(await onAll(`FCALL f${i} 0`), `:${i}`);
  },
);

t.test('a node that misses a change finds a new function at once, and a new version in time', async (t) => {
  await onFirst(...loading('f', 'return 1'));
  t.capture(RecordSync.prototype, 'announce');
  t.capture(RecordSync.prototype, 'onTick');
  await onFirst(...loading('g', 'return 1'));
  t.equal(await onAll('FCALL g 0'), ':1');
  await onFirst(...loading('f', 'return 2'));
  await cluster.run(COPY_AGE_MS_MAX);
  t.equal(await onAll('FCALL f 0'), ':2');
});

t.test("a forwarded call runs on the arbiter only if that has the sender's version", async (t) => {
  const version = (n: number) => loading('f', `redis.call('mset', keys[1], 1, keys[2], 1) return ${n}`);
  await onFirst(...version(9));
  t.capture(Contention.prototype, 'isContended', () => true);
  const calls = t.capture(Receiver.prototype, 'onForward', Receiver.prototype.onForward);
  const steps = async () => [
    ...new Set(
      (await Promise.all(calls().map((call) => ('returned' in call ? call.returned : undefined)))).map(
        (reply) => reply?.step,
      ),
    ),
  ];
  t.equal(await onAll('FCALL f 2 x y'), ':9');
  for (const client of clients) t.equal((await client.lines('MULTI', 'FCALL f 2 x y', 'EXEC'))[2], '[:9]');
  t.strictSame(await steps(), ['done']);
  t.capture(RecordSync.prototype, 'announce');
  for (const [i, client] of clients.entries()) {
    await client.run(...version(i));
    t.strictSame(await client.lines('FCALL f 2 x y'), [`:${i}`]);
  }
  t.ok((await steps()).includes('returned'));
});

t.test('a library over a limit is refused, and leaves the previous version', async (t) => {
  const many = (
    count: number,
  ) => `for i = 1, ${count} do redis.register_function{function_name = 'n' .. i, callback = type,
    description = 'd', flags = {'no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'}} end`;
  t.equal(await onFirst(...loading('f', 'return 1', many(4999))), '"f"');
  for (const [top, error] of [
    [many(5000), /at most 5000 functions/],
    [
      "redis.register_function{function_name = 'n', callback = type, description = ('x'):rep(2^22)}",
      /4194304 bytes/,
    ],
    ['while true do pcall(type, 1) end', /limit of 20000000 steps/],
    ["local s = ('x'):rep(2^30)", /memory limit/],
    ['local function r() r() end r()', /stack overflow/],
    [' '.repeat(2 ** 20), /over the limit/],
  ] as const)
    t.matchStrict(await onFirst(...loading('f', 'return 2', top)), error);
  t.equal(await onAll('FCALL f 0'), ':1');
});

t.test('an error that quotes a library stays on one line', async (t) => {
  t.equal(await onFirst('FUNCTION', 'LOAD', '#!lua "a\\r\\nb"\n'), '-ERR Invalid metadata value given: a  b');
});

t.test('an isolated node stops calling a deleted function', async (t) => {
  await onFirst(...loading('f', 'return 1'));
  cluster.isolate('d');
  t.equal(await onFirst('FUNCTION', 'DELETE', 'f'), '+OK');
  await cluster.run(COPY_AGE_MS_MAX);
  t.matchStrict(await clients[3]!.run('FCALL', 'f', '0'), /^-QUORUM_(?!.*may have happened)/);
  cluster.heal();
  await cluster.linked();
  t.equal(await onAll('FCALL f 0'), NOT_FOUND);
});

for (const loopSteps of [4_000_000, 1])
  t.test(`no run sees the variables of another, with ${loopSteps} steps on the event loop`, async (t) => {
    const { pipeline } = await longRig(['a'], { workLimits: { loopSteps } });
    const body = "n = n + 1 string.n = (string.n or 0) + 1 return {n, string.n, redis.call('incr', args[1])}";
    const call = ['FCALL', 'f', '1', '', 'undeclared'];
    await pipeline([loading('f', body, 'local n = 10')]);
    t.strictSame(await pipeline([call, call]), ['[:11, :1, :1]', '[:11, :1, :2]']);
    const replies = await pipeline([['MULTI'], call, ['EVAL', 'return string.n', '0'], call, ['EXEC']]);
    t.equal(replies.at(-1), '[[:11, :1, :3], $-1, [:11, :1, :4]]');
    const refused = await pipeline([['MULTI'], ['FUNCTION', 'FLUSH'], ['EXEC'], call]);
    t.matchStrict(refused, ['+OK', /not allowed/, /^-EXECABORT/, '[:11, :1, :5]']);
  });

t.test('FUNCTION STATS shows a long call, and FUNCTION KILL ends it but spares a script', async (t) => {
  const { cluster, client, connect } = await longRig(['a']);
  const operator = await connect();
  await client.run(...loading('f', "redis.call('set', 'k', 1)"));
  let stop: ((error: unknown) => void) | undefined;
  t.capture(
    VirtualWorker.prototype,
    'run',
    () =>
      new Promise((_, reject) => {
        stop = reject;
      }),
  );
  t.capture(VirtualWorker.prototype, 'stop', (error) => stop!(error));
  for (const [line, expected] of [
    ['FCALL f 1 k', [/"name", "f", "command", \["fcall", "f"\], "duration_ms", :\d+/, '+OK', /^-NOTBUSY/]],
    ['EVAL return 1 k', [/"running_script", \$-1/, /^-NOTBUSY/, '+OK']],
  ] as const) {
    stop = undefined;
    const reply = client.ask(...line.split(' '));
    await cluster.eventually(() => stop !== undefined);
    t.matchStrict(await operator.lines('FUNCTION STATS', 'FUNCTION KILL', 'SCRIPT KILL'), expected);
    t.matchStrict(show((await cluster.until(reply))!), /killed by user/);
  }
});
