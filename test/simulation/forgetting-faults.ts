/**
 * Faults after which a node starts again: it was killed or stopped, its machine lost its power, its disk is gone or
 * damaged, its starts fail. Some of what it had stored may be missing then, and it must not vote as if nothing were.
 *
 * One node at a time may forget, and no key may lose more than a minority of its stored records, but for one that
 * every replica holds alike.
 */
import { addressOf } from '../support/cluster.ts';
import { type Fault, fault, pick, type Stage, type Struck, someNode } from './fault.ts';

const FAILED = 'input/output error';
/** How long a start is let go on that is going to fail. */
const EARLY_MS = 1000;
const POLL_MS = 100;

type Ending = 'kill' | 'lose power' | 'stop';

/** Whether every other replica has everything that this node may be about to forget. */
export function mayForget(stage: Stage, name: string): boolean {
  const { cluster, lost, off, isAnyoneAlone } = stage;
  if (isAnyoneAlone || lost.size + off.size > 0 || cluster.names.some((each) => cluster.losses.has(each)))
    return false;
  return !stage.keys.some((key) => {
    const isOnly = stage.owners(key).length === 1;
    return stage.replicas(key).includes(name) && (isOnly || hasLostReplica(stage, key));
  });
}

/** Whether a node runs, and votes on all that it owns. */
export function isWhole({ cluster }: Stage, name: string): boolean {
  const { node, parts } = cluster.machine(name);
  return (
    node?.isRemoved === false && parts?.state.me !== undefined && parts.votes.nonVotingSlots().length === 0
  );
}

/** Makes a node the one that may lose data, until `isOver` holds and the node is whole again. */
export function whileLosing(stage: Stage, name: string, isOver: () => boolean, onEnd = (): void => {}): void {
  const poll = (): void => {
    if (!isOver() || !isWhole(stage, name)) return void stage.cluster.clock.setTimer(POLL_MS, poll);
    stage.lost.delete(name);
    onEnd();
  };
  stage.lost.add(name);
  stage.cluster.clock.setTimer(POLL_MS, poll);
}

export function noteDamage({ cluster, damagedSince }: Stage, key: string): void {
  if (!damagedSince.has(key)) damagedSince.set(key, cluster.clock.monotonicMs());
}

/** A loss on one replica beside a corrupt record on another needs the operator. The aimed faults cover that case. */
function isBesideDamage(stage: Stage, name: string): boolean {
  const isDamaged = (each: string, key: string): boolean =>
    !stage.cluster.isSound(each, key) || stage.lacksPages(each, key);
  return stage.keys.some((key) => {
    const replicas = stage.replicas(key);
    return replicas.includes(name) && replicas.some((each) => each !== name && isDamaged(each, key));
  });
}

/** Whether a node may take damage to any key. */
export function mayTakeDamage(stage: Stage, name: string): boolean {
  return (
    mayForget(stage, name) &&
    !stage.cluster.names.some((each) => each !== name && hasFailingWrites(stage, each))
  );
}

export function mayFailWrites(stage: Stage, name: string): boolean {
  return stage.countsFailedWrites !== true || !isBesideDamage(stage, name);
}

/** Whether the next opening of a node's storage may report a lost log tail. */
function hasFailingWrites({ cluster, countsFailedWrites }: Stage, name: string): boolean {
  if (countsFailedWrites !== true) return false;
  const { disk, parts } = cluster.machine(name);
  return disk.failure !== undefined || parts?.storage.isFailed === true;
}

export function hasDamagedReplica(stage: Stage, key: string): boolean {
  return hasLostReplica(stage, key) || stage.replicas(key).some((name) => hasFailingWrites(stage, name));
}

function hasLostReplica(stage: Stage, key: string): boolean {
  const { cluster, replicas, lost, off, lacksPages } = stage;
  return replicas(key).some(
    (name) =>
      lost.has(name) ||
      off.has(name) ||
      cluster.losses.has(name) ||
      (!cluster.isRunning(name) && startsWithLoss(stage, name)) ||
      !cluster.isSound(name, key) ||
      lacksPages(name, key),
  );
}

/** A nameless entry in the open log of a node that is down is a loss in all its slots, because no read can find it first. */
export function mayLoseName(stage: Stage, name: string): boolean {
  return stage.cluster.isRunning(name) || (mayTakeDamage(stage, name) && !isBesideDamage(stage, name));
}

/** True from the damage of a key in the open log until a read has found it, or the log is full. */
function startsWithLoss({ cluster }: Stage, name: string): boolean {
  return cluster.disk(name).hasUnindexedDamage;
}

export function mayEnd(stage: Stage, name: string, ending: Ending): boolean {
  if (ending === 'lose power' && !stage.isSynced && !mayForget(stage, name)) return false;
  return !startsWithLoss(stage, name) || !isBesideDamage(stage, name);
}

/** Starts a node, and again if its disk or something else does not let it. */
export function startAgain(stage: Stage, name: string): void {
  const { cluster } = stage;
  if (cluster.isRunning(name)) return;
  stage.tell(`start ${name}`);
  cluster.start(name).catch((error: unknown) => {
    stage.tell(`${name} cannot start: ${String(error)}`);
    cluster.crash(name);
    cluster.clock.setTimer(500, () => startAgain(stage, name));
  });
}

/** Ends a node in one of the ways that there are. `then` may come later: a stop takes its time. */
function end(stage: Stage, name: string, ending: Ending, then: () => void): void {
  const { cluster } = stage;
  if (ending === 'stop') return void cluster.terminate(name).then(then);
  if (ending === 'kill') cluster.crash(name);
  else cluster.losePower(name);
  then();
}

/** Down until its time is over. */
function down(stage: Stage, ending: Ending): Struck | undefined {
  const { cluster } = stage;
  const name = someNode(stage);
  if (!cluster.isRunning(name) || !mayEnd(stage, name, ending)) return undefined;
  let isOver = false;
  end(stage, name, ending, () => {
    if (isOver) startAgain(stage, name);
  });
  const restart = (): void => {
    isOver = true;
    startAgain(stage, name);
  };
  return { what: `${ending} ${name}`, end: restart };
}

/** The program has ended already, of itself or not, when the power goes. */
function latePower(stage: Stage): Struck | undefined {
  const { cluster, random, lost } = stage;
  const name = someNode(stage);
  const ending = pick(['kill', 'stop'] as const, random);
  if (!cluster.isRunning(name) || !mayForget(stage, name)) return undefined;
  let isOver = false;
  lost.add(name);
  end(stage, name, ending, () => {
    // Another fault may have had it started again by now.
    cluster.losePower(name);
    lost.delete(name);
    if (isOver) startAgain(stage, name);
  });
  const restart = (): void => {
    isOver = true;
    if (!lost.has(name)) startAgain(stage, name);
  };
  return { what: `${ending} ${name}, then lose its power`, end: restart };
}

/** It is started time and again, and never gets far: another process has its port, or it is killed early. */
function failedStarts(stage: Stage): Struck | undefined {
  const { cluster, random } = stage;
  const name = someNode(stage);
  const ending = pick(['kill', 'lose power', 'stop'] as const, random);
  const isPortTaken = random.below(2) === 0;
  const livesMs = random.next() * EARLY_MS;
  if (!cluster.isRunning(name) || !mayEnd(stage, name, ending)) return undefined;
  let isOver = false;
  const startAndKill = (): void => {
    if (isOver) return startAgain(stage, name);
    startAgain(stage, name);
    cluster.clock.setTimer(livesMs, () => {
      if (!isOver) cluster.crash(name);
      cluster.clock.setTimer(EARLY_MS - livesMs, startAndKill);
    });
  };
  cluster.takePort(name, isPortTaken);
  end(stage, name, ending, () => (isPortTaken ? startAgain(stage, name) : startAndKill()));
  const restart = (): void => {
    isOver = true;
    cluster.takePort(name, false);
    startAgain(stage, name);
  };
  const obstacle = isPortTaken
    ? 'its port is taken'
    : `it is killed ${Math.round(livesMs)} ms after each start`;
  return { what: `${ending} ${name}, and ${obstacle}`, end: restart };
}

/** It starts with an empty disk, and must have no vote before it has everything back. */
function lostDisk(stage: Stage): Struck | undefined {
  const { cluster } = stage;
  const name = someNode(stage);
  if (!cluster.isRunning(name) || !mayForget(stage, name)) return undefined;
  cluster.loseDisk(name);
  return { what: `lose the disk of ${name}`, end: () => startAgain(stage, name) };
}

/**
 * A record of one key is damaged, no node has noticed, and another of its replicas loses its disk. The key is one that all hold
 * alike and no client writes: of any other key what only these two had would be gone.
 */
function lostDiskBesideDamage(stage: Stage): Struck | undefined {
  const { cluster, random } = stage;
  const key = pick(stage.keys, random);
  const [damaged, name, third] = stage.owners(key);
  const byte = random.below(20);
  if (!key.startsWith('still') || damaged === undefined || name === undefined) return undefined;
  if (third === undefined || hasDamagedReplica(stage, key)) return undefined;
  const held = new Set(stage.owners(key).map((owner) => cluster.storedBytes(owner, key)?.toString()));
  if (held.size !== 1 || !cluster.isRunning(name) || !mayForget(stage, name)) return undefined;
  cluster.disk(damaged).corrupt(cluster.engineKey(key), byte);
  cluster.loseDisk(name);
  const what = `flip a bit of byte ${byte} of ${key} at ${damaged}, and lose the disk of ${name}`;
  return { what, end: () => startAgain(stage, name) };
}

/**
 * A file system is not mounted for a while, and an empty directory is in its place. A node that was started on it must not vote from
 * that one; one that starts anew meanwhile has lost its disk.
 */
function diskOff(stage: Stage): Struck | undefined {
  const { cluster, off } = stage;
  const name = someNode(stage);
  // A founder would found a cluster anew, and clients would write to it.
  if (name === cluster.names[0] || !cluster.isRunning(name) || !mayForget(stage, name)) return undefined;
  const disk = cluster.disk(name);
  const since = cluster.log.length;
  off.add(name);
  disk.takeOff(FAILED);
  cluster.clock.setTimer(stage.random.below(2000), () => (disk.failure = undefined));
  const back = (): void => {
    off.delete(name);
    if (!disk.isReplaced) return disk.putBack();
    disk.leaveOff();
    cluster.losses.note(name, since);
  };
  return { what: `take off the disk of ${name}`, end: back };
}

/**
 * It shows when the storage is opened again: under the running node, whose writes fail for a moment, or by its next start. Not the
 * first log: there is in it which cluster the node belongs to.
 */
function damagedLog(stage: Stage): Struck | undefined {
  const { cluster } = stage;
  const name = someNode(stage);
  if (!cluster.isRunning(name) || !mayForget(stage, name)) return undefined;
  const disk = cluster.disk(name);
  if (disk.openings < 2) return undefined;
  cluster.damageLog(name);
  disk.failure = FAILED;
  return { what: `damage the log of ${name}, whose writes fail`, end: () => (disk.failure = undefined) };
}

/** One or two bits of one stored record, unless another replica's record of that key is damaged already. */
function bitFlip(stage: Stage): Struck | undefined {
  const { cluster, random } = stage;
  const key = pick(stage.targets, random);
  const owners = stage.owners(key);
  const name = owners[random.below(owners.length)];
  if (name === undefined || owners.length === 1) return undefined;
  if (hasDamagedReplica(stage, key)) return undefined;
  if (
    stage
      .replicas(key)
      .some((each) => each !== name && startsWithLoss(stage, each) && !cluster.isRunning(each))
  )
    return undefined;
  const bytes = cluster.storedBytes(name, key);
  if (bytes === undefined) return undefined;
  const at = random.below(bytes.length);
  noteDamage(stage, key);
  // A peer's copy restores one flipped bit at once. Only worse damage needs the repair by a quorum.
  if (at % 2 === 0) {
    cluster.disk(name).garble(cluster.engineKey(key));
    return { what: `garble ${key} at ${name}`, end: undefined };
  }
  cluster.disk(name).corrupt(cluster.engineKey(key), at);
  return { what: `flip a bit of byte ${at} of ${key} at ${name}`, end: undefined };
}

/** The node runs on another port for a while, and then moves back. */
function newAddress(stage: Stage): Struck | undefined {
  const { cluster, random } = stage;
  const name = someNode(stage);
  const machine = cluster.machine(name);
  const { listen } = machine.options;
  const hasMoved = (each: string): boolean => cluster.machine(each).options.listen !== addressOf(each);
  if (!cluster.isRunning(name) || cluster.names.some(hasMoved) || !mayEnd(stage, name, 'kill'))
    return undefined;
  const moveTo = (address: string): void => {
    machine.options = { ...machine.options, listen: address };
    cluster.crash(name);
    startAgain(stage, name);
  };
  const address = `${name}:${pick([7500, 7501], random)}`;
  moveTo(address);
  return { what: `restart ${name} at ${address}`, end: () => moveTo(listen) };
}

export const NEW_ADDRESS = fault(
  'new-address',
  2,
  'a node restarts on another port, and later moves back',
  newAddress,
);

export const FORGETTING_FAULTS: readonly Fault[] = [
  fault('crash', 4, 'a node is killed, and started again later', (stage) => down(stage, 'kill')),
  fault('stop', 3, 'a node stops in good order, and is started again later', (stage) => down(stage, 'stop')),
  fault('power', 3, 'a machine loses its power, and with it what was not synced', (stage) =>
    down(stage, 'lose power'),
  ),
  fault('late-power', 2, 'a machine loses its power after its node was killed or stopped', latePower),
  fault('failed-start', 3, 'a node ends, and its next starts fail: no port, or killed early', failedStarts),
  fault(
    'disk-off',
    1,
    'a file system goes away under a running node, and an empty one is in its place',
    diskOff,
  ),
  fault('lost-disk', 1, 'a node comes back with an empty disk', lostDisk),
  fault(
    'lost-disk-beside-damage',
    1,
    'a node loses its disk, and another one has a damaged record',
    lostDiskBesideDamage,
  ),
  fault('damaged-log', 1, 'a log is damaged, and its storage opened again', damagedLog),
  fault('bit-flip', 2, 'one bit of one stored record changes', bitFlip),
];
