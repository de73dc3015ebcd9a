/** Builds the client library's errors. Each message names the operation, the key and, if there is one, the node. */
import { showStoredKey } from '../../base/databases.ts';
import { definite, indefinite, KvError } from '../../base/errors.ts';
import type { Body } from '../../wire/body.ts';
import { BLOCK, CHANGE, COMMAND, EVAL, POST, RING, TRANSACT, typeName } from '../../wire/message-type.ts';
import { parseError } from './connection-errors.ts';
import type { Failures, Request } from './request.ts';

const KEY_CHARACTERS_SHOWN = 40;
const KEY_BYTES_SHOWN = KEY_CHARACTERS_SHOWN * 4;
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Formats a key for messages: quoted and truncated, or in hex if it is not valid UTF-8. */
export function showKey(key: Uint8Array): string {
  return showStoredKey(key, showUserKey);
}

function showUserKey(key: Uint8Array): string {
  const head = key.length > KEY_BYTES_SHOWN ? key.subarray(0, KEY_BYTES_SHOWN) : key;
  // Truncating in the middle of a character would make valid text look binary.
  for (let cut = 0; cut < (head === key ? 1 : 4); cut++) {
    try {
      return showText(decoder.decode(head.subarray(0, head.length - cut)), head !== key);
    } catch {}
  }
  const hex = Array.from(key.subarray(0, KEY_CHARACTERS_SHOWN / 2), (byte) =>
    byte.toString(16).padStart(2, '0'),
  );
  return `0x${hex.join('')}${key.length > KEY_CHARACTERS_SHOWN / 2 ? '…' : ''}`;
}

function showText(text: string, isTruncated: boolean): string {
  const characters = Array.from(text);
  if (characters.length <= KEY_CHARACTERS_SHOWN && !isTruncated) return JSON.stringify(text);
  return `${JSON.stringify(characters.slice(0, KEY_CHARACTERS_SHOWN).join(''))}…`;
}

/** The name of a command or an operation, as the application knows it. */
export function showName(name: unknown): string {
  return name === 'incrementExpiring' ? 'INCREMENT' : String(name).toUpperCase();
}

/** Formats an operation for messages, such as `SET "user:7"` or `INCREMENT "visits"`. */
export function showRequest(request: Request): string {
  if (request.type === TRANSACT) return 'the transaction';
  if (request.type === RING) return 'cluster discovery';
  if (request.type === POST) return `PUBLISH ${showUserKey(request.body!.channel as Uint8Array)}`;
  const name = requestName(request);
  return request.key.length === 0 ? name : `${name} ${showKey(request.key)}`;
}

/** The name of a request's command or operation, or else of its message type. */
export function requestName(request: Request): string {
  const { command, op } = request.body ?? {};
  const hasName = [CHANGE, COMMAND, BLOCK].includes(request.type);
  return hasName ? showName(command ?? op) : typeName(request.type);
}

/** Parses a node's ERROR reply and adds the request as context; undefined if the body is malformed. */
export function replyError(body: Body | undefined, request: Request, node: string): KvError | undefined {
  const parsed = parseError(body);
  if (parsed === undefined) return undefined;
  const message = `${parsed.message} [${showRequest(request)} at ${node}]`;
  return new KvError(parsed.code, message, { definite: parsed.definite });
}

/** The connection closed after the request was sent. */
export function lostError(request: Request, node: string, cause: KvError): KvError {
  const code = cause.code === 'PROTOCOL' ? 'PROTOCOL' : 'CONNECTION_LOST';
  const message = `${cause.message} [while ${showRequest(request)} was in flight to ${node}]`;
  // A node that shuts down gracefully sends BUSY last. It has not started any request that it has not replied to.
  if (cause.code === 'BUSY') return definite(code, message, cause);
  return new KvError(code, `${message}${indeterminateSuffix(request)}`, {
    definite: !request.mayChangeRecord,
    cause,
  });
}

/** A retry was refused, so the outcome of the earlier attempts cannot be determined. */
export function noReceiptError(request: Request, node: string): KvError {
  const cause = 'its reply was lost, and the key has no receipt with that reply';
  if (request.isRead)
    return definite('QUORUM_CONTESTED', `${showRequest(request)} failed: ${cause} [at ${node}]`);
  return indefinite(
    'QUORUM_CONTESTED',
    `${showRequest(request)} may have taken effect: ${cause} [at ${node}]`,
  );
}

/** No connection could be opened for a request. */
export function unreachableError(request: Request, cause: KvError | undefined): KvError {
  const reason = cause === undefined ? '' : `; last error: ${cause.message}`;
  const purpose = request.type === RING ? '' : ` for ${showRequest(request)}`;
  return definite('CONNECT_FAILED', `no node is reachable${purpose}${reason}`, cause);
}

/** No node accepted the client or its login. Each request gets its own error, because the stack trace is the caller's. */
export function refusalError(refusal: KvError): KvError {
  return definite(refusal.code, refusal.message, refusal.cause);
}

/** @param lookup the address whose name lookup the request was waiting for. */
export function timeoutError(request: Request, lookup?: string): KvError {
  const state = lookup === undefined ? describeState(request) : `waiting for the DNS lookup for ${lookup}`;
  const message = `${showRequest(request)} timed out after ${request.timeoutMs} ms, ${state}`;
  return new KvError('TIMEOUT', message, {
    definite: hadNoEffect(request),
    cause: request.failures.lastError,
  });
}

/** Its node is silent, and a later call on its key would otherwise time out. */
export function gaveWayError(request: Request): KvError {
  const message = `${showRequest(request)} timed out early for a later call on its key, ${describeState(request)}`;
  return new KvError('TIMEOUT', message, { definite: hadNoEffect(request) });
}

export function abortedError(request: Request): KvError {
  const message = `${showRequest(request)} was aborted, ${describeState(request)}`;
  return new KvError('ABORTED', message, { definite: hadNoEffect(request), cause: request.signal?.reason });
}

export function closedError(request: Request): KvError {
  const message = `${showRequest(request)} was not executed: the client is closed`;
  return new KvError('CLOSED', message, { definite: hadNoEffect(request) });
}

/** Makes the last attempt's error indeterminate if an earlier attempt may have taken effect. */
export function withEarlierDoubt({ isInDoubt }: Pick<Failures, 'isInDoubt'>, error: KvError): KvError {
  if (!isInDoubt || !error.definite) return error;
  const message = `${error.message}; an earlier attempt may have taken effect`;
  return new KvError(error.code, message, { definite: false, cause: error });
}

/** The error that a request ends with. That of a read is definite, even if a receipt of the read may have been stored. */
export function reportedError({ isRead, atomic, failures }: Request, error: KvError): KvError {
  if (!isRead || atomic === undefined) return withEarlierDoubt(failures, error);
  return error.definite ? error : definite(error.code, error.message, error.cause);
}

/** Whether the current attempt definitely had no effect. For earlier attempts, see {@link withEarlierDoubt}. */
function hadNoEffect(request: Request): boolean {
  return request.isRead || request.state.kind !== 'sent';
}

function indeterminateSuffix(request: Request): string {
  if (request.isRead) return '';
  // Reading the key cannot reveal whether an atomic operation, such as one increment among many, was applied.
  const canBeRead =
    request.key.length > 0 && ![CHANGE, TRANSACT, COMMAND, BLOCK, EVAL].includes(request.type);
  return `; it may have taken effect${canBeRead ? ': a read cannot rule that out, because it may still arrive' : ''}`;
}

function describeState(request: Request): string {
  const { state, failures } = request;
  const last = failures.lastError === undefined ? '' : `; previous error: ${failures.lastError.message}`;
  switch (state.kind) {
    case 'sent':
      return `waiting for ${state.connection.label}${indeterminateSuffix(request)}${last}`;
    case 'new':
      return 'before it was sent';
    case 'held':
    case 'stalled':
      return `waiting for other calls on its key${last}`;
    case 'queued':
      return 'queued behind other operations; see inFlightMax';
    case 'parked':
      return `waiting for a connection${last}`;
    case 'paused':
    case 'completed':
      return `waiting to retry${last}`;
  }
}

/**
 * Rejects the promise behind `resolve` with a stack trace that includes the awaiting caller. An error created in a
 * socket callback has only the event loop on its stack. Capturing the stack in a promise reaction adds V8's async
 * frames, at no cost to successful requests.
 */
export function rejectWithCallerStack(resolve: (result: unknown) => void, error: KvError): void {
  const rejection = Promise.resolve()
    .then(afterOneTick)
    .then(() => {
      Error.captureStackTrace(error);
      throw error;
    });
  resolve(rejection);
}

/** After one tick the caller's promise is chained to the rejection, so V8 can follow the chain to the caller. */
function afterOneTick(): void {}

export function overtakenError(request: Request): KvError {
  const reason = 'it had to be sent again, but a later call on its key has taken effect';
  return definite('CONFLICT', `${showRequest(request)} did not run: ${reason}`);
}
