/**
 * The requests of one backup, for `kvcli backup`. The backup's state is on the node that began it, so they all go there.
 * The caller retries `begin` and `page`, because it reports why it waits.
 */
import { VERSION_TIME_MAX } from '../version/version.js';
import { type Body, bytesField, integerField, stringField } from '../wire/body.js';
import { BACKUP } from '../wire/message-type.js';
import type { Dispatcher } from './dispatcher.js';
import { readResult } from './requests/replies.js';
import type { ClientNode } from './transport/client-node.js';
import { Request } from './transport/request.js';

const BEGIN_MS_MAX = 30_000;
/** A node may work on a page for 60 s. */
const PAGE_MS_MAX = 70_000;
const NOTICE_MS_MAX = 10_000;

/** The instant that a backup holds. */
export interface BackupCut {
  readonly clusterId: string;
  readonly takenAtMs: number;
  readonly versionTime: number;
  /** How long writes were paused. */
  readonly pauseMs: number;
  /** Set if the pages may hold collections and keys of databases other than 0. */
  readonly anyType?: true;
  /** Set if the pages may hold the parts of large collections. */
  readonly parts?: true;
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
  const request: Request = backupRequest(
    { op: 'begin', anyType: true, parts: true },
    BEGIN_MS_MAX,
    undefined,
    (reply) => {
      const [id, cut] = [stringField(reply, 'backup'), parseCut(reply)];
      if (id === undefined || cut === undefined) return undefined;
      return runningBackup(dispatcher, request.connection!.node, id, cut);
    },
  );
  request.isSingleAttempt = true;
  return dispatcher.run(request) as Promise<RunningBackup>;
}

function runningBackup(dispatcher: Dispatcher, node: ClientNode, id: string, cut: BackupCut): RunningBackup {
  const send = (
    body: Body,
    timeoutMs: number,
    signal?: AbortSignal,
    parse: ReplyParser = (reply) => reply,
  ) => {
    const request = backupRequest({ ...body, backup: id }, timeoutMs, signal, parse);
    request.pinned = node;
    request.isSingleAttempt = body.op === 'page';
    return dispatcher.run(request);
  };
  return {
    cut,
    page: (cursor, signal) =>
      send({ op: 'page', ...(cursor && { cursor }) }, PAGE_MS_MAX, signal, parsePage) as Promise<BackupPage>,
    keep: (signal) => send({ op: 'keep' }, NOTICE_MS_MAX, signal),
    end: (isComplete) => send({ op: 'end', isComplete }, NOTICE_MS_MAX),
  };
}

/** Undefined if the reply is malformed. */
type ReplyParser = (reply: Body) => unknown;

function backupRequest(
  body: Body,
  timeoutMs: number,
  signal: AbortSignal | undefined,
  parse: ReplyParser,
): Request {
  const request = new Request(
    BACKUP,
    undefined,
    (frame) => {
      const reply = readResult(frame);
      return reply && parse(reply);
    },
    timeoutMs,
    signal,
  );
  request.body = body;
  return request;
}

function parseCut(reply: Body): BackupCut | undefined {
  const { pauseMs } = reply;
  const clusterId = stringField(reply, 'clusterId');
  const takenAtMs = integerField(reply, 'takenAtMs', 0, Number.MAX_SAFE_INTEGER);
  const versionTime = integerField(reply, 'versionTime', 0, VERSION_TIME_MAX);
  if (clusterId === undefined || takenAtMs === undefined || versionTime === undefined) return undefined;
  if (typeof pauseMs !== 'number') return undefined;
  return {
    clusterId,
    takenAtMs,
    versionTime,
    pauseMs,
    ...(reply.anyType === true && { anyType: true }),
    ...(reply.parts === true && { parts: true }),
  };
}

function parsePage(reply: Body): BackupPage | undefined {
  const { progress } = reply;
  const [records, cursor] = [bytesField(reply, 'records'), bytesField(reply, 'cursor')];
  // Only an explicit null ends the backup: a missing cursor must not make a part of it look complete.
  if (
    records === undefined ||
    typeof progress !== 'number' ||
    (cursor === undefined && reply.cursor !== null)
  )
    return undefined;
  return { records, cursor, progress };
}
