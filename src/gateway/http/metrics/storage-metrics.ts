/** Metrics of the storage engine and the record cache. Not every engine reports all of them. */
import { EVICTION_COUNTERS } from '../../../base/counters.ts';
import { counterMetrics, type Metric, seconds } from './metric.ts';

export const STORAGE_METRICS: readonly Metric[] = [
  {
    name: 'storage_failed',
    type: 'gauge',
    help: '1 while the storage engine has failed and rejects writes.',
    read: ({ status }) => Number(status.state === 'storage-failed'),
  },
  {
    name: 'corrupt_records_total',
    type: 'counter',
    help: 'Corrupt records found on disk.',
    read: ({ status }) => status.storage.corruptRecords,
  },
  {
    name: 'disk_used_bytes',
    type: 'gauge',
    help: 'Total size of the data files.',
    read: ({ status }) => status.storage.diskBytes,
  },
  {
    name: 'disk_live_bytes',
    type: 'gauge',
    help: 'Size of the data files excluding overwritten and deleted records.',
    read: ({ status }) => status.storage.liveBytes,
  },
  {
    name: 'disk_free_bytes',
    type: 'gauge',
    help: 'Free space on the data disk.',
    read: ({ status }) => status.disk?.freeBytes,
  },
  {
    name: 'disk_reserve_bytes',
    type: 'gauge',
    help: 'Free space below which the node refuses new data.',
    read: ({ status }) => status.disk?.reserveBytes,
  },
  {
    name: 'disk_full',
    type: 'gauge',
    help: '1 while the node refuses new data for lack of disk space.',
    read: ({ status }) => Number(status.disk?.state === 'full'),
  },
  {
    name: 'commit_seconds',
    type: 'histogram',
    help: 'Time to write a batch to the log. Includes the fsync with fsync=always.',
    read: ({ monitor }) => monitor.meters.committer.commitTimes,
  },
  {
    name: 'fsync_seconds',
    type: 'histogram',
    help: 'Time to write and fsync a batch: one batch per second with fsync=everysec, every batch with fsync=always.',
    read: ({ monitor }) => monitor.meters.committer.syncTimes,
  },
  {
    name: 'backup_last_success_timestamp_seconds',
    type: 'gauge',
    help: 'Unix time at which the last completed backup that this node knows of was taken.',
    read: ({ status }) => seconds(status.backups.lastTakenAtMs),
  },
  {
    name: 'backup_last_moment_timestamp_seconds',
    type: 'gauge',
    help: 'Unix time of the last moment that a continuous backup can restore, as far as this node knows.',
    read: ({ status }) => seconds(status.backups.lastMomentAtMs),
  },
  {
    name: 'backups_running',
    type: 'gauge',
    help: 'Backups for which this node keeps a view of its data.',
    read: ({ status }) => status.backups.running,
  },
  {
    name: 'keys_estimate',
    type: 'gauge',
    help: 'Estimated number of keys in the cluster, extrapolated from this node.',
    read: ({ monitor }) => monitor.meters.keysEstimate(),
  },
  {
    name: 'storage_entries',
    type: 'gauge',
    help: 'Entries stored on this node, including its metadata.',
    read: ({ status }) => status.storage.entries,
  },
  {
    name: 'storage_index_bytes',
    type: 'gauge',
    help: 'Memory used by the key index.',
    read: ({ status }) => status.storage.indexBytes,
  },
  {
    name: 'ordered_index_building',
    type: 'gauge',
    help: '1 while the node builds its ordered index, and takes no part in listings.',
    read: ({ status }) => Number(status.storage.orderedKeys.state === 'building'),
  },
  {
    name: 'ordered_index_bytes',
    type: 'gauge',
    help: 'Memory used by the ordered index.',
    read: ({ status }) => status.storage.orderedKeys.memoryBytes,
  },
  {
    name: 'pages_written_total',
    type: 'counter',
    help: 'Pages of large collections stored.',
    read: ({ status }) => status.storage.pages.written,
  },
  {
    name: 'pages_freed_total',
    type: 'counter',
    help: 'Pages deleted because no collection needs them any more.',
    read: ({ status }) => status.storage.pages.freed,
  },
  {
    name: 'pages_damaged_total',
    type: 'counter',
    help: 'Reads that found a damaged page.',
    read: ({ status }) => status.storage.pages.damaged,
  },
  {
    name: 'pages_unswept_keys',
    type: 'gauge',
    help: 'Large collections that may have pages to free.',
    read: ({ status }) => status.storage.pages.unsweptKeys,
  },
  {
    name: 'page_cache_bytes',
    type: 'gauge',
    help: 'Memory used by the page cache.',
    read: ({ status }) => status.storage.pages.cacheBytes,
  },
  {
    name: 'storage_merges_total',
    type: 'counter',
    help: 'Data files merged (compacted) to reclaim space.',
    read: ({ status }) => status.storage.merges,
  },
  {
    name: 'cache_hits_total',
    type: 'counter',
    help: 'Local key lookups served from memory, including keys known to be absent.',
    read: ({ monitor }) => monitor.meters.store.lookUps - monitor.meters.store.misses,
  },
  {
    name: 'cache_misses_total',
    type: 'counter',
    help: 'Local key lookups that were not served from memory.',
    read: ({ monitor }) => monitor.meters.store.misses,
  },
  {
    name: 'cache_records',
    type: 'gauge',
    help: 'Records in the cache.',
    read: ({ status }) => status.storage.cacheRecords,
  },
  ...counterMetrics(EVICTION_COUNTERS, ({ status }) => status.eviction),
  {
    name: 'eviction_stalled',
    type: 'gauge',
    help: '1 while eviction is paused or frees too little.',
    read: ({ status }) => Number(['paused', 'behind'].includes(status.eviction.state)),
  },
];
