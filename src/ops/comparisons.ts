/** Writes that depend on a string's current value. */
import { definite } from '../base/errors.ts';
import { spendOnCopy } from '../base/work-meter.ts';
import { isTypedCollection } from '../collections/collection.ts';
import { type Body, bytesField } from '../wire/body.ts';
import { ABSENT, requireString } from './key-view.ts';
import { SET, type SetArgs, setEvents } from './keys.ts';
import { type Done, type OperationType, onString, type StringOperation } from './operation-type.ts';

/** The value must equal `operand`, or with `differs` must not. An absent key differs from every value. */
export type Comparison = { readonly operand: Uint8Array; readonly differs: boolean };

const COMPARE_AND_SET: StringOperation<SetArgs & Comparison, Done> = {
  command: SET.command,
  access: 'write',
  grows: true,
  events: setEvents,
  parse: (body, nowMs) => ({ ...SET.parse(body, nowMs), ...comparisonIn(body) }),
  apply: (args, found, nowMs) =>
    isMet(args, found.value) ? SET.apply(args, found, nowMs) : { result: { done: false } },
};

/** A collection is kept, and reported in the result, because DELEX and DELIFEQ have different errors for it. */
const COMPARE_AND_DELETE: OperationType<Comparison, Done & { readonly isCollection?: true }> = {
  command: { name: 'delex', category: 'string', isFast: true },
  access: 'write',
  events: () => [],
  parse: comparisonIn,
  apply(comparison, found) {
    if (isTypedCollection(found.value)) return { result: { done: false, isCollection: true } };
    const { value } = requireString(found);
    const done = value !== undefined && isMet(comparison, value);
    return { next: done ? ABSENT : undefined, result: { done } };
  },
};

export const COMPARISON_OPERATIONS = {
  compareAndSet: onString(COMPARE_AND_SET),
  compareAndDelete: COMPARE_AND_DELETE,
};

function isMet({ operand, differs }: Comparison, value: Uint8Array | undefined): boolean {
  if (value?.length !== operand.length) return differs;
  spendOnCopy(value.length);
  return (Buffer.compare(value, operand) !== 0) === differs;
}

function comparisonIn(body: Body): Comparison {
  const operand = bytesField(body, 'operand');
  if (operand === undefined) throw definite('BAD_REQUEST', 'operand must be bytes');
  return { operand, differs: body.differs === true };
}
