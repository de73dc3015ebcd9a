/** Colours the state of a node or member. */
import type { ReportedMember } from '../../src/base/node-status.js';
import { text } from '../../src/monitoring/status-fields.js';
import type { Colour } from './colour.js';

export function stateCell(state: string | undefined, colour: Colour): string {
  const name = text(state);
  if (name === 'serving' || name === 'alive' || name === 'self') return colour.green(name);
  const isTransient = name === 'joining' || name === 'syncing' || name === 'suspect';
  return isTransient ? colour.yellow(name) : colour.red(name);
}

/** Such as `faulty, excused`. */
export function memberStateCell({ state, absence }: ReportedMember, colour: Colour): string {
  return stateCell(state, colour) + (absence === undefined ? '' : `, ${colour.yellow(absence)}`);
}
