/** Parses the positions, scores and stream ids that users type, and shows the time in an id in the form that they can type. */
import { type Parsed, parseText } from '../escapes.ts';

/** An id outside the years 2001 to 2286 was probably chosen by its writer, and is no time. */
const TIMED_ID = /^(\d{13})-/;
const TIME = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d{3})?)?)(Z|[+-]\d\d:\d\d)?)?$/;

export function parseRank(text: string): Parsed<number> {
  const digits = text.trim().replace(/,(?=\d{3})/g, '');
  if (/^-?\d{1,15}$/.test(digits)) return { value: Number(digits) };
  return { problem: 'Enter a whole number: 0 is the first element, and -1 the last.' };
}

export function parseScore(text: string): Parsed<string> {
  const value = text.trim();
  const isDecimal =
    /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(value) && Number.isFinite(Number(value));
  if (isDecimal || /^[+-]?inf$/i.test(value)) return { value };
  return { problem: 'A score is a number such as 1.5 or -2e3, or inf or -inf.' };
}

export function scoreBytes(text: string): Parsed<Uint8Array> {
  const score = parseScore(text);
  return score.problem === undefined ? parseText(score.value) : score;
}

/**
 * A bound for XRANGE from an id, or from a time, which is local unless it has a zone.
 * @param isEnd takes the last millisecond of the given day, minute or second.
 */
export function parseStreamBound(input: string, isEnd: boolean): Parsed<string> {
  const text = input.trim();
  if (/^\d+(?:-\d+)?$/.test(text) && text.split('-').every((part) => BigInt(part) < 2n ** 64n))
    return { value: text };
  const [, day, time = '', zone = ''] = TIME.exec(text) ?? [];
  const rest = (isEnd ? '23:59:59.999' : '00:00:00.000').slice(time.length);
  const timeMs = day === undefined ? Number.NaN : Date.parse(`${day}T${time}${rest}${zone}`);
  // The parser would take 30 February as a day in March.
  if (timeMs >= 0 && new Date(day!).toISOString().startsWith(day!)) return { value: String(timeMs) };
  return { problem: 'Enter an id such as 1900000000000-0, or a time such as 2030-03-17 14:30.' };
}

/** The local time in a stream id, such as `2030-03-17 14:30:00`. */
export function timeOfId(id: string): string | undefined {
  const timeMs = Number(TIMED_ID.exec(id)?.[1]);
  if (Number.isNaN(timeMs)) return undefined;
  const local = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000);
  return local.toISOString().slice(0, 19).replace('T', ' ');
}
