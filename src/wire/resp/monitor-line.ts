/** The lines of MONITOR, in Redis's format: `1700000000.123456 [0 10.0.0.7:51234] "SET" "k" "v"`. They are printable ASCII. */
import { latin1, latin1Bytes, toBytes } from '../../base/bytes.ts';
import { textOf } from '../../base/text-bytes.ts';

/** Including the command's name. */
export const WORDS_SHOWN_MAX = 32;
const WORD_BYTES_MAX = 256;

const ESCAPED = '\\"\n\r\t\x07\b';
const ESCAPE_LETTERS = '\\"nrtab';
const ESCAPES = Array.from({ length: 256 }, (_, byte) => {
  const letter = ESCAPE_LETTERS[ESCAPED.indexOf(String.fromCharCode(byte))];
  return `\\${letter ?? `x${byte.toString(16).padStart(2, '0')}`}`;
});

export type Word = Uint8Array | string;

export interface MonitoredCommand {
  readonly database: number;
  readonly words: readonly Word[];
  /** The number of all words, if `words` has only the first {@link WORDS_SHOWN_MAX}. */
  readonly count?: number;
}

export interface MonitorJson {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly db: number;
  readonly client: string;
  readonly args: readonly (string | { readonly base64: string })[];
}

/** Its length and its cost are bounded, whatever the size of the command. */
export function monitorLine(
  wallMs: number,
  client: string,
  { database, words, count = words.length }: MonitoredCommand,
): string {
  const shown = words.slice(0, WORDS_SHOWN_MAX).map(quoted);
  if (count > shown.length) shown.push(`"... (${count - shown.length} more arguments)"`);
  return `${(wallMs / 1000).toFixed(6)} [${database} ${client.replace(/[^!#-~]/g, '?')}] ${shown.join(' ')}`;
}

/** A notice about a node. It has the form of a command from port 0, because clients parse every line. */
export function noticeLine(
  wallMs: number,
  node: string,
  words: readonly [`(${string})`, ...string[]],
): string {
  return monitorLine(wallMs, `${node}:0`, { database: 0, words });
}

export function isNoticeLine(line: string): boolean {
  return /^\S+ \[0 \S*:0\] "\(/.test(line);
}

function quoted(word: Word): string {
  const bytes = toBytes(word);
  let end = Math.min(bytes.length, WORD_BYTES_MAX);
  // A cut inside a UTF-8 character would turn text into binary data.
  while (end < bytes.length && end > WORD_BYTES_MAX - 3 && (bytes[end]! & 0xc0) === 0x80) end--;
  const text = latin1(bytes.subarray(0, end)).replace(
    /[^ -~]|["\\]/g,
    (byte) => ESCAPES[byte.charCodeAt(0)]!,
  );
  return end === bytes.length ? `"${text}"` : `"${text}... (${bytes.length - end} more bytes)"`;
}

/** Undefined for any other text, such as the OK that confirms MONITOR. */
export function monitorJson(line: string): MonitorJson | undefined {
  const match = /^(\d+\.\d+) \[(\d+) (\S*)\] (.*)$/.exec(line);
  if (match === null) return undefined;
  const [, seconds, database, client, words] = match;
  const args = Array.from(words!.matchAll(/"((?:[^"\\]|\\.)*)"/g), ([, word]) => {
    const bytes = latin1Bytes(word!.replace(/\\(x..|.)/g, (_, code: string) => unescaped(code)));
    return textOf(bytes) ?? { base64: bytes.toBase64() };
  });
  return { at: Math.round(Number(seconds) * 1000), db: Number(database), client: client!, args };
}

function unescaped(code: string): string {
  if (code.length > 1) return String.fromCharCode(Number.parseInt(code.slice(1), 16));
  return ESCAPED[ESCAPE_LETTERS.indexOf(code)] ?? code;
}
