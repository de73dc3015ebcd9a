/** Plots of writes that meet the moment in which their key gets a new owner. */
import { markOf } from '../support/appends.ts';
import { keySlot } from './holdings.ts';
import { calmed, FAILED_MS, HEDGED_MS, type Plot } from './plots.ts';
import type { World } from './world.ts';

/** Until a node has deleted what it must not delete yet; too short for a held link to time out. */
const PURGED_MS = 1200;

/** Until no member takes a node that was killed for alive. */
const GIVEN_UP_MS = 3000;

/** Longer than a write waits for the owners before once it knows of the new ones. */
const CROSSED_MS = 100;

/** Who plays while a slot gets a new owner. */
interface MovingCast {
  readonly key: string;
  /** An owner that stays one, and has a request. */
  readonly coordinator: string;
  /** The other one that stays. */
  readonly stays: string;
  readonly goes: string;
  readonly comes: string;
  readonly clients: readonly string[];
}

/**
 * A machine that joins takes the place of one of the key's owners. The first node proposes it, and has to be heard by all: it is not among
 * them. The new owner asks them one after the other: one that does not answer comes last.
 */
function movingCast({ ownership, sites, keys, clients }: World): MovingCast | undefined {
  const [first, ...others] = ownership.config.members.map(({ name }) => name);
  const comes = [...sites.keys()].find((name) => !ownership.isMember(name));
  const idle = [...clients.values()].filter(({ isIdle }) => isIdle).map(({ name }) => name);
  if (comes === undefined || ownership.isChanging || idle.length === 0) return undefined;
  for (const key of keys) {
    const owners = ownership.owners(keySlot(key));
    const next = ownership.ownersWith(comes, keySlot(key));
    const goes = owners.find((name) => !next.includes(name));
    const staying = others.filter((name) => owners.includes(name) && name !== goes);
    const [stays, coordinator] = staying;
    if (goes === undefined || stays === undefined || coordinator !== others.at(-1)) continue;
    if (!owners.includes(first!))
      return { key, coordinator: coordinator!, stays, goes, comes, clients: idle };
  }
  return undefined;
}

/**
 * A write is on its way to the owners of its key when these change. Its coordinator does not hear of that, and perhaps the others hear of it
 * from the new owner only.
 */
export const movedDuringWrite: Plot = (world, random) => {
  const cast = movingCast(world);
  if (cast === undefined) return [];
  const { key, coordinator, stays, goes, comes, clients } = cast;
  const names = [...world.sites.keys()];
  const late = [goes, stays, comes].map((name) => `${coordinator} ${name}`);
  const unheard = names.filter((name) => name !== coordinator).map((name) => `${name} ${coordinator}`);
  if (random.below(2) === 0) unheard.push(`${names[0]} ${goes}`, `${names[0]} ${stays}`);
  return [
    ...calmed(world),
    `join ${comes}`,
    'until settling',
    ...late.map((link) => `hold ${link}`),
    `request ${clients[0]} ${coordinator} ${key} set ${world.newValue()}`,
    ...unheard.map((link) => `hold ${link}`),
    `until votes:${comes}:${key}`,
    `point moved-during-a-write waits:${clients[0]} votes:${comes}:${key}`,
    `release ${coordinator} ${goes}`,
    'pass 1',
    `release ${goes} ${coordinator}`,
    'pass 1',
    ...[...unheard, ...late].map((link) => `release ${link}`),
  ];
};

/** The steps in which a write is taken by its coordinator and one more replica, and by no other node. */
function takenByTwo(coordinator: string, other: string): string[] {
  const steps = [
    `message ${coordinator} ${other}`,
    `log ${other}`,
    `log ${coordinator}`,
    `message ${other} ${coordinator}`,
  ];
  // Something else may be on its way before.
  return [...steps, ...steps, ...steps];
}

/**
 * What was answered right before the owners of its key change is with the one that goes, and with one that the new owner cannot hear. The new
 * one may have owned the slot before.
 */
export const movedAfterWrite: Plot = (world, random) => {
  const cast = movingCast(world);
  if (cast === undefined) return [];
  const { key, coordinator, stays, goes, comes, clients } = cast;
  const held = [`${coordinator} ${stays}`, `${coordinator} ${comes}`, `${goes} ${comes}`];
  const isKnown = random.below(2) === 0;
  const before = [
    `join ${comes}`,
    'until settling',
    'until settled',
    `change ${stays} weight ${comes} 0`,
    'pass 700',
  ];
  return [
    ...calmed(world),
    ...(isKnown ? [...before, `change ${stays} weight ${comes} 1`] : [`join ${comes}`]),
    'until settling',
    ...held.map((link) => `hold ${link}`),
    `request ${clients[0]} ${coordinator} ${key} set ${world.newValue()}`,
    ...takenByTwo(coordinator, goes),
    `point moved-after-a-write answered:${clients[0]} settling`,
    `pass ${PURGED_MS}`,
    `release ${goes} ${comes}`,
    `until votes:${comes}:${key}`,
    ...held.map((link) => `release ${link}`),
  ];
};

/** As before, but the one that goes has just lost its disk: its word is worth nothing. */
export const movedAfterLoss: Plot = (world) => {
  const cast = movingCast(world);
  if (cast === undefined) return [];
  const { key, coordinator, stays, goes, comes, clients } = cast;
  const held = [`${coordinator} ${stays}`, `${coordinator} ${goes}`, `${coordinator} ${comes}`];
  return [
    ...calmed(world),
    `hold ${coordinator} ${stays}`,
    `request ${clients[0]} ${coordinator} ${key} set ${world.newValue()}`,
    'pass 5',
    `disk ${goes}`,
    `pass ${FAILED_MS}`,
    `hold ${coordinator} ${goes}`,
    `start ${goes}`,
    `until serves:${goes}`,
    `join ${comes}`,
    'until settling',
    `hold ${coordinator} ${comes}`,
    `point moved-after-a-loss answered:${clients[0]} settling voteless:${goes}:${key}`,
    'pass 1000',
    ...held.map((link) => `release ${link}`),
  ];
};

/** A write has been taken, but its coordinator does not hear of that, nor of the new owners, before others have read and replaced it. */
export const movedAroundWrite: Plot = (world) => {
  const cast = movingCast(world);
  if (cast === undefined || cast.clients.length < 2) return [];
  const { key, coordinator, stays, goes, comes, clients } = cast;
  const [writer, other] = clients;
  const unheard = [...world.sites.keys()].filter((name) => name !== coordinator);
  const taken = [goes, stays].flatMap((name) => [`message ${coordinator} ${name}`, `log ${name}`]);
  return [
    ...calmed(world),
    `join ${comes}`,
    'until settling',
    ...unheard.map((name) => `hold ${name} ${coordinator}`),
    `request ${writer} ${coordinator} ${key} set ${world.newValue()}`,
    ...taken,
    ...taken,
    `until votes:${comes}:${key}`,
    `request ${other} ${comes} ${key} get`,
    `pass ${HEDGED_MS}`,
    `request ${other} ${comes} ${key} set ${world.newValue()}`,
    `pass ${HEDGED_MS}`,
    `point moved-around-a-write waits:${writer} answered:${other} votes:${comes}:${key}`,
    // It hears of the new owners before it hears those who have taken its write.
    `release ${unheard[0]} ${coordinator}`,
    `pass ${CROSSED_MS}`,
    ...unheard.map((name) => `release ${name} ${coordinator}`),
  ];
};

/**
 * An append of the coordinator has the word of the one that goes; its result is with the coordinator alone, which dies. Only the one that
 * stays has an older write. The new owner hears the two that are left, and is asked for the key at once.
 */
export const movedWithAnAppendOpen: Plot = (world) => {
  const cast = movingCast(world);
  if (cast === undefined || cast.clients.length < 3) return [];
  const { key, coordinator, stays, goes, comes, clients } = cast;
  const [first] = world.sites.keys();
  const alone = [`${stays} ${coordinator}`, `${stays} ${goes}`];
  const unheard = [first, comes].flatMap((name) => [`${name} ${coordinator}`, `${name} ${goes}`]);
  const promised = [`message ${coordinator} ${goes}`, `log ${coordinator}`, `log ${goes}`];
  return [
    ...calmed(world),
    `join ${comes}`,
    'until settling',
    ...[...alone, ...unheard, `${coordinator} ${stays}`].map((link) => `hold ${link}`),
    `request ${clients[0]} ${stays} ${key} set ${world.newValue()}`,
    `log ${stays}`,
    `request ${clients[1]} ${coordinator} ${key} append ${markOf(world.newValue())}`,
    ...promised,
    ...promised,
    `hold ${coordinator} ${goes}`,
    `message ${goes} ${coordinator}`,
    `message ${goes} ${coordinator}`,
    `log ${coordinator}`,
    `crash ${coordinator} stored`,
    ...unheard.map((link) => `release ${link}`),
    `until votes:${comes}:${key}`,
    `request ${clients[2]} ${stays} ${key} get`,
    `pass ${HEDGED_MS}`,
    `point moved-with-an-append-open votes:${comes}:${key}`,
    `crash ${comes} stored`,
    ...alone.map((link) => `release ${link}`),
    `start ${coordinator}`,
  ];
};

/** Two of three replicas have taken a write when only one is wanted any more, and that is the third one. */
export const fewerAfterWrite: Plot = (world) => {
  const { ownership, holdings } = world;
  const client = [...world.clients.values()].find(({ isIdle }) => isIdle);
  const key = world.keys.find((each) => holdings.owners(each)[0] !== ownership.config.members[0]!.name);
  if (client === undefined || key === undefined || ownership.isChanging) return [];
  const [stays, coordinator, other] = holdings.owners(key);
  if (other === undefined) return [];
  return [
    ...calmed(world),
    `hold ${coordinator} ${stays}`,
    `request ${client.name} ${coordinator} ${key} set ${world.newValue()}`,
    'pass 5',
    `change ${other} replicas 1`,
    `until alone:${stays}:${key}`,
    `point fewer-after-a-write answered:${client.name} alone:${stays}:${key}`,
    `release ${coordinator} ${stays}`,
  ];
};

/** The steps in which a node dies when replicas have promised something to an append of it, and is given up; `after` them, others. */
function givenUp(world: World, name: string, after: readonly string[]): string[] {
  const { holdings, ownership, keys, members, clients } = world;
  const client = [...clients.values()].find(({ isIdle }) => isIdle);
  if (client === undefined || ownership.isChanging) return [];
  const others = holdings.owners(keys[0]!).filter((other) => other !== name);
  return [
    ...calmed(world),
    `request ${client.name} ${name} ${keys[0]} append ${markOf(world.newValue())}`,
    ...others.flatMap((other) => [`message ${name} ${other}`, `log ${other}`]),
    `bury ${name}`,
    `pass ${GIVEN_UP_MS}`,
    `change ${members[0]!.name} remove ${name}`,
    `until dead:${name}`,
    ...after,
  ];
}

/** Who gets its slots cannot hear what came of the append. */
export const givenUpDuringAppend: Plot = (world) => {
  const { name } = world.members.at(-1)!;
  return givenUp(world, name, [`point given-up-during-an-append dead:${name}`]);
};

/** It comes back all the same. */
export const givenUpAndBack: Plot = (world) => {
  const { name } = world.members.at(-1)!;
  return givenUp(world, name, [`unearth ${name}`, `point given-up,-and-back dead:${name}`]);
};
