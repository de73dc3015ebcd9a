/** The bodies of the peer RPCs WATCH_TARGETS and WATCH_POLL (`wire/FORMAT.md`). */
import { latin1, latin1Bytes } from '../../base/bytes.js';
import { definite, type KvError } from '../../base/errors.js';
import type { Version } from '../../version/version.js';
import { arrayField, type Body, integerField } from '../../wire/body.js';
import type { Target } from './target-index.js';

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

export interface PollReply {
  readonly notifications: readonly Notification[];
  /** The replica's epoch, if the poll was a flush and no notification remains. */
  readonly epoch: number | undefined;
}

export function encodeEdits(edits: readonly TargetEdit[]): unknown[] {
  return edits.map(({ target, isAdded }) => [latin1Bytes(target.text), target.isPrefix, isAdded]);
}

/** @throws KvError `BAD_REQUEST` */
export function parseEdits(body: Body): TargetEdit[] {
  return rowsOf(body, 'edits').map(([bytes, isPrefix, isAdded]) => {
    if (!(bytes instanceof Uint8Array) || typeof isPrefix !== 'boolean' || typeof isAdded !== 'boolean')
      throw malformed();
    return { target: { text: latin1(bytes), isPrefix }, isAdded };
  });
}

export function encodePollReply({ notifications, epoch }: PollReply): Body {
  const stored = notifications.map(({ key, version }) => [key, version.time, version.node]);
  return epoch === undefined ? { stored } : { stored, epoch };
}

/** @throws KvError `BAD_REQUEST` */
export function parsePollReply(body: Body): PollReply {
  const notifications = rowsOf(body, 'stored').map(([key, time, node]) => {
    if (!(key instanceof Uint8Array) || key.length === 0 || !isCount(time) || !isCount(node))
      throw malformed();
    return { key, version: { time, node } };
  });
  return { notifications, epoch: integerField(body, 'epoch', 0, Number.MAX_SAFE_INTEGER) };
}

/** @throws KvError `BAD_REQUEST` */
export function parseSubscriptionId(body: Body): number {
  const id = integerField(body, 'subscription', 1, Number.MAX_SAFE_INTEGER);
  if (id === undefined) throw malformed();
  return id;
}

function rowsOf(body: Body, name: string): readonly (readonly unknown[])[] {
  const rows = arrayField(body, name);
  if (rows === undefined || !rows.every(Array.isArray)) throw malformed();
  return rows;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function malformed(): KvError {
  return definite('BAD_REQUEST', 'malformed watch message');
}
