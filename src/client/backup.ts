import type { RedisBehavior } from '../base/redis-version.ts';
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

export interface RunningBackup {
  readonly cut: BackupCut;
  /** The latest request may be repeated. @throws KvError `BAD_REQUEST` if the node no longer has the backup. */
  page(cursor: Uint8Array | undefined, signal: AbortSignal): Promise<BackupPage>;
  /** The node drops a backup after 60 s without a request. */
  keep(signal: AbortSignal): Promise<unknown>;
  /** Releases the backup. `isComplete` records it as the last successful one. */
  end(isComplete: boolean): Promise<unknown>;
}

/** Begins a backup on any node. It cannot be aborted, because only the reply has the id that releases it. */
export function beginBackup(dispatcher: Dispatcher): Promise<RunningBackup> {
  const request: Request = callRequest(
    {
      rpc: stepOf(BACKUP_RPC, 'begin'),
      body: { op: 'begin', ...BACKUP_FLAGS, fieldOrder: true },
      result: (reply) => runningBackup(dispatcher, request.connection!.node, reply),
    },
    BEGIN_MS_MAX,
    undefined,
  );
  request.isSingleAttempt = true;
  return dispatcher.run(request) as Promise<RunningBackup>;
}

function runningBackup(
  dispatcher: Dispatcher,
  node: ClientNode,
  { backup, anyType, parts, fieldTtls, fieldOrder, ...cut }: StepReply<typeof BACKUP_RPC, 'begin'>,
): RunningBackup {
  const send = (body: RequestOf<typeof BACKUP_RPC>, timeoutMs: number, signal?: AbortSignal) => {
    const request = callRequest({ rpc: stepOf(BACKUP_RPC, body.op), body }, timeoutMs, signal);
    request.pinned = node;
    request.isSingleAttempt = body.op === 'page';
    return dispatcher.run(request);
  };
  return {
    cut: {
      ...cut,
      ...(anyType && { anyType }),
      ...(parts && { parts }),
      ...(fieldTtls && { fieldTtls }),
      ...(fieldOrder && { fieldOrder }),
    },
    async page(cursor, signal) {
      const reply = await send({ op: 'page', cursor, backup }, PAGE_MS_MAX, signal);
      const { records, cursor: next, progress } = reply as StepReply<typeof BACKUP_RPC, 'page'>;
      return { records, cursor: next ?? undefined, progress };
    },
    keep: (signal) => send({ op: 'keep', backup }, NOTICE_MS_MAX, signal),
    end: (isComplete) => send({ op: 'end', isComplete, backup }, NOTICE_MS_MAX),
  };
}
