/** Encodes a published message once for all its subscribers. */
import { latin1Bytes } from '../../../base/bytes.ts';
import type { Message } from '../../../service/channels.ts';
import { HeldBytes } from '../../../wire/resp/held-bytes.ts';
import { ReplyWriter } from '../../../wire/resp/reply-writer.ts';

const held = new HeldBytes();
const writer = new ReplyWriter(held);
/** The subscribers of one channel or pattern receive a message one after the other, so the last header is enough. */
let last:
  | { kind: string; channel: string; pattern: string | undefined; length: number; header: Uint8Array }
  | undefined;

/** Everything between the element count, which depends on the protocol version, and the payload. Valid until the next call. */
export function messageHeader(
  { kind, channel, payload: { length } }: Message,
  pattern: string | undefined,
): Uint8Array {
  if (last?.channel === channel && last.kind === kind && last.pattern === pattern && last.length === length)
    return last.header;
  last = undefined;
  held.release();
  writer.latin1(pattern !== undefined ? 'pmessage' : kind === 'shard' ? 'smessage' : 'message');
  if (pattern !== undefined) writer.latin1(pattern);
  writer.latin1(channel);
  writer.raw(latin1Bytes(`$${length}\r\n`));
  last = { kind, channel, pattern, length, header: held.bytes.subarray(0, held.length) };
  return last.header;
}
