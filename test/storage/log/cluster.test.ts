/**
 * Three simulated nodes on the log engine, whose disks tear, lose and damage what they hold, one machine at a time. Whatever was
 * acknowledged is read in the end, or something that was written after it.
 */

import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { Cluster } from '../../support/cluster.ts';
import { damageFile } from '../../support/file-damage.ts';
import { brief } from '../../support/frame-client.ts';
import { FUZZ_SEED } from '../../support/seeds.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';

const { SEED, SEEDS: COUNT, QUORAL_CRASH_SEEDS } = process.env;
const SEEDS = Number(COUNT ?? Math.ceil(Number(QUORAL_CRASH_SEEDS ?? 1) / 10));
const FIRST = Number(SEED ?? FUZZ_SEED);
const ROUNDS = 4;
const KEYS = 25;

/** Gives the machines of a cluster disks that hold files. */
function giveDisks(cluster: Cluster, random: SeededRandom): Map<string, VirtualFiles> {
  const disks = new Map<string, VirtualFiles>();
  for (const name of cluster.names) {
    const disk = new VirtualFiles(new SeededRandom(random.u32()));
    disks.set(name, disk);
    const sizes = { fileBytesMax: 32_768, fileBytesMin: 8192, garbageBytes: 0 };
    Object.assign(cluster.disk(name), {
      engine: (clock: Clock) => new LogEngine({ directory: disk.directory(clock), clock, random, ...sizes }),
      crash: () => disk.kill(),
      losePower: () => disk.losePower(),
    });
  }
  return disks;
}

for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
  t.test(`SEED=${seed}`, async (t) => {
    const random = new SeededRandom(seed);
    const cluster = new Cluster({ seed });
    const disks = giveDisks(cluster, random);
    for (const name of cluster.names) await cluster.until(cluster.start(name));
    await cluster.linked();
    /** What each key may read as. */
    const allowed = new Map<string, string[]>();
    let count = 0;
    const write = async (writes: number): Promise<void> => {
      const live = cluster.names.filter((name) => cluster.isRunning(name));
      const client = cluster.client(live[random.below(live.length)]!);
      for (let i = 0; i < writes; i++) {
        const key = `key-${random.below(KEYS)}`;
        const value = `${++count}-${'x'.repeat(random.below(400))}`;
        const answer = brief(await cluster.until(client.set(key, value)));
        allowed.set(key, answer === 'done' ? [value] : [...(allowed.get(key) ?? ['absent']), value]);
      }
      client.close();
    };
    const story: string[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      await write(30);
      const name = cluster.names[random.below(3)]!;
      const disk = disks.get(name)!;
      const end = ['stop', 'crash', 'power'][random.below(3)]!;
      if (end === 'stop') await cluster.stop(name);
      else if (end === 'crash') cluster.crash(name);
      else cluster.losePower(name);
      story.push(`${end} ${name}`);
      if (random.below(2) === 0) story.push(damageFile(disk, random));
      await write(10);
      await cluster.until(cluster.start(name));
      await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
      await cluster.linked();
    }
    const client = cluster.client('a');
    const wrong: string[] = [];
    for (const [key, values] of allowed) {
      const value = brief(await cluster.until(client.get(key)));
      if (!values.includes(value))
        wrong.push(`${key} is ${value.slice(0, 12)}, not ${values.at(-1)?.slice(0, 12)}`);
    }
    client.close();
    t.strictSame(wrong, [], `SEED=${seed}: ${story.join(', ')}`);
    t.ok(allowed.size > 10);
  });
}
