/** Encodes Redis commands for the test clients, independently of the product's writer. */

export type Word = string | Uint8Array | number;

const CRLF = Buffer.from('\r\n');

/** A command as clients send it: an array of bulk strings. */
export function encodeCommand(words: readonly Word[]): Buffer {
  const parts: Uint8Array[] = [Buffer.from(`*${words.length}\r\n`)];
  for (const word of words) {
    const bytes = typeof word === 'object' ? word : Buffer.from(String(word));
    parts.push(Buffer.from(`$${bytes.length}\r\n`), bytes, CRLF);
  }
  return Buffer.concat(parts);
}
