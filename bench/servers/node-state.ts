/** The parts of a node's status that show repairs and moves. A missing field counts as zero or empty. */
import type { Address } from '../../src/ports/network.ts';
import { arrayField, type Body, mapField, stringField } from '../../src/wire/body.ts';
import { STATUS } from '../../src/wire/message-type.ts';
import type { Shell } from '../harness/shell.ts';
import { poll } from '../harness/shell.ts';
import { ControlConnection } from '../protocols/control-connection.ts';

const POLL_MS = 100;

export interface NodeState {
  /** `serving` on a healthy node. */
  readonly state: string;
  /** Members that it believes alive, itself included. */
  readonly live: number;
  /** Hints stored now, and hints replayed since the start. */
  readonly hints: number;
  readonly hintsReplayed: number;
  readonly rssBytes: number;
  readonly diskBytes: number;
  /** Entries in its storage engine: records, tombstones, hints and metadata. */
  readonly entries: number;
  /** The keys that count against its memory limit, and those that fit. */
  readonly keys: number;
  readonly capacityKeys: number;
  /** Tombstones that wait for collection. */
  readonly tombstones: number;
  /** The cluster's feature level is below the highest that this node supports. */
  readonly isUpgrading: boolean;
  readonly antiEntropy: AntiEntropyState;
  readonly moving: MovingState;
}

export interface MovingState {
  readonly epoch: number;
  readonly isUnfinished: boolean;
  /** Copied to this node since its start. */
  readonly slotsCopied: number;
  readonly bytesCopied: number;
}

export interface AntiEntropyState {
  /** Totals of the rounds that this node has initiated since its start. */
  readonly rounds: number;
  readonly keysMoved: number;
  readonly bytes: number;
  readonly slotsDivergent: number;
  readonly slotsUnbuilt: number;
  readonly treeBytes: number;
  /** Records read to build trees. */
  readonly recordsRead: number;
  /** In milliseconds since 1970. */
  readonly lastRoundAt: number;
  readonly lastPeer: string;
  readonly lastSlotsDiffering: number;
}

export function parseState(body: Body): NodeState {
  const hints = mapField(body, 'hints');
  const level = mapField(body, 'featureLevel');
  const members = arrayField(body, 'members') ?? [];
  return {
    state: stringField(body, 'state') ?? '',
    live: members.filter((member) => ['alive', 'self'].includes(memberState(member))).length,
    hints: countOf(hints, 'hints'),
    hintsReplayed: countOf(hints, 'replayed'),
    rssBytes: countOf(mapField(body, 'memory'), 'rssBytes'),
    diskBytes: countOf(mapField(body, 'storage'), 'diskBytes'),
    entries: countOf(mapField(body, 'storage'), 'entries'),
    keys: countOf(mapField(body, 'memory'), 'keys'),
    capacityKeys: countOf(mapField(body, 'memory'), 'capacityKeys'),
    tombstones: countOf(mapField(body, 'tombstones'), 'waiting'),
    isUpgrading: countOf(level, 'current') < countOf(level, 'supported'),
    antiEntropy: parseAntiEntropy(mapField(body, 'antiEntropy') ?? {}),
    moving: {
      epoch: countOf(body, 'epoch'),
      isUnfinished: mapField(body, 'move') !== undefined,
      slotsCopied: countOf(mapField(body, 'copied'), 'slots'),
      bytesCopied: countOf(mapField(body, 'copied'), 'bytes'),
    },
  };
}

function parseAntiEntropy(body: Body): AntiEntropyState {
  const totals = mapField(body, 'totals');
  const slots = mapField(body, 'slots');
  const trees = mapField(body, 'trees');
  const lastRound = mapField(body, 'lastRound');
  return {
    rounds: countOf(totals, 'rounds'),
    keysMoved: countOf(totals, 'keysFetched') + countOf(totals, 'keysSent'),
    bytes: countOf(totals, 'bytes'),
    slotsDivergent: countOf(slots, 'divergent'),
    slotsUnbuilt: countOf(slots, 'unbuilt'),
    treeBytes: countOf(trees, 'bytes'),
    recordsRead: countOf(trees, 'recordsRead'),
    lastRoundAt: countOf(lastRound, 'at'),
    lastPeer: (lastRound && stringField(lastRound, 'peer')) ?? '',
    lastSlotsDiffering: countOf(lastRound, 'slotsDiffering'),
  };
}

/** Undefined if the node does not respond. */
export async function fetchState(address: Address, shell: Shell): Promise<NodeState | undefined> {
  let control: ControlConnection | undefined;
  try {
    control = await ControlConnection.open(address, shell);
    return parseState(await control.request(STATUS));
  } catch {
    return undefined; // The node is down or still joining.
  } finally {
    control?.close();
  }
}

/** Waits until a node responds as a member. Returns false if `limitMs` passes first. */
export function untilResponds(address: Address, shell: Shell, limitMs: number): Promise<boolean> {
  return poll(shell.clock, { intervalMs: POLL_MS, limitMs }, async () => {
    const state = (await fetchState(address, shell))?.state;
    return state === 'serving' || state === 'syncing';
  });
}

/** Undefined if the cluster is healthy: all nodes serve, report each other alive, and hold no hints. */
export function healthProblem(
  names: readonly string[],
  states: readonly (NodeState | undefined)[],
): string | undefined {
  for (const [i, name] of names.entries()) {
    const state = states[i];
    if (state === undefined) return `${name} does not respond`;
    if (state.state !== 'serving') return `${name} is ${state.state}`;
    if (state.live < names.length) return `${name} reports ${state.live} of ${names.length} members alive`;
    if (state.hints > 0) return `${name} holds ${state.hints} hints`;
  }
  return undefined;
}

/** Undefined if the cluster is healthy, and all nodes have the same configuration with no change pending. */
export function settlingProblem(
  names: readonly string[],
  states: readonly (NodeState | undefined)[],
): string | undefined {
  const problem = healthProblem(names, states);
  if (problem !== undefined) return problem;
  for (const [i, name] of names.entries()) {
    const { moving, isUpgrading } = states[i]!;
    if (moving.isUnfinished) return `${name} is rebalancing`;
    if (isUpgrading) return `${name} is below its highest feature level`;
    if (moving.epoch !== states[0]!.moving.epoch) return `${name} and ${names[0]} are at different epochs`;
  }
  return undefined;
}

function memberState(member: unknown): string {
  const body = mapField({ member }, 'member');
  return (body && stringField(body, 'state')) ?? '';
}

function countOf(body: Body | undefined, name: string): number {
  const value = body?.[name];
  return typeof value === 'number' && Number.isFinite(value) ? value : 0;
}
