/**
 * The values of a view: checks them with its schema, and converts them with its codec. Only an async schema causes a promise.
 *
 * Every read validates, because other programs can write the keys too. A write must therefore store a value that the schema turns
 * into the same output again. It stores the first of these that the codec takes and that does so:
 *
 * 1. The output. This fixes defaults such as a random id, and leaves out the fields that the schema strips.
 * 2. The output's fields with the input's values, so that a transform of a field is not applied twice.
 * 3. The input, for a transform that changes the shape.
 */
import { isDeepStrictEqual } from 'node:util';
import { type BytesLike, toBytes } from '../../base/bytes.ts';
import { definite, type KvError, messageOf } from '../../base/errors.ts';
import { kindOf } from '../options/shown.ts';
import { isBytesLike } from '../requests/operations.ts';
import { showKey } from '../transport/errors.ts';
import { type Codec, DEPTH_MAX, isPlainObject } from './codecs.ts';
import type { SchemaIssue, StandardSchema, Validation } from './standard-schema.ts';

export type MaybePromise<T> = T | Promise<T>;

export interface Encoded {
  readonly stored: BytesLike;
  /** The value that a read of `stored` returns. */
  readonly output: unknown;
}

const ISSUES_SHOWN = 3;
const NO_VALUE = 'null and undefined stand for an absent key, and cannot be values';
const UNSTABLE = 'its schema gives another result each time, so a read would return another value';

export class ValueCodec {
  readonly #codec: Codec;
  readonly #schema: StandardSchema['~standard'] | undefined;

  constructor(codec: Codec, schema: StandardSchema | undefined) {
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
      throw definite(
        'BAD_REQUEST',
        'value must be a Standard Schema, as from Zod or Valibot; pass a codec as codec',
      );
    this.#codec = codec;
    this.#schema = schema?.['~standard'];
  }

  /** @throws KvError `BAD_REQUEST` if the schema or the codec refuses the value. */
  encode(input: unknown, key: string): MaybePromise<Encoded> {
    const refuse: Refuse = (problem, cause) =>
      definite('BAD_REQUEST', `invalid value for ${showKey(toBytes(key))}: ${problem}`, cause);
    return this.#validate(input, refuse, (output) =>
      isSame(input, output, 0)
        ? { stored: this.#store(output, refuse), output }
        : this.#firstStable([output, withValuesOf(input, output, 0), input], output, refuse),
    );
  }

  /** @throws KvError `WRONG_TYPE` if the codec or the schema refuses the stored value. */
  decode(bytes: Uint8Array, key: BytesLike): MaybePromise<unknown> {
    const refuse: Refuse = (problem, cause) =>
      definite('WRONG_TYPE', `${showKey(toBytes(key))} holds an invalid value: ${problem}`, cause);
    let value: unknown;
    try {
      value = this.#codec.decode(bytes);
    } catch (cause) {
      throw refuse(messageOf(cause), cause);
    }
    return this.#validate(value, refuse, (output) => output);
  }

  #validate<T>(value: unknown, refuse: Refuse, next: (output: unknown) => MaybePromise<T>): MaybePromise<T> {
    return this.#runSchema(value, (result) => {
      if (result.issues !== undefined) throw refuse(showIssues(result.issues), result.issues);
      if (result.value === null || result.value === undefined) throw refuse(NO_VALUE);
      return next(result.value);
    });
  }

  /** A transform that throws, as `JSON.parse` or `BigInt` does, counts as an issue. */
  #runSchema<T>(value: unknown, next: (result: Validation) => MaybePromise<T>): MaybePromise<T> {
    let result: MaybePromise<Validation>;
    try {
      result = this.#schema?.validate(value) ?? { value };
    } catch (error) {
      result = thrownIssue(error);
    }
    return 'then' in result ? Promise.resolve(result).catch(thrownIssue).then(next) : next(result);
  }

  #store(value: unknown, refuse: Refuse): BytesLike {
    try {
      const stored = this.#codec.encode(value);
      if (isBytesLike(stored)) return stored;
      throw new TypeError(`the codec must return a string or a Uint8Array, not ${kindOf(stored)}`);
    } catch (cause) {
      throw refuse(messageOf(cause), cause);
    }
  }

  #firstStable(
    candidates: unknown[],
    output: unknown,
    refuse: Refuse,
    failure?: unknown,
  ): MaybePromise<Encoded> {
    if (candidates.length === 0) throw failure ?? refuse(UNSTABLE);
    const [candidate, ...rest] = candidates;
    return this.#runSchema(candidate, (result) => {
      if (result.issues !== undefined || !isSame(result.value, output, 0))
        return this.#firstStable(rest, output, refuse, failure);
      try {
        return { stored: this.#store(candidate, refuse), output };
      } catch (error) {
        return this.#firstStable(rest, output, refuse, failure ?? error);
      }
    });
  }
}

type Refuse = (problem: string, cause?: unknown) => KvError;

function thrownIssue(error: unknown): Validation {
  return { issues: [Object.assign({ message: messageOf(error) }, { error })] };
}

function showIssues(issues: readonly SchemaIssue[]): string {
  const shown = issues.slice(0, ISSUES_SHOWN).map(({ message, path = [] }) => {
    const steps = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step));
    return steps.length === 0 ? message : `${steps.join('.')}: ${message}`;
  });
  if (issues.length > ISSUES_SHOWN) shown.push(`and ${issues.length - ISSUES_SHOWN} more`);
  return shown.join('; ');
}

/** Deep equality in which an undefined field equals a missing one. It runs on every write, so plain data has a fast path. */
function isSame(a: unknown, b: unknown, depth: number): boolean {
  if (Object.is(a, b)) return true;
  if (depth === DEPTH_MAX) return false;
  if (Array.isArray(a) && Array.isArray(b)) {
    for (let i = 0; i < a.length; i++) if (!isSame(a[i], b[i], depth + 1)) return false;
    return a.length === b.length;
  }
  if (!isPlainObject(a) || !isPlainObject(b)) return isDeepStrictEqual(a, b);
  for (const name in a) if (!isSame(a[name], b[name], depth + 1)) return false;
  for (const name in b) if (a[name] === undefined && b[name] !== undefined) return false;
  return true;
}

/** The shape of `output`, with the values of `input` wherever it has one. */
function withValuesOf(input: unknown, output: unknown, depth: number): unknown {
  if (input === undefined) return output;
  if (input === output || depth === DEPTH_MAX) return input;
  if (Array.isArray(input) && Array.isArray(output))
    return output.map((item, i) => withValuesOf(input[i], item, depth + 1));
  if (!isPlainObject(input) || !isPlainObject(output)) return input;
  return Object.fromEntries(
    Object.entries(output).map(([name, field]) => [name, withValuesOf(input[name], field, depth + 1)]),
  );
}
