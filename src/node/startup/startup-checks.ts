/**
 * Startup checks before a node listens: that it is not a duplicate of a running node, that `--join` does not name a
 * different cluster, and that its address is reachable. Nodes that do not respond never block the start.
 */
import { definite } from '../../base/errors.ts';
import { type OneShotPorts, type OneShotRequest, requestOnce } from '../../links/request-once.ts';
import { type ClusterConfig, memberNamed, parseConfig } from '../../membership/config/cluster-config.ts';
import { type Address, isWildcard } from '../../ports/network.ts';
import type { EngineReader } from '../../ports/storage-engine.ts';
import type { Storage } from '../../storage/storage.ts';
import { type Body, stringField } from '../../wire/body.ts';
import { RING } from '../../wire/message-type.ts';
import type { NodeOptions } from '../options.ts';
import { clearDuplicateMark, duplicateProblem, markDuplicate, requireUnmarked } from './duplicate-mark.ts';
import { pendingLoss } from './loss-marker.ts';

export interface StoredMembership {
  readonly options: NodeOptions;
  readonly config: ClusterConfig;
  /** The advertised address. */
  readonly address: Address;
  readonly engine: EngineReader;
  readonly storage: Storage;
}

const TIMEOUT_MS = 1000;

/**
 * @returns for a one-member configuration, a later one that a seed knows. The data directory is then an old copy.
 * @throws KvError `NOT_A_MEMBER`, `JOIN_REFUSED`
 */
export async function checkStoredMembership(
  { options, config, address, engine, storage }: StoredMembership,
  ports: OneShotPorts,
): Promise<ClusterConfig | undefined> {
  const { name, join, reclaimIdentity } = options;
  const { clusterId } = config;
  // A node's own name may not resolve until it is up.
  const ask = (at: Address, expected = '') =>
    ringAt(ports, { address: at, name: expected, waitsForLookup: at !== address }).catch((): Body => ({}));
  if (!reclaimIdentity) requireUnmarked(engine, clusterId, name);
  const me = memberNamed(config, name);
  const before = me?.address ?? address;
  const holder = before !== address || isIndirect(options) ? await ask(before, name) : {};
  const holderConfig =
    holder.self === name && holder.clusterId === clusterId ? parseConfig(holder) : undefined;
  // A replacement has the same name, but another identity.
  if (holderConfig !== undefined && memberNamed(holderConfig, name)?.identity === me?.identity) {
    await markDuplicate(storage, clusterId, before);
    throw definite('NOT_A_MEMBER', duplicateProblem(name, before));
  }
  clearDuplicateMark(storage);
  // A node with peers is in an established cluster. A seed in another cluster has more likely lost its own data.
  if (config.members.length > 1) return undefined;
  const seeds = join.filter((seed) => seed !== address);
  const responses = await Promise.all(seeds.map((seed) => ask(seed)));
  const known = responses.flatMap((ring) => (ring.clusterId === clusterId ? (parseConfig(ring) ?? []) : []));
  const [latest] = known.sort((a, b) => b.epoch - a.epoch);
  if (latest !== undefined && latest.epoch > config.epoch) return latest;
  const isUnanswered = seeds.length > 0 && responses.every((ring) => ring.clusterId === undefined);
  if (isUnanswered && pendingLoss(engine) === 'everything')
    throw definite(
      'JOIN_REFUSED',
      `the data directory is damaged or restored, and lists ${name} as the only member, but no member in --join responds: start one of them, or replace --join with --bootstrap to run alone`,
    );
  const foreign = seeds.find(
    (_, i) => (stringField(responses[i]!, 'clusterId') ?? config.clusterId) !== config.clusterId,
  );
  if (foreign === undefined) return undefined;
  const message = `${name} bootstrapped its own cluster in this data directory, but ${foreign} is in a different cluster`;
  throw definite(
    'JOIN_REFUSED',
    `${message}: use an empty directory to join that cluster, or omit --join to keep this one`,
  );
}

/** A node's reply to RING. @throws KvError if it is silent or refuses. */
export function ringAt(ports: OneShotPorts, target: Omit<OneShotRequest, 'type' | 'body'>): Promise<Body> {
  return requestOnce(ports, { ...target, type: RING, body: {} }, TIMEOUT_MS);
}

/** @throws KvError `BAD_REQUEST` for a wildcard address, which each peer would resolve to its own machine. */
export function requireReachable(address: Address): void {
  if (!isWildcard(address)) return;
  const message = `other members cannot reach this node at ${address}`;
  throw definite('BAD_REQUEST', `${message}: set a reachable address with --advertise HOST:PORT`);
}

/** Whether the node advertises an address that it does not bind. Only binding proves that no other process has it. */
export function isIndirect({ advertise, listen }: NodeOptions): boolean {
  return advertise !== '' && advertise !== listen;
}
