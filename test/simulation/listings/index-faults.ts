/** The faults of `--ordered`: a rolling upgrade, and flipped bits that make a node rebuild its ordered index under load. */
import { FEATURE_LEVEL_MAX } from '../../../src/membership/config/feature-level.ts';
import { pause } from '../../../src/ports/pause.ts';
import { pick, type Stage, someNode } from '../fault.ts';
import { startAgain } from '../forgetting-faults.ts';
import { DiskIndex } from './disk-index.ts';

const FLIP_EVERY_MS_MAX = 10_000;

/** Restarts each node with support for the latest feature level. */
export async function upgradeNodes(stage: Stage, withinMs: number): Promise<void> {
  const { cluster, random } = stage;
  for (const name of cluster.names) {
    await pause(cluster.clock, (random.next() * withinMs) / cluster.names.length);
    const machine = cluster.machine(name);
    machine.options = { ...machine.options, featureLevelMax: FEATURE_LEVEL_MAX };
    stage.tell(`upgrade ${name}`);
    if (!cluster.isRunning(name)) continue;
    cluster.crash(name);
    startAgain(stage, name);
  }
}

/** Any number of nodes may be affected at once, because each can rebuild its index alone. */
export async function flipIndexBits(
  stage: Stage,
  endMs: number,
  onFlip: (name: string) => void,
): Promise<void> {
  const { cluster, random } = stage;
  for (;;) {
    const waitMs = random.next() * FLIP_EVERY_MS_MAX;
    if (cluster.clock.monotonicMs() + waitMs >= endMs) return;
    await pause(cluster.clock, waitMs);
    const name = someNode(stage);
    const index = new DiskIndex(cluster.disk(name));
    await index.read();
    const entries = index.entries.filter(([, value]) => value !== undefined && value.length > 0);
    if (entries.length === 0 || !index.isCurrent()) continue;
    const [key, value] = pick(entries, random);
    stage.tell(`flip a bit of the index entry ${Buffer.from(key).toString('hex')} at ${name}`);
    cluster.disk(name).corrupt(key, random.below(value!.length));
    onFlip(name);
  }
}
