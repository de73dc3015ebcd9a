/** The steps of PARTS, which downloads or uploads a collection of any size (`CLIENTS.md`). */
import { type CollectionType, WIDTHS } from '../collections/collection.js';
import * as s from './schema.js';

/** A node drops a transfer after this long without a request. */
export const TRANSFER_LEASE_MS = 30_000;

const RUN_LENGTH_MAX = 128;

const transfer = s.string;
const type = s.oneOf(...(Object.keys(WIDTHS) as CollectionType[]));
const restore = s.map({ run: s.where(s.string, ({ length }) => length <= RUN_LENGTH_MAX), block: s.count });

export const PARTS_BODY = s.steps({
  open: { r: s.optional(s.count) },
  read: { transfer, section: s.count, rank: s.count },
  create: { type, restore: s.optional(restore) },
  add: { transfer, index: s.count, part: s.bytes },
  seal: { transfer },
  commit: { transfer, options: s.opaqueMap },
  keep: { transfer },
  close: { transfer },
});
export type PartsBody = s.Infer<typeof PARTS_BODY>;

/** The run of a restore, and the block in which the collection starts. */
export type RestorePosition = s.Infer<typeof restore>;

export const OPEN_REPLY = s.map({
  found: s.nullable(
    s.map({
      transfer,
      type,
      size: s.count,
      bytes: s.count,
      version: s.tuple(s.count, s.count),
      expiry: s.count,
    }),
  ),
});
/** An empty section has no part. `next` is null at the end of the section. */
export const READ_REPLY = s.map({ part: s.optional(s.bytes), next: s.nullable(s.count) });
export const CREATE_REPLY = s.map({ transfer });
export const SEAL_REPLY = s.map({ sealed: s.boolean });
/** The version is null if the condition was not met. */
export const COMMIT_REPLY = s.map({ version: s.nullable(s.tuple(s.count, s.count)) });
