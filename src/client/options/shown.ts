/** Describes an invalid argument in an error message. */

/** The type of a value, or the class of a built-in object such as a Promise. */
export function kindOf(value: unknown): string {
  if (value === null) return 'null';
  if (typeof value !== 'object') return typeof value;
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  return tag === 'Object' ? 'object' : tag;
}

/** The value as JSON, or else its kind. */
export function showValue(value: unknown): string {
  try {
    return JSON.stringify(value) ?? kindOf(value);
  } catch {
    return kindOf(value); // A bigint, or a cycle.
  }
}
