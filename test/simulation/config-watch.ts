/** Sees every configuration that some node has taken over: of one epoch there may only be one. */
import { isDeepStrictEqual } from 'node:util';
import {
  type ClusterConfig,
  type Member,
  memberNamed,
  parseConfig,
} from '../../src/membership/config/cluster-config.ts';
import { SlotOwners } from '../../src/membership/config/slot-owners.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { CLUSTER_KEY } from '../../src/storage/keyspace.ts';
import { type Body, decodeBody, mapField } from '../../src/wire/body.ts';
import type { Cluster } from '../support/cluster.ts';

const hasher = await loadKeyHasher();

export class ConfigWatch {
  /** How often a member got an absence mark, and how often one cleared its own. */
  excusals = 0;
  resyncs = 0;
  /** How often a marked member was force-removed. */
  removals = 0;
  /** Force-removals, and the starts and ends of the steps of resyncs. Both may drop writes that only a minority acknowledged. */
  readonly droppingAt: number[] = [];
  readonly #seen = new Map<string, { readonly config: Body; readonly by: string }>();
  readonly #problems: string[] = [];
  #newest: ClusterConfig | undefined;
  #owners: SlotOwners | undefined;

  /** What two nodes hold differently of one epoch, a sentence each. */
  get problems(): readonly string[] {
    return this.#problems;
  }

  /** The members with an absence mark in the newest configuration. */
  get marked(): string[] {
    return this.#newest!.members.filter(({ absence }) => absence !== undefined).map(({ name }) => name);
  }

  member(name: string): Member | undefined {
    return memberNamed(this.#newest!, name);
  }

  /** A slot's owners in the newest configuration, with the previous or next ones until its move is final. */
  replicasOf(slot: number): string[] {
    const config = this.#newest!;
    if (this.#owners?.epoch !== config.epoch) this.#owners = new SlotOwners(config, hasher);
    const owners = this.#owners;
    const indexes = new Set([...owners.owners(slot), ...(owners.previous(slot) ?? owners.incoming(slot))]);
    return [...indexes].map((index) => config.members[index]!.name);
  }

  /** A node says that it has taken over a configuration: it stands on its disk by then. */
  onAdopted(cluster: Cluster, node: string): void {
    const stored = cluster.disk(node).get(CLUSTER_KEY);
    const config = mapField(decodeBody(stored ?? new Uint8Array()) ?? {}, 'config');
    if (config === undefined) return;
    if (Number(config.epoch) > (this.#newest?.epoch ?? 0))
      this.#onNewest(parseConfig(config), cluster.clock.monotonicMs());
    const epoch = `${String(config.clusterId)} ${String(config.epoch)}`;
    const before = this.#seen.get(epoch);
    if (before === undefined) this.#seen.set(epoch, { config, by: node });
    else if (!isDeepStrictEqual(before.config, config))
      this.#problems.push(
        `epoch ${String(config.epoch)} is one thing at ${before.by} and another at ${node}: ${JSON.stringify([before.config, config])}`,
      );
  }

  #onNewest(config: ClusterConfig | undefined, atMs: number): void {
    if (config === undefined) return;
    for (const { name, identity, absence, leaving } of config.members) {
      const before = this.#newest && memberNamed(this.#newest, name);
      if (before?.identity !== identity) continue;
      if (absence && !before.absence) this.excusals++;
      const isRemoval = leaving === 'dead' && before.leaving !== 'dead';
      if (before.absence && isRemoval) this.removals++;
      else if (before.absence && !absence) this.resyncs++;
      if (isRemoval || absence?.returning || before.absence?.returning) this.droppingAt.push(atMs);
    }
    this.#newest = config;
  }
}
