/** The same commands cause the same keyspace notifications, in the same order, on Redis and on Quoral. */
import t from 'tap';
import { EVENTS_BY_CLASS } from '../../src/ops/key-events.ts';
import { PAYLOAD } from '../gateway/redis/every-command.ts';
import { RealCluster } from '../support/real-cluster.ts';
import { cases, EXAMPLE_CASES, OPTION_CASES } from './differential/collections/cases.ts';
import { Pair, wordsOf } from './differential/collections/pair.ts';
import { compareCases, NODE_OPTIONS } from './differential/collections/run.ts';
import { STREAM_CASES } from './differential/collections/stream-cases.ts';
import type { RespClient } from './resp-client.ts';
import { startRedis } from './servers.ts';
import { itemsOf, textOf } from './suite/tables.ts';
import { testWith } from './tools.ts';

const KEY_CASES = cases(`
  pfadd @k a; pfadd @k a; pfadd @k b; pfmerge @k2 @k; pfmerge @k2, sort @l alpha store @k; sort @absent store @k; sort @absent store @k
  georadius @p 14 38 200 km store @k; georadiusbymember @p a 1 m storedist @k; georadius @p 0 0 1 m store @k
  set @k 1; set @k 1; set @k 2 ex 900; set @k 3 keepttl; set @k 4 nx; set @k 5 xx get; del @k; del @k
  setnx @k 1; setnx @k 2; setex @k 900 1; psetex @k 900000 1; getset @k 1; getdel @k; getdel @k, set @h 1
  mset @k 1; msetnx @k 1 @k2 2; msetnx @k2 1 @k3 2; unlink @k3 @absent @k2
  incr @k; decr @k; incrby @k 0; decrby @k 2; incrbyfloat @k 0.5; incr @k; incr @h
  append @k ''; append @k a; setrange @k 1 b; setrange @k 1 ''; setrange @k2 1 ''
  setbit @k 1 0; setbit @k 1 0; setbit @k 1 1; bitfield @k set u8 0 1; bitfield @k set u8 0 1; bitfield @k get u8 0
  set @k a; bitfield @k set u8 0 1 set u8 0 97; bitfield @k set u8 0 97 incrby u8 0 0; bitfield @k set u8 8 0; bitfield @k2 overflow fail set u2 0 9
  set @k 1; bitop not @k2 @k; bitop or @k2 @absent; bitop or @k2 @absent
  set @k 1; expire @k 900; expire @k 900 nx; persist @k; persist @k; pexpireat @k 1; expire @k 900
  set @k 1; getex @k; getex @k ex 900; getex @k persist; getex @k persist; getex @k pxat 1
  rename @h @k; rename @k @k; rename @k @l; renamenx @l @z; copy @l @k; copy @l @k; copy @l @k replace
  restore @k 900000 ${PAYLOAD}; restore @k 0 ${PAYLOAD} replace; restore @k 1 ${PAYLOAD} replace absttl; restore @k 1 ${PAYLOAD} absttl
  copy @h @k db 2; move @h 3; move @h 3
  hset @k a 1; hset @k a 1; hsetnx @k a 1; hincrby @k a 0; hdel @k b; hdel @k a
  rpush @k a; lset @k 0 a; ltrim @k 0 -1; lmove @k @k left right; lmove @k @k2 left left; ltrim @k2 1 0; ltrim @k2 0 0
  sadd @k a; sadd @k2 a; smove @k @k2 a; smove @k2 @k a; spop @k 5
  zadd @k 1 a; zadd @k 1 a; zincrby @k 0 a; zadd @k incr 1 a; zunionstore @k 1 @absent`);

/** Redis 7.0 has no TTLs on fields, and evicts by another policy. Tests on virtual clusters cover these. */
const NOT_COMPARED = ['hexpire', 'hpersist', 'hexpired', 'evicted'];

/** The messages up to a marker, or up to `last`. */
async function messagesOf(listener: RespClient, last: string): Promise<string[]> {
  const messages: string[] = [];
  while (messages.at(-1) !== last)
    messages.push(
      itemsOf(await listener.reply())
        .slice(2)
        .map(textOf)
        .join(' '),
    );
  return messages;
}

await testWith(t, ['redis-server'], 'keyspace notifications are as in Redis', async (t) => {
  const [redis, node] = await Promise.all([startRedis(t), RealCluster.start(t, 1, NODE_OPTIONS)]);
  const open = () => Pair.open(t, redis.addresses[0]!, node.addresses[0]!, 2);
  const [pair, listeners] = [await open(), await open()];
  const run = async (...lines: string[]) =>
    t.strictSame(await pair.differences(pair.stepsOf(lines.map(wordsOf), 'plain')), [], lines.join('; '));
  const seen = new Set<string>();
  const received = async (last = '__end x') => {
    if (last === '__end x') await run('publish __end x');
    const both = await Promise.all([messagesOf(listeners.redis, last), messagesOf(listeners.quoral, last)]);
    for (const message of both[1]) seen.add(message.split(' ').at(-1)!);
    return both;
  };
  await pair.quoral.command('QUORAL', 'PIPELINE', 'STRICT');
  for (const client of [listeners.redis, listeners.quoral]) await client.command('PSUBSCRIBE', '__*');

  for (const flags of [
    "''",
    'KEA',
    'Egx',
    'K$',
    'Kl',
    'Es',
    'Ehz',
    'Kt',
    'En',
    'A',
    'KE',
    'dtexzhsl$gE',
    'Kq',
  ]) {
    await run(`config set notify-keyspace-events ${flags}`, 'config get notify-keyspace-events');
    await run(
      'flushall',
      'set a 1',
      'rpush b 1',
      'sadd c 1',
      'hset d 1 1',
      'zadd e 1 1',
      'xadd f 1 a b',
      'del a',
    );
    const [theirs, ours] = await received();
    t.strictSame(ours, theirs, `with ${flags}`);
  }

  await run('config set notify-keyspace-events KAn');
  const basic = [...KEY_CASES, ...EXAMPLE_CASES];
  for (const mode of ['plain', 'multi', 'script'] as const) {
    const all = mode === 'plain' ? [...basic, ...OPTION_CASES, ...cases(STREAM_CASES)] : basic;
    await run('flushall');
    await compareCases(t, pair, all, mode);
    const [theirs, ours] = (await received()).map((messages) => {
      const byCase = all.map((text) => `${text} =>`);
      for (const message of messages.slice(0, -1))
        byCase[Number(/:(\d+)@/.exec(message)?.[1] ?? 0)] +=
          ` ${message.replace(/^__keyspace@|__:\d+/g, '')},`;
      return byCase;
    });
    t.strictSame(
      ours!.flatMap((events, i) => (events === theirs![i] ? [] : [events, theirs![i]])),
      [],
      mode,
    );
  }

  await run('select 5', 'set unread 1 px 200');
  const [theirs, ours] = await received('__keyspace@5__:unread expired');
  t.strictSame(ours, theirs, 'a key that nobody reads expires');
  t.strictSame(
    Object.values(EVENTS_BY_CLASS)
      .flat()
      .filter((event) => !seen.has(event)),
    NOT_COMPARED,
    'every event was compared',
  );
});
