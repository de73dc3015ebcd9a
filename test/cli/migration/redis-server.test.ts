/** What a migration sends after a scripted Redis has refused a command, or closed the connection. */
import t, { type Test } from 'tap';
import { ConsistentReads } from '../../../cli/transfer/redis/consistent-reads.ts';
import { RedisServer } from '../../../cli/transfer/redis/server.ts';
import { WriteBatches } from '../../../cli/transfer/redis/write-batches.ts';
import { Leftovers, WriteFence } from '../../../cli/transfer/redis/write-fence.ts';
import { SystemClock } from '../../../src/os/system-clock.ts';
import { FakeRedis } from '../fake-redis.ts';

const clock = new SystemClock();
const infoOf = (runId: 'a' | 'b') => `$8\r\nrun_id:${runId}\r\n`;

/** The test may change `replies`, which are by the command's name. */
async function open(t: Test) {
  const replies: Record<string, string | null> = { INFO: infoOf('a'), EXEC: '*1\r\n:-1\r\n', GET: null };
  const network = new FakeRedis(([name = '']) => (name in replies ? replies[name]! : '+OK\r\n'));
  const server = await RedisServer.open({
    role: 'target',
    address: 'redis:1',
    database: 0,
    login: undefined,
    isTls: false,
    isShard: false,
    dropsFieldTtls: false,
    network,
    clock,
    signal: new AbortController().signal,
  });
  t.teardown(() => server.close());
  await server.send(0, []);
  network.commands.length = 0;
  return { server, replies, sent: () => network.commands.map((words) => words.join(' ')) };
}

t.test('no write follows a SELECT or MULTI that is refused during the run', async (t) => {
  for (const expected of [['SELECT 3'], ['SELECT 3', 'MULTI']]) {
    const { server, replies, sent } = await open(t);
    replies[expected.at(-1)!.split(' ')[0]!] = '-NOPERM no\r\n';
    const batches = new WriteBatches(server, clock, new WriteFence(server, new Leftovers()));
    await t.rejects(batches.runUnwatched(3, [['UNLINK', 'k']]), /NOPERM/);
    t.strictSame(sent(), expected);
  }
});

t.test('waiting requests share a SELECT, and stay out of a transaction', async (t) => {
  const { server, sent } = await open(t);
  await Promise.all([
    server.transact(0, [['UNLINK', 'k']]),
    ...[1, 2, 0, 1, 2].map((database) => server.send(database, [['TYPE', `${database}`]])),
  ]);
  t.equal(`${sent()}`, 'MULTI,UNLINK k,EXEC,TYPE 0,SELECT 1,TYPE 1,TYPE 1,SELECT 2,TYPE 2,TYPE 2');
});

t.test('a read is not repeated on a server that has restarted', async (t) => {
  const { server, replies, sent } = await open(t);
  replies.INFO = infoOf('b');
  await t.rejects(
    server.repeating(() => server.send(0, [['GET', 'k']], 1e6)),
    /closed the connection/,
  );
  t.strictSame(sent(), ['GET k', 'INFO']);
});

t.test('a watched read starts again if another request has cost it the connection', async (t) => {
  const { server } = await open(t);
  const reads = new ConsistentReads(server, clock);
  let attempts = 0;
  const read = async () => {
    if (attempts++ === 0) await t.rejects(server.send(0, [['GET', 'other']], 1e6));
  };
  await server.repeating(() => reads.watched({ database: 0, name: 'k' }, read));
  t.equal(attempts, 2);
});
