/** Reads the reply of a command that comes in pieces. The node that began it keeps its state, so all its requests go there. */
import { indefinite, KvError } from '../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.ts';
import { stepOf } from '../wire/requests/client-rpc.ts';
import { PARTS_RPC } from '../wire/requests/parts.ts';
import { REPLY_LIMITS, type Reply, ReplyReader } from '../wire/resp/reply-reader.ts';
import type { Dispatcher } from './dispatcher.ts';
import { type Command, commandRequest, type FirstPiece } from './requests/command-request.ts';
import { bodyRequest } from './requests/operations.ts';
import { mayStartOver } from './transport/retry.ts';

const PIECE = stepOf(PARTS_RPC, 'piece');
/** The application has asked for all of it, and frames bound each piece. */
const LIMITS = { ...REPLY_LIMITS, itemsMax: Number.MAX_SAFE_INTEGER, replyBytesMax: 2 ** 48 };

export interface LongRead {
  readonly dispatcher: Dispatcher;
  readonly command: Command;
  /** The default timeout of the command. */
  readonly timeoutMs: number;
  /** How often the command may run again. */
  readonly restarts: number;
}

/** A command whose reply breaks off runs again, unless it would then see a later write of its own client. @throws KvError */
export async function completeReply(first: FirstPiece, read: LongRead): Promise<Reply> {
  const { dispatcher, command, timeoutMs, restarts } = read;
  const writes = dispatcher.order.watchWrites(command.keys[0]!);
  try {
    return await readPieces(first, read);
  } catch (error) {
    const isOvertaken = first.wasFollowed || writes.hasWrite;
    if (restarts === 0 || isOvertaken || !(error instanceof KvError && mayStartOver(error))) throw error;
  } finally {
    writes.end();
  }
  const request = commandRequest(command, timeoutMs);
  request.followUp = 'needed';
  request.avoid = first.node;
  const again = (await dispatcher.run(request)) as Reply | FirstPiece;
  return again.type === 'piece' ? completeReply(again, { ...read, restarts: restarts - 1 }) : again;
}

async function readPieces(
  { reply, transfer, node }: FirstPiece,
  { dispatcher, command, restarts }: LongRead,
): Promise<Reply> {
  const reader = new ReplyReader(LIMITS);
  let piece = { reply, more: true };
  for (let index = 1; ; index++) {
    const [whole] = reader.read(piece.reply);
    if (whole !== undefined) return whole;
    if (!piece.more) throw indefinite('PROTOCOL', 'the last piece of a reply leaves it incomplete');
    const body = { step: 'piece', transfer, index } as const;
    const request = bodyRequest(
      { rpc: PIECE, key: undefined, body },
      command.options,
      REQUEST_TIMEOUT_MS_MAX,
    );
    request.pinned = node;
    request.isReadOnly = true;
    request.isSingleAttempt = true;
    request.followUp = restarts > 0 ? 'expendable' : 'needed';
    piece = (await dispatcher.run(request)) as typeof piece;
  }
}
