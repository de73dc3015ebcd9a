/** Converts Redis replies to the JSON results of the Upstash REST API. */
import { toBase64 } from '../../base/text-bytes.js';
import type { Reply } from '../../wire/resp/reply-reader.js';

export type Result = { readonly result: unknown } | { readonly error: string };

const SAFE = Number.MAX_SAFE_INTEGER;
// ignoreBOM keeps a leading U+FEFF, which is part of the value.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * In base64 mode, clients decode every string, so all must be encoded. The one exception is a result that is the status
 * `OK`. The JavaScript client makes no such exception inside an array.
 * @param reply undefined if the connection closed before the command ran.
 */
export function resultOf(reply: Reply | undefined, isBase64: boolean): Result {
  if (reply === undefined) return { error: 'ERR an earlier command closed the connection' };
  if (reply.type === 'error') return { error: decoder.decode(reply.bytes) };
  if (reply.type === 'status' && decoder.decode(reply.bytes) === 'OK') return { result: 'OK' };
  return { result: jsonOf(reply, isBase64 ? toBase64 : (bytes) => decoder.decode(bytes)) };
}

function jsonOf(reply: Reply, stringOf: (bytes: Uint8Array) => string): unknown {
  switch (reply.type) {
    case 'status':
    case 'string':
    case 'verbatim':
    case 'error':
      return stringOf(reply.bytes);
    case 'integer':
      // As a JSON number, JavaScript clients would round a larger one.
      return reply.value >= -SAFE && reply.value <= SAFE
        ? Number(reply.value)
        : stringOf(Buffer.from(String(reply.value)));
    case 'double':
    case 'bigNumber':
      return stringOf(Buffer.from(reply.text));
    case 'boolean':
      return reply.value;
    case 'nil':
      return null;
    case 'map':
      return reply.pairs.flat().map((item) => jsonOf(item, stringOf));
    default:
      return reply.items.map((item) => jsonOf(item, stringOf));
  }
}
