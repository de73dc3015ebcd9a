/** The type of a reply, and the replies that several commands share. */
import type { Entry } from '../../ops/keys.ts';
import type { Done } from '../../ops/operation-type.ts';
import { HeldBytes } from '../../wire/resp/held-bytes.ts';
import { ReplyWriter } from '../../wire/resp/reply-writer.ts';

/** Writes a reply. */
export interface Reply {
  (reply: ReplyWriter): void;
  /** See {@link errorReply}. */
  readonly errorText?: string;
  /** It writes an error that has been counted already. */
  readonly hasFailed?: boolean;
}

/** The reply of a command that fails but keeps its writes, as a script may. */
export function errorReply(errorText: string): Reply {
  return Object.assign((reply: ReplyWriter) => reply.error(errorText), { errorText });
}

export function bytesOfReply(reply: Reply, protocol: 2 | 3): Uint8Array {
  const held = new HeldBytes();
  const writer = new ReplyWriter(held);
  writer.protocol = protocol;
  reply(writer);
  return held.take(0);
}

export const OK: Reply = (reply) => reply.status('OK');

export function replyDone(reply: ReplyWriter, { done }: Done): void {
  reply.integer(done ? 1 : 0);
}

export function replyLength(reply: ReplyWriter, { length }: { readonly length: number }): void {
  reply.integer(length);
}

/** The value, or nil. */
export function replyEntry(reply: ReplyWriter, entry: Entry | null): void {
  if (entry === null) reply.nil();
  else reply.bulk(entry.value, 0, entry.value.length);
}

export function replyBefore(reply: ReplyWriter, { before }: { readonly before: Entry | null }): void {
  replyEntry(reply, before);
}
