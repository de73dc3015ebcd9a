/** Reads replies without ever throwing: a proxy may answer in any shape, and a check must not fail the dry run. */
import { latin1 } from '../../../src/base/bytes.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';

/** In Latin-1. Undefined for an error or another type. */
export function textIn(reply: Reply | undefined): string | undefined {
  return reply !== undefined && reply.type !== 'error' && 'bytes' in reply ? latin1(reply.bytes) : undefined;
}

/** A map counts as its names and values in turn, as in RESP2. */
export function listIn(reply: Reply | undefined): readonly Reply[] | undefined {
  if (reply?.type === 'map') return reply.pairs.flat();
  return reply !== undefined && 'items' in reply ? reply.items : undefined;
}

export function fieldIn(reply: Reply | undefined, name: string): Reply | undefined {
  return listIn(reply)?.find((_, i, items) => i % 2 === 1 && textIn(items[i - 1]) === name);
}

/** The strings of a list, or with `field`, that field of each map in it. */
export function textsIn(reply: Reply | undefined, field?: string): string[] | undefined {
  return listIn(reply)?.flatMap((item) => textIn(field === undefined ? item : fieldIn(item, field)) ?? []);
}

/** Why a reply is of no use, in a few words. It never quotes the server, whose error could contain anything. */
export function refusalIn(reply: Reply | undefined): string {
  if (reply?.type !== 'error') return 'no value in the reply';
  const text = latin1(reply.bytes);
  if (/unknown (sub)?command/i.test(text)) return 'unknown command';
  return /^[A-Z]{3,16}\b/.exec(text)?.[0] ?? 'an error';
}
