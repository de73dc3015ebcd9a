/** What only plots do: they wait until a node reaches a state, and say that they have come to their point. */

import { CHANGES } from '../../../src/service/execution/forwarded-batch.ts';
import { FORWARD, OFFER } from '../../../src/transactions/forwarding/rpcs.ts';
import { isTombstone } from '../../../src/version/record.ts';
import { LENGTH_BYTES } from '../../../src/wire/frame.ts';
import {
  REPLICA_COMPARE,
  REPLICA_COMPARE_KEYS,
  REPLICA_LOOKUP,
  REPLICA_READ,
} from '../../../src/wire/message-type.ts';
import type { PeerRpc } from '../../../src/wire/peer-rpc.ts';
import { keySlot, placeOf } from '../holdings.ts';
import type { World } from '../world.ts';
import { isWriteBack } from './course.ts';
import type { StepKind } from './step-kind.ts';

/** As long as a node that hears no peer meanwhile does not take the others for silent. */
const WAIT_MS_MAX = 1400;

/** What a plot may wait for or count on. The words are names of nodes, clients, libraries and keys. */
const CONDITIONS: Readonly<Record<string, (world: World, ...words: string[]) => boolean>> = {
  serves: (world, node) => world.site(node!).isServing,
  away: (world, node) => !world.site(node!).isRunning,
  votes: (world, node, key) =>
    world.site(node!).isServing && world.ownership.voters(keySlot(key!)).includes(node!),
  waits: (world, client) => !world.clients.get(client!)!.isIdle,
  answered: (world, client) => world.clients.get(client!)!.isIdle,
  held: (world, library) => (world.libraries.byName.get(library!)?.proxy.attempts.length ?? 0) > 0,
  running: (world, library) => (world.libraries.byName.get(library!)?.proxy.running.size ?? 0) > 0,
  forwarding: sending(CHANGES),
  'forwarding-transaction': sending(FORWARD),
  offering: sending(OFFER),
  repairing: (world, from, to) => isOnItsWay(world, from!, to!, isWriteBack),
  well: (world, node) => world.site(node!).isServing && world.site(node!).isWell,
  alone: (world, node, key) => world.holdings.owners(key!).join() === node,
  voteless: (world, node, key) => !world.ownership.voters(keySlot(key!)).includes(node!),
  gone: (world, key) => world.holdings.isGone(key!),
  deleted: (world, node, key) => {
    const record = world.site(node!).disk.get(placeOf(key!));
    return record !== undefined && isTombstone(record);
  },
  locked: (world, key) => world.holdings.intents(key!) > 0,
  // A coordinator that is a replica stores its own intent at once.
  unlocked: (world, key) => world.holdings.intents(key!) <= 1,
  reading: (world, from) => world.members.some(({ name }) => isOnItsWay(world, from!, name, isRead)),
  transacting: (world) => world.redis.waiting.size > 0,
  dead: (world, node) => world.ownership.isBeingRemoved(node!),
  settling: (world) => world.ownership.isSettling,
  settled: (world) => !world.ownership.isChanging,
};

function sending({ type }: PeerRpc): (world: World, from: string, to: string) => boolean {
  return (world, from, to) => isOnItsWay(world, from, to, (frame) => frame?.[LENGTH_BYTES] === type);
}

function isOnItsWay(
  world: World,
  from: string,
  to: string,
  matches: (frame: Uint8Array | undefined) => boolean,
): boolean {
  const ends = world.network.deliverable().filter(({ peerHost, host }) => peerHost === from && host === to);
  return ends.some(({ travelling }) => travelling.some(({ frame }) => matches(frame)));
}

function isRead(frame: Uint8Array | undefined): boolean {
  return [REPLICA_READ, REPLICA_COMPARE, REPLICA_COMPARE_KEYS, REPLICA_LOOKUP].some(
    (type) => frame?.[LENGTH_BYTES] === type,
  );
}

function holds(world: World, condition: string): boolean {
  const [name, ...words] = condition.split(':');
  return CONDITIONS[name!]!(world, ...words);
}

/** `until votes:c:k`: time passes as with `pass`, until c has its vote on k. */
export const until: StepKind = {
  name: 'until',
  weight: 0,
  offer() {},
  async take(world, [condition]) {
    const isSo = await world.pass(WAIT_MS_MAX, () => holds(world, condition!));
    world.tell?.(`time passes until ${condition}${isSo ? '' : ', in vain'}`);
    return isSo;
  },
};

/**
 * `point replaced-during-a-write waits:1 votes:c:k`: the plot has come to its point, if client 1 still waits and c has its vote on k. It changes
 * nothing: how often it is taken says whether a plot still tells what it was thought out for.
 */
export const point: StepKind = {
  name: 'point',
  weight: 0,
  offer() {},
  take(world, [plot, ...conditions]) {
    const isReached = conditions.every((condition) => holds(world, condition));
    if (isReached) world.tell?.(`this is the point of ${plot}`);
    return isReached;
  },
};
