/** Replies that several commands share. */
import type { Entry } from '../../ops/keys.js';
import type { Done } from '../../ops/operation-type.js';
import type { ReplyWriter } from '../../wire/resp/reply-writer.js';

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
