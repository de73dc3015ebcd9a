/** Converts between encoded replies and the values that the Lua engine exchanges. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import type { ScriptValue } from '../../../scripting/script.ts';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.ts';
import { parseInteger } from '../arguments.ts';

const CARRIAGE_RETURN = 0x0d;
const LINE_END_BYTES = 2;
const FORMAT_LENGTH = 3;
/** A string is cheaper than a view, which would also move a short reply off the heap. */
const STRING_BYTES_MAX = 48;

export function writeValue(reply: ReplyWriter, value: ScriptValue): void {
  if (value === null) return reply.nil();
  if (typeof value === 'string') return reply.latin1(value);
  if (typeof value !== 'object' || value instanceof Uint8Array) return reply.value(value);
  if (!('type' in value)) {
    reply.array(value.length);
    return writeItems(reply, value);
  }
  switch (value.type) {
    case 'status':
    case 'error':
      return reply[value.type](value.text);
    case 'double':
      return reply.double(value.number);
    case 'bigNumber':
      return reply.protocol === 3 ? reply.bigNumber(value.text) : reply.value(latin1Bytes(value.text));
    case 'verbatim': {
      if (reply.protocol === 2) return reply.value(latin1Bytes(value.text));
      // `ReplyWriter.verbatim` writes only UTF-8, in the format `txt`.
      const content = `${value.format}:${value.text}`;
      return reply.raw(latin1Bytes(`=${content.length}\r\n${content}\r\n`));
    }
    case 'map':
      reply.map(value.items.length / 2);
      return writeItems(reply, value.items);
    case 'set':
      reply.set(value.items.length);
      return writeItems(reply, value.items);
  }
}

function writeItems(reply: ReplyWriter, items: readonly ScriptValue[]): void {
  for (const item of items) writeValue(reply, item);
}

/** Decodes one complete reply that this node wrote. Unlike `ReplyReader`, it does not validate. Long values refer to `bytes`. */
export function valueOfReply(bytes: Uint8Array): ScriptValue {
  return new ValueReader(bytes).next();
}

class ValueReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  next(): ScriptValue {
    const bytes = this.#bytes;
    const type = String.fromCharCode(bytes[this.#at]!);
    const start = this.#at + 1;
    let length = 0;
    while (bytes[start + length] !== CARRIAGE_RETURN) length++;
    this.#at = start + length + LINE_END_BYTES;
    const number = parseInteger(bytes, start, length) ?? Number.NaN;
    switch (type) {
      case '$':
        return number < 0 ? null : this.#content(number);
      case '*':
        return number < 0 ? null : this.#items(number);
      case ':':
        return Number.isSafeInteger(number) ? number : BigInt(latin1(bytes, start, length));
      case '~':
        return { type: 'set', items: this.#items(number) };
      case '%':
        return { type: 'map', items: this.#items(number * 2) };
      case '=': {
        const whole = latin1(bytes, this.#skip(number), number);
        return {
          type: 'verbatim',
          format: whole.slice(0, FORMAT_LENGTH),
          text: whole.slice(FORMAT_LENGTH + 1),
        };
      }
      default:
        return valueOfLine(type, latin1(bytes, start, length));
    }
  }

  #items(count: number): ScriptValue[] {
    const all: ScriptValue[] = [];
    while (all.length < count) all.push(this.next());
    return all;
  }

  #content(length: number): ScriptValue {
    const start = this.#skip(length);
    return length > STRING_BYTES_MAX
      ? this.#bytes.subarray(start, start + length)
      : latin1(this.#bytes, start, length);
  }

  /** @returns the start of the content. */
  #skip(length: number): number {
    const start = this.#at;
    this.#at += length + LINE_END_BYTES;
    return start;
  }
}

function valueOfLine(type: string, text: string): ScriptValue {
  switch (type) {
    case '+':
      return { type: 'status', text };
    case '-':
      return { type: 'error', text };
    case '(':
      return { type: 'bigNumber', text };
    case ',':
      return { type: 'double', number: Number(text.replace('inf', 'Infinity')) };
    case '#':
      return text === 't';
    default:
      return null;
  }
}
