/**
 * A template declares the fields of a report by example: `0` for a number, `''` for a string, a list of one element for
 * a list. Its TypeScript type is the type of the report, and {@link conform} checks a received report against it.
 */

/** A report from a node of any release, in which any field may be missing. */
export type Reported<T> = T extends Uint8Array
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Reported<Item>[]
    : T extends object
      ? { readonly [K in keyof T]?: Reported<T[K]> | undefined }
      : T;

class Nullable {
  readonly template: unknown;

  constructor(template: unknown) {
    this.template = template;
  }
}

export function nullable<T>(template: T): T | null {
  return new Nullable(template) as T;
}

/** Fields that a report has only at times. Spread the result into the template. */
export function optional<T>(fields: T): Partial<T> {
  return fields;
}

/**
 * Copies a value without the fields and list elements of the wrong type. Fields that the template lacks stay, because a
 * later release may have added them. Never throws.
 */
export function conform<T>(template: T, value: unknown): Reported<T> | undefined;
export function conform(template: unknown, value: unknown): unknown {
  if (template instanceof Nullable) return value === null ? null : conform(template.template, value);
  if (template instanceof Uint8Array) return value instanceof Uint8Array ? value : undefined;
  if (Array.isArray(template))
    return Array.isArray(value)
      ? value.map((item) => conform(template[0], item)).filter((item) => item !== undefined)
      : undefined;
  if (isMap(template)) {
    if (!isMap(value)) return undefined;
    const fields = Object.entries(value).map(([name, field]) => [
      name,
      Object.hasOwn(template, name) ? conform(template[name], field) : field,
    ]);
    return Object.fromEntries(fields.filter(([, field]) => field !== undefined));
  }
  if (typeof template === 'number') return Number.isFinite(value) ? value : undefined;
  if (typeof template === 'string' && typeof value === 'number') return String(value);
  return typeof value === typeof template ? value : undefined;
}

function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !ArrayBuffer.isView(value);
}
