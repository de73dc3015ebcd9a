/**
 * Normalizes input to UTF-8 without a byte-order mark: decompresses gzip and converts UTF-16, which Windows PowerShell
 * and Notepad write. Invalid input causes an error, never a replacement character.
 */
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { UsageError } from '../../usage-error.ts';
import { PeekableStream } from './peekable-stream.ts';

const UTF8_MARK = Buffer.from('\ufeff');
const MARKS: readonly [encoding: string, mark: Buffer][] = [
  ['utf-8', UTF8_MARK],
  ['utf-16le', Buffer.of(0xff, 0xfe)],
  ['utf-16be', Buffer.of(0xfe, 0xff)],
];

/** Decompresses the stream if it is gzip. Errors are thrown to the reader. */
export async function decompressed(chunks: AsyncIterable<Uint8Array>): Promise<AsyncIterable<Uint8Array>> {
  const stream = new PeekableStream(chunks);
  await stream.atLeast(2);
  const isGzip = stream.bytes[0] === 0x1f && stream.bytes[1] === 0x8b;
  if (!isGzip) return stream.all();
  const gunzip = createGunzip();
  // Errors also surface when `gunzip` is iterated.
  pipeline(Readable.from(stream.all()), gunzip).catch(() => {});
  return gunzip;
}

/**
 * Converts the stream to UTF-8. A byte-order mark decides the source encoding. Without one, it is `given`, or is
 * detected from the zero bytes of UTF-16, and defaults to UTF-8. UTF-8 input is not validated here: the reader checks
 * each line.
 * @throws UsageError for an unknown encoding.
 */
export async function asUtf8(
  chunks: AsyncIterable<Uint8Array>,
  given?: string,
): Promise<AsyncIterable<Uint8Array>> {
  const stream = new PeekableStream(chunks);
  await stream.atLeast(2);
  if (stream.bytes[0] === UTF8_MARK[0]) await stream.atLeast(UTF8_MARK.length);
  const encoding = encodingOf(stream.bytes, given === undefined ? undefined : encodingNamed(given));
  return encoding === 'utf-8' ? withoutMark(stream.all()) : converted(stream.all(), encoding);
}

/** Decodes a small file. @throws Error if it is invalid in its encoding. */
export function decodeText(bytes: Uint8Array): string {
  return decode(new TextDecoder(encodingOf(bytes), { fatal: true }), bytes, false);
}

/** Text contains no NUL characters, so a zero byte identifies UTF-16 without a byte-order mark. */
function encodingOf(bytes: Uint8Array, given?: string): string {
  for (const [encoding, mark] of MARKS) if (mark.equals(bytes.subarray(0, mark.length))) return encoding;
  if (given !== undefined) return given;
  if (bytes.length < 2 || (bytes[0] === 0) === (bytes[1] === 0)) return 'utf-8';
  return bytes[0] === 0 ? 'utf-16be' : 'utf-16le';
}

function encodingNamed(name: string): string {
  try {
    return new TextDecoder(name).encoding;
  } catch (error) {
    throw new UsageError(`--encoding: unknown encoding "${name}"; try utf-8, utf-16le or windows-1252`, {
      cause: error,
    });
  }
}

async function* withoutMark(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let isFirst = true;
  for await (const chunk of chunks) {
    const isMarked = isFirst && UTF8_MARK.equals(chunk.subarray(0, UTF8_MARK.length));
    isFirst = false;
    yield isMarked ? chunk.subarray(UTF8_MARK.length) : chunk;
  }
}

async function* converted(chunks: AsyncIterable<Uint8Array>, encoding: string): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  for await (const chunk of chunks) yield Buffer.from(decode(decoder, chunk, true));
  yield Buffer.from(decode(decoder, new Uint8Array(0), false));
}

/** With `isMore`, the chunk may end in the middle of a character. */
function decode(decoder: InstanceType<typeof TextDecoder>, bytes: Uint8Array, isMore: boolean): string {
  try {
    return decoder.decode(bytes, { stream: isMore });
  } catch (error) {
    throw new Error(`the input is not valid ${decoder.encoding.toUpperCase()}`, { cause: error });
  }
}
