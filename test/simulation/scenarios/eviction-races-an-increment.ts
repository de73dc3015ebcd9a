import { CHANGE } from '../../../src/wire/message-type.ts';
import { chooseVictims } from '../../support/evictor.ts';
import { brief } from '../../support/frame-client.ts';
import type { Scenario, World } from '../scenario.ts';

/** From the start of the increment to that of the eviction. The increment's messages take 10 ms. */
const LAGS_MS = [0, 5, 9, 10, 15, 25, 35];

export const evictionRacesAnIncrement: Scenario = {
  name: 'eviction-races-an-increment',
  story:
    'One replica evicts a counter and reads it, while a distant one increments it. If the eviction counts or the read finds the key absent, the increment starts from zero, also where it could take the fast path. Its result is never evicted.',
  async run(world) {
    await world.formed();
    for (const origin of ['set', 'increment', 'increment with a TTL']) {
      const results = new Set<string>();
      for (const lagMs of LAGS_MS) results.add(await race(world, origin, lagMs));
      world.ok(results.has('6'), `after ${origin}, an increment has won`);
      if (origin !== 'increment') world.ok(results.has('1'), 'and so has an eviction');
    }
  },
};

async function race(world: World, origin: string, lagMs: number): Promise<string> {
  const { cluster } = world;
  const key = `${origin} ${lagMs}`;
  const [first, second, distant] = (await world.owners(key)) as [string, string, string];
  async function increment(): Promise<string> {
    const answer = await world.client(distant).call(CHANGE, { op: 'increment' }, key);
    return answer.kind === 'result' ? String(answer.body.value) : brief(answer);
  }
  await world.set(
    distant,
    key,
    origin === 'set' ? '5' : '4',
    origin.endsWith('TTL') ? { ttlMs: 60_000 } : {},
  );
  if (origin !== 'set') await world.until(increment());
  await world.quiet();
  const evict = chooseVictims(cluster, first, [key]);
  const setDelay = (delay?: [number, number]) => {
    for (const near of [first, second]) {
      cluster.network.setDelayOneWay(distant, near, delay);
      cluster.network.setDelayOneWay(near, distant, delay);
    }
  };
  setDelay([10, 10]);
  const incrementing = increment();
  await cluster.run(lagMs);
  const evicting = evict();
  await cluster.run(2);
  const read = await world.get(first, key);
  const [result, [outcome]] = await world.until(Promise.all([incrementing, evicting]));
  setDelay();
  if (read === 'absent' || outcome === 'evicted') world.equal(result, '1', 'an increment after the eviction');
  world.equal(await world.get(second, key), result, 'a later read');
  return result;
}
