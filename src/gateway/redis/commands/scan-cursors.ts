/** Runs HSCAN, SSCAN or ZSCAN for a client that uses numeric cursors, by exchanging them for textual ones. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { isTextualCursor } from '../../../ops/collections/scanning.ts';
import type { CommandOperation } from '../../../service/execution/collections.ts';
import type { Handles } from '../../../service/execution/scan-handles.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { CommandContext, Session } from '../execution/command-context.ts';

const HANDLE = /^[1-9]\d{0,13}$/;
const LINE_FEED = 10;
const LINE_END_BYTES = 2;
/** A reply begins with `*2`, and then the cursor as a bulk string. */
const ARRAY_HEADER_BYTES = 4;

export function scanWithHandles(
  context: CommandContext,
  args: RequestArguments,
  given: CommandOperation,
): void {
  const { session } = context;
  const operation = { ...given, obeysCount: true };
  const from = (cursor: string | null | undefined): CommandOperation =>
    cursor ? { ...operation, args: [latin1Bytes(cursor), ...operation.args.slice(1)] } : operation;
  const text = latin1(operation.args[0]!);
  const handle = HANDLE.test(text) ? Number(text) : undefined;
  const cursor = handle === undefined ? null : handlesOf(session).resolve(handle);
  if (cursor !== undefined)
    return context.execute(from(cursor), (writer, { reply }) => writePage(writer, reply, session));
  // Only a transaction can wait for another node in the middle of a script or a MULTI.
  const key = args.copy(1);
  context.transact({
    keys: [key],
    isReadOnly: true,
    run(view) {
      const fetched = view.keyspace.cursorOf(handle!);
      if (fetched === undefined) return (writer) => writer.value(['0', []]);
      const { reply } = view.execute(key, from(fetched));
      return (writer) => writePage(writer, reply, session);
    },
  });
}

function writePage(writer: ReplyWriter, reply: Uint8Array, session: Session): void {
  const start = reply.indexOf(LINE_FEED, ARRAY_HEADER_BYTES) + 1;
  const end = reply.indexOf(LINE_FEED, start) + 1;
  const next = reply.subarray(start, end - LINE_END_BYTES);
  if (!isTextualCursor(next)) return writer.raw(reply);
  writer.array(2);
  writer.latin1(String(handlesOf(session).issue(latin1(next))));
  writer.raw(reply.subarray(end));
}

/** A forwarded transaction that uses a handle runs on its client's node instead, where the client's next call looks for it. */
function handlesOf({ host, store }: Session): Handles {
  if (store.forwarded !== undefined) store.forwarded.needsSender = true;
  return host.service.collections.scanHandles;
}
