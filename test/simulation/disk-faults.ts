/**
 * Faults of a disk under a running node, and an operator's restore. The node learns of such damage late, so it counts as the one node
 * that may lose data until it votes again with intact records.
 */
import type { LogDisk } from '../support/log-disk.ts';
import { type Fault, fault, type Stage, type Struck, shuffled, someNode } from './fault.ts';
import {
  isWhole,
  mayForget,
  mayTakeDamage,
  noteDamage,
  startAgain,
  whileLosing,
} from './forgetting-faults.ts';
import { setFlags } from './restarts.ts';

const NAMES_MAX = 6;
const SLOW_READ_MS_MAX = 100;
const POLL_MS = 20;
/** By then, keys of the copy have been deleted and collected. */
const COPY_AGE_MS_MIN = 6000;
/** Longer than the interval of `fsync=everysec`. */
const FSYNC_WAIT_MS = 1500;

function someRunningDisk(stage: Stage): { name: string; disk: LogDisk } | undefined {
  const name = someNode(stage);
  const disk = stage.cluster.disk(name);
  return stage.cluster.isRunning(name) ? { name, disk } : undefined;
}

function slowReads(stage: Stage): Struck | undefined {
  const { name, disk } = someRunningDisk(stage) ?? {};
  if (disk === undefined) return undefined;
  disk.readMs = 1 + stage.random.below(SLOW_READ_MS_MAX);
  return { what: `reads of ${name} take ${disk.readMs} ms`, end: () => (disk.readMs = 0) };
}

/** The disk gets slow, and then its fsyncs fail. Once the node has noticed, the kernel drops the pages that it has not written. */
function lostFsync(stage: Stage): Struck | undefined {
  const { cluster, random } = stage;
  const { name, disk } = someRunningDisk(stage) ?? {};
  if (name === undefined || disk === undefined || !isWhole(stage, name) || !mayForget(stage, name))
    return undefined;
  const { generation } = cluster.machine(name).parts!.storage;
  const giveUpMs = cluster.clock.monotonicMs() + FSYNC_WAIT_MS;
  let isOver = false;
  const awaitFailure = (): void => {
    disk.failSyncs(true);
    const isWaiting = !generation.hasEnded && cluster.clock.monotonicMs() < giveUpMs;
    cluster.clock.setTimer(isWaiting ? POLL_MS : random.below(200), isWaiting ? awaitFailure : end);
  };
  const end = (): void => {
    isOver = true;
    disk.readMs = 0;
    disk.failSyncs(false);
    disk.dropUnwrittenPages();
  };
  disk.readMs = random.below(SLOW_READ_MS_MAX);
  cluster.clock.setTimer(random.below(400), awaitFailure);
  whileLosing(stage, name, () => isOver);
  return { what: `lose the next fsync of ${name}`, end: undefined };
}

function failedReads(stage: Stage): Struck | undefined {
  const { name, disk } = someRunningDisk(stage) ?? {};
  if (name === undefined || disk === undefined || !mayTakeDamage(stage, name)) return undefined;
  let isOver = false;
  const allowReads = disk.failReads();
  for (const key of stage.keys) noteDamage(stage, key);
  whileLosing(stage, name, () => isOver);
  const end = (): void => {
    isOver = true;
    allowReads();
  };
  return { what: `reads of ${name} fail`, end };
}

/** It can strike the same node again before that has noticed. */
function nameFlip(stage: Stage): Struck | undefined {
  const { cluster, random, nameless } = stage;
  const name = [...nameless][0] ?? someNode(stage);
  const disk = cluster.disk(name);
  if (!cluster.isRunning(name)) return undefined;
  if (nameless.size === 0 && !mayTakeDamage(stage, name)) return undefined;
  const keys = shuffled(stage.keys, random)
    .filter((key) => cluster.isSound(name, key) && cluster.storedBytes(name, key) !== undefined)
    .slice(0, 1 + random.below(NAMES_MAX));
  // Further damage would otherwise keep the node from ever recovering, and all others from losing anything.
  if (keys.length === 0 || (nameless.size > 0 && random.below(4) > 0)) return undefined;
  for (const key of keys) {
    noteDamage(stage, key);
    disk.loseEntry(cluster.engineKey(key));
  }
  const isRepaired = (): boolean =>
    !disk.hasUnindexedDamage && stage.keys.every((key) => cluster.isSound(name, key));
  if (nameless.size === 0) whileLosing(stage, name, isRepaired, () => nameless.clear());
  nameless.add(name);
  return { what: `flip a bit in the names of ${keys.join(', ')} at ${name}`, end: undefined };
}

function noRoom({ cluster }: Stage): Struck | undefined {
  const name = cluster.names.at(-1)!;
  const disk = cluster.disk(name);
  if (disk.space() === undefined) return undefined;
  disk.occupy(true);
  return { what: `fill the disk of ${name}`, end: () => disk.occupy(false) };
}

/** A node's first strike copies its directory, as a snapshot of the volume does. A later one puts that copy back. */
function restore(stage: Stage): Struck | undefined {
  const { cluster, random, copies } = stage;
  const name = someNode(stage);
  if (!cluster.isRunning(name) || !isWhole(stage, name) || !mayForget(stage, name)) return undefined;
  const identity = stage.identityOf(name);
  const [copy, nowMs] = [copies.get(name), cluster.clock.monotonicMs()];
  if (copy === undefined || copy.identity !== identity) {
    copies.set(name, { identity, atMs: nowMs, putBack: cluster.disk(name).copy() });
    return { what: `copy the directory of ${name}`, end: undefined };
  }
  if (nowMs < copy.atMs + COPY_AGE_MS_MIN) return undefined;
  if (random.below(4) === 0) copies.delete(name);
  cluster.crash(name);
  copy.putBack();
  let hasStarted = false;
  setFlags(cluster, name, { restored: true });
  const awaitStart = (): void => {
    hasStarted = cluster.gauges(name) !== undefined;
    if (hasStarted) setFlags(cluster, name, { restored: false });
    else cluster.clock.setTimer(POLL_MS, awaitStart);
  };
  awaitStart();
  whileLosing(stage, name, () => hasStarted);
  return { what: `restore ${name} from an old copy`, end: () => startAgain(stage, name) };
}

export const DISK_FAULTS: readonly Fault[] = [
  fault('slow-reads', 2, 'reads from a disk take up to 0.1 s', slowReads),
  fault('lost-fsync', 3, 'fsyncs fail, and the kernel drops what it has not written', lostFsync),
  fault('failed-reads', 1, 'the data files of a running node cannot be read for a while', failedReads),
  fault('name-flip', 2, 'one bit changes in the stored names of a few keys', nameFlip),
  fault('no-room', 1, "another process takes all free space of the last node's disk", noRoom),
  fault('restore', 3, 'a node starts with --restored from an old copy of its directory', restore),
];
