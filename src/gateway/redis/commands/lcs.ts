/** LCS: compares two strings of one snapshot. A missing key counts as empty. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { isCollection } from '../../../collections/collection.ts';
import { badArgument, integer, keyword, syntaxError } from '../../../ops/collections/arguments.ts';
import { mapReply, type Reply } from '../../../ops/collections/reply.ts';
import { commonSubsequence } from '../../../ops/common-subsequence.ts';
import { EMPTY } from '../../../ops/string-value.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { Command } from '../execution/command-context.ts';
import { derivingCommand } from './deriving.ts';

export const LCS: Command = {
  name: 'lcs',
  syntax: 'key1:key key2:key [LEN] [IDX] [MINMATCHLEN len] [WITHMATCHLEN]',
  flags: ['readonly'],
  group: 'string',
  summary: 'Returns the longest common subsequence of two values, its length, or its positions.',
  since: '7.0.0',
  complexity: 'O(N*M) where N and M are the lengths of the values',
  ...derivingCommand(([first, second, ...options], _keys, view) =>
    compare(stringAt(view, first!), stringAt(view, second!), options),
  ),
};

function stringAt(view: TransactionView, key: string): Uint8Array {
  const { value = EMPTY } = view.readWhole(latin1Bytes(key));
  if (isCollection(value)) throw badArgument('The specified keys must contain string values');
  return value;
}

function compare(a: Uint8Array, b: Uint8Array, options: readonly string[]): Reply {
  const { flags, lengthMin } = parseOptions(options);
  const matches = commonSubsequence(a, b);
  const total = matches.reduce((sum, { length }) => sum + length, 0);
  if (flags.has('LEN')) return total;
  if (!flags.has('IDX'))
    return matches.reduce((rest, { startInA, length }) => latin1(a, startInA, length) + rest, '');
  const rows = matches
    .filter(({ length }) => length >= lengthMin)
    .map(({ startInA, startInB, length }) => [
      [startInA, startInA + length - 1],
      [startInB, startInB + length - 1],
      ...(flags.has('WITHMATCHLEN') ? [length] : []),
    ]);
  return mapReply([
    ['matches', rows],
    ['len', total],
  ]);
}

function parseOptions(args: readonly string[]): { flags: Set<string>; lengthMin: number } {
  const flags = new Set<string>();
  let lengthMin = 0;
  for (let i = 0; i < args.length; i++) {
    const option = keyword(args[i]);
    if (option === 'LEN' || option === 'IDX' || option === 'WITHMATCHLEN') flags.add(option);
    else if (option === 'MINMATCHLEN' && i + 1 < args.length) lengthMin = integer(args[++i]!);
    else throw syntaxError();
  }
  if (flags.has('LEN') && flags.has('IDX'))
    throw badArgument('If you want both the length and indexes, please just use IDX.');
  return { flags, lengthMin };
}
