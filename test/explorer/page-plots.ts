/** Plots in which a replica is offered a root whose pages it lacks, or is about to sweep. */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { pick, shuffled } from '../simulation/fault.ts';
import { markOf } from '../support/appends.ts';
import type { Instruction } from '../support/transaction-program.ts';
import { calmed, type Plot } from './plots.ts';
import { transactStep } from './steps/transactions.ts';
import type { World } from './world.ts';

/** Until a sweep has deleted the pages of a replaced root. */
const SWEPT_MS = 9000;
/** Repeats of a value's name that make a tree of several levels. */
const REPEATS = 8;

export function growing(key: string, name: string): Instruction {
  return { kind: 'append', key, value: markOf(name.repeat(REPEATS)) };
}

function running(at: string, instruction: Instruction): string[] {
  return [transactStep(at, 'plain', [instruction]), 'finish 300'];
}

type Replicas = [string, string, string];

function onList(
  steps: (key: string, replicas: Replicas, world: World, random: SeededRandom) => string[],
): Plot {
  return (world, random) => {
    const key = world.keys[0]!;
    const replicas = shuffled(world.holdings.owners(key), random);
    return replicas.length === 3
      ? [...calmed(world), ...steps(key, replicas as Replicas, world, random)]
      : [];
  };
}

/** A replica misses some pages, and is then needed for a majority while two nodes propose. */
export const laggingReplica = onList((key, [writer, other, lagging], world, random) => [
  `crash ${lagging} stored`,
  ...running(other, growing(key, world.newValue())),
  `start ${lagging}`,
  `until serves:${lagging}`,
  `hold ${other} ${lagging}`,
  `hold ${writer} ${other}`,
  `point lagging-replica serves:${lagging}`,
  ...[writer, pick(world.members, random).name].map((at) =>
    transactStep(at, 'plain', [growing(key, world.newValue())]),
  ),
  `pass ${random.below(300)}`,
  `release ${other} ${lagging}`,
  `release ${writer} ${other}`,
]);

/** Only one replica stores a DEL. The others build on the old tree, which returns to that replica at some stage of its sweep. */
export const deadDelete = onList((key, [deleter, writer], world, random) => {
  const peers = world.members.map(({ name }) => name).filter((name) => name !== deleter);
  const links = peers.flatMap((peer) => [`${deleter} ${peer}`, `${peer} ${deleter}`]);
  return [
    ...running(deleter, growing(key, world.newValue())),
    ...running(deleter, growing(key, world.newValue())),
    ...links.map((link) => `hold ${link}`),
    ...running(deleter, { kind: 'delete', key }),
    ...running(writer, growing(key, world.newValue())),
    `pass ${random.below(SWEPT_MS)}`,
    `point dead-delete deleted:${deleter}:${key}`,
    ...links.map((link) => `release ${link}`),
    ...running(writer, growing(key, world.newValue())),
  ];
});
