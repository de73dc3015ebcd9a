/** The JSON of the large values that watch streams are sending. Each is encoded and counted once, however many streams send it. */
import type { Value } from '../../collections/collection.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import type { HttpContext } from './context.ts';
import { valuePieces } from './json-pieces.ts';
import { chunksOf } from './json-stream.ts';

interface Encoded {
  readonly chunks: Uint8Array[];
  length: number;
}

const sending = new WeakMap<Value, { readonly encoded: Promise<Encoded>; streams: number }>();

/** The fields of `valueJson`, without braces. */
export async function* sharedValueChunks(
  { memory, work }: HttpContext,
  value: Value,
): AsyncGenerator<Uint8Array> {
  const entry = sending.getOrInsertComputed(value, () => ({ encoded: encode(work, value), streams: 0 }));
  entry.streams++;
  const encoded = await entry.encoded;
  memory.account.share(encoded, 1);
  try {
    yield* encoded.chunks;
  } finally {
    memory.account.share(encoded, -1);
    if (--entry.streams === 0) sending.delete(value);
  }
}

async function encode(work: WorkBudget, value: Value): Promise<Encoded> {
  const encoded: Encoded = { chunks: [], length: 0 };
  for await (const chunk of chunksOf(work, valuePieces(value))) {
    encoded.chunks.push(chunk);
    encoded.length += chunk.length;
  }
  return encoded;
}
