/** One cell of the table: a measured value with its text. */
import { grouped } from '../../harness/table.ts';

export interface Figure {
  /** In the unit that `text` names first; null if a wait reached its limit or the row failed. */
  readonly value: number | null;
  readonly text: string;
  /** What else was measured, or why the row failed. */
  readonly note?: string;
  readonly failed?: true;
}

/** Two significant digits below 100, whole numbers from there on. */
export function rounded(value: number): string {
  if (!Number.isFinite(value)) return '?';
  return value >= 100 ? grouped(value) : `${Number(value.toPrecision(2))}`;
}

export function inSeconds(seconds: number, note: string): Figure {
  return { value: seconds, text: `${rounded(seconds)} s`, note };
}

export function asRatio(ratio: number, note: string): Figure {
  return { value: ratio, text: `${rounded(ratio)} ×`, note };
}

export function moreThan(limitS: number, note: string): Figure {
  return { value: null, text: `more than ${rounded(limitS)} s`, note };
}

export function failure(reason: string): Figure {
  return { value: null, text: 'failed', note: reason, failed: true };
}
