/** What goes wrong with nodes and their disks, and how they come back. */
import { SLOT_COUNT } from '../../../src/ring/slot.ts';
import { RECORD_HEADER_BYTES } from '../../../src/version/record.ts';
import { keySlot, placeOf } from '../holdings.ts';
import type { World } from '../world.ts';
import { offerAt, type StepKind } from './step-kind.ts';

/** With fewer a record may have no other copy. */
const REPLICAS_MIN = 3;
const ALL_SLOTS = Array.from({ length: SLOT_COUNT }, (_, slot) => slot);

/** Whether every other replica still has what this one may be about to forget. */
function mayForget(world: World, name: string): boolean {
  const haveVotes = world.members.every((site) => site.name === name || site.hasVote);
  // A transaction record may be in any slot.
  const slots = world.options.hasTransactions ? ALL_SLOTS : world.keys.map(keySlot);
  const areEnough = slots.every((slot) => world.ownership.owners(slot).length >= REPLICAS_MIN);
  return haveVotes && areEnough && world.isWhole && !world.ownership.isSettling;
}

/**
 * A whole disk may go, too, while others lack a vote: an intact replica has all that was answered, and nothing is in flight
 * that could still be. Those who are left may have to decide who the members are: so each of them knows what was decided last.
 */
function mayLoseAll(world: World, name: string): boolean {
  if (mayForget(world, name)) return true;
  // The holdings do not know the versions that transactions have written.
  if (world.options.hasTransactions) return false;
  const areInformed = world.members.every(
    (site) => site.name === name || site.hasForgotten || world.ownership.isInformed(site.name),
  );
  return areInformed && world.isIdle && world.isWhole && world.holdings.isSafeWithout(name);
}

/** `crash a stored`: a is killed; what was on its way to its log has got there, or `lost`. */
export const crash: StepKind = {
  name: 'crash',
  weight: 0.03,
  offer(world, offers) {
    for (const site of world.sites.values()) if (site.isRunning) offers.push(offerAt(this, site.name));
  },
  draw: (_world, { words }, random) => [...words, random.below(2) === 0 ? 'stored' : 'lost'],
  take(world, [name, outcome]) {
    if (!world.sites.get(name!)?.isRunning) return false;
    world.tell?.(`${name} is killed; what it was writing is ${outcome}`);
    world.crash(name!, outcome === 'stored');
    return true;
  },
};

/** `power a stored`: as `crash`, and a's machine loses what was not synced. */
export const power: StepKind = {
  name: 'power',
  weight: 0.01,
  offer: crash.offer,
  ...(crash.draw === undefined ? {} : { draw: crash.draw }),
  take(world, [name, outcome]) {
    if (!world.sites.get(name!)?.isRunning || !mayForget(world, name!)) return false;
    world.tell?.(`${name} loses its power; what it was writing is ${outcome}`);
    world.crash(name!, outcome === 'stored', (site) => site.losePower());
    return true;
  },
};

/** `disk a`: a is killed, and will come back with an empty disk. */
export const disk: StepKind = {
  name: 'disk',
  weight: 0.01,
  offer: crash.offer,
  take(world, [name]) {
    if (!world.sites.get(name!)?.isRunning || !mayLoseAll(world, name!)) return false;
    world.tell?.(`${name} loses its disk`);
    world.crash(name!, false, (site) => site.loseDisk());
    return true;
  },
};

/** `bury a`: a is killed, and its machine does not come back. The operator removes it: `change b remove a`. */
export const bury: StepKind = {
  name: 'bury',
  weight: 0.01,
  offer(world, offers) {
    if (world.options.isChanging) crash.offer.call(this, world, offers);
  },
  take(world, [name]) {
    const isMember = world.ownership.isMember(name!) && world.members.length > REPLICAS_MIN;
    if (!isMember || !world.site(name!).isRunning || !mayForget(world, name!)) return false;
    if (!world.members.every(({ isWell }) => isWell)) return false;
    world.tell?.(`${name} is killed, and does not come back`);
    world.crash(name!, false);
    world.site(name!).isBuried = true;
    return true;
  },
};

/** `unearth a`: it comes back all the same, after it was force-removed. */
export const unearth: StepKind = {
  name: 'unearth',
  weight: 0.05,
  offer({ buried, ownership }, offers) {
    if (buried !== undefined && ownership.isBeingRemoved(buried.name))
      offers.push(offerAt(this, buried.name));
  },
  take(world, [name]) {
    if (world.buried?.name !== name || !world.ownership.isBeingRemoved(name!)) return false;
    world.tell?.(`${name} comes back, and was given up`);
    world.site(name!).isBuried = false;
    world.start(name!);
    return true;
  },
};

/** `damage a k 3`: a is killed, and byte 3 of what it has of k is damaged when it comes back. */
export const damage: StepKind = {
  name: 'damage',
  weight: 0.01,
  offer(world, offers) {
    for (const site of world.sites.values())
      if (site.isRunning)
        for (const key of world.keys) offers.push(offerAt(this, site.name, [site.name, key]));
  },
  draw: (_world, { words }, random) => [...words, String(random.below(RECORD_HEADER_BYTES))],
  take(world, [name, key, byte]) {
    const site = world.sites.get(name!);
    if (!site?.isRunning || !site.hasVote || !mayForget(world, name!)) return false;
    if ((site.disk.get(placeOf(key!)) ?? []).length === 0) return false;
    world.tell?.(`${name} is killed; what it has of ${key} is damaged`);
    world.crash(name!, true, ({ disk }) => disk.corrupt(placeOf(key!), Number(byte)));
    return true;
  },
};

/** `harm a k lose 3`: a loses page 3 of its tree of k, or that page gets `damage`. Only plans of pages give it a weight. */
export const harm: StepKind = {
  name: 'harm',
  weight: 0,
  offer: damage.offer,
  draw: (_world, { words }, random) => [
    ...words,
    random.below(2) === 0 ? 'damage' : 'lose',
    String(random.below(100)),
  ],
  take(world, [name, key, how, page]) {
    if (!world.site(name!).hasVote || !mayForget(world, name!)) return false;
    if (!world.pageAudits.get(name!)!.harm(key!, Number(page), how as 'damage' | 'lose')) return false;
    world.tell?.(`a page of ${key} at ${name} is ${how === 'lose' ? 'lost' : 'damaged'}`);
    return true;
  },
};

/** `fail a`: from now on a's disk takes nothing; what was on its way may be on it. */
export const fail: StepKind = {
  name: 'fail',
  weight: 0.02,
  offer(world, offers) {
    for (const { name, disk } of world.sites.values())
      if (disk.failure === undefined) offers.push(offerAt(this, name));
  },
  take(world, [name]) {
    const site = world.sites.get(name!);
    if (site === undefined || site.disk.failure !== undefined) return false;
    world.tell?.(`the disk of ${name} is full`);
    site.disk.failure = 'no space left on device';
    return true;
  },
};

/** `mend a`: a's disk works again. */
export const mend: StepKind = {
  name: 'mend',
  weight: 0.5,
  offer(world, offers) {
    for (const { name, disk } of world.sites.values())
      if (disk.failure !== undefined) offers.push(offerAt(this, name));
  },
  take(world, [name]) {
    const site = world.sites.get(name!);
    if (site?.disk.failure === undefined) return false;
    world.tell?.(`the disk of ${name} has room again`);
    site.disk.failure = undefined;
    return true;
  },
};

/** `start a`: a comes back with its disk. */
export const start: StepKind = {
  name: 'start',
  weight: 0.5,
  offer(world, offers) {
    for (const site of world.members)
      if (!site.isRunning && !site.isBuried) offers.push(offerAt(this, site.name));
  },
  take(world, [name]) {
    const site = world.sites.get(name!);
    if (site === undefined || site.isRunning || site.isBuried || !world.ownership.isMember(name!))
      return false;
    world.tell?.(`${name} starts again`);
    world.start(name!);
    return true;
  },
};
