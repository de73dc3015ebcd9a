import { latin1Bytes } from '../base/bytes.ts';
import type { RedisBehavior } from '../base/redis-version.ts';
import type { PageRef } from '../collections/tree/page-source.ts';
import { BACKUP_FLAGS } from '../wire/previous-release.ts';
import { BACKUP_RPC } from '../wire/requests/backup.ts';
import { type RequestOf, type StepReply, stepOf } from '../wire/requests/client-rpc.ts';
import type { Dispatcher } from './dispatcher.ts';
import { callRequest } from './requests/operations.ts';
import type { ClientNode } from './transport/client-node.ts';
import type { Request } from './transport/request.ts';

const BEGIN_MS_MAX = 30_000;
/** A node may work on a page for 60 s. */
const PAGE_MS_MAX = 70_000;
const NOTICE_MS_MAX = 10_000;

/** The instant that a backup holds. */
export interface BackupCut {
  readonly clusterId: string;
  readonly takenAtMs: number;
  readonly versionTime: number;
  /** Undefined for 7.0. */
  readonly redisBehavior?: RedisBehavior | undefined;
  /** How long writes were paused. */
  readonly pauseMs: number;
  /** Set if the pages may hold collections and keys of databases other than 0. */
  readonly anyType?: true;
  /** Set if the pages may hold the parts of large collections. */
  readonly parts?: true;
  /** Set if the pages may hold hashes with field TTLs. */
  readonly fieldTtls?: true;
  /** Set if the pages may hold hashes with the order of their fields. */
  readonly fieldOrder?: true;
}

export interface BackupPage {
  /** Packed as in `wire/backup-records.ts`. May be empty. */
  readonly records: Uint8Array;
  /** Undefined after the last page. */
  readonly cursor: Uint8Array | undefined;
  /** From 0 to 1. */
  readonly progress: number;
}

interface RunningCut {
  readonly cut: BackupCut;
  /** The node drops a backup after 60 s without a request. */
  keep(signal: AbortSignal): Promise<unknown>;
  /**
   * Releases the backup. `isComplete` records it as the last successful one.
   * @param moment for a follower: the name under which it has durably saved the backup's state. Its next increment names it as `since`.
   */
  end(isComplete: boolean, moment?: string): Promise<unknown>;
}

export interface RunningBackup extends RunningCut {
  /** Whether the replicas note the changes since the cut, for the follower that the request has named. */
  readonly isFollowed: boolean;
  /** The latest request may be repeated. @throws KvError `BAD_REQUEST` if the node no longer has the backup. */
  page(cursor: Uint8Array | undefined, signal: AbortSignal): Promise<BackupPage>;
}

/** The states at the cut of some keys that may have changed. No key is in two pages of an increment. */
export type ChangesPage = StepReply<typeof BACKUP_RPC, 'changes'>;

/** No request may be repeated. After a failure, end the increment and begin another. */
export interface RunningIncrement extends RunningCut {
  /** The next page. `records` is packed as in `wire/backup-records.ts`, and has no parts. A paged value is in `trees` instead. */
  changes(signal: AbortSignal): Promise<ChangesPage>;
  /** Pages of a tree in the latest page of changes, within `TREE_PAGES_MAX` and `TREE_PAGES_BYTES_MAX`. */
  treePages(key: Uint8Array, refs: readonly PageRef[], signal: AbortSignal): Promise<readonly Uint8Array[]>;
}

export interface IncrementRequest {
  /** Names a continuous backup. It stays the same when its program restarts. */
  readonly follower: string;
  /** The last moment that the follower has saved. */
  readonly since: string;
  /** Otherwise the increment begins only if waiting could cause a gap, as after the restart of a member. */
  readonly isDue: boolean;
}

export type IncrementOutcome =
  | { readonly outcome: 'begun'; readonly increment: RunningIncrement }
  /** The moment `since` was still the cluster's state at `atMs`. No write was paused. */
  | { readonly outcome: 'unchanged'; readonly atMs: number }
  | { readonly outcome: 'waiting' }
  /** The replicas no longer know what has changed, so the follower needs a full backup. */
  | { readonly outcome: 'gap'; readonly reason: string };

type BackupRequest = RequestOf<typeof BACKUP_RPC>;
type Step = BackupRequest['op'];
type Send = <Op extends Step>(
  body: Extract<BackupRequest, { op: Op }> & { op: Op },
  timeoutMs: number,
  signal?: AbortSignal,
) => Promise<StepReply<typeof BACKUP_RPC, Op>>;

/** @param follower set if increments will follow. */
export async function beginBackup(dispatcher: Dispatcher, follower?: string): Promise<RunningBackup> {
  const { reply, send } = await begin(dispatcher, {
    op: 'begin',
    ...BACKUP_FLAGS,
    fieldOrder: true,
    follower,
  });
  const { isFollowed, ...cut } = reply;
  return {
    ...runningCut(cut, send),
    isFollowed: isFollowed === true,
    async page(cursor, signal) {
      const page = await send({ op: 'page', cursor, backup: cut.backup }, PAGE_MS_MAX, signal);
      return { records: page.records, cursor: page.cursor ?? undefined, progress: page.progress };
    },
  };
}

export async function beginIncrement(
  dispatcher: Dispatcher,
  { follower, since, isDue }: IncrementRequest,
): Promise<IncrementOutcome> {
  const { reply, send } = await begin(dispatcher, {
    op: 'increment',
    follower,
    since,
    ...(isDue && { isDue }),
  });
  if (reply.outcome !== 'begun') return reply;
  const { outcome, ...cut } = reply;
  const { backup } = cut;
  const increment: RunningIncrement = {
    ...runningCut(cut, send),
    changes: (signal) => send({ op: 'changes', backup }, PAGE_MS_MAX, signal),
    async treePages(key, pages, signal) {
      const refs = pages.map((ref) => ({ ...ref, name: latin1Bytes(ref.name) }));
      return (await send({ op: 'treePages', backup, key, refs }, PAGE_MS_MAX, signal)).pages;
    },
  };
  return { outcome, increment };
}

/** Sends the first step to any node, and all later ones to that node. It cannot be aborted, because only the reply has the id that releases it. */
function begin<Op extends 'begin' | 'increment'>(
  dispatcher: Dispatcher,
  first: Extract<BackupRequest, { op: Op }> & { op: Op },
): Promise<{ reply: StepReply<typeof BACKUP_RPC, Op>; send: Send }> {
  const request: Request = callRequest(
    {
      rpc: stepOf(BACKUP_RPC, (first as BackupRequest).op),
      body: first,
      result: (reply) => ({ reply, send: senderTo(dispatcher, request.connection!.node) }),
    },
    BEGIN_MS_MAX,
    undefined,
  );
  request.isSingleAttempt = true;
  // A follower repeats this step through any outage, so it must learn when another cluster has replaced its own.
  return dispatcher.run(request).catch((error: unknown) => {
    throw dispatcher.replacedError ?? error;
  }) as Promise<never>;
}

function senderTo(dispatcher: Dispatcher, node: ClientNode): Send {
  return (body: BackupRequest, timeoutMs, signal) => {
    const request = callRequest({ rpc: stepOf(BACKUP_RPC, body.op), body }, timeoutMs, signal);
    request.pinned = node;
    request.isSingleAttempt = body.op !== 'keep' && body.op !== 'end';
    return dispatcher.run(request) as Promise<never>;
  };
}

function runningCut(
  {
    backup,
    anyType,
    parts,
    fieldTtls,
    fieldOrder,
    ...cut
  }: Omit<StepReply<typeof BACKUP_RPC, 'begin'>, 'isFollowed'>,
  send: Send,
): RunningCut {
  return {
    cut: {
      ...cut,
      ...(anyType && { anyType }),
      ...(parts && { parts }),
      ...(fieldTtls && { fieldTtls }),
      ...(fieldOrder && { fieldOrder }),
    },
    keep: (signal) => send({ op: 'keep', backup }, NOTICE_MS_MAX, signal),
    end: (isComplete, moment) => send({ op: 'end', isComplete, backup, moment }, NOTICE_MS_MAX),
  };
}
