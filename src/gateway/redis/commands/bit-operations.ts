/** BITOP: combines values bit by bit, in one transaction. A shorter or missing value is padded with zeros. */

import { spendOnScan } from '../../../base/work-meter.ts';
import { EMPTY } from '../../../ops/string-value.ts';
import { READ, WRITE } from '../../../service/access/key-access.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt } from '../arguments.ts';
import { SYNTAX_ERROR } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { writeKeyOnView } from '../execution/key-writes.ts';

const OPERATORS = ['AND', 'OR', 'XOR', 'NOT'] as const;
type Operator = (typeof OPERATORS)[number];
const FIRST_SOURCE = 3;

export const BITOP: Command = {
  name: 'bitop',
  syntax: '<operation: AND|OR|XOR|NOT> destkey:key key [key ...]',
  categories: ['bitmap'],
  flags: ['write', 'denyoom'],
  firstKeyAccess: WRITE,
  keyAccess: READ,
  needsView: true,
  group: 'string',
  summary: 'Atomically stores the bitwise AND, OR, XOR or NOT of values, and returns its length.',
  since: '2.6.0',
  complexity: 'O(N) where N is the total length of the values',
  begin,
};

function begin(context: CommandContext, args: RequestArguments): void {
  const operator = OPERATORS.find((each) => each === keywordAt(args, 1));
  if (operator === undefined) return context.fail(SYNTAX_ERROR);
  if (operator === 'NOT' && args.count > FIRST_SOURCE + 1)
    return context.fail('ERR BITOP NOT must be called with a single source key.');
  const destination = args.copy(2);
  const sources = sourcesOf(args);
  context.transact({
    keys: [destination, ...sources.map(({ key }) => key)],
    run(view) {
      const values = sources.map(({ key }) => view.execute(key, { op: 'get' }).entry?.value ?? EMPTY);
      const length = values.reduce((longest, value) => Math.max(longest, value.length), 0);
      const result = new Uint8Array(length).fill(operator === 'AND' || operator === 'NOT' ? 0xff : 0);
      if (operator === 'AND')
        result.fill(
          0,
          values.reduce((shortest, value) => Math.min(shortest, value.length), length),
        );
      for (const [i, value] of values.entries())
        if (operator !== 'XOR' || sources[i]!.mentions % 2 === 1) combine(operator, result, value);
      writeKeyOnView(view, { key: destination, value: length === 0 ? undefined : result });
      return (reply) => reply.integer(length);
    },
  });
}

/** Each distinct key is combined at most once, so that repeating a large one costs nothing. */
function sourcesOf(args: RequestArguments): { key: Uint8Array; mentions: number }[] {
  const sources = new Map<string, { key: Uint8Array; mentions: number }>();
  for (let i = FIRST_SOURCE; i < args.count; i++) {
    const name = args.text(i);
    const source = sources.get(name) ?? { key: args.copy(i), mentions: 0 };
    source.mentions++;
    sources.set(name, source);
  }
  return [...sources.values()];
}

/** NOT is an XOR with all ones. */
function combine(operator: Operator, result: Uint8Array, value: Uint8Array): void {
  spendOnScan(value.length);
  if (operator === 'AND') for (let i = 0; i < value.length; i++) result[i]! &= value[i]!;
  else if (operator === 'OR') for (let i = 0; i < value.length; i++) result[i]! |= value[i]!;
  else for (let i = 0; i < value.length; i++) result[i]! ^= value[i]!;
}
