/** The steps of PARTS, which downloads or uploads a collection of any size. */
import { COLLECTION_TYPES } from '../../collections/types.ts';
import { PARTS } from '../message-type.ts';
import * as s from '../schema.ts';

/** A node drops a transfer after this long without a request. */
export const TRANSFER_LEASE_MS = 30_000;

const RUN_LENGTH_MAX = 128;

const transfer = s.string;
const type = s.oneOf(...COLLECTION_TYPES);
const restore = s.map({ run: s.where(s.string, ({ length }) => length <= RUN_LENGTH_MAX), block: s.count });
const version = s.tuple(s.count, s.count);

/** The run of a restore, and the block in which the collection starts. */
export type RestorePosition = s.Infer<typeof restore>;

export const PARTS_RPC = {
  type: PARTS,
  request: s.steps({
    open: { r: s.optional(s.count), fieldTtls: s.flag, dueFields: s.flag },
    read: { transfer, section: s.count, rank: s.count },
    create: { type, restore: s.optional(restore), fieldTtls: s.flag },
    add: { transfer, index: s.count, part: s.bytes },
    seal: { transfer },
    commit: { transfer, options: s.opaqueMap },
    piece: { transfer, index: s.count },
    keep: { transfer },
    close: { transfer },
  }),
  replies: {
    open: s.map({
      found: s.nullable(
        s.map({ transfer, type, size: s.count, bytes: s.count, version, expiry: s.count, fieldTtls: s.flag }),
      ),
    }),
    /** There is no empty part. `next` is null at the end of the section. */
    read: s.map({ part: s.optional(s.bytes), next: s.nullable(s.count) }),
    create: s.map({ transfer }),
    add: s.empty,
    seal: s.map({ sealed: s.boolean }),
    /** The version is null if the condition was not met. */
    commit: s.map({ version: s.nullable(version) }),
    /** Continues the reply to a COMMAND. */
    piece: s.map({ reply: s.bytes, more: s.boolean }),
    keep: s.empty,
    close: s.empty,
  },
};
