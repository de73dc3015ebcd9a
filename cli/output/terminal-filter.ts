/**
 * The last step of all output. A terminal gets only the control sequences that the program has marked as its own, and
 * every other control character is escaped. A command therefore cannot forget to escape a key, a value or a message.
 */
import { escapeControls } from '../../src/base/terminal-text.ts';

/**
 * Random and never written, so data cannot contain it. It has the form of an unassigned colour code, so that code which
 * measures text gives it no width.
 */
const MARK = `\x1b[${crypto
  .getRandomValues(new Uint16Array(6))
  .map((n) => 1000 + (n % 9000))
  .join(';')}m`;
const MARK_PATTERN = MARK.replace('[', '\\[');
const OWN_SEQUENCE = new RegExp(`${MARK_PATTERN}((?:\x1b\\[\\d*[A-Za-z]|\r)+?)${MARK_PATTERN}`);

/** Marks colour codes or cursor movements, so that {@link filterOutput} lets them through. */
export function ownSequence(sequence: string): string {
  return `${MARK}${sequence}${MARK}`;
}

/** Removes the marks, and escapes the rest for a terminal. Files and pipes get the data unchanged. */
export function filterOutput<T extends string | Uint8Array>(data: T, isTerminal: boolean): T | string {
  if (typeof data !== 'string') return isTerminal ? escapeControls(new TextDecoder().decode(data)) : data;
  return data
    .split(OWN_SEQUENCE)
    .map((part, i) => (isTerminal && i % 2 === 0 ? escapeControls(part) : part))
    .join('');
}
