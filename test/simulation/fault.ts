/** What a fault is, what it works on, and how it chooses its target. */
import type { SeededRandom } from '../../src/base/seeded-random.js';
import type { Cluster } from '../support/cluster.js';

/** What a fault works on. */
export interface Stage {
  readonly cluster: Cluster;
  readonly random: SeededRandom;
  /** Keys that records may be damaged of. */
  readonly keys: readonly string[];
  /** Whether what was acknowledged survives a loss of power: `fsync=always`. */
  readonly isSynced: boolean;
  /** In the beginning: data may have moved since. */
  readonly owners: (key: string) => readonly string[];
  /** The current owners, and during a move also those that the key comes from or goes to. */
  readonly replicas: (key: string) => readonly string[];
  /** Whether any node may be the only replica of any key by now. */
  readonly isAnyoneAlone: boolean;
  /** Nodes that are about to lose what they have stored, or the end of it; see {@link Cluster.losses} for afterwards. */
  readonly lost: Set<string>;
  /** Nodes whose disk was taken off. */
  readonly off: Set<string>;
  /** Since when (virtual ms) a record of a key may be damaged, by key. */
  readonly damagedSince: Map<string, number>;
  /** Whether a node's tree of a key has a damaged or lost page. */
  readonly lacksPages: (name: string, key: string) => boolean;
  readonly tell: (text: string) => void;
}

export interface Fault {
  readonly name: string;
  /** What happens, for people. */
  readonly story: string;
  /** How often it is chosen, against the others. */
  readonly weight: number;
  /** @returns what it did, and how it ends; undefined when there was nothing to strike. */
  strike(stage: Stage): Struck | undefined;
}

export interface Struck {
  readonly what: string;
  /** Undefined: it is over at once. */
  readonly end: (() => void) | undefined;
}

export function fault(name: string, weight: number, story: string, strike: Fault['strike']): Fault {
  return { name, story, weight, strike };
}

export function shuffled<T>(items: readonly T[], random: SeededRandom): T[] {
  const all = [...items];
  for (let i = all.length - 1; i > 0; i--) {
    const j = random.below(i + 1);
    [all[i], all[j]] = [all[j]!, all[i]!];
  }
  return all;
}

export function pick<T>(items: readonly T[], random: SeededRandom): T {
  return items[random.below(items.length)]!;
}

export function someNode({ cluster, random }: Stage): string {
  return pick(cluster.names, random);
}
