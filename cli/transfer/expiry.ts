/**
 * Parses the expiry times of an import file. It does not use `Date.parse`, which reads 31 February as 3 March and
 * guesses at formats that it does not know.
 */
import { EXPIRY_MS_MAX, FIELD_DEADLINE_MS_MAX, TIMESTAMP_MS_MIN } from '../../src/base/limits.ts';
import { MalformedLine } from './malformed-line.ts';

/** Spreadsheets count days since 1900. */
const DAY_NUMBER_MAX = 100_000;
/** Some programs write numbers as strings, and pandas adds `.0` in a column that has empty cells. */
const WHOLE_NUMBER = /^\d+(\.0+)?$/;
/** ISO 8601, with the space and the short offset of SQL databases. */
const DATE = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(.*))?$/i;
const ZONE = /^(?:Z|UTC|GMT|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)$/i;

/** A larger number is probably in microseconds. */
const YEAR_10000_MS = Date.UTC(10_000, 0, 1);

/** Returns Unix time in milliseconds, at most the latest that a record can hold, or null for no expiry. @throws MalformedLine */
export function parseExpiry(given: unknown): number | null {
  const expiresAtMs = parseTime(given, '"expiresAt"', YEAR_10000_MS - 1);
  return expiresAtMs === null ? null : Math.min(expiresAtMs, EXPIRY_MS_MAX);
}

function parseTime(given: unknown, name: string, latestMs: number): number | null {
  if (given === undefined || given === null) return null;
  const isDate = typeof given === 'string' && !WHOLE_NUMBER.test(given);
  const expiresAtMs = isDate ? parseDate(given, name) : parseMilliseconds(given, name);
  if (expiresAtMs <= latestMs) return expiresAtMs;
  const latest = new Date(latestMs).toISOString().slice(0, 10);
  throw new MalformedLine(
    `${name} must be Unix milliseconds or a date up to ${latest}, not ${shown(given)}; omit it for no expiry`,
  );
}

/** Takes `fieldExpiresAt`, and returns it in milliseconds, without the fields that have no expiry. @throws MalformedLine */
export function parseFieldExpiries(given: unknown): Record<string, number> | undefined {
  if (given === undefined || given === null) return undefined;
  if (typeof given !== 'object' || Array.isArray(given))
    throw new MalformedLine('"fieldExpiresAt" must be an object that maps fields to their expiry times');
  const entries = Object.entries(given).flatMap(([field, time]) => {
    const deadlineMs = parseTime(time, `"fieldExpiresAt" of ${shown(field)}`, FIELD_DEADLINE_MS_MAX);
    // A deadline of 0 would mean none.
    return deadlineMs === null ? [] : [[field, Math.max(1, deadlineMs)] as const];
  });
  return Object.fromEntries(entries);
}

function parseMilliseconds(given: unknown, name: string): number {
  const number = typeof given === 'string' ? Number(given) : given;
  if (typeof number !== 'number' || !Number.isInteger(number) || number <= 0) throw unreadable(given, name);
  if (number >= TIMESTAMP_MS_MIN) return number;
  const unit = number < DAY_NUMBER_MAX ? "seconds or a spreadsheet's day number" : 'seconds';
  throw new MalformedLine(`${name} is ${number}, which looks like ${unit}; expected Unix milliseconds`);
}

/** A date without a time means midnight UTC. A time needs a zone. */
export function parseDate(text: string, name: string): number {
  const [, year, month, day, hour = '0', minute = '0', second = '0', fraction = '', zone = 'Z'] =
    DATE.exec(text) ?? [];
  const offset = ZONE.exec(zone);
  if (year === undefined || offset === null) throw unreadable(text, name);
  const date = new Date(0);
  date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  const milliseconds = Number(fraction.slice(0, 3).padEnd(3, '0'));
  const timeMs = ((Number(hour) * 60 + Number(minute)) * 60 + Number(second)) * 1000 + milliseconds;
  // An impossible day or month overflows into another month. 24:00 is the end of the day.
  const isDay = date.getUTCMonth() === Number(month) - 1;
  const isTime = Number(minute) < 60 && Number(second) < 60 && timeMs <= 24 * 3_600_000;
  if (!isDay || !isTime)
    throw new MalformedLine(`${name} is ${shown(text)}, but that ${isDay ? 'time' : 'date'} does not exist`);
  const [, sign, offsetHours = '0', offsetMinutes = '0'] = offset;
  const offsetMs = (Number(offsetHours) * 60 + Number(offsetMinutes)) * 60_000;
  return date.getTime() + timeMs + (sign === '-' ? offsetMs : -offsetMs);
}

function unreadable(given: unknown, name: string): MalformedLine {
  return new MalformedLine(
    `${name} must be Unix milliseconds or a date with a time zone, such as 2030-01-31T10:00:00Z, ` +
      `not ${shown(given)}`,
  );
}

function shown(given: unknown): string {
  if (typeof given === 'object') return 'an array or object';
  return JSON.stringify(typeof given === 'string' ? given.slice(0, 60) : given);
}
