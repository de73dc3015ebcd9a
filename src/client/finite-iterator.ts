/** Gives `toArray` to the iterators that end by themselves, unlike watches and subscriptions. */

export interface FiniteIterator<T> extends AsyncGenerator<T, void, undefined> {
  /** Collects the remaining items in memory. */
  toArray(): Promise<T[]>;
}

export function withToArray<T>(items: AsyncGenerator<T, void, undefined>): FiniteIterator<T> {
  return Object.assign(items, { toArray: () => toArray(items) });
}

export async function toArray<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
