/** Turns pieces of JSON into a response body: as fast as the client reads, and within the work budget. */
import { spend, spendOnScan } from '../../base/work-meter.ts';
import type { HttpResponse } from '../../ports/http.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import type { HttpContext } from './context.ts';
import { type JsonObject, largeBytesOf, linePieces } from './json-pieces.ts';
import { JSON_HEADERS, jsonResponse } from './responses.ts';

const CHUNK_CHARACTERS = 48 * 1024;
const PIECE_STEPS = 20;
/** A response of up to this size is sent whole, with a Content-Length. */
const WHOLE_BYTES_MAX = 128 * 1024;

export async function* chunksOf(work: WorkBudget, pieces: Iterator<string>): AsyncGenerator<Uint8Array> {
  for (let isLast = false; !isLast;) {
    const text = await work.inSlices(collect(pieces));
    isLast = text.length < CHUNK_CHARACTERS;
    if (text !== '') yield Buffer.from(text);
  }
}

function* collect(pieces: Iterator<string>): Generator<void, string> {
  let text = '';
  while (text.length < CHUNK_CHARACTERS) {
    const next = pieces.next();
    if (next.done === true) break;
    text += next.value;
    spend(PIECE_STEPS);
    spendOnScan(next.value.length);
    yield;
  }
  return text;
}

/** @param heldBytes the size of the values behind the pieces. They count as unsent until the last chunk. */
export async function* streamOf(
  { memory, work }: HttpContext,
  pieces: Iterator<string>,
  heldBytes: number,
): AsyncGenerator<Uint8Array> {
  memory.addUnsent(heldBytes);
  yield* chunksOf(work, pieces);
  memory.addUnsent(-heldBytes);
}

/**
 * A JSON response that streams only if it is long.
 * @param mayHold whether to keep a further chunk of this size back, beyond the usual amount.
 */
export async function streamedResponse(
  chunks: AsyncGenerator<Uint8Array>,
  mayHold: (bytes: number) => boolean = () => false,
): Promise<HttpResponse> {
  const head: Uint8Array[] = [];
  for (let bytes = 0; bytes <= WHOLE_BYTES_MAX || mayHold(head.at(-1)!.length);) {
    const next = await chunks.next();
    if (next.done === true) return { status: 200, headers: JSON_HEADERS, body: Buffer.concat(head) };
    head.push(next.value);
    bytes += next.value.length;
  }
  return { status: 200, headers: JSON_HEADERS, body: resumed(head, chunks) };
}

async function* resumed(head: Uint8Array[], rest: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield Buffer.concat(head.splice(0));
  yield* rest;
}

/**
 * For the results of commands that run while the response is made. A client may take the status for a sign that all have run, so this
 * streams only what the memory budget cannot hold.
 */
export async function heldResponse(
  { memory: { account } }: HttpContext,
  chunks: AsyncGenerator<Uint8Array>,
): Promise<HttpResponse> {
  const { ledger } = account.arbiter;
  let heldBytes = 0;
  const response = await streamedResponse(chunks, (bytes) => {
    heldBytes += bytes;
    account.addRunning(bytes);
    return heldBytes < ledger.loadWindowBytes && ledger.running < ledger.limitBytes;
  });
  account.addRunning(-heldBytes);
  return response;
}

/** `jsonResponse` for an object with `valueFields`. */
export function objectResponse(
  context: HttpContext,
  object: JsonObject,
): HttpResponse | Promise<HttpResponse> {
  const bytes = largeBytesOf([object]);
  return bytes === 0
    ? jsonResponse(object)
    : streamedResponse(streamOf(context, linePieces([object]), bytes));
}
