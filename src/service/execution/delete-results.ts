/** Tells from an operation and its result whether it has deleted its key. An expiry, or the removal of a last element, does not count. */
import type { SequenceResult } from '../../ops/sequence.ts';
import type { Operation } from '../../ops/table.ts';
import type { Body } from '../../wire/body.ts';

export function mayDelete(operation: Operation): boolean {
  return operation.op === 'sequence' ? operation.operations.some(isDelete) : operation.op === 'delete';
}

export function hasDeleted(operation: Operation, result: unknown): boolean {
  if (operation.op !== 'sequence') return operation.op === 'delete' && (result as Body).done === true;
  const { answers } = result as SequenceResult;
  return operation.operations.some((each, i) => isDelete(each) && answers?.[i]?.done === true);
}

function isDelete({ op }: Body): boolean {
  return op === 'delete';
}
