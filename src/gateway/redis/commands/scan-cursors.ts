/** Runs HSCAN, SSCAN or ZSCAN for a client that uses numeric cursors, by exchanging them for textual ones. */
import { latin1, latin1Bytes } from '../../../base/bytes.js';
import { isTextualCursor } from '../../../ops/collections/scanning.js';
import type { CommandOperation } from '../../../service/execution/collections.js';
import type { Handles } from '../../../service/execution/scan-handles.js';
import type { CommandContext } from '../execution/command-context.js';

const HANDLE = /^[1-9]\d{0,13}$/;
const LINE_FEED = 10;
const LINE_END_BYTES = 2;
/** A reply begins with `*2`, and then the cursor as a bulk string. */
const ARRAY_HEADER_BYTES = 4;

export function scanWithHandles(context: CommandContext, operation: CommandOperation): void {
  const { session } = context;
  const given = latin1(operation.args[0]!);
  const cursor = HANDLE.test(given) ? handlesOf(session).resolve(Number(given)) : undefined;
  const args = cursor === undefined ? operation.args : [latin1Bytes(cursor), ...operation.args.slice(1)];
  context.execute({ ...operation, args }, (writer, { reply }) => {
    const start = reply.indexOf(LINE_FEED, ARRAY_HEADER_BYTES) + 1;
    const end = reply.indexOf(LINE_FEED, start) + 1;
    const next = reply.subarray(start, end - LINE_END_BYTES);
    if (!isTextualCursor(next)) return writer.raw(reply);
    writer.array(2);
    writer.latin1(String(handlesOf(session).issue(latin1(next))));
    writer.raw(reply.subarray(end));
  });
}

/** A client's handles are on its own node, so a forwarded transaction that uses one must run there instead. */
function handlesOf({ host, store }: CommandContext['session']): Handles {
  if (store.forwarded !== undefined) store.forwarded.needsSender = true;
  return host.service.collections.scanHandles;
}
