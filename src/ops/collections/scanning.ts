/**
 * HSCAN, SSCAN and ZSCAN. Each call reads the whole record, so one call returns all matches and the cursor 0, as Redis
 * does for a small collection.
 */
import { Glob } from '../../base/glob.js';
import { badArgument, integer, keyword, syntaxError } from './arguments.js';
import type { Reply } from './reply.js';

export const SCAN_SYNTAX = 'key cursor [MATCH pattern] [COUNT count]';

/**
 * @param args the cursor and the options.
 * @param read returns each element as the strings of its reply. The pattern applies to the first.
 */
export function scanAll(args: readonly string[], read: () => readonly (readonly string[])[]): Reply {
  if (!/^[+-]?\d{1,20}$|^$/.test(args[0]!)) throw badArgument('invalid cursor');
  const elements = read();
  const glob = elements.length === 0 ? undefined : parseOptions(args);
  const matches = elements.filter(([name]) => glob?.matches(Buffer.from(name!, 'latin1')) !== false);
  return ['0', matches.flat()];
}

function parseOptions(args: readonly string[]): Glob | undefined {
  let pattern: string | undefined;
  for (let i = 1; i < args.length; i += 2) {
    const [option, value] = [keyword(args[i]), args[i + 1]];
    if (value === undefined) throw syntaxError();
    if (option === 'MATCH') pattern = value;
    else if (option !== 'COUNT' || integer(value) < 1) throw syntaxError();
  }
  return pattern === undefined || pattern === '*' ? undefined : new Glob(Buffer.from(pattern, 'latin1'));
}
