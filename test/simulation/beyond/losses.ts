/** The ways in which a node loses data. Unlike the faults of `../forgetting-faults.ts`, they strike any number of nodes together. */
import { LogDisk } from '../../support/log-disk.js';
import { pick } from '../fault.js';
import { setFlags } from '../restarts.js';
import { pickWeighted } from '../weighted.js';
import type { Copy, Site } from './site.js';

export type Loss =
  | { readonly kind: 'wipe' | 'damage' | 'corrupt' | 'power' }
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
  if (disk instanceof LogDisk) {
    const holding = disk.oldFiles(cluster.engineKey(key));
    const files = holding.length > 0 ? holding : disk.oldFiles();
    if (files.length === 0) return undefined;
    const file = pick(files, random);
    if (site.chance(0.6)) {
      disk.removeFile(file);
      site.onFault('missing-file', name, file);
    } else site.onFault('damaged-file', name, disk.damageOneOf([file, file.replace('.data', '.index')]));
  } else {
    // The emulated LevelDB has the node's identity only in its first log.
    if (disk.openings < 2) return undefined;
    disk.damageLog(site.chance(0.3));
    site.onFault('damaged-log', name);
  }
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

const STRIKES: readonly { readonly weight: number; readonly strike: Strike }[] = [
  { weight: 2, strike: wipe },
  { weight: 3, strike: damage },
  { weight: 2, strike: corrupt },
  { weight: 2, strike: power },
  { weight: 6, strike: rollback },
];

/** Takes some nodes down, and lets each lose something. Damage and corruption aim at `key`. */
export async function strikeLosses(site: Site, key: string): Promise<Map<string, Loss>> {
  const { cluster, random } = site;
  const { names } = cluster;
  const victims = site.shuffled(names).slice(0, pick([1, 2, 2, 1 + random.below(names.length)], random));
  const stopped = victims.filter((name) => cluster.isRunning(name) && site.chance(0.25));
  for (const name of victims) if (!stopped.includes(name)) cluster.crash(name);
  await cluster.until(Promise.all(stopped.map((name) => cluster.terminate(name))));
  const losses = new Map<string, Loss>();
  let chosen = pickWeighted(STRIKES, random).strike;
  for (const name of victims) {
    let loss: Loss | undefined;
    while (loss === undefined) {
      const wiped = [...losses.values()].filter(({ kind }) => kind === 'wipe').length;
      // Empty nodes need a cluster to join.
      const isLastDisk = names.length > 1 && wiped === names.length - 1;
      if (chosen !== wipe || !isLastDisk) loss = chosen(site, name, key);
      // Losses of one kind often have a common cause.
      if (loss === undefined || site.chance(0.6)) chosen = pickWeighted(STRIKES, random).strike;
    }
    losses.set(name, loss);
  }
  return losses;
}
