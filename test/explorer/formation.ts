/**
 * What the disks of a cluster hold right after it was formed. Forming one takes longer than most explorations, and explores
 * nothing, so each size of cluster is formed once.
 */
import { type KeyHasher, loadKeyHasher } from '../../src/ring/hash.ts';
import { Cluster } from '../support/cluster.ts';
import type { LogDisk } from '../support/log-disk.ts';

export interface Formation {
  readonly names: readonly string[];
  readonly disks: ReadonlyMap<string, LogDisk>;
}

interface Shape {
  readonly nodes: number;
  readonly isLevelHeld: boolean;
}

export const hasher: KeyHasher = await loadKeyHasher();
const formations = new Map<string, Promise<Formation>>();

/** A cluster of `a`, `b`, … with three replicas of each key. */
export function formationOf(shape: Shape): Promise<Formation> {
  const id = `${shape.nodes} ${shape.isLevelHeld}`;
  let formation = formations.get(id);
  if (formation === undefined) {
    formation = form(shape);
    formations.set(id, formation);
  }
  return formation;
}

async function form({ nodes, isLevelHeld }: Shape): Promise<Formation> {
  const names = Array.from({ length: nodes }, (_, i) => String.fromCharCode(97 + i));
  const cluster = await Cluster.joined({
    nodes: names,
    options: { fsync: 'always', holdFeatureLevel: isLevelHeld },
  });
  for (const name of names) await cluster.stop(name);
  const disks = new Map(names.map((name) => [name, cluster.disk(name)]));
  return { names, disks };
}
