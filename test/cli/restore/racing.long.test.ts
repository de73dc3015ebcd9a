/** Clients race with the start of a restore, on nodes whose links are slow or break. No acknowledged write may be lost. */
import t from 'tap';
import { pause } from '../../../cli/session.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { Cluster } from '../../support/cluster.ts';
import { inFull } from '../../support/long.ts';
import { RespClient } from '../../support/resp-client.ts';
import { clientOf, contentOf, record, restore, watched } from './rig.ts';

const NODES = ['a', 'b', 'c'];
const KEYS = NODES.flatMap((node) => [`${node}1`, `${node}2`]);
const BLOCKS = KEYS.map((key) => [record(key, '100')]);
const SEEDS = inFull(600, 40);

/** Each ends by adding one to the second key of its node. */
function commandsOf(node: string, kind: number): string[][] {
  const increments = [1, 2].map((i) => ['INCR', `${node}${i}`]);
  const script = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])";
  return [
    increments.slice(1),
    increments,
    [['MULTI'], ...increments, ['EXEC']],
    [['EVAL', script, '2', `${node}1`, `${node}2`]],
  ][kind]!;
}

async function race(seed: number) {
  const random = new SeededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const cluster = await Cluster.formed({ seed });
  const client = await clientOf(cluster);
  const node = below(3) === 0 ? NODES[below(2)]! : 'c';
  const redis = await RespClient.connect(cluster, node);
  for (const other of ['a', 'b']) cluster.network.setDelay(other, 'c', [1, 1 + below(60)]);
  const trigger = ['load', 'progress'][below(2)];
  let replies: Promise<unknown> | undefined;
  async function write() {
    await pause(cluster.clock, random.next() ** 2 * 150);
    if (below(6) === 0) cluster.isolate('c');
    const sent = redis.pipeline(commandsOf(node, below(4)));
    await pause(cluster.clock, below(300));
    cluster.heal();
    return sent;
  }
  const racing = watched(client, async ({ step }) => {
    // A node adopts a configuration only once it has stored it.
    if (step === 'load' && below(3) > 0) cluster.disk('c').syncMs = 1000 + below(500);
    if (step === trigger) replies ??= write();
    if (step !== 'write') return;
    cluster.disk('c').syncMs = 0;
    await replies;
  });
  const isRestored = await restore(cluster, racing, BLOCKS).then(
    () => true,
    (error: Error) => (/is not empty/.test(error.message) ? false : Promise.reject(error)),
  );
  const last = ((await cluster.until(replies ?? write())) as unknown[]).at(-1);
  cluster.disk('c').syncMs = 0;
  await cluster.linked();
  await cluster.run(1000);
  return { isRestored, reply: JSON.stringify(last), value: (await contentOf(cluster, client))[`${node}2`] };
}

const outcomes = new Set<string>();
for (let seed = 1; seed <= SEEDS; seed++) {
  const { isRestored, reply, value } = await race(seed);
  const isAcknowledged = !/[A-Z_]{5,} /.test(reply);
  const allowed = isRestored
    ? isAcknowledged
      ? ['101']
      : ['100', '101']
    : isAcknowledged
      ? ['1']
      : ['1', undefined];
  t.ok(allowed.includes(value), `seed ${seed}: ${isRestored ? 'restored' : 'refused'}, ${reply}, ${value}`);
  outcomes.add(isRestored ? (reply.includes('LOADING') ? 'loading' : 'later') : 'refused');
}
t.ok(outcomes.has('loading') && outcomes.has('refused'), 'both sides have won races');
