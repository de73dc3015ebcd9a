/** An object that keeps the order of its keys. A plain one lists integer keys first, in ascending order. */

const INTEGER = /^\d{1,10}$/;

/**
 * Like `Object.fromEntries`, for `JSON.stringify`. A copy of the result loses the order, and `structuredClone` may refuse it.
 * @param entries must have distinct keys.
 */
export function orderedObject<T>(entries: readonly (readonly [string, T])[]): Readonly<Record<string, T>> {
  const object = Object.fromEntries(entries);
  const keys = entries.map(([key]) => key);
  return keys.some((key) => INTEGER.test(key)) ? new Proxy(object, { ownKeys: () => keys }) : object;
}
