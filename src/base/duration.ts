/** Parses and formats durations such as `90`, `500ms`, `10s`, `5m`, `1.5h`, `1d` and `1h30m`. */
import { plural } from './quantity.ts';

const UNIT_MS = new Map([
  ['ms', 1],
  ['s', 1000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
]);
const BARE = /^\d+(\.\d+)?$/;
/** Spaces are allowed wherever {@link formatDuration} prints them. */
const TERM = /(\d+(?:\.\d+)?) *(ms|s|m|h|d) */gy;

/** Returns milliseconds (at least 1), or undefined for invalid input. `bareUnit` applies to a number without a unit. */
export function durationMs(text: string, bareUnit: 'ms' | 's'): number | undefined {
  const trimmed = text.trim();
  const spelled = BARE.test(trimmed) ? trimmed + bareUnit : trimmed;
  const terms = [...spelled.matchAll(TERM)];
  if (terms.map(([term]) => term).join('') !== spelled) return undefined;
  const milliseconds = Math.round(
    terms.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS.get(unit!)!, 0),
  );
  return milliseconds >= 1 && Number.isSafeInteger(milliseconds) ? milliseconds : undefined;
}

/** Formats with at most two units: `350 ms`, `9.5 s`, `2m 5s`, `3h 20m`, `12d 4h`. */
export function formatDuration(durationMs: number): string {
  if (durationMs < 1000) return `${Math.round(durationMs)} ms`;
  if (durationMs < 10_000) return `${(Math.floor(durationMs / 100) / 10).toFixed(1)} s`;
  const seconds = Math.floor(durationMs / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m ${seconds % 60}s`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)}h ${Math.floor((seconds % 3600) / 60)}m`;
  return `${Math.floor(seconds / 86_400)}d ${Math.floor((seconds % 86_400) / 3600)}h`;
}

const SPELLED_UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

/** For a sentence, rounded down to one unit: `1 second`, `90 seconds`, `13 minutes`, `2 days`. */
export function spellDuration(durationMs: number): string {
  const [unit, unitMs] = SPELLED_UNITS.find(([, ms]) => durationMs >= 2 * ms) ?? ['second', 1000];
  return plural(Math.floor(durationMs / unitMs), unit);
}
