/** Converts the reply of a command on collections, or of a script, to JavaScript values. */
import type { Reply } from '../../wire/resp/reply-reader.ts';

/**
 * The result of `command`. An integer is a number, or a bigint if it is not a safe integer. A score is a number, a missing
 * element is null, and a map, such as the fields of HGETALL, is an object.
 */
export type CommandReply =
  string | number | bigint | null | CommandReply[] | { [field: string]: CommandReply };

/** The result of `commandBuffer`: elements are bytes, and the fields of HGETALL are `[field, value]` pairs. `'OK'` stays text. */
export type CommandBufferReply = Uint8Array | string | number | bigint | null | CommandBufferReply[];

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function textReply(reply: Reply): CommandReply {
  if ('bytes' in reply) return decoder.decode(reply.bytes);
  if ('items' in reply) return reply.items.map(textReply);
  if ('pairs' in reply) return Object.fromEntries(reply.pairs.map((pair) => pair.map(textReply)));
  return numberOf(reply);
}

export function bufferReply(reply: Reply): CommandBufferReply {
  if ('bytes' in reply) return reply.type === 'status' ? decoder.decode(reply.bytes) : reply.bytes;
  if ('items' in reply) return reply.items.map(bufferReply);
  if ('pairs' in reply) return reply.pairs.map((pair) => pair.map(bufferReply));
  return numberOf(reply);
}

function numberOf(reply: Reply): number | bigint | null {
  if (reply.type === 'double') return Number(reply.text.replace('inf', 'Infinity'));
  if (reply.type === 'boolean') return Number(reply.value);
  if (reply.type === 'bigNumber') return BigInt(reply.text);
  if (reply.type !== 'integer') return null;
  return Number.isSafeInteger(Number(reply.value)) ? Number(reply.value) : reply.value;
}
