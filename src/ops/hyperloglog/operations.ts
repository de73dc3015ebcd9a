/** The entries of the operation table for one HyperLogLog. */

import { definite } from '../../base/errors.ts';
import { arrayField } from '../../wire/body.ts';
import { type Done, type Exists, type NoArgs, onString, type StringOperation } from '../operation-type.ts';
import { forEachPacked, type PackedArguments, packedField } from '../packed-arguments.ts';
import { Sketch } from './sketch.ts';

/** `done` if it has created the key or raised a register. Otherwise it writes nothing. */
const ADD_DISTINCT: StringOperation<
  { readonly elements: readonly Uint8Array[]; readonly packed?: PackedArguments },
  Done
> = {
  command: { name: 'pfadd', category: 'hyperloglog', isFast: true },
  access: 'blind',
  grows: true,
  events: () => ['pfadd'],
  parse(body) {
    const elements = arrayField(body, 'elements');
    if (elements?.every((element) => element instanceof Uint8Array))
      return { elements, ...packedField(body) };
    throw definite('BAD_REQUEST', 'elements must be an array of bytes');
  },
  apply({ elements, packed }, { value, expiryMs }) {
    const sketch = new Sketch(value);
    for (const element of elements) sketch.add(element);
    if (packed !== undefined) forEachPacked(packed, (element) => sketch.add(element));
    const done = sketch.isChanged;
    return { next: done ? { value: sketch.encode(), expiryMs } : undefined, result: { done } };
  },
};

/** The count has up to 63 bits, so it is a decimal string. */
const COUNT_DISTINCT: StringOperation<NoArgs, Exists & { readonly count: string }> = {
  command: { name: 'pfcount', category: 'hyperloglog' },
  access: 'read',
  parse: () => ({}),
  apply: (_, { value }) => ({
    result: {
      exists: value !== undefined,
      count: value === undefined ? '0' : String(new Sketch(value).count()),
    },
  }),
};

export const HYPERLOGLOG_OPERATIONS = {
  addDistinct: onString(ADD_DISTINCT),
  countDistinct: onString(COUNT_DISTINCT),
};
