/** Lossless conversion between keys or values, which are bytes, and the strings that JSON can carry. */

// ignoreBOM keeps a leading U+FEFF. Without it, a round trip would drop those three bytes.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Decodes UTF-8; undefined if the bytes are not valid UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Encodes UTF-8; undefined if `text` contains a lone surrogate, which UTF-8 cannot represent. */
export function utf8Of(text: string): Uint8Array | undefined {
  return LONE_SURROGATE.test(text) ? undefined : encoder.encode(text);
}

/** Decodes base64; undefined unless the input is in canonical form. */
export function fromBase64(base64: string): Uint8Array | undefined {
  const bytes = Buffer.from(base64, 'base64');
  return bytes.toString('base64') === base64 ? bytes : undefined;
}

/** The JSON form of bytes: `{ [name]: text }`, or `{ [name + 'Base64']: … }` if they are not valid UTF-8. */
export function jsonBytes(name: string, bytes: Uint8Array): Record<string, string> {
  const text = textOf(bytes);
  return text === undefined ? { [`${name}Base64`]: bytes.toBase64() } : { [name]: text };
}
