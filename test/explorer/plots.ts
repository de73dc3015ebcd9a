/**
 * Plots: schedules that chance rarely produces, in which a node loses data at the worst time. Each is a list of steps for a
 * moment at which enough clients are idle; what comes before and after is explored as always.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { majority } from '../../src/membership/config/cluster-config.ts';
import type { World } from './world.ts';

/** @returns the steps, of which those are left out that cannot be done; none when there are too few idle clients. */
export type Plot = (world: World, random: SeededRandom) => readonly string[];

/** Who plays in a plot. */
interface Cast {
  readonly key: string;
  readonly owners: readonly string[];
  /** Nodes that are no replicas of the key, as far as there are enough. Such a coordinator depends on remote responses alone. */
  readonly writer: string;
  readonly reader: string;
  /** Idle. */
  readonly clients: readonly string[];
}

const REPLICAS = 3;

function castOf(world: World, random: SeededRandom): Cast {
  const key = world.keys[random.below(world.keys.length)]!;
  const owners = world.holdings.owners(key);
  // The first node last: it lets others in.
  const names = world.members.map(({ name }) => name);
  const strangers = names.filter((name) => !owners.includes(name)).reverse();
  const [writer = owners[0]!, reader = owners[1]!] = strangers;
  // The plots are about three replicas.
  const idle = [...world.clients.values()].filter(({ isIdle }) => isIdle && owners.length === REPLICAS);
  return { key, owners, writer, reader, clients: idle.map(({ name }) => name) };
}

/** So that nothing is on its way but what follows, and all clocks have heard of each other. */
export function calmed(world: World): string[] {
  return [...[...world.heldLinks].map((link) => `release ${link}`), 'pass 600'];
}

/** Until the others know that a node has failed: only then another one may take its place. */
export const FAILED_MS = 1200;
/** Until tombstones have been looked for twice. */
export const COLLECTED_MS = 4000;
/** Until a node that has lost its power begins to ask the others. */
const WAITED_OUT_MS = 12_000;
/** Until a read has asked a third replica because one of the first two does not answer. */
export const HEDGED_MS = 100;

/** A coordinator whose requests count on a replica that loses its disk. */
interface Loss {
  readonly key: string;
  readonly coordinator: string;
  readonly lost: string;
  /** The other replicas. */
  readonly others: readonly string[];
  readonly clients: readonly string[];
}

/**
 * The members have to agree that the replica is another one now, while the coordinator is not heard. So it is no replica, and there are
 * at least four nodes; and the first one, whom a node that joins asks first, is neither of the two.
 */
function lossOf(world: World, random: SeededRandom): Loss | undefined {
  const names = world.members.map(({ name }) => name);
  const losses: Loss[] = [];
  const clients = [...world.clients.values()].filter(({ isIdle }) => isIdle).map(({ name }) => name);
  for (const key of world.keys) {
    const owners = world.holdings.owners(key);
    if (owners.length !== REPLICAS) continue;
    for (const coordinator of names.slice(1).filter((name) => !owners.includes(name)))
      for (const lost of owners.filter((name) => canDecideWithout(names, [coordinator, name])))
        losses.push({ key, coordinator, lost, others: owners.filter((name) => name !== lost), clients });
  }
  return losses[random.below(Math.max(1, losses.length))];
}

function canDecideWithout(names: readonly string[], absent: readonly string[]): boolean {
  const acceptors = names.slice(0, names.length < 5 ? 3 : 5);
  return (
    !absent.includes(names[0]!) &&
    acceptors.filter((name) => !absent.includes(name)).length >= majority(acceptors.length)
  );
}

/**
 * A replica loses its disk and gets its data back from the others, and only then these hear of a request that counts on it. The coordinator
 * may have heard of the change before, or not.
 */
function lostMeanwhile(
  world: World,
  random: SeededRandom,
  { key, coordinator, lost, others }: Loss,
  name: string,
  client: string,
): string[] {
  const [first, second] = others as [string, string];
  const unheard = [...world.sites.keys()].filter((from) => from !== coordinator);
  const toIt = random.below(2) === 0 ? [] : unheard.map((from) => `${from} ${coordinator}`);
  return [
    `disk ${lost}`,
    `pass ${FAILED_MS}`,
    ...toIt.map((link) => `hold ${link}`),
    `start ${lost}`,
    `until votes:${lost}:${key}`,
    `point ${name} waits:${client} votes:${lost}:${key}`,
    `release ${coordinator} ${first}`,
    'pass 1',
    ...toIt.map((link) => `release ${link}`),
    'pass 20',
    `release ${coordinator} ${second}`,
  ];
}

/** A write has the word of a replica that loses its disk; only then the others hear of it. */
export const replacedDuringWrite: Plot = (world, random) => {
  const loss = lossOf(world, random);
  if (loss === undefined || loss.clients.length < 1) return [];
  const { key, coordinator, lost, others, clients } = loss;
  const [writer] = clients as [string];
  return [
    ...calmed(world),
    ...others.map((name) => `hold ${coordinator} ${name}`),
    `request ${writer} ${coordinator} ${key} set ${world.newValue()}`,
    `message ${coordinator} ${lost}`,
    `log ${lost}`,
    `message ${lost} ${coordinator}`,
    ...lostMeanwhile(world, random, loss, 'replaced-during-a-write', writer),
  ];
};

/** A read has a value from the only replica that has it, which loses its disk; only then the others answer. */
export const replacedDuringRead: Plot = (world, random) => {
  const loss = lossOf(world, random);
  if (loss === undefined || loss.clients.length < 2) return [];
  const { key, coordinator, lost, others, clients } = loss;
  const [writer, reader] = clients as [string, string];
  return [
    ...calmed(world),
    ...others.map((name) => `hold ${coordinator} ${name}`),
    `request ${writer} ${coordinator} ${key} set ${world.newValue()}`,
    `message ${coordinator} ${lost}`,
    `log ${lost}`,
    `request ${reader} ${coordinator} ${key} get`,
    `pass ${HEDGED_MS}`,
    ...lostMeanwhile(world, random, loss, 'replaced-during-a-read', reader),
  ];
};

/**
 * One replica has what was acknowledged, one did not get it and has lost its power, one has lost its disk. When the first one goes, the other
 * two hear only each other.
 */
export const oneWeakWord: Plot = (world, random) => {
  const { key, owners, clients } = castOf(world, random);
  if (clients.length < 1 || world.options.fsync === 'always') return [];
  const turned = random.below(owners.length);
  const [knowing, weak, lost] = owners.map((_, i) => owners[(i + turned) % owners.length]!) as [
    string,
    string,
    string,
  ];
  return [
    ...calmed(world),
    `hold ${knowing} ${weak}`,
    `request ${clients[0]} ${knowing} ${key} set ${world.newValue()}`,
    'pass 20',
    `power ${weak} stored`,
    `release ${knowing} ${weak}`,
    `disk ${lost}`,
    `start ${weak}`,
    `pass ${FAILED_MS}`,
    `start ${lost}`,
    `until serves:${lost}`,
    `crash ${knowing} stored`,
    `pass ${WAITED_OUT_MS}`,
    `point one-weak-word away:${knowing} serves:${weak} serves:${lost}`,
  ];
};

/**
 * A write is on its way while its key is deleted, and the tombstone is collected everywhere. Only then the write arrives, and
 * no replica has anything newer.
 */
export const collectedDuringWrite: Plot = (world, random) => {
  const { key, owners, writer, clients } = castOf(world, random);
  if (clients.length < 2 || owners.includes(writer) || world.options.graceMs > COLLECTED_MS) return [];
  const held = owners.map((name) => `${writer} ${name}`);
  return [
    ...calmed(world),
    ...held.map((link) => `hold ${link}`),
    `request ${clients[0]} ${writer} ${key} set ${world.newValue()}`,
    `request ${clients[1]} ${owners[0]} ${key} delete 2`,
    `pass ${COLLECTED_MS}`,
    `until gone:${key}`,
    `point collected-during-a-write waits:${clients[0]} gone:${key}`,
    ...held.map((link) => `release ${link}`),
  ];
};

/**
 * A read brings a write to a replica before its own message does. Something newer follows, the replica's disk fails for a moment,
 * and with it goes the memory of what reads have brought; only then the message arrives.
 */
export const forgottenWriteBack: Plot = (world, random) => {
  const { key, owners, writer, reader, clients } = castOf(world, random);
  const [first, second, third] = clients;
  if (third === undefined) return [];
  const turned = random.below(owners.length);
  const [behind, informed, away] = [0, 1, 2].map((i) => owners[(i + turned) % owners.length]!) as [
    string,
    string,
    string,
  ];
  const late = [`${writer} ${behind}`, `${writer} ${away}`];
  return [
    ...calmed(world),
    ...late.map((link) => `hold ${link}`),
    `request ${first} ${writer} ${key} set ${world.newValue()}`,
    `message ${writer} ${informed}`,
    `log ${informed}`,
    `hold ${away} ${behind}`,
    `request ${second} ${behind} ${key} get`,
    'pass 20',
    `release ${away} ${behind}`,
    `request ${second} ${reader} ${key} set ${world.newValue()}`,
    'pass 20',
    `fail ${behind}`,
    `request ${third} ${reader} ${key} set ${world.newValue()}`,
    'pass 20',
    `mend ${behind}`,
    'pass 260',
    `point forgotten-write-backs waits:${first} serves:${behind}`,
    ...late.map((link) => `release ${link}`),
  ];
};
