/**
 * The cluster configuration: who the members are, where, with which weight, and the cluster's N, R and W.
 *
 * It is the only thing that decides placement; liveness never does. It is a value: every change makes a new one with
 * the next epoch, and nodes and clients take over any that has a higher epoch than theirs.
 */
import { KEY_BYTES_MAX } from '../base/limits.js';
import { arrayField, type Body, integerField, mapField, stringField } from '../wire/body.js';
import { levelField } from './feature-level.js';
import { parseShare, REPLICAS_MAX, type Share } from './layout.js';
import { type Move, parseMove, parseSince } from './move.js';

export { REPLICAS_MAX, WEIGHT_MAX } from './layout.js';

export interface Member extends Share {
  /** Unique, 1 to 64 characters of letters, digits, `.`, `_` and `-`. Placement depends on it: it never changes. */
  readonly name: string;
  /**
   * Made when its data directory was, and lost with it: a node that comes back under the name with another identity
   * has lost its disk, or is a second one of that name. Empty where it does not matter.
   */
  readonly identity: string;
  /**
   * It has taken the place of a member of this name whose data is gone: it has no vote on a slot before it has synced
   * it from the other replicas. It keeps track of that itself; this only says that it must.
   */
  readonly mustSync?: boolean;
  /** Where peers and clients reach it, `host:port`. */
  readonly address: string;
  /**
   * Given to one identity and never again: no two nodes issue the same version, nor does one that has forgotten which it has issued.
   * None: a member since 0.1.0, whose versions bear the hash of its name.
   */
  readonly number?: number;
  /** What its share is to become; it is when data has moved. None: what it is. */
  readonly goal?: Share;
  /** It is to be a member no more: it gives away what it holds first, or is `dead` and others replace it. */
  readonly leaving?: 'alive' | 'dead';
  /** It is dead, and what only it may have held is given up: nobody waits for its word. */
  readonly lossAccepted?: boolean;
}

export interface ClusterConfig {
  /** Made by the first node; keeps nodes of different clusters apart. */
  readonly clusterId: string;
  /** Starts at 1; grows by one with every change. */
  readonly epoch: number;
  /** N: how many replicas each key should have. */
  readonly replicas: number;
  /** R, or 0 for a majority of the replicas that a key really has. */
  readonly readQuorum: number;
  /** W, or 0 for a majority of the replicas that a key really has. */
  readonly writeQuorum: number;
  /** In the order of joining. */
  readonly members: readonly Member[];
  /** N as it is to become; none: as it is. */
  readonly replicasGoal?: number;
  /** By part of the slots, the epoch since which they have their owners; none: the configuration's own. See `move.ts`. */
  readonly since?: readonly number[];
  /** While data moves. */
  readonly move?: Move;
  /** No further data is to move until an operator says so. */
  readonly isPaused?: boolean;
  /** How many bytes a second each member may copy that is to own more; none: as fast as it goes. */
  readonly copyRate?: number;
  /** The highest {@link Member.number} that was ever given. */
  readonly numbers?: number;
  /** Which stored formats and peer messages the members may use; none: the base level. See `feature-level.ts`. */
  readonly featureLevel?: number;
}

/** Numbers of members stay far below the hashes of names that members of 0.1.0 have in their place. */
export const NUMBER_MAX = 0xffffff;
/** Bytes per second: slower is as good as not at all. */
export const COPY_RATE_MIN = 1000;
export const COPY_RATE_MAX = 1e12;
const NAME_PATTERN = /^[A-Za-z0-9._-]{1,64}$/;
const ADDRESS_PATTERN = /^(\[[0-9A-Fa-f:.]+\]|[^\s:[\]]+):(\d{1,5})$/;

/** N as it is: never more than the members that own data. */
export function effectiveReplicas(config: Pick<ClusterConfig, 'replicas' | 'members'>): number {
  return Math.min(config.replicas, config.members.filter((member) => member.weight > 0).length);
}

/** The members that own slots now, or will when data has moved. */
export function holdersOf({ members, move }: ClusterConfig): readonly Member[] {
  return members.filter(
    ({ name, weight }) => weight > 0 || move?.to.shares.some((share) => share.name === name) === true,
  );
}

export function majority(replicas: number): number {
  return Math.floor(replicas / 2) + 1;
}

/** R as it is: the configured one, within the replicas there are, or their majority. */
export function effectiveReadQuorum(config: ClusterConfig): number {
  return effectiveQuorum(config.readQuorum, config);
}

/** W as it is; see {@link effectiveReadQuorum}. */
export function effectiveWriteQuorum(config: ClusterConfig): number {
  return effectiveQuorum(config.writeQuorum, config);
}

/** The member of this name, if there is one. */
export function memberNamed(config: ClusterConfig, name: string): Member | undefined {
  return config.members.find((member) => member.name === name);
}

function effectiveQuorum(configured: number, config: ClusterConfig): number {
  return quorumOf(configured, effectiveReplicas(config));
}

/** How many of a key's replicas must agree by default. */
export function quorumOf(configured: number, replicas: number): number {
  return configured === 0 ? majority(replicas) : Math.min(configured, replicas);
}

/** What is wrong with a member's name, or undefined. */
export function nameProblem(name: string): string | undefined {
  if (NAME_PATTERN.test(name)) return undefined;
  return `a node's name is 1 to 64 letters, digits, ".", "_" or "-", not ${JSON.stringify(name)}`;
}

/** What is wrong with an address, or undefined. */
export function addressProblem(address: string): string | undefined {
  const port = Number(ADDRESS_PATTERN.exec(address)?.[2] ?? -1);
  if (port >= 0 && port <= 65535) return undefined;
  return `an address is HOST:PORT, as in 127.0.0.1:7400, not ${JSON.stringify(address)}`;
}

/** A configuration from a peer's or disk's MessagePack map; undefined when any part of it is not valid. */
export function parseConfig(body: Body | undefined): ClusterConfig | undefined {
  if (body === undefined) return undefined;
  const clusterId = stringField(body, 'clusterId');
  const epoch = integerField(body, 'epoch', 1, 0xffffffff);
  const replicas = integerField(body, 'replicas', 1, REPLICAS_MAX);
  const readQuorum = integerField(body, 'readQuorum', 0, REPLICAS_MAX);
  const writeQuorum = integerField(body, 'writeQuorum', 0, REPLICAS_MAX);
  const members = parseMembers(arrayField(body, 'members'));
  if (clusterId === undefined || clusterId.length > KEY_BYTES_MAX || epoch === undefined) return undefined;
  if (replicas === undefined || readQuorum === undefined || writeQuorum === undefined) return undefined;
  if (members === undefined || members.length === 0) return undefined;
  const config = { clusterId, epoch, replicas, readQuorum, writeQuorum, members };
  const move = parseMove(mapField(body, 'move'));
  const since = parseSince(body);
  if ((body.move !== undefined && move === undefined) || (body.since !== undefined && since === undefined))
    return undefined;
  const featureLevel = levelField(body, 'featureLevel');
  if (body.featureLevel !== undefined && featureLevel === undefined) return undefined;
  return {
    ...config,
    ...optional('featureLevel', featureLevel),
    ...optional('replicasGoal', integerField(body, 'replicasGoal', 1, REPLICAS_MAX)),
    ...optional('numbers', integerField(body, 'numbers', 0, NUMBER_MAX)),
    ...optional('isPaused', body.isPaused === true ? true : undefined),
    ...optional('copyRate', integerField(body, 'copyRate', COPY_RATE_MIN, COPY_RATE_MAX)),
    ...optional('since', since),
    ...optional('move', move),
  };
}

/** A field that is left out when there is nothing to say. */
function optional<K extends string, V>(name: K, value: V | undefined): { [key in K]?: V } {
  return value === undefined ? {} : ({ [name]: value } as { [key in K]: V });
}

/** One member; undefined when any field is missing or out of range. */
export function parseMember(body: Body | undefined): Member | undefined {
  if (body === undefined) return undefined;
  const name = stringField(body, 'name');
  const address = stringField(body, 'address');
  const share = parseShare(body);
  if (name === undefined || address === undefined || share === undefined) return undefined;
  if (nameProblem(name) !== undefined || addressProblem(address) !== undefined) return undefined;
  const identity = stringField(body, 'identity') ?? '';
  const goal = parseShare(mapField(body, 'goal'));
  if (identity.length > 64 || (body.goal !== undefined && goal === undefined)) return undefined;
  const leaving = LEAVING.find((how) => how === body.leaving);
  return {
    name,
    identity,
    address,
    ...share,
    ...optional('mustSync', body.mustSync === true ? true : undefined),
    ...optional('number', integerField(body, 'number', 1, NUMBER_MAX)),
    ...optional('goal', goal),
    ...optional('leaving', leaving),
    ...optional('lossAccepted', body.lossAccepted === true ? true : undefined),
  };
}

const LEAVING = ['alive', 'dead'] as const;

function parseMembers(items: readonly unknown[] | undefined): Member[] | undefined {
  const members: Member[] = [];
  const names = new Set<string>();
  for (const item of items ?? []) {
    const member = parseMember(mapField({ item }, 'item'));
    if (member === undefined || names.has(member.name)) return undefined;
    names.add(member.name);
    members.push(member);
  }
  return members;
}
