/** The disk, and the memory in front of it. Not every storage engine knows all of it. */

import { numberAt } from '../status-fields.js';
import type { Metric } from './metric.js';

export const STORAGE_METRICS: readonly Metric[] = [
  {
    name: 'storage_failed',
    type: 'gauge',
    help: '1 while the storage takes no writes.',
    read: ({ status }) => Number(status.state === 'storage-failed'),
  },
  {
    name: 'corrupt_records_total',
    type: 'counter',
    help: 'Records that were found damaged on the disk.',
    read: ({ status }) => numberAt(status, 'storage', 'corruptRecords'),
  },
  {
    name: 'disk_used_bytes',
    type: 'gauge',
    help: 'Size of the files of the storage.',
    read: ({ status }) => numberAt(status, 'storage', 'diskBytes'),
  },
  {
    name: 'disk_live_bytes',
    type: 'gauge',
    help: 'Of them, what would be left without what is overwritten or deleted.',
    read: ({ status }) => numberAt(status, 'storage', 'liveBytes'),
  },
  {
    name: 'disk_free_bytes',
    type: 'gauge',
    help: 'Room that is left on the disk of the storage.',
    read: ({ diskFreeBytes }) => diskFreeBytes,
  },
  {
    name: 'commit_seconds',
    type: 'histogram',
    help: 'From a batch of writes leaving for the storage until it was in the log; on the disk with fsync=always.',
    read: ({ monitor }) => monitor.meters.commits,
  },
  {
    name: 'fsync_seconds',
    type: 'histogram',
    help: 'The same for batches that had to be on the disk: one a second with fsync=everysec, all with fsync=always.',
    read: ({ monitor }) => monitor.meters.syncs,
  },
  {
    name: 'keys_estimate',
    type: 'gauge',
    help: 'About how many keys the cluster holds, by those that this node keeps.',
    read: ({ monitor }) => monitor.meters.keysEstimate(),
  },
  {
    name: 'storage_entries',
    type: 'gauge',
    help: 'Records on this node, with notes of its own.',
    read: ({ status }) => numberAt(status, 'storage', 'entries'),
  },
  {
    name: 'storage_index_bytes',
    type: 'gauge',
    help: 'Memory for knowing where they lie.',
    read: ({ status }) => numberAt(status, 'storage', 'indexBytes'),
  },
  {
    name: 'storage_merges_total',
    type: 'counter',
    help: 'Files that were merged to make room.',
    read: ({ status }) => numberAt(status, 'storage', 'merges'),
  },
  {
    name: 'cache_hits_total',
    type: 'counter',
    help: 'Keys that were looked up here and found in memory, or known there to be absent.',
    read: ({ monitor }) => monitor.meters.lookUps - monitor.meters.misses,
  },
  {
    name: 'cache_misses_total',
    type: 'counter',
    help: 'Keys that were looked up here and not in memory.',
    read: ({ monitor }) => monitor.meters.misses,
  },
  {
    name: 'cache_records',
    type: 'gauge',
    help: 'Records in the cache.',
    read: ({ status }) => numberAt(status, 'storage', 'cacheRecords'),
  },
];
