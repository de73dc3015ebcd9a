/**
 * HSCAN, SSCAN and ZSCAN. Each call reads the whole record, so one call returns all matches and the cursor 0, as Redis
 * does for a small collection.
 */
import { definite } from '../../base/errors.js';
import { Glob } from '../../base/glob.js';
import { spend } from '../../base/work-meter.js';
import type { Editor } from '../../collections/editors.js';
import { badArgument, integer, keyword, syntaxError } from './arguments.js';
import type { Reply } from './reply.js';

export const SCAN_SYNTAX = 'key cursor [MATCH pattern] [COUNT count]';

const PATTERN_BYTES_MAX = 8192;
const ELEMENT_STEPS = 20;

/**
 * The steps are in the order in which Redis reports their errors. It ignores the options if the key is absent.
 * @param args the cursor and the options.
 * @param read returns each element as the strings of its reply. The pattern applies to the first.
 */
export function scanAll<T extends Editor>(
  args: readonly string[],
  open: () => T,
  read: (editor: T) => readonly (readonly string[])[],
): Reply {
  if (!isCursor(args[0]!)) throw badArgument('invalid cursor');
  const editor = open();
  const glob = editor.size === 0 ? undefined : parseOptions(args);
  const elements = read(editor);
  spend(elements.length * ELEMENT_STEPS);
  const matches = glob && elements.filter(([name]) => glob.matches(Buffer.from(name!, 'latin1')));
  return ['0', (matches ?? elements).flat()];
}

/** As C's `strtoul` reads it. */
function isCursor(text: string): boolean {
  const digits = /^[+-]?(\d{1,20})$/.exec(text)?.[1];
  return text === '' || (digits !== undefined && BigInt(digits) < 2n ** 64n);
}

function parseOptions(args: readonly string[]): Glob | undefined {
  let pattern = '*';
  for (let i = 1; i < args.length; i += 2) {
    const [option, value] = [keyword(args[i]), args[i + 1]];
    if (value === undefined) throw syntaxError();
    if (option === 'MATCH') pattern = value;
    else if (option !== 'COUNT' || integer(value) < 1) throw syntaxError();
  }
  if (pattern.length > PATTERN_BYTES_MAX)
    throw definite('TOO_LARGE', `a pattern may have at most ${PATTERN_BYTES_MAX} bytes`);
  return pattern === '*' ? undefined : new Glob(Buffer.from(pattern, 'latin1'));
}
