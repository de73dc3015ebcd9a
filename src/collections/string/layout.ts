/** The sections of a paged string (`FORMAT.md`). */
import { latin1, latin1Bytes, setU32At, u32At } from '../../base/bytes.ts';

export const STRING_SECTION = { chunks: 0, state: 1 } as const;

export interface StringState {
  readonly length: number;
  readonly chunkBytes: number;
}

export const STRING_STATE_BYTES = 8;
const CHUNK_BYTES_AT = 4;
const INDEX_BYTES = 4;

export function encodeStringState({ length, chunkBytes }: StringState): string {
  const bytes = new Uint8Array(STRING_STATE_BYTES);
  setU32At(bytes, 0, length);
  setU32At(bytes, CHUNK_BYTES_AT, chunkBytes);
  return latin1(bytes);
}

export function decodeStringState(text: string): StringState {
  const bytes = latin1Bytes(text);
  return { length: u32At(bytes, 0), chunkBytes: u32At(bytes, CHUNK_BYTES_AT) };
}

export function chunkKey(index: number): string {
  return String.fromCharCode(index >>> 24, (index >>> 16) & 0xff, (index >>> 8) & 0xff, index & 0xff);
}

export function chunkIndex(key: string): number {
  let index = 0;
  for (let i = 0; i < INDEX_BYTES; i++) index = index * 256 + key.charCodeAt(i);
  return index;
}
