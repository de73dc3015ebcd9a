/** The same pub/sub conversation with Redis, and with a virtual cluster in which the two clients use different nodes. */
import t from 'tap';
import { formCluster } from '../gateway/redis/pubsub-rig.ts';
import { RespClient as VirtualClient } from '../support/resp-client.ts';
import { encodeCommand, RespClient } from './resp-client.ts';
import { show } from './resp-reply.ts';
import { startRedis } from './servers.ts';
import { testWith } from './tools.ts';

type Step = readonly [client: 0 | 1, words: readonly string[]];

const by =
  (client: 0 | 1) =>
  (...commands: readonly (string | readonly string[])[]): Step[] =>
    commands.map((each) => [client, typeof each === 'string' ? each.split(' ') : each]);
const [subscriber, publisher] = [by(0), by(1)];
const script = (source: string, name = 'EVAL') => [name, source, '0'];

const STEPS: readonly Step[] = [
  ...subscriber('UNSUBSCRIBE', 'PUNSUBSCRIBE', 'SUNSUBSCRIBE', 'UNSUBSCRIBE a b', 'SUBSCRIBE', 'PING'),
  ...subscriber('SUBSCRIBE a b a', 'PSUBSCRIBE a* a*', 'SSUBSCRIBE a', ['SUBSCRIBE', '', 'é\r\n\0']),
  ...subscriber(
    'PING',
    'PING x',
    'PING x y',
    'GET missing',
    'GET',
    'CLIENT GETNAME',
    'PUBSUB NUMPAT',
    'NOSUCH',
  ),
  ...publisher('PUBLISH a 1', 'PUBLISH ab 2', 'PUBLISH c 3', 'SPUBLISH a 4', 'SPUBLISH ab 5', 'PUBLISH a'),
  ...publisher(['PUBLISH', '', ''], ['PUBLISH', 'é\r\n\0', '\0\r\n'], ['PUBLISH', 'b', 'x'.repeat(70_000)]),
  ...publisher(
    'PUBSUB NUMSUB',
    'PUBSUB NUMSUB a c a',
    'PUBSUB NUMPAT',
    'PUBSUB CHANNELS b*',
    'PUBSUB CHANNELS z',
  ),
  ...publisher(
    'PUBSUB SHARDCHANNELS',
    'PUBSUB SHARDNUMSUB a b',
    'PUBSUB',
    'PUBSUB X',
    'PUBSUB NUMPAT x',
    'PUBSUB CHANNELS a b',
  ),
  ...publisher('MULTI', 'SETEX result 10 v', 'PUBLISH b done', 'PUBSUB NUMSUB b', 'EXEC'),
  ...publisher('MULTI', 'PUBLISH b 1', script("return redis.call('publish', 'b', 2)"), 'PUBLISH b 3', 'EXEC'),
  ...publisher('MULTI', 'PUBLISH b discarded', 'DISCARD'),
  ...publisher(script("return {redis.call('publish', 'a', 1), redis.call('spublish', 'a', 2)}")),
  ...publisher(script("redis.call('publish', 'b', 'kept'); return redis.error_reply('ERR failed')")),
  ...publisher(
    script("return redis.pcall('subscribe', 'a')"),
    script("return redis.pcall('publish', 'b', 1)", 'EVAL_RO'),
  ),
  ...subscriber('CLIENT REPLY SKIP', 'SUBSCRIBE unsilenced', [
    'UNSUBSCRIBE',
    'unsilenced',
    '',
    'é\r\n\0',
    'a',
    'z',
  ]),
  ...publisher('PUBLISH a 6', 'PUBSUB CHANNELS'),
  ...subscriber('UNSUBSCRIBE', 'UNSUBSCRIBE', 'PUNSUBSCRIBE', 'PING', 'SUNSUBSCRIBE', 'PING', 'GET missing'),
  ...subscriber('SUBSCRIBE a', 'PUBLISH a self', 'RESET', 'PING'),
  ...publisher('PUBLISH a 7', 'PUBSUB NUMPAT'),
];

const cluster = await formCluster({ nodes: ['a', 'b'] });

for (const protocol of ['2', '3'])
  testWith(t, ['redis-server'], `RESP${protocol}: both clients receive what Redis sends them`, async (t) => {
    const [address] = (await startRedis(t)).addresses;
    const real = [await RespClient.open(t, address!), await RespClient.open(t, address!)];
    const virtual = [await VirtualClient.connect(cluster, 'a'), await VirtualClient.connect(cluster, 'b')];
    for (const client of real) await client.command('HELLO', protocol);
    for (const client of virtual) await client.run('HELLO', protocol);
    for (const client of virtual) client.replies.length = 0;
    for (const [index, words] of STEPS) {
      virtual[index]!.send(encodeCommand(words));
      await cluster.run(100);
      const received = virtual.map(({ replies }) => replies.splice(0));
      real[index]!.send(encodeCommand(words));
      // If Redis sends more, the surplus fails the next comparison.
      const expected = await Promise.all(real.map((client, i) => client.replies(received[i]!.length)));
      // Redis 7.0 sends a connection's own message before the reply, and later releases after it.
      if (words.at(-1) === 'self')
        expected[index]!.sort((a, b) => Number(show(a)[0] === '>') - Number(show(b)[0] === '>'));
      t.strictSame(
        received,
        expected.map((replies) => replies.map(show)),
        words.join(' ').slice(0, 80),
      );
    }
    for (const client of real)
      t.equal(show(await client.command('ECHO', 'end')), '"end"', 'Redis has sent nothing else');
    for (const client of virtual) client.close();
  });
