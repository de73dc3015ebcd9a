/** The conditions on a string's value, which SET also takes, and the deletes that have one. */

import { transientCopy } from '../../../base/spare-memory.ts';
import type { Comparison } from '../../../ops/comparisons.ts';
import { READ_WRITE, WRITE } from '../../../service/access/key-access.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { keywordAt } from '../arguments.ts';
import { commandFor } from '../catalog/operation-commands.ts';
import { WRONG_TYPE, wrongArguments } from '../errors.ts';
import type { Command, CommandContext } from '../execution/command-context.ts';
import { replyDone } from '../replies.ts';

export const COMPARISON_SYNTAX = 'IFEQ ifeq-value | IFNE ifne-value';
/** Each takes one operand. */
export const COMPARISON_KEYWORDS: readonly string[] = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'];

const NO_DIGESTS =
  'ERR IFDEQ and IFDNE are not supported, because Quoral computes no XXH3 digests; compare the value with IFEQ or IFNE';
const INVALID_CONDITION = 'ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE';
const NOT_A_STRING = 'ERR Key should be of string type if conditions are specified';
const LOWER_CASE_BIT = 0x20;
const LOWER_CASE_I = 0x69;

const DELETING = { ...commandFor('compareAndDelete'), fence: 'release' } as const;

export const CONDITIONAL_DELETES: readonly Command[] = [
  {
    ...DELETING,
    name: 'delex',
    syntax: `key [condition: ${COMPARISON_SYNTAX}]`,
    keyAccess: (args, keyIndex) => (args.count > keyIndex + 1 ? READ_WRITE : WRITE),
    summary:
      'Deletes a key, optionally only if it has, or does not have, a given value. Returns 1 if it was deleted.',
    since: '8.4.0',
    begin: delex,
  },
  {
    ...DELETING,
    name: 'delifeq',
    syntax: 'key value',
    summary: 'Deletes a key only if it has a given value. Returns 1 if it was deleted.',
    since: '9.0.0',
    begin: (context, args) =>
      deleteIf(context, { operand: transientCopy(args.view(2)), differs: false }, WRONG_TYPE),
  },
];

/** Tests the first letter before it builds a string, because every SET with a TTL gets here. */
export function isComparisonAt(args: RequestArguments, i: number): boolean {
  return (
    (args.bytes[args.start(i)]! | LOWER_CASE_BIT) === LOWER_CASE_I &&
    COMPARISON_KEYWORDS.includes(keywordAt(args, i))
  );
}

/** @param i the index of one of {@link COMPARISON_KEYWORDS}. @returns the comparison, or an error text. */
export function comparisonAt(args: RequestArguments, i: number): Comparison | string {
  const keyword = keywordAt(args, i);
  if (keyword !== 'IFEQ' && keyword !== 'IFNE') return NO_DIGESTS;
  return { operand: transientCopy(args.view(i + 1)), differs: keyword === 'IFNE' };
}

function delex(context: CommandContext, args: RequestArguments): void {
  if (args.count === 2) return context.execute({ op: 'delete' }, replyDone);
  if (args.count !== 4) return context.fail(wrongArguments('delex'));
  if (!isComparisonAt(args, 2)) return refuseCondition(context);
  const comparison = comparisonAt(args, 2);
  if (typeof comparison === 'string') context.fail(comparison);
  else deleteIf(context, comparison, NOT_A_STRING);
}

/** Redis looks at the key before the condition. */
function refuseCondition(context: CommandContext): void {
  context.perform({ op: 'describe' }, ({ exists, type }) => {
    if (exists) context.fail(type === undefined ? INVALID_CONDITION : NOT_A_STRING);
    else context.reply((reply) => reply.integer(0));
  });
}

function deleteIf(context: CommandContext, comparison: Comparison, typeError: string): void {
  context.perform({ op: 'compareAndDelete', ...comparison }, (result) => {
    if (result.isCollection) context.fail(typeError);
    else context.reply((reply) => replyDone(reply, result));
  });
}
