/** The ERROR reply: a MessagePack map `{ code, message, definite }`. */
import { copyBytes, equalBytes } from '../base/bytes.ts';
import { type ErrorCode, KvError } from '../base/errors.ts';
import { decodeBody, encodeBody } from './body.ts';
import type { Frame } from './frame.ts';
import { ERROR } from './message-type.ts';
import type { Outbox } from './outbox.ts';
import * as s from './schema.ts';

export const ERROR_BODY = s.map({ code: s.string, message: s.string, definite: s.boolean });
/** A node needs only the code. */
const PEER_ERROR = s.map({ code: s.string, message: s.fallback(s.string, ''), definite: s.flag });

// Caches the last encoded error, because an overloaded node sends the same one thousands of times a second.
let lastCode = '';
let lastMessage = '';
let lastDefinite = false;
let lastBody: Uint8Array = new Uint8Array(0);

export function writeError(
  outbox: Outbox,
  id: number,
  code: ErrorCode,
  message: string,
  definite: boolean,
): void {
  if (message !== lastMessage || code !== lastCode || definite !== lastDefinite) {
    lastBody = encodeBody({ code, message, definite });
    lastCode = code;
    lastMessage = message;
    lastDefinite = definite;
  }
  const at = outbox.begin(ERROR, 0, id, 0, lastBody.length);
  outbox.bytes.set(lastBody, at);
}

type Refusal = Readonly<Pick<KvError, 'code' | 'message' | 'definite'>>;

const CACHED_BYTES_MAX = 1024;
let lastRead: { readonly body: Uint8Array; readonly refusal: Refusal } | undefined;

/** Like {@link readError}, but decodes a repeated error once. A non-voting replica sends the same one for every request. */
export function readRefusal(frame: Frame): Refusal {
  const body = frame.body();
  if (lastRead !== undefined && equalBytes(body, lastRead.body)) return lastRead.refusal;
  const { code, message, definite } = readError(frame);
  const refusal = { code, message, definite };
  if (body.length <= CACHED_BYTES_MAX) lastRead = { body: copyBytes(body), refusal };
  return refusal;
}

/** Decodes an ERROR frame from a peer. A malformed one becomes an indeterminate PROTOCOL error. */
export function readError(frame: Frame): KvError {
  const body = s.parse(PEER_ERROR, decodeBody(frame.body()));
  if (body === undefined) {
    return new KvError('PROTOCOL', 'the peer sent a malformed error', { definite: false });
  }
  // A node keeps unknown codes from newer peers. The client library maps them to INTERNAL (`client/transport/retry.ts`).
  return new KvError(body.code as ErrorCode, body.message, { definite: body.definite === true });
}
