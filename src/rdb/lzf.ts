/** Decompresses LZF, in which Redis stores long strings. */

/** The longest back reference takes 3 bytes, and yields 264. */
export const LZF_RATIO_MAX = 88;

const LITERALS_MAX = 32;
const LONG_MATCH = 7;

/** Undefined unless the input is valid, and yields exactly `length` bytes. The caller must bound that. */
export function decompressLzf(input: Uint8Array, length: number): Buffer | undefined {
  const output = Buffer.allocUnsafe(length);
  let [from, to] = [0, 0];
  while (from < input.length) {
    const control = input[from++]!;
    if (control < LITERALS_MAX) {
      const end = to + control + 1;
      if (end > length || from + control >= input.length) return undefined;
      while (to < end) output[to++] = input[from++]!;
      continue;
    }
    const count = 2 + (control >> 5) + (control >> 5 === LONG_MATCH ? (input[from++] ?? 0) : 0);
    if (from >= input.length) return undefined;
    let match = to - 1 - (((control & 0x1f) << 8) | input[from++]!);
    if (match < 0 || to + count > length) return undefined;
    // A match may overlap its own output, so it is copied byte by byte.
    for (const end = to + count; to < end;) output[to++] = output[match++]!;
  }
  return to === length ? output : undefined;
}
