/** Compresses the content of a block on the thread pool. */
import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';
import { CONTENT_BYTES_MAX } from './layout.ts';

/** Faster than deflate at level 1, with smaller output, and it passes quickly over values that do not compress. */
const BROTLI_QUALITY = 1;
/** Each output chunk costs a trip to the thread pool, and the default is 16 KiB. */
const CHUNK_BYTES = 512 * 1024;

export function compress(content: Uint8Array): Promise<Buffer> {
  const params = { [constants.BROTLI_PARAM_QUALITY]: BROTLI_QUALITY };
  return promisify(brotliCompress)(content, { params, chunkSize: CHUNK_BYTES });
}

/** Resolves with undefined if the bytes are not a Brotli stream, or expand beyond the limit of a block. */
export function decompress(bytes: Uint8Array): Promise<Buffer | undefined> {
  const options = { maxOutputLength: CONTENT_BYTES_MAX, chunkSize: CHUNK_BYTES };
  return promisify(brotliDecompress)(bytes, options).catch(() => undefined);
}
