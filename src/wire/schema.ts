/**
 * Schemas for MessagePack values. A schema validates a decoded value, converts it to and from the form that the code uses, and
 * gives its type.
 *
 * Reading ignores unknown fields and surplus tuple elements, so that a newer release can add some. Writing validates nothing, and
 * keeps the order of the sender's fields.
 */
import { type Body, isMap } from './body.ts';

export interface Schema<T> {
  /** Never throws. A missing value is `undefined`. */
  read(wire: unknown): T | Invalid;
  write(value: T): unknown;
}

export type Infer<S> = S extends Schema<infer T> ? T : never;

export class Invalid {
  /** Set by {@link described}. */
  readonly problem: string | undefined;
  /** The path through maps to the invalid value, such as `restore.block`. */
  readonly field: string | undefined;

  constructor(problem?: string, field?: string) {
    this.problem = problem;
    this.field = field;
  }
}

const INVALID = new Invalid();

/** Undefined if the value is invalid. */
export function parse<T>(schema: Schema<T>, wire: unknown): T | undefined {
  const value = schema.read(wire);
  return value instanceof Invalid ? undefined : value;
}

// Plain values.

export function matching<T>(isValid: (wire: unknown) => wire is T): Schema<T> {
  return { read: (wire) => (isValid(wire) ? wire : INVALID), write: (value) => value };
}

export const string = matching((wire) => typeof wire === 'string');
export const boolean = matching((wire) => typeof wire === 'boolean');
export const number = matching((wire) => typeof wire === 'number');
export const bytes = matching((wire): wire is Uint8Array => wire instanceof Uint8Array);
export const count = integer(0);
/** Compare it with `true`: it may be absent. */
export const flag = lenient(boolean);
/** A value, and a map, that other code validates. */
export const opaque = matching((_wire): _wire is unknown => true);
export const opaqueMap = matching(isMap);

/** A safe integer within [min, max]. */
export function integer(min = -Infinity, max = Infinity): Schema<number> {
  return where(number, (value) => Number.isSafeInteger(value) && value >= min && value <= max);
}

export function oneOf<const T extends string>(...values: readonly T[]): Schema<T> {
  return matching((wire): wire is T => values.includes(wire as T));
}

// Missing and invalid values.

/** May be missing, but not invalid. */
export function optional<T>(schema: Schema<T>): Schema<T | undefined> {
  return orConstant(schema, undefined);
}

export function nullable<T>(schema: Schema<T>): Schema<T | null> {
  return orConstant(schema, null);
}

/** May be missing, and counts as missing if it is invalid. */
export function lenient<T>(schema: Schema<T>): Schema<T | undefined> {
  return fallback(optional(schema), undefined);
}

/** This release always sends it. If it is missing or invalid, the reader gets `value`. */
export function fallback<T>(schema: Schema<T>, value: NoInfer<T>): Schema<T> {
  return onInvalid(schema, () => value);
}

/** Names the error message for an invalid value, unless a schema inside has named one. */
export function described<T>(problem: string, schema: Schema<T>): Schema<T> {
  return onInvalid(schema, (invalid) => new Invalid(invalid.problem ?? problem, invalid.field));
}

function onInvalid<T>(schema: Schema<T>, replace: (invalid: Invalid) => T | Invalid): Schema<T> {
  return {
    read(wire) {
      const value = schema.read(wire);
      return value instanceof Invalid ? replace(value) : value;
    },
    write: schema.write,
  };
}

function orConstant<T, C>(schema: Schema<T>, constant: C): Schema<T | C> {
  return {
    read: (wire) => (wire === constant ? constant : schema.read(wire)),
    write: (value) => (value === constant ? constant : schema.write(value as T)),
  };
}

// Constraints and conversions.

export function where<T>(schema: Schema<T>, isValid: (value: T) => boolean): Schema<T> {
  return {
    read(wire) {
      const value = schema.read(wire);
      return value instanceof Invalid || isValid(value) ? value : INVALID;
    },
    write: schema.write,
  };
}

/** @param decode returns undefined for an invalid value. */
export function convert<W, T>(
  schema: Schema<W>,
  decode: (wire: W) => T | undefined,
  encode: (value: T) => NoInfer<W>,
): Schema<T> {
  return {
    read(wire) {
      const value = schema.read(wire);
      return value instanceof Invalid ? value : (decode(value) ?? INVALID);
    },
    write: (value) => schema.write(encode(value)),
  };
}

// Containers.

export function array<T>(item: Schema<T>, lengthMax = Infinity): Schema<readonly T[]> {
  return {
    read: (wire) =>
      Array.isArray(wire) && wire.length <= lengthMax ? readItems(wire, wire.length, () => item) : INVALID,
    write: (values) => values.map((value) => item.write(value)),
  };
}

/** Anything but an array counts as an empty one. */
export function arrayOrEmpty<T>(item: Schema<T>, lengthMax?: number): Schema<readonly T[]> {
  const { read, write } = array(item, lengthMax);
  return { read: (wire) => (Array.isArray(wire) ? read(wire) : []), write };
}

/** Drops the invalid items. */
export function validItems<T>(item: Schema<T>): Schema<readonly T[]> {
  return convert(
    array(lenient(item)),
    (values) => values.filter((value) => value !== undefined),
    (values) => values,
  );
}

export function tuple<T extends unknown[]>(...items: { [I in keyof T]: Schema<T[I]> }): Schema<Readonly<T>> {
  return {
    read: (wire) =>
      Array.isArray(wire) ? (readItems(wire, items.length, (i) => items[i]!) as T | Invalid) : INVALID,
    write: (values) => items.map((item, i) => item.write(values[i])),
  };
}

function readItems<T>(
  wire: readonly unknown[],
  length: number,
  schemaAt: (index: number) => Schema<T>,
): T[] | Invalid {
  const values: T[] = [];
  for (let i = 0; i < length; i++) {
    const value = schemaAt(i).read(wire[i]);
    if (value instanceof Invalid) return value;
    values.push(value);
  }
  return values;
}

type Fields = Readonly<Record<string, Schema<unknown>>>;
type Flat<T> = { readonly [K in keyof T]: T[K] };
type MapOf<F> = Flat<
  { [K in keyof F as undefined extends Infer<F[K]> ? never : K]: Infer<F[K]> } & {
    [K in keyof F as undefined extends Infer<F[K]> ? K : never]?: Infer<F[K]>;
  }
>;

export function map<F extends Fields>(fields: F): Schema<MapOf<F>> {
  const entries = Object.entries(fields);
  return {
    read(wire) {
      if (!isMap(wire)) return INVALID;
      const values: Record<string, unknown> = {};
      for (const [name, field] of entries) {
        const value = field.read(wire[name]);
        if (value instanceof Invalid)
          return new Invalid(value.problem, value.field === undefined ? name : `${name}.${value.field}`);
        if (value !== undefined) values[name] = value;
      }
      return values as MapOf<F>;
    },
    write(values) {
      const wire: Record<string, unknown> = { ...values };
      for (const [name, field] of entries) if (wire[name] !== undefined) wire[name] = field.write(wire[name]);
      return wire;
    },
  };
}

export const empty = map({});

type StepOf<V, Tag extends string> = { [K in keyof V]: Flat<Record<Tag, K> & MapOf<V[K]>> }[keyof V];

/** A map whose field `tag` selects its other fields. */
export function steps<V extends Readonly<Record<string, Fields>>, Tag extends string = 'step'>(
  variants: V,
  tag = 'step' as Tag,
): Schema<StepOf<V, NoInfer<Tag>>> {
  const schemas = new Map<unknown, Schema<unknown>>(
    Object.entries(variants).map(([step, fields]) => [step, map({ [tag]: string, ...fields })]),
  );
  const unknownStep = new Invalid(undefined, tag);
  return {
    read: (wire) =>
      (isMap(wire) ? (schemas.get(wire[tag])?.read(wire) ?? unknownStep) : INVALID) as
        | StepOf<V, Tag>
        | Invalid,
    write: (value) => schemas.get((value as Body)[tag])!.write(value),
  };
}
