/** The parts of a node's status that show its health and its moves. A missing field counts as zero or empty. */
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
  readonly hints: number;
  /** The cluster's feature level is below the highest that this node supports. */
  readonly isUpgrading: boolean;
  readonly moving: MovingState;
}

export interface MovingState {
  readonly epoch: number;
  readonly isUnfinished: boolean;
  /** Copied to this node since its start. */
  readonly slotsCopied: number;
  readonly bytesCopied: number;
}

export function parseState(body: Body): NodeState {
  const level = mapField(body, 'featureLevel');
  const members = arrayField(body, 'members') ?? [];
  return {
    state: stringField(body, 'state') ?? '',
    live: members.filter((member) => ['alive', 'self'].includes(memberState(member))).length,
    hints: countOf(mapField(body, 'hints'), 'hints'),
    isUpgrading: countOf(level, 'current') < countOf(level, 'supported'),
    moving: {
      epoch: countOf(body, 'epoch'),
      isUnfinished: mapField(body, 'move') !== undefined,
      slotsCopied: countOf(mapField(body, 'copied'), 'slots'),
      bytesCopied: countOf(mapField(body, 'copied'), 'bytes'),
    },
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
