/** What the tests of peer and client RPCs check of a schema, and the bodies on which they check it. */
import { isDeepStrictEqual } from 'node:util';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import { type Body, decodeBody, encodeBody, isMap } from '../../src/wire/body.ts';
import { HEADER_BYTES } from '../../src/wire/frame.ts';
import * as s from '../../src/wire/schema.ts';
import { written } from '../support/wire.ts';
import { EXAMPLES } from './format-examples.ts';

const ODD_VALUES = [
  undefined,
  null,
  true,
  false,
  -1,
  0,
  1,
  1.5,
  4096,
  2 ** 32,
  2 ** 53,
  '',
  'constructor',
  [],
  [[]],
  {},
  new Uint8Array(0),
  new Uint8Array(3),
];

export const transmitted = (body: unknown): Body => decodeBody(encodeBody(body))!;

export function examplesOf(title: RegExp): Body[] {
  return Object.entries(EXAMPLES)
    .filter(([name]) => title.test(name))
    .map(([, write]) => decodeBody(written(write).subarray(HEADER_BYTES))!);
}

/** Replaces or removes one value, at any depth. */
export function mutated(value: unknown, random: SeededRandom, isRoot = true): unknown {
  if (!isRoot && random.below(3) === 0) return ODD_VALUES[random.below(ODD_VALUES.length)];
  if (value instanceof Uint8Array) return value.slice(0, random.below(value.length + 1));
  if (Array.isArray(value)) {
    const at = random.below(value.length + 1);
    return value.toSpliced(at, 1, mutated(value[at], random, false));
  }
  if (!isMap(value)) return mutated(value, random, false);
  const names = [...Object.keys(value), 'other'];
  const name = names[random.below(names.length)]!;
  return { ...value, [name]: mutated(value[name], random, false) };
}

/** The property that the schema violates for this body, if any. */
export function violation(schema: s.Schema<unknown>, body: Body): string | undefined {
  const value = s.parse(schema, body);
  if (schema !== s.opaqueMap && !isDeepStrictEqual(s.parse(schema, { ...body, newerField: 1 }), value))
    return 'an unknown field matters';
  if (value !== undefined && !isDeepStrictEqual(schema.read(transmitted(schema.write(value))), value))
    return 'a value changes in transit';
  return undefined;
}
