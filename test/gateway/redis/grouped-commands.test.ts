/** Every command on one key joins a pipeline's group, and has the reply and the effect that it has without one. */
import t from 'tap';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';
import { BY_NAME, HARMLESS, nameOf, WRITES } from './every-command.ts';

/** How to fill a key of each type, and how to show it. */
const TYPES: Record<string, readonly [fill: string[], show: string]> = {
  absent: [[], 'type k'],
  string: [['set k 1'], 'get k'],
  hash: [['hset k a 1 b 2'], 'hgetall k'],
  set: [['sadd k a'], 'smembers k'],
  'sorted-set': [['zadd k 1 a 2 b'], 'zrange k 0 -1 withscores'],
  list: [['rpush k a b c'], 'lrange k 0 -1'],
  stream: [['xadd k 1-1 f v', 'xgroup create k g 0'], 'xrange k - +'],
};

/** Their replies depend on the time or on chance. */
const UNSTEADY = /^(hrandfield|zrandmember|xinfo) /;

const ON_ONE_KEY = [...HARMLESS, ...WRITES, 'set k 2 nx', 'set k 2 xx get', 'set k 2 keepttl'].filter(
  (line) => {
    const { sharesLine, needsView, order } = BY_NAME.get(nameOf(line))!;
    return sharesLine && !needsView && order === 'keys' && / k( |$)/.test(line) && !UNSTEADY.test(line);
  },
);

const cluster = await Cluster.formed();
cluster.network.pieceBytesMax = 0;
const grouped = await RespClient.connect(cluster, 'a');
const reference = await RespClient.connect(cluster, 'b');
await grouped.lines('SELECT 1');
await reference.lines('SELECT 2', 'QUORAL PIPELINE fenced');

t.ok(ON_ONE_KEY.length > 100, `${ON_ONE_KEY.length} commands`);

for (const [type, [fill, show]] of Object.entries(TYPES))
  t.test(`on a key that is ${type}`, async (t) => {
    const onKey = (line: string, i: number) =>
      line.split(' ').map((word) => (word === 'k' ? `${type}${i}` : word));
    // Short TTLs would run out between the steps.
    const lasting = ON_ONE_KEY.map((line) => line.replace(/^(p?expire|p?setex) k 9+0*/, '$1 k 9000000'));
    const steps = [
      ...fill.map((line) => lasting.map((_, i) => onKey(line, i))),
      // A write ends the pipeline, because the reads behind the last one would run outside the group.
      [...lasting.map(onKey), ['set', 'last', '1']],
      lasting.map((_, i) => onKey(show, i)),
    ];
    for (const commands of steps) {
      const before = await cluster.requests('a');
      const [found, expected] = await cluster.until(
        Promise.all([grouped.pipeline(commands), reference.pipeline(commands)]),
      );
      const labeled = (replies: unknown[]) => replies.map((reply, i) => [commands[i]!.join(' '), reply]);
      t.strictSame(labeled(found), labeled(expected));
      if (commands.at(-1)![1] !== 'last') continue;
      const { groups, groupsCut } = await cluster.requests('a');
      t.ok(groups! - before.groups! <= 2 && groups! > before.groups!, `${groups! - before.groups!} groups`);
      t.equal(groupsCut, before.groupsCut, 'none has ended early');
    }
  });
