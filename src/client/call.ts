/**
 * What lets nodes recognise an atomic operation that they are sent again: it takes place once, whichever of them gets it, and is answered
 * the same.
 */

import { setU32At } from '../base/bytes.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import type { Random } from '../ports/random.js';

export interface Call {
  /** Random, 16 bytes. */
  readonly id: Uint8Array;
  /** When it was sent first, by the monotonic clock. */
  readonly sinceMs: number;
}

/** For so long after it was sent first, in ms, nodes take it again. */
export const CALL_MS_MAX = REQUEST_TIMEOUT_MS_MAX / 2;

const ID_BYTES = 16;

export function newCall(random: Random, nowMs: number): Call {
  const id = new Uint8Array(ID_BYTES);
  for (let at = 0; at < ID_BYTES; at += 4) setU32At(id, at, random.u32());
  return { id, sinceMs: nowMs };
}
