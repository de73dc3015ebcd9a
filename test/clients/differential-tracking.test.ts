/**
 * The same conversation about tracking with Redis, and with a virtual cluster in which the writer uses another node. Within one step,
 * the order of a reply and its invalidations is not compared: Quoral invalidates before the reply to a client's own write.
 */
import t from 'tap';
import { formCluster } from '../gateway/redis/pubsub-rig.ts';
import { RespClient as VirtualClient } from '../support/resp-client.ts';
import { RespClient } from './resp-client.ts';
import { show } from './resp-reply.ts';
import { startRedis } from './servers.ts';
import { testWith } from './tools.ts';

const by = (client: number) => (lines: string) => lines.split(', ').map((line) => [client, line] as const);
const [cache, writer, listener] = [by(0), by(1), by(2)];
const ON = 'CLIENT TRACKING ON';
const STATE = 'CLIENT TRACKINGINFO, CLIENT GETREDIR, CLIENT INFO, INFO';
const restart = (options: string) => cache(`CLIENT TRACKING OFF, ${ON} ${options}, ${STATE}`);
const WRITE_ALL = writer('SET a 1, SET b 1, SET c 1');

const STEPS = [
  cache(
    `${STATE}, CLIENT TRACKING, CLIENT TRACKING x, ${ON} x, ${ON} PREFIX, ${ON} PREFIX a, CLIENT CACHING YES`,
  ),
  cache(`${ON} REDIRECT x, ${ON} REDIRECT 9999, ${ON} REDIRECT $id REDIRECT $id, ${ON} OPTIN OPTOUT`),
  cache(`${ON} BCAST OPTIN, ${ON} BCAST PREFIX a PREFIX ab, CLIENT GETREDIR x`),
  cache(
    `${ON}, ${ON} BCAST, CLIENT CACHING YES, CLIENT CACHING NO, CLIENT CACHING x, GET a, MGET a b, ${STATE}`,
  ),
  WRITE_ALL,
  WRITE_ALL,
  cache('TTL a, EXISTS b, INCR c, HGETALL h, SUNION s t, ZCARD z, XLEN x'),
  writer(
    'SETNX a 2, EXPIRE a 1000, DEL b, DEL c, HSET h f v, SADD s m, RENAME s t, ZADD z 1 m, XADD x 1-1 f v',
  ),
  cache('GET a, SETNX a 1, INCR a, INCR a, MULTI, GET a, GET b, INCR c, EXEC'),
  WRITE_ALL,
  cache("EVAL return(redis.call('get',KEYS[1])) 1 a, EVAL redis.call('set',KEYS[1],1) 1 b"),
  cache("EVAL_RO return(redis.call('get',KEYS[1])) 1 c"),
  WRITE_ALL,
  cache('SELECT 3, GET a, MULTI, SELECT 0, GET b, EXEC'),
  writer('SELECT 3, SET a 1, SELECT 0, SET b 1, FLUSHDB, FLUSHALL'),
  restart('NOLOOP'),
  cache('MGET a b c, SET a 2, INCR b'),
  WRITE_ALL,
  restart('OPTIN'),
  cache(`${ON} OPTOUT, CLIENT CACHING NO, GET a, CLIENT CACHING YES, CLIENT TRACKINGINFO, GET b, GET c`),
  WRITE_ALL,
  cache(
    'CLIENT CACHING YES, MULTI, PTTL a, GET a, EXEC, GET b, MULTI, GET b, CLIENT CACHING YES, GET c, EXEC, GET b',
  ),
  WRITE_ALL,
  restart('OPTOUT'),
  cache('GET a, CLIENT CACHING NO, CLIENT TRACKINGINFO, GET b, CLIENT CACHING NO, GET, GET c'),
  WRITE_ALL,
  restart('BCAST PREFIX b PREFIX a'),
  cache(`${ON}, ${ON} BCAST PREFIX ab, ${ON} BCAST PREFIX h, ${STATE}, SET a 2, INCR a`),
  WRITE_ALL,
  writer('HSET h f v, DEL a, DEL a, SELECT 15, SET b 1, SELECT 0, MULTI, INCR b, INCR c, EXEC'),
  restart('BCAST NOLOOP'),
  cache('SET a 2, DEL b'),
  WRITE_ALL,
  listener('SUBSCRIBE __redis__:invalidate'),
  restart('BCAST REDIRECT $id'),
  WRITE_ALL,
  restart('REDIRECT $id'),
  cache('MGET a b, INCR a'),
  writer('SET b 2, FLUSHALL'),
  cache('GET a'),
  cache('CLIENT KILL ID $id'),
  WRITE_ALL,
  cache(`${STATE}, RESET, ${STATE}`),
].flat();

/** Keeps only the fields of tracking, and hides the listener's id. */
function normalized(reply: string, line: string, id: string): string {
  if (line.endsWith('INFO') && !line.includes('TRACKING'))
    return reply
      .match(/flags=\w+|redir=\S+|tracking_\w+:\d+/g)!
      .join()
      .replace(`redir=${id}`, 'redir=$id');
  return /redir/i.test(line + reply) ? reply.replace(`:${id}`, ':$id') : reply;
}

/** PING marks the end of what Redis has sent. It sends broadcasts at the end of a turn, so the first may be too early. */
async function drain(client: RespClient): Promise<string[]> {
  const received: string[] = [];
  for (let pings = 0; pings < 2; pings++)
    for (
      let reply = show(await client.command('PING'));
      !/pong/i.test(reply);
      reply = show(await client.reply())
    )
      received.push(reply);
  return received;
}

const cluster = await formCluster();

for (const protocol of ['2', '3'])
  testWith(t, ['redis-server'], `RESP${protocol}: all clients receive what Redis sends them`, async (t) => {
    const [address] = (await startRedis(t)).addresses;
    const real: RespClient[] = [];
    const virtual: VirtualClient[] = [];
    for (const node of 'aba') {
      real.push(await RespClient.open(t, address!));
      virtual.push(await VirtualClient.connect(cluster, node));
    }
    await virtual[1]!.run('FLUSHALL');
    const realId = show(await real[2]!.command('CLIENT', 'ID')).slice(1);
    const virtualId = (await virtual[2]!.run('CLIENT', 'ID')).slice(1);
    for (const client of real) await client.command('HELLO', protocol);
    for (const client of virtual) await client.run('HELLO', protocol);
    for (const client of virtual) client.replies.length = 0;
    let isInMulti = false;
    for (const [index, line] of STEPS) {
      const wordsFor = (id: string) => line.replaceAll('$id', id).split(' ');
      await virtual[index]!.run(...wordsFor(virtualId));
      await cluster.run(50);
      const expected: string[][] = [[], [], []];
      expected[index]!.push(show(await real[index]!.command(...wordsFor(realId))));
      isInMulti = line === 'MULTI' || (isInMulti && line !== 'EXEC');
      // A PING would be queued, or use up CLIENT CACHING.
      const mayPing = !isInMulti && !/CACHING|TRACKINGINFO/.test(line);
      for (const [i, client] of real.entries())
        if (mayPing && !virtual[i]!.isClosed) expected[i]!.push(...(await drain(client)));
      const sorted = (replies: string[], id: string) =>
        replies.map((reply) => normalized(reply, line, id)).sort();
      t.strictSame(
        virtual.map(({ replies }) => sorted(replies.splice(0), virtualId)),
        expected.map((replies) => sorted(replies, realId)),
        line,
      );
    }
    for (const client of virtual) client.close();
  });
