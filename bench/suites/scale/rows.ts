/**
 * The rows of the table, in the order in which they run on one cluster: first those that need warm nodes, then those that
 * restart a node, then those that leave tombstones, and last those that change the members or delete everything.
 */

import type { Address } from '../../../src/ports/network.ts';
import type { ServerGroup } from '../../servers/server-group.ts';
import {
  anyKeyCost,
  deleteCost,
  limitMemory,
  restartCost,
  withCachedFiles,
  withEvictedFiles,
} from './any-key.ts';
import { backupPause, backupTime, restoreTime } from './backups.ts';
import type { ClusterStore } from './cluster-store.ts';
import { atomicCost, dbsizeCost, flushCost, infoCost, mgetCost, setNxCost } from './commands.ts';
import type { Figure } from './figure.ts';
import {
  foregroundLatency,
  fullSyncTime,
  hintReplay,
  idleTime,
  join,
  rebuild,
  treeBuildTime,
} from './recovery.ts';
import {
  collectionCost,
  DISK_SHARE_TARGET,
  diskAfterDeleting,
  expiryLag,
  expiryLagWithNodeDown,
  getsDuringCollection,
} from './removal.ts';
import { matchScanTime, prefixScanTime, scanCost } from './scans.ts';
import type { ScaleSettings } from './settings.ts';
import { spaceReportTime } from './space.ts';
import type { Store } from './store.ts';

/** The name of the steady run in `--only`. */
export const STEADY = 'steady';
/** At the larger size, FLUSHALL is measured for this many times `--duration`. */
const FLUSH_DURATIONS = 4;

interface Context {
  /** The same store's hot costs at the smaller size. */
  readonly smallerHotUs: Store['hotUs'];
}

export interface QuoralContext extends Context {
  /** A node's disk use after the keys were loaded. */
  readonly loadedBytes: number;
}

export interface RedisContext extends Context {
  readonly group: ServerGroup;
  readonly primary: Address;
}

export interface Row {
  readonly name: string;
  readonly title: string;
  readonly target: string;
  /** Whether the row runs at the larger size. Default: it does. */
  readonly atLarger?: (settings: ScaleSettings) => boolean;
  /** The row changes the members or deletes the permanent keys, so the steady run comes before it. */
  readonly isAfterSteady?: true;
  /** The row restarts the nodes with the options that it needs. */
  readonly setsOptions?: true;
  readonly quoral: (store: ClusterStore, context: QuoralContext) => Promise<Figure>;
  readonly redis?: (store: Store, context: RedisContext) => Promise<Figure>;
}

function onBoth(measure: (store: Store, context: Context) => Promise<Figure>): Pick<Row, 'quoral' | 'redis'> {
  return { quoral: measure, redis: measure };
}

function anyKeyRow(operation: 'get' | 'set'): Row {
  const command = operation.toUpperCase();
  const measure = (store: Store, { smallerHotUs }: Context) =>
    anyKeyCost(store, operation, smallerHotUs[operation]);
  return {
    name: `cold-${operation}`,
    title: `${command} of any key ÷ hot ${command} at the smaller size`,
    target: operation === 'get' ? '≤ 1.3 ×' : '≤ 1.2 ×',
    quoral: (store, context) => withCachedFiles(store, () => measure(store, context)),
    redis: measure,
  };
}

/** Under a memory limit that holds only the key index and the logged versions. */
function limitedRow(operation: 'get' | 'set', files: 'cached' | 'evicted', target = ''): Row {
  const withFiles = files === 'cached' ? withCachedFiles : withEvictedFiles;
  return {
    name: `${files}-${operation}`,
    title: `${operation.toUpperCase()} beyond memory, files ${files} ÷ hot`,
    target,
    setsOptions: true,
    async quoral(store, { smallerHotUs }) {
      await limitMemory(store);
      return withFiles(store, () => anyKeyCost(store, operation, smallerHotUs[operation]));
    },
  };
}

function atomicRow(name: 'del' | 'expire' | 'incr'): Row {
  const title = `${name.toUpperCase()}, pipelined`;
  return { name, title, target: '≤ 3 SETs', ...onBoth((store) => atomicCost(store, name)) };
}

function flushRow(store: Store): Promise<Figure> {
  const { sizes, waitS, durationS } = store.settings;
  return flushCost(store, store.keys === sizes[0] ? waitS : FLUSH_DURATIONS * durationS);
}

const ifCopiesLarge = (settings: ScaleSettings) => settings.copiesLarge;

export const ROWS: readonly Row[] = [
  anyKeyRow('get'),
  anyKeyRow('set'),
  {
    name: 'cold-del',
    title: 'DEL ÷ SET of any key',
    target: '≤ 2 ×',
    quoral: (store) => withCachedFiles(store, () => deleteCost(store)),
    redis: deleteCost,
  },
  { name: 'scan', title: 'Default SCAN, per key', target: '≤ 1 SET', ...onBoth(scanCost) },
  {
    name: 'prefix',
    title: 'Prefix scan for 10 keys',
    target: '≤ 14 s at 3 M',
    quoral: prefixScanTime,
    redis: matchScanTime,
  },
  { name: 'du', title: 'kvcli du', target: '≤ 2 s', quoral: spaceReportTime },
  { name: 'dbsize', title: 'DBSIZE, per call', target: '≤ 80 SETs', ...onBoth(dbsizeCost) },
  { name: 'info', title: 'INFO, per call', target: '≤ 80 SETs', ...onBoth(infoCost) },
  { name: 'mget', title: 'MGET, per key', target: '≤ 0.18 SETs', ...onBoth(mgetCost) },
  atomicRow('del'),
  atomicRow('expire'),
  { name: 'set-nx', title: 'SET NX, pipelined', target: '≤ 3 SETs', ...onBoth(setNxCost) },
  atomicRow('incr'),
  { name: 'backup', title: 'Backup ÷ load time', target: '≤ 1 ×', quoral: backupTime },
  { name: 'backup-pause', title: 'Pause of writes for a backup', target: '≤ 100 ms', quoral: backupPause },
  { name: 'restore', title: 'Restore ÷ load time', target: '≤ 1 ×', quoral: restoreTime },
  limitedRow('get', 'cached', '≤ 2 ×'),
  limitedRow('set', 'cached'),
  limitedRow('get', 'evicted'),
  {
    name: 'restart',
    title: 'CPU of a restart, per node and million keys',
    target: '≤ 3 s',
    setsOptions: true,
    quoral: restartCost,
  },
  { name: 'hints', title: 'Hint replay rate ÷ write rate', target: '≥ 1 ×', quoral: hintReplay },
  { name: 'trees', title: 'Merkle trees after SIGKILL', target: '≤ 20 s at 3 M', quoral: treeBuildTime },
  {
    name: 'rebuild',
    title: 'Rebuild of a lost disk ÷ load time',
    target: '≤ 1 ×',
    atLarger: ifCopiesLarge,
    quoral: (store) => rebuild(store, idleTime),
  },
  {
    name: 'rebuild-p99',
    title: 'p99 during a rebuild ÷ undisturbed',
    target: '≤ 2 ×',
    atLarger: ifCopiesLarge,
    quoral: (store) => rebuild(store, foregroundLatency),
  },
  { name: 'collect', title: 'Collecting a tombstone', target: '≤ 5 SETs', quoral: collectionCost },
  {
    name: 'collect-gets',
    title: 'Hot GET rate during collection',
    target: '≥ 70 %',
    quoral: getsDuringCollection,
  },
  { name: 'expiry', title: 'Lag of expiry behind writes', target: 'a few seconds', ...onBoth(expiryLag) },
  {
    name: 'expiry-down',
    title: 'Lag of expiry with one node down',
    target: 'a few seconds',
    quoral: expiryLagWithNodeDown,
  },
  {
    name: 'join',
    title: 'Join ÷ load time',
    target: '≤ 1 ×; 2 × Redis',
    atLarger: ifCopiesLarge,
    isAfterSteady: true,
    quoral: (store) => join(store, 'n4', idleTime),
    redis: (store, { group, primary }) => fullSyncTime(store, group, primary),
  },
  {
    name: 'join-p99',
    title: 'p99 during a join ÷ undisturbed',
    target: '≤ 2 ×',
    atLarger: ifCopiesLarge,
    isAfterSteady: true,
    quoral: (store) => join(store, 'n5', foregroundLatency),
  },
  {
    name: 'flushall',
    title: 'FLUSHALL, per key',
    target: '≤ 2 SETs',
    isAfterSteady: true,
    quoral: (store) => store.untilCollected().then(() => flushRow(store)),
    redis: flushRow,
  },
  {
    name: 'disk',
    title: 'Disk use after deleting everything',
    target: `≤ ${100 * DISK_SHARE_TARGET} %`,
    atLarger: () => false,
    isAfterSteady: true,
    quoral: (store, { loadedBytes }) => diskAfterDeleting(store, loadedBytes),
  },
];

export const ROW_NAMES: readonly string[] = [...ROWS.map(({ name }) => name), STEADY];

/** The selected rows that run at this size. */
export function rowsAt(keys: number, settings: ScaleSettings): Row[] {
  const isSmaller = keys === settings.sizes[0];
  return ROWS.filter(
    ({ name, atLarger }) => settings.rows.includes(name) && (isSmaller || (atLarger?.(settings) ?? true)),
  );
}
