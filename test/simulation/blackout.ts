/**
 * All nodes fail at once, during writes. With `fsync=always` they lose power. In the other modes that may cost acknowledged writes
 * (`beyond/`), so they are killed and lose their commit counters, as containers do: nothing is lost, but each node must recover.
 * A minority may stay away for longer than a recovery takes, or for the rest of the faults.
 */
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { isAbove, NO_VERSION, type Version } from '../../src/version/version.ts';
import { fault, pick, type Stage, type Struck, shuffled } from './fault.ts';
import { isWhole, mayEnd, mayForget, startAgain, whileLosing } from './forgetting-faults.ts';

const hasher = await loadKeyHasher();
const POLL_MS = 2;
/** The longest wait for a good moment. */
const AIM_MS = 4000;
const DISK_MS = 15;
const LINK_MS = 300;
const AWAY_MS = [0, 16_000, 16_000, Infinity];

/**
 * The nodes that make this a good moment: two with a batch in flight. In the other modes, one with a stored promise, and one with a
 * record that a recovery would copy below it.
 */
function targetsOf({ cluster, keys, isSynced }: Stage): string[] | undefined {
  const running = cluster.names.filter((name) => cluster.machine(name).parts !== undefined);
  const partsOf = (name: string) => cluster.machine(name).parts!;
  const writing = running.filter((name) => partsOf(name).committer.queuedOperations > 0);
  if (isSynced) return writing.length > 1 ? writing.slice(0, 2) : undefined;
  const versionOf = (name: string, key: string) =>
    (cluster.isSound(name, key) && cluster.stored(name, key)?.version) || NO_VERSION;
  for (const name of running.filter((each) => !writing.includes(each)))
    for (const key of keys) {
      const promise = partsOf(name).promises.blockerOf(hashedKey(hasher, Buffer.from(key)), 0, 0);
      if (promise?.hasEnded !== false) continue;
      const isBetween = (version: Version) =>
        isAbove(version, versionOf(name, key)) && isAbove(promise, version);
      const source = running.find((each) => isBetween(versionOf(each, key)));
      if (source !== undefined) return [name, source];
    }
  return undefined;
}

function mayStrike(stage: Stage): boolean {
  return stage.cluster.names.every((name) =>
    stage.isSynced ? mayEnd(stage, name, 'lose power') : isWhole(stage, name) && mayForget(stage, name),
  );
}

/** Slow disks and one node's slow links keep batches in flight, and the replicas apart. @returns a function that ends that. */
function slowDown({ cluster, random }: Stage): () => void {
  const [late, ...others] = shuffled(cluster.names, random);
  const setSlow = (isSlow: boolean): void => {
    for (const name of cluster.names) {
      cluster.disk(name).syncMs = isSlow ? DISK_MS : 0;
      cluster.disk(name).writeMs = isSlow ? [0.05, DISK_MS] : [0.05, 0.5];
    }
    for (const other of others)
      cluster.network.setDelayOneWay(late!, other, isSlow ? [1, LINK_MS] : undefined);
  };
  setSlow(true);
  return () => setSlow(false);
}

function failAll(stage: Stage): void {
  const { cluster, isSynced } = stage;
  for (const name of cluster.names) {
    if (isSynced) {
      if (isWhole(stage, name)) expectNoRecovery(stage, name);
      cluster.losePower(name);
      continue;
    }
    cluster.crash(name);
    cluster.machine(name).counters.clear();
    cluster.losses.note(name);
    whileLosing(stage, name, () => true);
  }
}

/** A node that recovers waits for the absent minority, so a majority would not serve by itself. */
function expectNoRecovery({ cluster, lost, off, blame }: Stage, name: string): void {
  const [disk, before] = [cluster.disk(name), cluster.machine(name).parts];
  const poll = (): void => {
    const { parts } = cluster.machine(name);
    const isExcused = disk.wasDamaged || lost.has(name) || off.has(name);
    if (isExcused || cluster.losses.has(name)) return;
    if (parts === before || parts?.slots === undefined) cluster.clock.setTimer(50, poll);
    else if (parts.unsynced.count > 0 && parts.state.epoch === before!.state.epoch)
      blame(`${name} recovers after a power loss, although its disk has every acknowledged write`);
  };
  cluster.clock.setTimer(50, poll);
}

function blackout(stage: Stage): Struck | undefined {
  const { cluster, random } = stage;
  if (!mayStrike(stage)) return undefined;
  const names = shuffled(cluster.names, random);
  const [awayMs, darkMs] = [pick(AWAY_MS, random), random.below(1000)];
  const giveUpMs = cluster.clock.monotonicMs() + AIM_MS;
  const speedUp = slowDown(stage);
  const restart = (name: string, delayMs: number): void => {
    if (delayMs < Infinity) cluster.clock.setTimer(delayMs, () => stage.isOver() || startAgain(stage, name));
  };
  const aim = (): void => {
    const targets = targetsOf(stage);
    const isWaiting = !stage.isOver() && targets === undefined && cluster.clock.monotonicMs() < giveUpMs;
    if (isWaiting) return void cluster.clock.setTimer(POLL_MS, aim);
    speedUp();
    if (stage.isOver() || !mayStrike(stage)) return;
    const minority = names.filter((name) => !targets?.includes(name)).slice(0, (names.length - 1) >> 1);
    stage.tell(`all nodes fail; ${minority.join('')} stays away for ${awayMs} ms`);
    failAll(stage);
    for (const name of cluster.names) restart(name, darkMs + (minority.includes(name) ? awayMs : 0));
  };
  cluster.clock.setTimer(random.below(LINK_MS), aim);
  return { what: 'aim a blackout at the next writes', end: undefined };
}

export const BLACKOUT = fault(
  'blackout',
  1,
  'all nodes fail during writes, and a minority may stay away',
  blackout,
);
