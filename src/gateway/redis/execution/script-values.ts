/** Converts between encoded replies and the values that the Lua engine exchanges. */
import { latin1, latin1Bytes } from '../../../base/bytes.js';
import type { ScriptValue } from '../../../scripting/script.js';
import type { ReplyWriter } from '../../../wire/resp/reply-writer.js';

const CARRIAGE_RETURN = 0x0d;
const LINE_END_BYTES = 2;
const FORMAT_LENGTH = 3;

export function writeValue(reply: ReplyWriter, value: ScriptValue): void {
  if (value === null) return reply.nil();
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

/** Decodes one complete reply that this node wrote. Unlike `ReplyReader`, it neither validates nor copies. */
export function valueOfReply(bytes: Uint8Array): ScriptValue {
  let at = 0;
  const items = (count: number): ScriptValue[] => {
    const all: ScriptValue[] = [];
    while (all.length < count) all.push(next());
    return all;
  };
  const content = (length: number): Uint8Array => {
    at += length + LINE_END_BYTES;
    return bytes.subarray(at - length - LINE_END_BYTES, at - LINE_END_BYTES);
  };
  const next = (): ScriptValue => {
    const type = String.fromCharCode(bytes[at]!);
    const end = bytes.indexOf(CARRIAGE_RETURN, at);
    const text = latin1(bytes, at + 1, end - at - 1);
    const number = Number(text);
    at = end + LINE_END_BYTES;
    switch (type) {
      case '+':
        return { type: 'status', text };
      case '-':
        return { type: 'error', text };
      case '(':
        return { type: 'bigNumber', text };
      case ':':
        return Number.isSafeInteger(number) ? number : BigInt(text);
      case ',':
        return { type: 'double', number: Number(text.replace('inf', 'Infinity')) };
      case '#':
        return text === 't';
      case '$':
        return number < 0 ? null : content(number);
      case '=': {
        const whole = latin1(content(number));
        return {
          type: 'verbatim',
          format: whole.slice(0, FORMAT_LENGTH),
          text: whole.slice(FORMAT_LENGTH + 1),
        };
      }
      case '*':
        return number < 0 ? null : items(number);
      case '~':
        return { type: 'set', items: items(number) };
      case '%':
        return { type: 'map', items: items(number * 2) };
      default:
        return null;
    }
  };
  return next();
}
