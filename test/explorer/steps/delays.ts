/** What keeps messages back, and lets time pass meanwhile. */
import { offerAt, type StepKind } from './step-kind.ts';

/**
 * `stall a`: a stalls. When it goes on, what has arrived meanwhile can come before the timers that are overdue, as after a long
 * callback.
 */
export const stall: StepKind = {
  name: 'stall',
  weight: 0.03,
  offer(world, offers) {
    for (const { name, isRunning, isStalled } of world.sites.values())
      if (isRunning && !isStalled) offers.push(offerAt(this, name));
  },
  take(world, [name]) {
    const site = world.sites.get(name!);
    if (site?.isRunning !== true || site.isStalled) return false;
    world.tell?.(`${name} stands still`);
    site.isStalled = true;
    return true;
  },
};

/** `wake a`: it goes on. */
export const wake: StepKind = {
  name: 'wake',
  weight: 0.2,
  offer(world, offers) {
    for (const { name, isStalled } of world.sites.values()) if (isStalled) offers.push(offerAt(this, name));
  },
  take(world, [name]) {
    const site = world.sites.get(name!);
    if (site?.isStalled !== true) return false;
    world.tell?.(`${name} goes on`);
    site.isStalled = false;
    return true;
  },
};

const PASS_MS = [20, 200, 2000, 12_000] as const;

/** `hold a b`: nothing that a sends arrives at b until the link is released. */
export const hold: StepKind = {
  name: 'hold',
  weight: 0.2,
  offer: (_world, offers) => void offers.push(offerAt(hold, '', [])),
  draw({ sites }, _offer, random) {
    const names = [...sites.keys()];
    const from = random.below(names.length);
    return [names[from]!, names[(from + 1 + random.below(names.length - 1)) % names.length]!];
  },
  take(world, [from, to]) {
    const link = `${from} ${to}`;
    if (world.heldLinks.has(link)) return false;
    world.tell?.(`from here on nothing arrives from ${from} at ${to}`);
    world.heldLinks.add(link);
    return true;
  },
};

export const release: StepKind = {
  name: 'release',
  weight: 0.1,
  offer(world, offers) {
    for (const link of world.heldLinks) offers.push(offerAt(this, '', link.split(' ')));
  },
  take(world, [from, to]) {
    if (!world.heldLinks.delete(`${from} ${to}`)) return false;
    world.tell?.(`what ${from} sends can arrive at ${to} again`);
    return true;
  },
};

/** `pass 2000`: so much time passes without faults, but for links that are held. */
export const pass: StepKind = {
  name: 'pass',
  weight: 0.05,
  offer: (_world, offers) => void offers.push(offerAt(pass, '', [])),
  draw: (_world, _offer, random) => [String(PASS_MS[random.below(PASS_MS.length)]!)],
  async take(world, [ms]) {
    world.tell?.(`${ms} ms pass`);
    await world.pass(Number(ms));
    return true;
  },
};
