/** The ways in which a node loses data. Unlike the faults of `../forgetting-faults.ts`, they strike any number of nodes together. */
import { pick } from '../fault.ts';
import { setFlags } from '../restarts.ts';
import { pickWeighted } from '../weighted.ts';
import type { Copy, LossKind, Site } from './site.ts';

export type Loss =
  | { readonly kind: Exclude<LossKind, 'rollback'> }
  | { readonly kind: 'rollback'; readonly copy: Copy; isRebooted: boolean; readonly isDeclared: boolean };

/** Strikes a node that is down. @returns undefined if it does not apply. */
type Strike = (site: Site, name: string, key: string) => Loss | undefined;

function wipe(site: Site, name: string): Loss {
  site.cluster.loseDisk(name);
  // Those have an identity that the cluster is about to replace.
  site.copies.delete(name);
  site.onFault('wipe', name);
  return { kind: 'wipe' };
}

function damage(site: Site, name: string, key: string): Loss | undefined {
  const { cluster, random } = site;
  const disk = cluster.disk(name);
  const holding = disk.oldFiles(cluster.engineKey(key));
  const files = holding.length > 0 ? holding : disk.oldFiles();
  if (files.length === 0) return undefined;
  const file = pick(files, random);
  if (site.chance(0.6)) {
    disk.removeFile(file);
    site.onFault('missing-file', name, file);
  } else site.onFault('damaged-file', name, disk.damageOneOf([file, file.replace('.data', '.index')]));
  setFlags(cluster, name, { join: true });
  return { kind: 'damage' };
}

function corrupt(site: Site, name: string, key: string): Loss | undefined {
  const { cluster, random } = site;
  const length = cluster.storedBytes(name, key)?.length ?? 0;
  if (length === 0) return undefined;
  const byte = random.below(length);
  cluster.disk(name).corrupt(cluster.engineKey(key), byte);
  site.onFault('corrupt-record', name, `byte ${byte} of ${key}`);
  return { kind: 'corrupt' };
}

function power(site: Site, name: string): Loss {
  site.cluster.losePower(name, site.chance(0.5));
  site.onFault('power', name);
  return { kind: 'power' };
}

function rollback(site: Site, name: string): Loss | undefined {
  const { cluster, random } = site;
  const copies = site.copies.get(name) ?? [];
  if (copies.length === 0) return undefined;
  const copy = pick(copies, random);
  const isRebooted = site.chance(0.6);
  // The only member of a cluster refuses --restored.
  const isDeclared = site.chance(0.2) && cluster.names.length > 1;
  const join = site.chance(0.6);
  if (isRebooted) cluster.losePower(name);
  copy.putBack();
  // Later copies belong to a history that is now abandoned.
  site.copies.set(name, copies.slice(0, copies.indexOf(copy) + 1));
  setFlags(cluster, name, { join: join || isDeclared, restored: isDeclared });
  const from = `from ${(copy.atMs / 1000).toFixed(1)} s, ${join || isDeclared ? 'with' : 'without'} --join`;
  site.onFault(copy.wasRunning ? 'rollback-running' : 'rollback-stopped', name, from);
  site.onFault(isRebooted ? 'rollback-rebooted' : 'rollback-same-boot', name);
  if (copy.isAlone) site.onFault('rollback-one-member', name);
  if (isDeclared) site.onFault('rollback-declared', name);
  return { kind: 'rollback', copy, isRebooted, isDeclared };
}

const STRIKES: readonly { readonly kind: LossKind; readonly weight: number; readonly strike: Strike }[] = [
  { weight: 2, kind: 'wipe', strike: wipe },
  { weight: 3, kind: 'damage', strike: damage },
  { weight: 2, kind: 'corrupt', strike: corrupt },
  { weight: 2, kind: 'power', strike: power },
  { weight: 6, kind: 'rollback', strike: rollback },
];

/** Takes some nodes down, and lets each lose something. Damage and corruption aim at `key`. */
export async function strikeLosses(site: Site, key: string): Promise<Map<string, Loss>> {
  const { cluster, random } = site;
  const { names } = cluster;
  // A node that has missed the last writes has little to lose.
  const spared = site.chance(0.6) ? site.lagging : undefined;
  const victims = site
    .shuffled(names)
    .filter((name) => name !== spared)
    .slice(0, pick([1, 2, 2, 1 + random.below(names.length)], random));
  const stopped = victims.filter((name) => cluster.isRunning(name) && site.chance(0.25));
  for (const name of victims) if (!stopped.includes(name)) cluster.crash(name);
  await cluster.until(Promise.all(stopped.map((name) => cluster.terminate(name))));
  const losses = new Map<string, Loss>();
  const preferred = STRIKES.filter(({ kind }) => site.shape.losses?.includes(kind) ?? true);
  let chosen = pickWeighted(preferred, random).strike;
  for (const name of victims) {
    let loss: Loss | undefined;
    while (loss === undefined) {
      const wiped = [...losses.values()].filter(({ kind }) => kind === 'wipe').length;
      // Empty nodes need a cluster to join.
      const isLastDisk = names.length > 1 && wiped === names.length - 1;
      if (chosen !== wipe || !isLastDisk) loss = chosen(site, name, key);
      if (loss === undefined) chosen = pickWeighted(STRIKES, random).strike;
      // Losses of one kind often have a common cause.
      else if (site.chance(0.6)) chosen = pickWeighted(preferred, random).strike;
    }
    losses.set(name, loss);
  }
  return losses;
}
