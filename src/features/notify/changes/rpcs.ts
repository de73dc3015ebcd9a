/** The peer RPCs with which a node follows keys at a replica. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import type { Target } from '../../../base/target-index.ts';
import type { Version } from '../../../version/version.ts';
import { peerRpc } from '../../../wire/peer-rpc.ts';
import * as s from '../../../wire/schema.ts';

/** The most edits or notifications in one message. */
export const BATCH_ITEMS_MAX = 4096;
/** A message takes no further item once its keys have this size. */
export const BATCH_BYTES_MAX = 1024 * 1024;

export interface TargetEdit {
  readonly target: Target;
  readonly isAdded: boolean;
}

/** A replica has stored this version of a key. The version may never be committed. */
export interface Notification {
  readonly key: Uint8Array;
  readonly version: Version;
}

const MALFORMED = 'malformed watch message';
const subscription = s.integer(1);
const edit = s.convert(
  s.tuple(s.bytes, s.boolean, s.boolean),
  ([bytes, isPrefix, isAdded]): TargetEdit => ({ target: { text: latin1(bytes), isPrefix }, isAdded }),
  ({ target, isAdded }) => [latin1Bytes(target.text), target.isPrefix, isAdded] as const,
);
const notification = s.convert(
  s.tuple(s.bytes, s.count, s.count),
  ([key, time, node]): Notification | undefined =>
    key.length === 0 ? undefined : { key, version: { time, node } },
  ({ key, version }) => [key, version.time, version.node] as const,
);

export const WATCH_TARGETS = peerRpc('WATCH_TARGETS', 0x77, {
  mayWait: true,
  request: s.described(MALFORMED, s.map({ subscription, isFirst: s.flag, edits: s.array(edit) })),
  reply: s.empty,
});

/** The reply has the replica's epoch if the poll was a flush and no notification remains. */
export const WATCH_POLL = peerRpc('WATCH_POLL', 0x78, {
  mayWait: true,
  request: s.described(MALFORMED, s.map({ subscription, isFlush: s.flag })),
  reply: s.map({ stored: s.array(notification), epoch: s.lenient(s.count) }),
});
