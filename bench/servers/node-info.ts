/** Reads a node's view of the members (RING) and its resource use (STATUS). */
import { indefinite } from '../../src/base/errors.ts';
import type { Address } from '../../src/ports/network.ts';
import { arrayField, type Body, mapField, stringField } from '../../src/wire/body.ts';
import { RING, STATUS } from '../../src/wire/message-type.ts';
import type { CpuTime } from '../harness/shell.ts';
import type { ControlConnection } from '../protocols/control-connection.ts';

export interface RingMember {
  readonly name: string;
  readonly address: Address;
}

/** The cluster as one node sees it. */
export interface RingView {
  readonly members: readonly RingMember[];
  /** Names of the members that it believes alive. */
  readonly live: readonly string[];
}

/** Cumulative counters; undefined if the node does not report them. */
export interface NodeUsage {
  readonly cpu: CpuTime | undefined;
  readonly rssBytes: number | undefined;
  /** The round trips of the atomic operations that it coordinated. */
  readonly atomicRounds: number | undefined;
  /** The monotonic arrival time of the response. */
  readonly atMs: number;
}

/** @throws KvError the node's error, or `PROTOCOL` if the response lacks the members. */
export async function fetchRing(control: ControlConnection): Promise<RingView> {
  const body = await control.request(RING);
  const members = arrayField(body, 'members')?.map(parseMember);
  const live = arrayField(body, 'live')?.filter((name) => typeof name === 'string');
  if (members === undefined || live === undefined || members.includes(undefined)) {
    throw indefinite(
      'PROTOCOL',
      `${control.address} replied to RING without the fields "members" and "live"`,
    );
  }
  return { members: members as RingMember[], live };
}

function parseMember(item: unknown): RingMember | undefined {
  const body = mapField({ item }, 'item');
  const name = body && stringField(body, 'name');
  const address = body && stringField(body, 'address');
  return name === undefined || address === undefined ? undefined : { name, address };
}

export async function fetchUsage(control: ControlConnection, nowMs: () => number): Promise<NodeUsage> {
  const body = await control.request(STATUS);
  const atMs = nowMs();
  return {
    cpu: parseCpu(mapField(body, 'cpu')),
    rssBytes: numberField(mapField(body, 'memory'), 'rssBytes'),
    atomicRounds: numberField(mapField(body, 'requests'), 'atomicRounds'),
    atMs,
  };
}

function parseCpu(body: Body | undefined): CpuTime | undefined {
  const userUs = numberField(body, 'userUs');
  const systemUs = numberField(body, 'systemUs');
  return userUs === undefined || systemUs === undefined ? undefined : { userUs, systemUs };
}

function numberField(body: Body | undefined, name: string): number | undefined {
  const value = body?.[name];
  return typeof value === 'number' && Number.isFinite(value) ? value : undefined;
}
