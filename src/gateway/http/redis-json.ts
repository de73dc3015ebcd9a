/**
 * Parses Redis commands from the JSON of the Upstash REST API. An argument that is not a string is stored as JSON text.
 * That text is built from the source, because `JSON.parse` rounds numbers.
 */

import { definite, type KvError } from '../../base/errors.ts';
import { fromBase64, textOf } from '../../base/text-bytes.ts';
import { spendOnScan } from '../../base/work-meter.ts';
import type { CommandArgs } from './redis-run.ts';

/** A decimal number with at most this many digits survives the conversion to a double. */
const EXACT_DIGITS = 15;
const NUMBER = /-?(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?/iy;
/** With a larger exponent, such a number could overflow or underflow. */
const EXACT_EXPONENT = 290;

/** Parses `["SET","a",1]`. @throws KvError `BAD_REQUEST` */
export function parseCommand(body: Uint8Array, isBase64 = false): CommandArgs {
  return argsOf(textOf(body) ?? '', isBase64);
}

/** Parses an array of commands, one at a time. @throws KvError `BAD_REQUEST` */
export function* parseCommands(body: Uint8Array, isBase64 = false): Generator<CommandArgs> {
  for (const command of elementsOf(textOf(body) ?? '')) yield argsOf(command, isBase64);
}

/** Arguments are converted as they are used, because each would take many times its size as an array. */
function argsOf(json: string, isBase64: boolean): CommandArgs {
  requireJson(json);
  let length = 0;
  for (const _ of elementsOf(json)) length++;
  return { length, [Symbol.iterator]: () => (isBase64 ? base64ArgumentsIn(json) : argumentsIn(json)) };
}

/** @param json valid. */
function* argumentsIn(json: string): Generator<Uint8Array> {
  for (const element of elementsOf(json)) {
    const arg = element.trim();
    yield Buffer.from(arg.startsWith('"') ? JSON.parse(arg) : compact(arg));
  }
}

/** @param json valid. */
function* base64ArgumentsIn(json: string): Generator<Uint8Array> {
  let index = 0;
  for (const element of elementsOf(json)) {
    const bytes = element.trimStart().startsWith('"') ? fromBase64(JSON.parse(element)) : undefined;
    if (bytes === undefined)
      throw definite(
        'BAD_REQUEST',
        `item ${index} of a command is not a padded base64 string; encode the name and every argument`,
      );
    yield bytes;
    index++;
  }
}

function requireJson(text: string): void {
  spendOnScan(text.length);
  try {
    JSON.parse(text);
  } catch {
    throw notJson();
  }
}

function notJson(): KvError {
  return definite('BAD_REQUEST', 'the body is not valid JSON');
}

/** The source text of each element of a non-empty array. The array is valid JSON if they all are. */
function* elementsOf(json: string): Generator<string> {
  let start = /^[ \t\r\n]*\[(?!\s*\])/.exec(json)?.[0].length;
  if (start === undefined) {
    requireJson(json);
    throw definite(
      'BAD_REQUEST',
      'a command must be an array such as ["SET","a","b"], and a pipeline an array of commands',
    );
  }
  let depth = 0;
  for (let at: number = start; at < json.length && depth >= 0; at++) {
    const character = json[at];
    if (character === '"') at = closingQuote(json, at);
    else if (character === '[' || character === '{') depth++;
    else if (character === ']' || character === '}') depth--;
    if (depth < 0 || (depth === 0 && character === ',')) {
      yield json.slice(start, at);
      start = at + 1;
    }
  }
  if (!/^\][ \t\r\n]*$/.test(json.slice(start - 1))) throw notJson();
}

/** Formats a value as `JSON.stringify` does, except that numbers keep their precision. */
function compact(json: string): string {
  const parts: string[] = [];
  let at = 0;
  // Brackets, commas, colons and the three literals are copied in runs.
  const next = /["\s\d-]/g;
  for (let found = next.exec(json); found !== null; found = next.exec(json)) {
    const { index } = found;
    if (index > at) parts.push(json.slice(at, index));
    NUMBER.lastIndex = index;
    const number = NUMBER.exec(json);
    if (number !== null) {
      at = index + number[0].length;
      parts.push(numberText(number));
    } else if (found[0] === '"') {
      at = closingQuote(json, index) + 1;
      parts.push(JSON.stringify(JSON.parse(json.slice(index, at))));
    } else at = index + 1;
    next.lastIndex = at;
  }
  return parts.join('') + json.slice(at);
}

/** The shortest form where that loses nothing, so that `60.0` is a valid integer argument. Otherwise the source text. */
function numberText([source, whole = '', fraction = '', exponent = '0']: RegExpExecArray): string {
  const isExact =
    whole.length + fraction.length <= EXACT_DIGITS && Math.abs(Number(exponent)) <= EXACT_EXPONENT;
  return isExact ? String(Number(source)) : source;
}

function closingQuote(json: string, opening: number): number {
  let at = opening + 1;
  while (at < json.length && json[at] !== '"') at += json[at] === '\\' ? 2 : 1;
  return at;
}
