/** Commands that wait get the same replies from Redis and from Quoral. */
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { Pair, wordsOf } from './differential/collections/pair.ts';
import { encodeCommand, type RespClient } from './resp-client.ts';
import { show } from './resp-reply.ts';
import { startRedis } from './servers.ts';
import { openAs, PROTOCOLS, textOf } from './suite/tables.ts';
import { testWith } from './tools.ts';

const lines = (text: string): string[] => text.trim().split(/ *[,\n] */);

const WITHOUT_A_PUSH = lines(`
  set t 1, rpush l 1 2 3 4 5 6 7 8 9, zadd z 1 a 2 b 3 c 4.5 d inf e, xadd s 1 f v, xgroup create s g $
  blpop x 0.01, brpop x y .01, blmove x l left left 0.01, brpoplpush x t 1e-2, blmpop 0.01 2 x y left
  bzpopmin x 0.01, bzpopmax x 0.01, bzmpop 0.01 1 x max count 2, xread block 10 streams s x $ $
  xreadgroup group g c block 10 streams s >, xreadgroup group g c block 0 streams s 0, xread block 0 streams x s 0 0
  blpop x l t 0, brpop l l 0, blmove l l right left 0, brpoplpush l m 0, blmpop 0 2 x l right count 2
  bzpopmin x z 0, bzpopmax z 0, bzmpop 0 2 x z min count 2
  blpop x t l 0, bzpopmin l 0, blmove l t left left 0, blmove t l left left 0, xread block 0 streams t $
  blpop l -1, blpop t x, blpop l '', blpop l nan, blpop l inf, blpop l 1e99, blmove l m up left x, blmpop x 0 l left
  blmpop x 1 l left, blmpop 0 2 l left, bzmpop 0 1 z left, bzmpop 0 1 z min count 0, xread block -1 streams s 0
  xread block 0.5 streams s 0, xread block 0 streams s >, xreadgroup group none c block 0 streams s >
  lrange l 0 -1, lrange m 0 -1, zrange z 0 -1`);

const UNBLOCKS = lines(
  'client unblock 99999, client unblock x, client unblock x y, client unblock 1 error x',
);

/** A step after `&` waits on a connection of its own, and `.` takes the reply of the oldest that waits. `ID` is that one's id. */
const STORIES = lines(`
  &blpop a 0; &brpop a 0; &blpop b a 0; rpush a 1 2 3 4; .; .; .; lrange a 0 -1
  &blmpop 0 2 a b right count 2; rpush b 1 2 3; .
  &bzpopmin a 0; &bzpopmax a 0; &bzmpop 0 1 a min count 9; zadd a 1 x 2 y 3.5 z; .; .; .; exists a
  &blmove a b left right 0; &brpoplpush b c 0; rpush a 1; .; .; exists a b; lpop c
  &blmove a b left right 0; set b text; rpush a 1; .; llen a
  &blpop a 0; rpush a 1 2; lpop a; .; &blpop a 0; rpush a 3; llen a; .; &bzpopmin a 0; zadd a 1 x; del a b; .
  &xread block 0 streams a 0; xadd a 1 f v; del a; .
  &blpop a 0; multi; rpush a 1; del a; exec; set a text; rpush b 2; rename b a; .
  &blpop a 0; select 1; rpush a 1; move a 0; select 0; .
  &blpop a 0; flushall; eval redis.call(unpack(ARGV)) 0 rpush a 1; .
  &blpop a 0; client unblock ID; .; &blmove a b left left 0; client unblock ID error; .
  &xread block 0 streams a 0; &xread count 1 block 0 streams b a 0 0; xadd a 1 f v; .; .
  &xread block 0 streams a 5; xadd a 5 f v; xadd a 6 f v; .
  xgroup create a g 0 mkstream; &xreadgroup group g c block 0 streams a >; xadd a 1 f v; .; xpending a g`);

async function play(story: string, main: RespClient, open: () => Promise<RespClient>): Promise<string[]> {
  const seen: string[] = [];
  const waiting: { client: RespClient; id: string }[] = [];
  await main.command('FLUSHALL');
  for (const step of story.split('; ')) {
    if (step === '.') seen.push(show(await waiting.shift()!.client.reply()));
    else if (step.startsWith('&')) {
      const client = await open();
      const id = show(await client.command('CLIENT', 'ID')).slice(1);
      waiting.push({ client, id });
      client.send(encodeCommand(wordsOf(step.slice(1))));
      while (/cmd=client/.test(textOf(await main.command('CLIENT', 'LIST', 'ID', id))));
    } else seen.push(show(await main.command(...wordsOf(step.replace('ID', () => waiting[0]!.id)))));
  }
  return seen;
}

await testWith(t, ['redis-server'], 'blocking commands behave as in Redis', async (t) => {
  const servers = await Promise.all([startRedis(t), RealCluster.start(t, 1, ['--storage', 'memory'])]);
  const [redis, quoral] = [servers[0].addresses[0]!, servers[1].addresses[0]!];

  for (const protocol of PROTOCOLS) {
    for (const mode of ['plain', 'multi', 'script'] as const)
      await t.test(`timeouts, immediate replies and errors: RESP${protocol}, ${mode}`, async (t) => {
        const pair = await Pair.open(t, redis, quoral, protocol);
        const commands = [...WITHOUT_A_PUSH, ...(mode === 'plain' ? UNBLOCKS : [])].map(wordsOf);
        t.strictSame(await pair.differences(pair.stepsOf(commands, mode)), []);
      });

    await t.test(`waiters are served: RESP${protocol}`, async (t) => {
      const pair = await Pair.open(t, redis, quoral, protocol);
      for (const story of STORIES)
        t.strictSame(
          await play(story, pair.quoral, () => openAs(t, quoral, protocol)),
          await play(story, pair.redis, () => openAs(t, redis, protocol)),
          story,
        );
    });
  }
});
