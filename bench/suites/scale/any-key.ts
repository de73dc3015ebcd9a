/** The rows for requests that spread over all keys. They control the page cache, because a machine may drop idle pages at any time. */
import { cacheFiles, evictFiles } from '../../servers/page-cache.ts';
import { groupIo, mainThreadDiskShare } from '../../servers/process-cpu.ts';
import type { ClusterStore } from './cluster-store.ts';
import { atomicKeys, pipelinedCostUs } from './commands.ts';
import { asRatio, type Figure, rounded } from './figure.ts';
import type { Store } from './store.ts';

const EVICTION_GAP_S = 0.5;
const SMALL_CACHE_MB = 64;
/** What a key takes in the key index and among the logged versions, and the rest of a node. */
const KEY_BYTES = 90;
const FIXED_MIB = 200;
/** The caches fill a limit only to two thirds, and leave a fifth of their room free. */
const LIMIT_FACTOR = 1.75;

/** @param hotUs the cost of the same operation on a hot key, at the smaller size. */
export async function anyKeyCost(store: Store, operation: 'get' | 'set', hotUs: number): Promise<Figure> {
  const cpuUs = await store.cpuPerOperation(operation, store.keys);
  if (operation === 'set') store.overwriteUs = cpuUs;
  return { value: cpuUs / hotUs, text: `${rounded(cpuUs / hotUs)} ×, ${rounded(cpuUs)} µs` };
}

export async function withCachedFiles(store: ClusterStore, measure: () => Promise<Figure>): Promise<Figure> {
  const diskBytes = () => groupIo(store.cluster.pids, 'read_bytes') ?? 0;
  await cacheFiles(directoriesOf(store));
  const before = diskBytes();
  const figure = await measure();
  const readMib = Math.floor((diskBytes() - before) / 2 ** 20);
  if (readMib === 0) return figure;
  const warning = `the system dropped cached pages: ${readMib} MiB came from the disk`;
  return { ...figure, note: figure.note === undefined ? warning : `${figure.note}; ${warning}` };
}

/** Reads bring pages back, so the files are evicted again and again. */
export async function withEvictedFiles(store: ClusterStore, measure: () => Promise<Figure>): Promise<Figure> {
  let isOver = false;
  const evict = async (): Promise<void> => {
    for (; !isOver; await store.sleep(EVICTION_GAP_S)) await evictFiles(directoriesOf(store));
  };
  const share = mainThreadDiskShare(store.cluster.pids);
  await evictFiles(directoriesOf(store));
  const [figure] = await Promise.all([measure().finally(() => (isOver = true)), evict()]);
  const blocking = share();
  if (blocking === undefined) return figure;
  return {
    ...figure,
    note: `main threads waited for ${rounded(100 * blocking)} % of the bytes from the disk`,
  };
}

/** The keys are restored afterwards. */
export async function deleteCost(store: Store): Promise<Figure> {
  const overwriteUs = store.overwriteUs ?? (await store.cpuPerOperation('set', store.keys));
  try {
    const cpuUs = await pipelinedCostUs(store, (i) => ['DEL', store.keyText(i)], '1');
    return asRatio(cpuUs / overwriteUs, `${rounded(cpuUs)} µs`);
  } finally {
    await store.write(atomicKeys(store));
  }
}

/** All CPU time of new processes until they are idle, which includes loading what makes them fast. */
export async function restartCost(store: ClusterStore): Promise<Figure> {
  await store.restartAll([]);
  const seconds = store.cpuUs() / 1e6 / store.cluster.nodes.length / (store.keys / 1e6);
  const getUs = await store.cpuPerOperation('get', store.keys);
  return {
    value: seconds,
    text: `${rounded(seconds)} s`,
    note: `then ${rounded(getUs)} µs per GET of any key`,
  };
}

/** Restarts the nodes under a memory limit that has no room for the values, unless they already have it. */
export async function limitMemory(store: ClusterStore): Promise<void> {
  if (store.isLimited) return;
  const limitMib = Math.ceil(LIMIT_FACTOR * (FIXED_MIB + (store.keys * KEY_BYTES) / 2 ** 20));
  await store.restartAll(['--max-memory', `${limitMib}MiB`, '--cache-mb', `${SMALL_CACHE_MB}`]);
  // Compiles the code, and fills the cache, so that each further read evicts a record.
  for (const operation of ['get', 'set'] as const) await store.cpuPerOperation(operation, store.keys, 3);
  await store.recover();
}

function directoriesOf({ cluster }: ClusterStore): string[] {
  return cluster.nodes.map(({ data }) => data);
}
