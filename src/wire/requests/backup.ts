/** The steps of BACKUP and RESTORE. */

import { ENTRY_BYTES_MAX, KEY_BYTES_MAX } from '../../base/limits.ts';
import { REDIS_BEHAVIOR } from '../../base/redis-version.ts';
import { PAGE_NAME_BYTES } from '../../collections/tree/page-source.ts';
import { BACKUP, RESTORE } from '../message-type.ts';
import * as s from '../schema.ts';
import { names, version, versionTime } from './fields.ts';

const backup = s.fallback(s.string, '');
/** Undefined for `7.0`. */
const redisBehavior = s.lenient(s.oneOf(REDIS_BEHAVIOR));

const ID_LENGTH_MAX = 128;

const id = s.where(s.string, ({ length }) => length <= ID_LENGTH_MAX);

/** One request for pages of a tree may name this many, and, unless it names only one, this many bytes. */
export const TREE_PAGES_MAX = 4096;
export const TREE_PAGES_BYTES_MAX = 2 * 1024 * 1024;

const pageRef = s.map({
  name: s.where(s.bytes, ({ length }) => length === PAGE_NAME_BYTES),
  length: s.integer(1, 2 * ENTRY_BYTES_MAX),
  height: s.integer(0, 255),
});

const cutFields = {
  backup: s.string,
  clusterId: s.string,
  takenAtMs: s.count,
  versionTime,
  pauseMs: s.number,
  anyType: s.flag,
  parts: s.flag,
  fieldTtls: s.flag,
  fieldOrder: s.flag,
  redisBehavior,
};

export const BACKUP_RPC = {
  type: BACKUP,
  request: s.steps(
    {
      /** Only a node of 0.8.0 reads the first three. */
      begin: {
        anyType: s.flag,
        parts: s.flag,
        fieldTtls: s.flag,
        fieldOrder: s.flag,
        follower: s.optional(id),
      },
      increment: { follower: id, since: id, isDue: s.flag },
      changes: { backup },
      treePages: { backup, key: s.bytes, refs: s.array(pageRef, TREE_PAGES_MAX) },
      page: { backup, cursor: s.lenient(s.bytes) },
      keep: { backup },
      end: { backup, isComplete: s.flag, moment: s.optional(id) },
    },
    'op',
  ),
  replies: {
    /** A node of 0.8.0 ignores `follower`, and so omits `isFollowed`. */
    begin: s.map({ ...cutFields, isFollowed: s.flag }),
    increment: s.steps(
      { begun: cutFields, unchanged: { atMs: s.count }, waiting: {}, gap: { reason: s.string } },
      'outcome',
    ),
    changes: s.map({
      records: s.bytes,
      deleted: s.array(s.bytes),
      trees: s.array(s.map({ key: s.bytes, expiryMs: s.count, root: s.bytes })),
      isLast: s.boolean,
    }),
    treePages: s.map({ pages: s.array(s.bytes) }),
    /** Only an explicit null ends the backup: a missing cursor must not make a part of it look complete. */
    page: s.map({
      records: s.bytes,
      count: s.lenient(s.count),
      cursor: s.nullable(s.bytes),
      progress: s.number,
    }),
    keep: s.empty,
    end: s.empty,
  },
};

const prefix = s.where(s.bytes, ({ length }) => length <= KEY_BYTES_MAX);
/** A step without it belongs to no run. */
const run = s.lenient(s.string);

/** The backup id in the marker of a run that only abandons a restore. */
export const NO_BACKUP = '';

const markerFields = {
  /** The id of the backup. */
  backup: id,
  /** When the backup was taken, so that a message can name it. */
  takenAtMs: s.count,
  /** Only keys with this prefix are restored. */
  prefix,
  /** The restore puts this before each key. */
  into: s.optional(prefix),
  /** The restore is `--missing-only`. */
  isMissingOnly: s.flag,
  /** Its writes leave existing keys alone. A run that resumes it does the same. */
  ifAbsent: s.flag,
  /** Identifies the client run that may write. A run that resumes the restore replaces it. */
  run: id,
  /** The number of blocks, from the start of the backup, that are restored completely. */
  blocks: s.count,
};

/**
 * How far a restore that closes the cluster to clients has come. It is `checking` until it has closed the cluster and then found it
 * empty, and `ending` once it must not close it again.
 */
const load = s.optional(s.oneOf('checking', 'writing', 'ending'));

/** The restore marker, which is also stored in this form. */
export const MARKER = s.map({ ...markerFields, load });
export type Marker = s.Infer<typeof MARKER>;

/** What a restore finds for a record. The reply to `preview` has one index into this list for each record. */
export const RECORD_STATES = ['absent', 'present', 'expired'] as const;
export type RecordState = (typeof RECORD_STATES)[number];

export const RESTORE_RPC = {
  type: RESTORE,
  request: s.steps({
    inspect: {},
    probe: { prefix, cursor: s.lenient(s.bytes), epoch: s.optional(s.count) },
    preview: { records: s.bytes },
    clock: { time: s.count },
    begin: { ...markerFields, version, loads: s.flag },
    load: { run },
    write: { run, block: s.count, records: s.bytes, ifAbsent: s.flag },
    progress: { run, blocks: s.count },
    users: { run, record: s.bytes },
    functions: { run, record: s.bytes, overwrite: s.flag },
    settings: { run, record: s.bytes, overwrite: s.flag },
    behavior: { run, behavior: s.oneOf('7.0', REDIS_BEHAVIOR) },
    finish: { run },
  }),
  replies: {
    /** `canLoad` also stands for `ifAbsent`, `preview` and the marker's optional fields. */
    inspect: s.map({
      marker: s.optional(MARKER),
      version,
      redisBehavior,
      canLoad: s.flag,
      isLoading: s.flag,
    }),
    preview: s.map({ states: s.bytes }),
    probe: s.map({ found: s.flag, cursor: s.lenient(s.bytes) }),
    clock: s.map({ unreached: names }),
    begin: s.map({ begun: s.flag, load }),
    load: s.map({ epoch: s.count }),
    write: s.map({ done: s.count, expired: s.count, present: s.fallback(s.count, 0) }),
    progress: s.empty,
    users: s.map({ restored: names, kept: names, skipped: names, added: names }),
    functions: s.map({ restored: names, skipped: names }),
    settings: s.map({ restored: names, skipped: names }),
    behavior: s.empty,
    finish: s.empty,
  },
};
