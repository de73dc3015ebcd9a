/** What a fault is, what it works on, and how it chooses its target. */
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Cluster } from '../support/cluster.ts';

/** What a fault works on. */
export interface Stage {
  readonly cluster: Cluster;
  readonly random: SeededRandom;
  /** All keys that the nodes may hold. */
  readonly keys: readonly string[];
  /** The keys from which damage is drawn. A busy key may be listed several times. */
  readonly targets: readonly string[];
  /** Whether what was acknowledged survives a loss of power: `fsync=always`. */
  readonly isSynced: boolean;
  /** Whether writes fail so often that it matters that a failed fsync costs a node the end of its log. True in a mix. */
  readonly countsFailedWrites?: boolean;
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
  /** The node with damaged names that it has not repaired yet, if any. */
  readonly nameless: Set<string>;
  /** Copies of the nodes' directories, with the identity that each holds. */
  readonly copies: Map<
    string,
    { readonly identity: string | undefined; readonly atMs: number; readonly putBack: () => void }
  >;
  readonly identityOf: (name: string) => string | undefined;
  /** The nodes that an aimed fault strikes, the first one foremost. By default a fault draws them. */
  readonly aim?: readonly [string, string];
  /** Since when (virtual ms) a record of a key may be damaged, by key. */
  readonly damagedSince: Map<string, number>;
  /** Whether a node's tree of a key has a damaged or lost page. */
  readonly lacksPages: (name: string, key: string) => boolean;
  readonly tell: (text: string) => void;
  /** Fails the run. */
  readonly blame: (problem: string) => void;
  /** Whether the time of the faults has ended. */
  readonly isOver: () => boolean;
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

export function someNode({ cluster, random, aim }: Stage): string {
  return aim?.[0] ?? pick(cluster.names, random);
}
