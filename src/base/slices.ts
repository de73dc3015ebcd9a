/** Cuts a plain value (`ports/worker.ts`) of any size into small pieces that can be sent to another thread, and joins them again. */

export interface Slice {
  /** For each value in depth-first order: its kind, plus {@link KINDS} times its size. */
  readonly shape: number[];
  /** Includes the names of fields, and the byte arrays that threads can share. */
  readonly scalars: unknown[];
  /** All its byte arrays. It has a buffer of its own. */
  readonly bytes: Uint8Array;
  /** The size of the shared arrays' buffers, which the receiver keeps alive. */
  readonly sharedBytes: number;
  readonly isLast: boolean;
}

const [SCALAR, BYTES, ARRAY, OBJECT, KINDS] = [0, 1, 2, 3, 4];
const VALUES_MAX = 8192;
/** A slice ends after the value with which it reaches this size. */
const BYTES_MAX = 512 * 1024;
/** A shorter array is copied even if it could be shared, and a shared one counts as this long. */
const SHARED_COST_BYTES = 8192;

export function* slicesOf(whole: unknown): Generator<Slice, void> {
  const open: { readonly items: readonly unknown[]; at: number }[] = [{ items: [whole], at: 0 }];
  while (open.length > 0) {
    const shape: number[] = [];
    const scalars: unknown[] = [];
    const arrays: Uint8Array[] = [];
    let [byteCount, textLength] = [0, 0];
    let sharedBytes = 0;
    while (open.length > 0 && shape.length < VALUES_MAX && byteCount + textLength < BYTES_MAX) {
      const parent = open.at(-1)!;
      const value = parent.items[parent.at++];
      if (parent.at === parent.items.length) open.pop();
      if (typeof value !== 'object' || value === null) {
        shape.push(SCALAR);
        scalars.push(value);
        if (typeof value === 'string') textLength += value.length;
      } else if (isShareable(value)) {
        shape.push(SCALAR);
        scalars.push(value);
        textLength += SHARED_COST_BYTES;
        sharedBytes += (value as Uint8Array).buffer.byteLength;
      } else if (value instanceof Uint8Array) {
        shape.push(BYTES + KINDS * value.length);
        arrays.push(value);
        byteCount += value.length;
      } else {
        const items = Array.isArray(value) ? value : fieldsOf(value);
        shape.push((items === value ? ARRAY : OBJECT) + KINDS * items.length);
        if (items.length > 0) open.push({ items, at: 0 });
      }
    }
    yield { shape, scalars, bytes: joined(arrays, byteCount), sharedBytes, isLast: open.length === 0 };
  }
}

function isShareable(value: object): boolean {
  return (
    value instanceof Uint8Array &&
    value.length >= SHARED_COST_BYTES &&
    value.buffer instanceof SharedArrayBuffer
  );
}

/** Names and values, alternating. */
function fieldsOf(object: object): unknown[] {
  const fields: unknown[] = [];
  for (const [name, value] of Object.entries(object)) if (value !== undefined) fields.push(name, value);
  return fields;
}

function joined(arrays: readonly Uint8Array[], byteCount: number): Uint8Array {
  const bytes = new Uint8Array(byteCount);
  let at = 0;
  for (const array of arrays) {
    bytes.set(array, at);
    at += array.length;
  }
  return bytes;
}

interface Container {
  readonly target: unknown[] | Record<string, unknown>;
  left: number;
  name: string;
}

/** Joins the slices of one value. Its byte arrays are views of the slices. */
export class SliceJoiner {
  readonly #whole: unknown[] = [];
  readonly #open: Container[] = [{ target: this.#whole, left: 1, name: '' }];

  /** Complete after the last slice. */
  get value(): unknown {
    return this.#whole[0];
  }

  add({ shape, scalars, bytes }: Slice): void {
    let [scalar, at] = [0, 0];
    for (const code of shape) {
      const kind = code % KINDS;
      const size = (code - kind) / KINDS;
      if (kind === SCALAR) this.#put(scalars[scalar++]);
      else if (kind === BYTES) {
        this.#put(bytes.subarray(at, at + size));
        at += size;
      } else {
        const target = kind === ARRAY ? [] : {};
        this.#put(target);
        if (size > 0) this.#open.push({ target, left: size, name: '' });
      }
    }
  }

  #put(value: unknown): void {
    const parent = this.#open.at(-1)!;
    if (Array.isArray(parent.target)) parent.target.push(value);
    else if (parent.left % 2 === 0) parent.name = value as string;
    else parent.target[parent.name] = value;
    if (--parent.left === 0) this.#open.pop();
  }
}
