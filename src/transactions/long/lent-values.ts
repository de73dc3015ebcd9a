/** Lets the writes of a long run refer to buffers that the event loop has too: those that the program has lent, and the run's shareable ones. */
import { ARENA_BYTES_MIN } from '../../base/byte-arena.ts';
import { isCollection } from '../../collections/collection.ts';
import { type FoundKey, UNKNOWN_VERSION } from '../../ops/key-view.ts';
import { type PlainWrite, plainState, stateOf } from './messages.ts';

/** On the worker. @param lent its copies, of which several may share an ArrayBuffer. The run's shareable buffers are appended. */
export function writeEncoder(lent: Uint8Array[]): (name: string, state: FoundKey) => PlainWrite {
  const indexes = new Map<ArrayBufferLike, number[]>();
  for (const [i, { buffer }] of lent.entries()) indexes.get(buffer)?.push(i) ?? indexes.set(buffer, [i]);
  // A MULTI writes its values in order, and thousands of them share a buffer, so each search starts at the last match.
  let lastMatch = 0;
  return (name, state) => {
    const { value, expiryMs } = state;
    if (value !== undefined && !isCollection(value) && value.length >= ARENA_BYTES_MIN) {
      if (value.buffer instanceof SharedArrayBuffer && !indexes.has(value.buffer))
        indexes.set(value.buffer, [lent.push(new Uint8Array(value.buffer)) - 1]);
      const candidates = indexes.get(value.buffer) ?? [];
      for (let tried = 0; tried < candidates.length; tried++) {
        const at = (lastMatch + tried) % candidates.length;
        const i = candidates[at]!;
        const start = value.byteOffset - lent[i]!.byteOffset;
        if (start < 0 || start + value.length > lent[i]!.length) continue;
        lastMatch = at;
        return [name, expiryMs, i, start, value.length];
      }
    }
    return [name, plainState(state)];
  };
}

/** On the event loop. */
export function writtenState(write: PlainWrite, lent: readonly Uint8Array[]): FoundKey {
  if (write.length === 2) return { ...stateOf(write[1]), version: UNKNOWN_VERSION };
  const [, expiryMs, buffer, start, length] = write;
  return { value: lent[buffer]!.subarray(start, start + length), expiryMs, version: UNKNOWN_VERSION };
}
