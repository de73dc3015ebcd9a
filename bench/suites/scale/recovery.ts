/** The rows that measure how a node gets its data: hint replay, Merkle trees, a rebuild and a join. */
import { rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { KvError } from '../../../src/base/errors.ts';
import type { Address } from '../../../src/ports/network.ts';
import { duration, grouped } from '../../harness/table.ts';
import type { NodeProcess } from '../../servers/node-process.ts';
import { addReplica, replyTo } from '../../servers/redis-group.ts';
import type { ServerGroup } from '../../servers/server-group.ts';
import { measureHints } from '../healing/hints.ts';
import { measureTrees } from '../healing/trees.ts';
import { Moves } from '../moving/moves.ts';
import { type ClusterStore, NODES } from './cluster-store.ts';
import { asRatio, type Figure, inSeconds, moreThan, rounded } from './figure.ts';
import type { Store } from './store.ts';

const HALF_GETS = 0.5;
const FOREGROUND_CONNECTIONS = 48;
const SYNC_POLL_S = 0.02;
/** Enough writes to change nearly every slot, so that no saved tree is current at the kill. */
const TREE_WRITES_MAX = 30_000;

/** Copies data to a node. Returns the seconds that it took, or undefined at the limit. */
type Copy = () => Promise<number | undefined>;
/** Turns a copy into a figure. */
type CopyMeasure = (store: ClusterStore, copy: Copy) => Promise<Figure>;

export async function hintReplay(store: ClusterStore): Promise<Figure> {
  const { writing, hints, hintsLeft, hintsPerSecond, drainedAfterS } = await measureHints(
    store.healing,
    store.waitMs,
  );
  if (hints === 0 || writing === null) throw new Error('the nodes stored no hints');
  if (drainedAfterS === 0) return { value: null, text: 'at once', note: 'replayed before the first sample' };
  const writeRate = store.healing.settings.hints / writing.seconds;
  const left = hintsLeft === 0 ? '' : `; ${grouped(hintsLeft)} hints left`;
  return asRatio(
    hintsPerSecond / writeRate,
    `${grouped(hintsPerSecond)}/s replayed, ${grouped(writeRate)}/s written${left}`,
  );
}

export async function treeBuildTime(store: ClusterStore): Promise<Figure> {
  await store.write(Math.min(store.keys, TREE_WRITES_MAX));
  const { builtAfterS, upAfterS, recordsRead } = await measureTrees(store.healing, store.waitMs);
  const note = `${grouped(recordsRead)} records read, after a start of ${rounded(upAfterS)} s`;
  if (builtAfterS !== null) return inSeconds(builtAfterS, note);
  // DBSIZE and the count of tombstones come from the trees, so later rows need them.
  await store.monitor.until(
    ({ states }) => states.every((state) => state?.antiEntropy.slotsUnbuilt === 0),
    store.restoreMs,
  );
  return moreThan(store.settings.waitS, note);
}

/** The time of a copy in an idle cluster, relative to the time that loading the keys took. */
export const idleTime: CopyMeasure = async (store, copy) => {
  const seconds = await copy();
  const note = `loading took ${rounded(store.loadS)} s`;
  if (seconds === undefined) return moreThan(store.settings.waitS, note);
  return {
    value: seconds / store.loadS,
    text: `${rounded(seconds / store.loadS)} ×, ${rounded(seconds)} s`,
    note,
  };
};

/**
 * The p99 of gets and sets at half their peak rate during a copy, relative to the p99 just before it. Half the rate takes
 * well over half the CPU, because fewer requests share a system call, so the note says how much was left for the copy.
 */
export const foregroundLatency: CopyMeasure = async (store, copy) => {
  // The third node is the one that is rebuilt.
  const addresses = store.cluster.addresses.slice(0, NODES - 1);
  const { durationS, waitS } = store.settings;
  const source = store.randomKeys(HALF_GETS, store.hotKeys);
  const shape = { addresses, connections: FOREGROUND_CONNECTIONS, pipeline: 1 };
  const peak = await store.during(source, shape, async (load) => {
    await store.sleep(durationS / 2);
    load.takeWindow();
    await store.sleep(durationS);
    return load.takeWindow().rate;
  });
  return store.during(source, { ...shape, pipeline: 16, rate: peak / 2 }, async (load) => {
    await store.sleep(durationS / 2);
    load.takeWindow();
    const ownStart = process.cpuUsage();
    const serversUs = await store.cpuOf(() => store.sleep(2 * durationS));
    const { user, system } = process.cpuUsage(ownStart);
    const before = load.takeWindow();
    const seconds = await copy();
    const { p99Us, errors } = load.takeWindow();
    const latencies = `${duration(p99Us)} against ${duration(before.p99Us)} at ${grouped(peak / 2)}/s`;
    const took = seconds === undefined ? `more than ${rounded(waitS)}` : rounded(seconds);
    const busyCores = (serversUs + user + system) / 1e6 / before.seconds;
    const cores = `${rounded(busyCores)} of ${availableParallelism()} cores were busy before it`;
    return asRatio(
      p99Us / before.p99Us,
      `${latencies}, ${errors} errors; the copy took ${took} s, and ${cores}`,
    );
  });
};

/** Restarts a node without its data. The time counts from its first response. */
export async function rebuild(store: ClusterStore, measure: CopyMeasure): Promise<Figure> {
  const { healing, monitor } = store;
  const untilRebuilt = (limitMs: number) =>
    monitor.until(({ states }) => {
      const state = states[healing.targetIndex];
      return state?.state === 'serving' && state.entries >= store.keys;
    }, limitMs);
  const figure = await measure(store, async () => {
    await healing.target.kill();
    await rm(healing.target.data, { recursive: true });
    await healing.startTarget();
    const startS = store.nowS();
    return (await untilRebuilt(store.waitMs)) ? store.nowS() - startS : undefined;
  });
  if (!(await untilRebuilt(store.restoreMs)))
    return { ...figure, note: `${figure.note}; the rebuild never finished` };
  await checkHoldsAll(store, healing.target);
  return figure;
}

/** Gives a running fourth node its share of the data, then removes it again. */
export async function join(store: ClusterStore, name: string, measure: CopyMeasure): Promise<Figure> {
  const { cluster, shell, monitor } = store;
  await store.untilCollected();
  const joiner = await cluster.add(name, ['--weight', '0']);
  return store.withClient(async (client) => {
    const moves = new Moves({ shell, cluster, client });
    const { restoreMs } = store;
    try {
      const figure = await measure(store, async () => {
        try {
          return (await moves.make({ change: 'weight', name, weight: 1 }, name, store.waitMs)).seconds;
        } catch (error) {
          if (error instanceof KvError && error.code === 'TIMEOUT') return undefined;
          throw error;
        }
      });
      const isMoved = await monitor.until(
        ({ states }) => states.every((state) => state?.moving.isUnfinished === false),
        restoreMs,
      );
      if (isMoved) await checkHoldsAll(store, joiner);
      return figure;
    } finally {
      await moves.make({ change: 'leave', name }, name, restoreMs);
      await joiner.stop(shell);
      cluster.forget(joiner);
    }
  });
}

/** @throws Error if a repair finds records that the node lacks. */
async function checkHoldsAll(store: ClusterStore, { name }: NodeProcess): Promise<void> {
  await store.monitor.untilIdle();
  const { keysFetched, problems } = await store.withClient((client) => client.repair(name));
  if (problems.length > 0) throw new Error(`cannot compare ${name} with its peers: ${problems.join('; ')}`);
  if (keysFetched > 0) throw new Error(`${name} lacked ${grouped(keysFetched)} records after the copy`);
}

/** The time until a new Redis replica holds every key. */
export async function fullSyncTime(store: Store, group: ServerGroup, primary: Address): Promise<Figure> {
  const keys = `${await store.dbsize()}`;
  const startS = store.nowS();
  const replica = await addReplica(group, primary);
  try {
    while ((await replyTo(['DBSIZE'], replica, store.shell)) !== keys) {
      if (store.nowS() - startS > store.settings.waitS) return moreThan(store.settings.waitS, 'full sync');
      await store.sleep(SYNC_POLL_S);
    }
    return inSeconds(store.nowS() - startS, 'full sync of a new replica');
  } finally {
    await group.kill(replica);
  }
}
