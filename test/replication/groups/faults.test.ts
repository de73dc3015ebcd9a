/**
 * One failure, at every moment of a group. Its writes must remain a prefix for an observer that reads them last to first, a group that was not
 * taken must have stored nothing, and only a failed coordinator may leave the outcome unknown.
 */
import t from 'tap';
import { LAG_MEMORY_MS } from '../../../src/replication/lag.ts';
import { Cluster } from '../../support/cluster.ts';
import { IS_LONG } from '../../support/long.ts';
import { sessionAt } from '../../support/watch-recorder.ts';
import { leftovers, startAlone, startGroup } from './rig.ts';

const KEYS = 6;
/** Each link of the coordinator has its own delay, so that a fault can fall between two of its messages. */
const DELAYS_MS = [1, 3, 2, 4];
const GROUP_MS = 17;
const PREPARE_MS = 6;

interface Fault {
  begin(cluster: Cluster, node: string): void;
  end(cluster: Cluster, node: string): unknown;
  /** Long enough for the inquiry, or else so short that the node returns during it. */
  readonly lastsMs: number;
}

interface Trial {
  readonly victim: string;
  readonly atMs: number;
  /** Every other write is an INCR, so a prepare round precedes the group. */
  readonly hasIncrements: boolean;
}

const restart = (lastsMs: number): Fault => ({
  begin: (cluster, node) => cluster.crash(node),
  end: (cluster, node) => cluster.start(node),
  lastsMs,
});

const FAULTS: Record<string, Fault> = {
  'crashes and returns at once': restart(0),
  crashes: restart(300),
  freezes: {
    begin: (cluster, node) => cluster.pause(node),
    end: (cluster, node) => cluster.resume(node),
    lastsMs: 1500,
  },
  'is cut off': {
    begin: (cluster, node) => cluster.isolate(node),
    end: (cluster) => cluster.heal(),
    lastsMs: 1500,
  },
  'loses its connections': {
    begin(cluster, node) {
      for (const other of cluster.names) cluster.network.reset(node, other);
    },
    end() {},
    lastsMs: 0,
  },
};

/** Reads the keys last to first. @returns the first key that is absent although a later one was there. */
async function gapIn(
  cluster: Cluster,
  node: string,
  keys: readonly string[],
  seen: Set<string>,
): Promise<string | undefined> {
  for (const [i, key] of [...keys.entries()].reverse()) {
    const isDue = keys.slice(i).some((later) => seen.has(later));
    const result = await startAlone(sessionAt(cluster, node), `GET ${key}`);
    if (result === '1') seen.add(key);
    else if (result === 'nil' && isDue) return key;
  }
  return undefined;
}

async function tryFault(
  cluster: Cluster,
  fault: Fault,
  { victim, atMs, hasIncrements }: Trial,
): Promise<string> {
  const keys = Array.from({ length: KEYS }, (_, i) => `${cluster.clock.monotonicMs()}:${i}`);
  const [seen, gaps] = [new Set<string>(), [] as string[]];
  const observe = async (node: string): Promise<void> => {
    const gap = await gapIn(cluster, node, keys, seen);
    if (gap !== undefined) gaps.push(gap);
  };
  const others = cluster.names.filter((name) => name !== victim);
  let results: string[] | undefined;
  void startGroup(
    sessionAt(cluster, 'a'),
    keys.map((key, i) => (hasIncrements && i % 2 === 1 ? `INCR ${key}` : `SET ${key} 1`)),
  ).then((all) => {
    results = all;
  });
  await cluster.run(atMs);
  fault.begin(cluster, victim);
  const early = Promise.all(others.map(observe));
  await cluster.run(fault.lastsMs);
  await cluster.until(Promise.all([early, fault.end(cluster, victim)]));
  await cluster.linked();
  await cluster.until(Promise.all(cluster.names.map(observe)));
  await cluster.eventually(() => leftovers(cluster) === 0);
  // The next group must find every replica sound again.
  await cluster.run(fault.lastsMs > 1000 ? 6000 : 500);
  for (const node of cluster.names) await cluster.until(observe(node));
  if (gaps.length > 0) return `${gaps[0]} is missing`;
  if (results === undefined || results[0] === 'unknown')
    return victim === 'a' ? 'unknown' : 'unknown without need';
  if (seen.size !== results.length) return `${results.length} taken, ${seen.size} stored`;
  return results.length === KEYS ? 'taken' : 'not taken';
}

function* trialsOn(nodes: readonly string[]): Iterable<Trial> {
  for (const victim of IS_LONG ? nodes.slice(0, 3) : ['a', 'b'])
    for (let atMs = 0.5; atMs < GROUP_MS; atMs += IS_LONG ? 1 : victim === 'a' ? 3.5 : 7)
      yield { victim, atMs, hasIncrements: false };
  for (const victim of IS_LONG ? ['a', 'b'] : ['a'])
    for (let atMs = 2.5; atMs < PREPARE_MS + GROUP_MS; atMs += IS_LONG ? 2 : 6)
      yield { victim, atMs, hasIncrements: true };
}

for (const nodes of [
  ['a', 'b', 'c'],
  ['a', 'b', 'c', 'd', 'e'],
])
  for (const [title, fault] of Object.entries(FAULTS))
    t.test(`one of ${nodes.length} nodes ${title}`, async (t) => {
      const cluster = await Cluster.formed({ nodes });
      for (const [i, node] of nodes.slice(1).entries())
        cluster.network.setDelay('a', node, [DELAYS_MS[i]!, DELAYS_MS[i]!]);
      const ends = new Set<string>();
      let victim: string | undefined;
      for (const trial of trialsOn(nodes)) {
        // Repeated faults can make a node count as lagging, and the next victim would then be a second failure.
        if (victim !== undefined && trial.victim !== victim) await cluster.run(LAG_MEMORY_MS + 1000);
        victim = trial.victim;
        const end = await tryFault(cluster, fault, trial);
        if (['taken', 'not taken', 'unknown'].includes(end)) ends.add(end);
        else t.fail(`${JSON.stringify(trial)}: ${end}`);
      }
      t.ok(ends.has('taken'), [...ends].join(', '));
    });
