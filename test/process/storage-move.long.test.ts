/**
 * `kvd` on a LevelDB directory: the data converts whole, however often the process is killed on the way.
 */
import { readdir } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { KvClient } from '../../src/client/index.ts';
import { rewriteAsLevel } from '../support/level-store.ts';
import { RealCluster } from '../support/real-cluster.ts';

const KEYS = 16_000;
const LIVES_MAX = 40;

t.test('the data of a killed node moves to the log engine, through more kills', async (t) => {
  const seed = Number(process.env.SEED ?? 1);
  const random = new SeededRandom(seed);
  t.comment(`SEED=${seed}`);
  const cluster = await RealCluster.start(t, 1);
  const first = cluster.node('n1');
  const client = await cluster.client();
  for (let from = 0; from < KEYS; from += 4000) await client.setMany(some(from, 4000));
  for (let i = 0; i < KEYS; i += 100) await client.delete(`key:${i}`);
  await client.close();
  await cluster.kill('n1');

  const { data, address } = first;
  await rewriteAsLevel(data);
  let lives = 0;
  const moved = await cluster.add({ name: 'n1', data, address });
  for (; (await readdir(data)).some((name) => name.startsWith('MANIFEST')); lives++) {
    if (lives === LIVES_MAX) throw new Error('it never gets there');
    moved.start();
    // Longer lives as it goes on, so that it ends.
    await Promise.race([moved.serves(), delay(600 + random.below(600 + lives * 600))]).catch(() => {});
    moved.program.kill('SIGKILL');
    await moved.program.exited;
  }
  t.comment(`${lives} lives`);
  await moved.up();
  const after = await cluster.client();
  t.strictSame(await wrong(after), [], `every key is as it was (SEED=${seed})`);
  t.equal(await engineOf(cluster), 'log');
  await after.set('key:0', 'new');
  await after.close();
  await cluster.node('n1').end('SIGTERM');

  await moved.up();
  const last = await cluster.client();
  t.equal(await last.get('key:0'), 'new');
  await last.close();
});

async function engineOf(cluster: RealCluster): Promise<unknown> {
  return ((await cluster.status('n1')).storage as { readonly engine: string }).engine;
}

async function wrong(client: KvClient): Promise<string[]> {
  const found: string[] = [];
  for (let from = 0; from < KEYS; from += 4000) {
    const expected = some(from, 4000);
    const values = await client.getMany(expected.map(([key]) => key));
    for (const [i, [key, value]] of expected.entries()) {
      if (values[i] !== ((from + i) % 100 === 0 ? null : value)) found.push(key);
    }
  }
  return found.slice(0, 5);
}

function some(from: number, count: number): [string, string][] {
  return Array.from({ length: count }, (_, i) => [`key:${from + i}`, `value of ${from + i}`.repeat(8)]);
}
