/** WAIT reports only the copies that a quorum guarantees. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const cluster = await Cluster.formed();
const client = await RespClient.connect(cluster, 'a');

t.test('the count follows the write quorum, up to a majority', async (t) => {
  for (const [w, count] of [
    [1, ':0'],
    [2, ':1'],
    [3, ':1'],
    [0, ':1'],
  ] as const)
    t.strictSame(await client.lines(`QUORAL LEVEL 0 ${w}`, 'SET k v', 'WAIT 2 0'), ['+OK', '+OK', count]);
});

t.test('it runs in MULTI and in a script', async (t) => {
  t.equal((await client.lines('MULTI', 'SET k v', 'WAIT 1 0', 'EXEC')).at(-1), '[+OK, :1]');
  t.equal((await client.lines('MULTI', 'SET k v', 'WAIT 1 0', 'SET j v', 'EXEC')).at(-1), '[+OK, :1, +OK]');
  t.equal(await client.run('EVAL', "return redis.call('wait', 1, 0)", '0'), ':1');
});

t.test('it fails behind a write whose outcome is unknown', async (t) => {
  for (const name of ['b', 'c']) cluster.pause(name);
  const before = client.replies.length;
  client.send(Buffer.from('SET k w\r\nWAIT 1 0\r\n'));
  await cluster.eventually(() => client.replies.length === before + 2);
  t.matchStrict(client.replies.slice(before), [/may have happened/, /^-ABORTED/]);
});
