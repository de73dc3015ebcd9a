/**
 * Plots in which a transaction is interrupted while other clients use its keys. Half of the interruptions come when the validation
 * begins, which is the last moment for an abort. The others come some calm steps after the first intent, and so in any phase.
 */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { majority } from '../../src/membership/config/cluster-config.ts';
import { markOf } from '../support/appends.ts';
import { drawRedisForm } from '../support/redis-program.ts';
import {
  drawTransfer,
  drawUpdate,
  drawWrite,
  type Program,
  snapshotOf,
} from '../support/transaction-program.ts';
import { ACCOUNTS } from './explored-transactions.ts';
import { calmed, FAILED_MS, type Plot } from './plots.ts';
import { transactStep } from './steps/transactions.ts';
import type { World } from './world.ts';

/** Calm steps from the first intent to the end of the cleanup. */
const PHASE_STEPS = 14;
/** Until a waiting request has given up on a silent coordinator. */
const GIVEN_UP_MS = 1500;
/** Calm steps from an offer to the reply. */
const OFFER_STEPS = 8;
const PARTICIPANTS_MAX = 3;

interface Cast {
  readonly coordinator: string;
  /** The node of the other clients. */
  readonly other: string;
  readonly first: string;
  readonly second: string;
}

function pick<T>(items: readonly T[], random: SeededRandom): T | undefined {
  return items[random.below(Math.max(1, items.length))];
}

function pairsOf(items: readonly string[]): [string, string][] {
  return items.flatMap((x) => items.filter((y) => y !== x).map((y): [string, string] => [x, y]));
}

function castsOf(world: World, keys = world.keys): Cast[] {
  const names = world.members.filter(({ isServing }) => isServing).map(({ name }) => name);
  return pairsOf(names).flatMap(([coordinator, other]) =>
    pairsOf(keys).map(([first, second]) => ({ coordinator, other, first, second })),
  );
}

/** A cast whose coordinator reaches a majority of `first`, but not of `second`, while the links in `held` are held. */
function splitCastOf(
  world: World,
  random: SeededRandom,
  keys = world.keys,
): (Cast & { readonly held: string[] }) | undefined {
  const casts = castsOf(world, keys).flatMap((cast) => {
    const { coordinator, other, first, second } = cast;
    const [near, far] = [world.holdings.owners(first), world.holdings.owners(second)];
    return far.flatMap((name) => {
      const unreached = [name, other];
      const hasMajority = (owners: readonly string[]): boolean =>
        owners.filter((owner) => !unreached.includes(owner)).length >= majority(owners.length);
      const isSplit = name !== coordinator && hasMajority(near) && !hasMajority(far);
      return isSplit ? [{ ...cast, held: unreached.map((to) => `${coordinator} ${to}`) }] : [];
    });
  });
  return pick(casts, random);
}

function transacting(at: string, program: Program, random: SeededRandom): string {
  return transactStep(at, drawRedisForm(program, random), program);
}

/** Reads `first`, may write it, and appends to `second`. */
function updateOf(world: World, random: SeededRandom, { first, second }: Cast): Program {
  const name = world.newValue();
  const write = random.below(3) === 0 ? [] : [drawWrite(first, name, random)];
  return [...snapshotOf([first, second]), ...write, { kind: 'append', key: second, value: markOf(name) }];
}

/** Updates that start together at one node, and so tend to share an attempt. */
function updatesAt(at: string, world: World, random: SeededRandom, cast: Cast): string[] {
  const length = 1 + random.below(PARTICIPANTS_MAX);
  return Array.from({ length }, () => transacting(at, updateOf(world, random, cast), random));
}

/**
 * What other clients do meanwhile, one after the other. Most often they overwrite `first` and then read `second`: the interrupted
 * transaction has read the old `first`, so it must either be visible to that read or not commit.
 */
function meddling(world: World, random: SeededRandom, { other, first, second }: Cast, waitMs: number) {
  const [keys, name] = [[first, second], world.newValue()];
  const overwriteAndRead: Program[] = [[{ kind: 'set', key: first, value: name }], snapshotOf([second])];
  const choices: Program[][] = [
    overwriteAndRead,
    overwriteAndRead,
    [[{ kind: 'append', key: second, value: markOf(name) }], snapshotOf([first])],
    [snapshotOf(keys)],
    [drawUpdate(keys, name, random)],
    [],
  ];
  return pick(choices, random)!.flatMap((each) => [transacting(other, each, random), `finish ${waitMs}`]);
}

/** A transaction has locked one key, and its lock of another key is late. */
export const halfLocked: Plot = (world, random) => {
  const cast = splitCastOf(world, random);
  if (cast === undefined) return [];
  return [
    ...calmed(world),
    ...cast.held.map((link) => `hold ${link}`),
    transactStep(cast.coordinator, 'multi', updateOf(world, random, cast)),
    'pass 2',
    `point half-locked locked:${cast.first} unlocked:${cast.second}`,
    ...meddling(world, random, cast, 200),
    ...cast.held.map((link) => `release ${link}`),
    'pass 20',
  ];
};

/** A snapshot has read one key. It reads the other only after a transaction has changed both. */
export const halfRead: Plot = (world, random) => {
  const isBank = random.below(2) === 0;
  const cast = splitCastOf(world, random, isBank ? ACCOUNTS : world.keys);
  if (cast === undefined) return [];
  const { coordinator, other, first, second, held } = cast;
  const [keys, value] = [[first, second], world.newValue()];
  const change: Program = isBank
    ? drawTransfer(keys, random)
    : keys.map((key) => ({ kind: 'set', key, value }));
  return [
    ...calmed(world),
    ...held.map((link) => `hold ${link}`),
    transacting(coordinator, snapshotOf(keys), random),
    'pass 100',
    transacting(other, change, random),
    'finish 200',
    'point half-read transacting',
    ...held.map((link) => `release ${link}`),
    'pass 20',
  ];
};

/** The steps that begin and end a fault. */
type Interruption = (cast: Cast, world: World, random: SeededRandom) => [begin: string[], end: string[]];

function interrupted(point: string, interruption: Interruption, prelude: Plot = () => []): Plot {
  return (world, random) => {
    const cast = pick(castsOf(world), random);
    if (cast === undefined) return [];
    const [begin, end] = interruption(cast, world, random);
    return [
      ...calmed(world),
      ...prelude(world, random),
      ...updatesAt(cast.coordinator, world, random, cast),
      `until locked:${cast.second}`,
      random.below(2) === 0 ? `until reading:${cast.coordinator}` : `advance ${random.below(PHASE_STEPS)}`,
      `point ${point} locked:${cast.second}`,
      ...begin,
      ...meddling(world, random, cast, GIVEN_UP_MS),
      ...end,
      'pass 20',
    ];
  };
}

/** Others abort the transaction, and then its coordinator goes on as if nothing had happened. */
const stalled: Interruption = ({ coordinator }) => [[`stall ${coordinator}`], [`wake ${coordinator}`]];

/** The coordinator's messages arrive late, or its replies do, so that it may time out on a step that took effect. */
const cutOff: Interruption = ({ coordinator }, { members }, random) => {
  const isOutbound = random.below(2) === 0;
  const peers = members.map(({ name }) => name).filter((name) => name !== coordinator);
  const links = peers.map((peer) => (isOutbound ? `${coordinator} ${peer}` : `${peer} ${coordinator}`));
  const timeout = random.below(2) === 0 ? ['pass 2200'] : [];
  return [links.map((link) => `hold ${link}`), [...timeout, ...links.map((link) => `release ${link}`)]];
};

const killed: Interruption = ({ coordinator }, _world, random) => [
  [`crash ${coordinator} ${random.below(2) === 0 ? 'stored' : 'lost'}`],
  [`start ${coordinator}`],
];

export const stalledWhileLocked = interrupted('stalled-while-locked', stalled);
export const cutOffWhileLocked = interrupted('cut-off-while-locked', cutOff);
export const killedWhileLocked = interrupted('killed-while-locked', killed);

/** A replica recovers intents and transaction records from its peers. */
export const wipedWhileLocked = interrupted('wiped-while-locked', ({ second }, world, random) => {
  const lost = pick(world.holdings.owners(second), random)!;
  return [[`disk ${lost}`, `pass ${FAILED_MS}`, `start ${lost}`], []];
});

/** Intents and the transaction record get new owners. */
export const movedWhileLocked = interrupted(
  'moved-while-locked',
  ({ coordinator }, _world, random) => {
    const [begin, end] =
      random.below(2) === 0 ? [[], []] : [[`crash ${coordinator} stored`], [`start ${coordinator}`]];
    return [[...begin, 'onward', ...end, 'onward'], []];
  },
  () => ['join z', 'until settling'],
);

/** After a conflict with the arbiter, a node forwards its transactions. The interruption comes at their offers or soon after. */
function interruptedOffer(point: string, interruption: Interruption): Plot {
  return (world, random) => {
    const casts = castsOf(world);
    const arbiter = casts.map(({ coordinator }) => coordinator).sort()[0];
    const cast = pick(
      casts.filter(({ coordinator }) => coordinator === arbiter),
      random,
    );
    if (cast === undefined) return [];
    const { coordinator, other } = cast;
    const [begin, end] = interruption(cast, world, random);
    return [
      ...calmed(world),
      transactStep(coordinator, 'multi', updateOf(world, random, cast)),
      `until locked:${cast.second}`,
      `until reading:${coordinator}`,
      `stall ${coordinator}`,
      transactStep(other, 'multi', updateOf(world, random, cast)),
      // The sender meets the conflict, but cannot forward before the arbiter has opened a session.
      'pass 5',
      `wake ${coordinator}`,
      `until forwarding-transaction:${other}:${coordinator}`,
      ...[other, coordinator].flatMap((at) => updatesAt(at, world, random, cast)),
      `until offering:${coordinator}:${other}`,
      `point ${point} offering:${coordinator}:${other}`,
      `advance ${random.below(OFFER_STEPS)}`,
      ...begin,
      `pass ${GIVEN_UP_MS}`,
      ...end,
      'pass 20',
    ];
  };
}

export const arbiterLost = interruptedOffer('arbiter-lost', (cast, world, random) =>
  pick([stalled, cutOff, killed], random)!(cast, world, random),
);

/** An offer, its acceptance or the reply is late, while the arbiter can still commit. */
export const senderCutOff = interruptedOffer('sender-cut-off', ({ coordinator, other }, _world, random) => {
  const link = pick([`${coordinator} ${other}`, `${other} ${coordinator}`], random);
  return [[`hold ${link}`], [`release ${link}`]];
});
