/** What a connection does while its command waits. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient, succeeded } from '../../support/resp-client.ts';
import { HttpRig } from '../http/rig.ts';

const cluster = await Cluster.formed({ options: { disconnectWhenCutOff: true } });
const admin = await RespClient.connect(cluster, 'a');
const ask = async (line: string) => (await admin.lines(line))[0]!;

/** A connection that has sent the lines in one write. */
async function sending(lines: readonly string[], node = 'a') {
  const client = await RespClient.connect(cluster, node);
  const id = (await client.run('CLIENT', 'ID')).slice(1);
  client.replies.length = 0;
  client.send(lines.map((line) => `${line}\r\n`).join(''));
  await cluster.run(100);
  return Object.assign(client, { id });
}

t.test('earlier replies are sent, and later commands wait for as long as it takes', async (t) => {
  const client = await sending(['INCR n', 'BLPOP q 0', 'INCR n']);
  await ask('SLOWLOG RESET');
  client.send('PI');
  await cluster.run(45_000);
  t.strictSame([client.replies, await ask('GET n')], [[':1'], '"1"']);
  t.matchStrict(await ask(`CLIENT LIST ID ${client.id}`), /flags=b .*cmd=blpop/);
  t.matchStrict(await ask('INFO clients'), /blocked_clients:1\\r/);
  client.send('NG\r\n');
  await ask('RPUSH q x');
  await cluster.run(100);
  t.strictSame(client.replies, [':1', '["q", "x"]', ':2', '+PONG']);
  t.notMatch(succeeded(await ask('SLOWLOG GET')), /blpop/i);
  t.matchStrict(await ask('INFO clients'), /blocked_clients:0\\r/);
});

const DEPARTURES: Record<string, (client: RespClient & { id: string }) => unknown> = {
  closes: (client) => client.close(),
  'half-closes': (client) => client.end(),
  'is killed': ({ id }) => ask(`CLIENT KILL ID ${id}`),
};

for (const [event, leave] of Object.entries(DEPARTURES))
  t.test(`a client that ${event} takes nothing, also with requests behind its wait`, async (t) => {
    const client = await sending(['SET before 1', 'BLMOVE q taken LEFT LEFT 0', 'SET behind 1']);
    client.send('PING\r\n'.repeat(20_000));
    await leave(client);
    await cluster.run(100);
    await ask('RPUSH q x');
    await cluster.run(100);
    t.strictSame([client.isClosed, client.replies], [true, ['+OK']]);
    t.strictSame(await admin.lines('LPOP q', 'EXISTS taken behind'), ['"x"', ':0']);
  });

t.test('CLIENT UNBLOCK ends only the current wait', async (t) => {
  const client = await sending(['BLPOP q 0', 'BZPOPMIN q 0', 'PING']);
  for (const [option, count] of [
    ['ERROR', ':1'],
    ['TIMEOUT', ':1'],
    ['ERROR', ':0'],
  ]) {
    t.equal(await ask(`CLIENT UNBLOCK ${client.id} ${option}`), count);
    await cluster.run(100);
  }
  t.strictSame(client.replies, ['-UNBLOCKED client unblocked via CLIENT UNBLOCK', '*-1', '+PONG']);
});

t.test('HTTP refuses to wait, but runs a blocking command in a transaction', async (t) => {
  const rig = new HttpRig(cluster);
  await ask('RPUSH q x');
  t.matchStrict((await rig.ask('POST /redis/blpop/q/1')).text, /ERR a command cannot wait over HTTP/);
  const transaction = await rig.ask('POST /redis/multi-exec', { body: '[["BLPOP","q",0],["BLPOP","q",0]]' });
  t.strictSame(transaction.json(), [{ result: ['q', 'x'] }, { result: null }]);
});

t.test('a node that is cut off or stops closes the connection without a reply', async (t) => {
  const [cutOff, stopped] = [await sending(['BLPOP q 0'], 'b'), await sending(['BLPOP q 0'], 'c')];
  cluster.isolate('b');
  await cluster.eventually(() => cutOff.isClosed);
  cluster.heal();
  await cluster.linked();
  t.notOk(stopped.isClosed);
  await cluster.stop('c');
  await cluster.eventually(() => stopped.isClosed);
  t.strictSame([cutOff.replies, stopped.replies], [[], []]);
});

t.test('requests behind a wait cannot keep the memory that other clients need', async (t) => {
  const small = await Cluster.formed({ nodes: ['a'], options: { clientMemoryBytes: 1024 * 1024 } });
  const [waiter, producer] = [await RespClient.connect(small, 'a'), await RespClient.connect(small, 'a')];
  const trickle = async (client: RespClient, pieces: readonly string[]) => {
    for (const piece of pieces) {
      client.send(piece);
      await small.run(10);
    }
    await small.run(5000);
  };
  const filler = 'x'.repeat(50_000);
  await trickle(waiter, ['BLPOP q 0\r\n', ...Array(30).fill(`ECHO ${filler}\r\n`)]);
  t.notOk(waiter.isClosed, 'it stays while no other client waits');
  await trickle(producer, [
    '*3\r\n$5\r\nRPUSH\r\n$5\r\nother\r\n$150000\r\n',
    filler,
    filler,
    filler,
    '\r\n',
  ]);
  await trickle(producer, ['LLEN other\r\n']);
  t.strictSame(producer.replies, [':1', ':1']);
});
