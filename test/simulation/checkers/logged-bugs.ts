/**
 * Background work logs what it catches and tries again, because most failures are those of peers and disks. So a bug there may show
 * only as a line of the debug log, which has the error's message but not its class.
 */
import type { LogFields } from '../../../src/ports/log.ts';

/** The messages of `assert` and `unreachable`, and those that V8 gives to programming errors. */
const BUG = new RegExp(
  [
    'assertion failed: ',
    'no case for ',
    'Cannot (read|set) (properties|private member)',
    'Cannot (destructure|convert|mix BigInt|access .* before initialization)',
    'is not (a function|a constructor|iterable|defined)',
    'outside the bounds of the DataView',
    'offset is out of bounds',
    'Invalid (typed array|array|string) length',
    'Maximum call stack size',
  ].join('|'),
);

export function reportsBug(fields: LogFields): boolean {
  return Object.values(fields).some((value) => typeof value === 'string' && BUG.test(value));
}
