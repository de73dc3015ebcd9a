/**
 * A value in the editor. A text area turns every line ending into a line feed and cannot hold invalid UTF-8, so each
 * value is edited in a notation from which its bytes can be restored exactly.
 */
import { textOf } from '../../../../src/base/text-bytes.ts';
import { escapeValue, hexByte, needsEscapes, type Parsed, parseEscaped, parseText } from './escapes.ts';

export type Notation = 'text' | 'escaped' | 'hex';

export interface Draft {
  readonly notation: Notation;
  readonly text: string;
  /** In the notation `text`: every line ends with CRLF. */
  readonly hasCrlf?: boolean;
  /** In the notation `text`: the value starts with a byte order mark. */
  readonly hasBom?: boolean;
}

/** A text area with more than this responds too slowly. */
export const EDITABLE_BYTES_MAX = 256 * 1024;

const BOM = '\ufeff';
const HEX_BYTES_PER_LINE = 16;

/** The draft in the most readable notation that can hold the value. */
export function draftOf(value: Uint8Array): Draft {
  return draftIn('text', value) ?? draftIn(textOf(value) === undefined ? 'hex' : 'escaped', value)!;
}

/** The same bytes in another notation. */
export function convertDraft(draft: Draft, notation: Notation): Parsed<Draft> {
  const bytes = bytesOfDraft(draft);
  if (bytes.problem !== undefined) return bytes;
  const value = draftIn(notation, bytes.value);
  if (value !== undefined) return { value };
  return { problem: 'Plain text cannot hold all bytes of this value. Edit it as escaped text or as hex.' };
}

export function bytesOfDraft({ notation, text, hasCrlf, hasBom }: Draft): Parsed<Uint8Array> {
  if (notation === 'escaped') return parseEscaped(text);
  if (notation === 'hex') return parseHex(text);
  return parseText(`${hasBom ? BOM : ''}${hasCrlf ? text.replaceAll('\n', '\r\n') : text}`);
}

function draftIn(notation: Notation, value: Uint8Array): Draft | undefined {
  if (notation === 'escaped') return { notation, text: escapeValue(value) };
  if (notation === 'text') return textDraft(value);
  const separator = (i: number) => (i === 0 ? '' : i % HEX_BYTES_PER_LINE === 0 ? '\n' : ' ');
  return { notation, text: Array.from(value, (byte, i) => separator(i) + hexByte(byte)).join('') };
}

function textDraft(value: Uint8Array): Draft | undefined {
  const whole = textOf(value);
  if (whole === undefined) return undefined;
  const hasBom = whole.startsWith(BOM);
  const hasCrlf = whole.includes('\r\n') && !/(?<!\r)\n/.test(whole);
  const body = hasBom ? whole.slice(1) : whole;
  const text = hasCrlf ? body.replaceAll('\r\n', '\n') : body;
  return needsEscapes(text) ? undefined : { notation: 'text', text, hasCrlf, hasBom };
}

function parseHex(text: string): Parsed<Uint8Array> {
  const groups = text.split(/\s+/);
  const wrong = groups.find((group) => group.length % 2 === 1 || /[^\da-f]/i.test(group));
  if (wrong !== undefined)
    return { problem: `"${wrong.slice(0, 20)}" is not hex. Write two digits per byte, such as 0a ff.` };
  return { value: Uint8Array.from(groups.join('').match(/../g) ?? [], (pair) => Number.parseInt(pair, 16)) };
}
