/** Lets the writes of a long run refer to the buffers that its program has lent, of which the event loop has the originals. */
import { isCollection } from '../../collections/collection.js';
import { type FoundKey, UNKNOWN_VERSION } from '../../ops/key-view.js';
import { type PlainWrite, plainState, stateOf } from './messages.js';

/** V8 keeps a shorter array in its heap, and asking for its buffer would move it out. */
const LENT_BYTES_MIN = 65;

/** On the worker. @param lent its copies, of which several may share an ArrayBuffer. */
export function writeEncoder(lent: readonly Uint8Array[]): (name: string, state: FoundKey) => PlainWrite {
  const indexes = new Map<ArrayBufferLike, number[]>();
  for (const [i, { buffer }] of lent.entries()) indexes.get(buffer)?.push(i) ?? indexes.set(buffer, [i]);
  return (name, state) => {
    const { value, expiryMs } = state;
    if (value !== undefined && !isCollection(value) && value.length >= LENT_BYTES_MIN)
      for (const i of indexes.get(value.buffer) ?? []) {
        const start = value.byteOffset - lent[i]!.byteOffset;
        if (start >= 0 && start + value.length <= lent[i]!.length)
          return [name, expiryMs, i, start, value.length];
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
