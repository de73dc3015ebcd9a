/** A bounded write takes no version time above its bound, so it cannot replace a record above it, however late it runs. */
import { definite } from '../base/errors.ts';

export const TOO_LATE = definite('CONFLICT', 'the write is too late: the version time has passed its bound');

/** @param timeMax 0 for no bound. */
export function exceedsBound(time: number, timeMax: number): boolean {
  return timeMax !== 0 && time > timeMax;
}
