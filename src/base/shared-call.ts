/** Concurrent callers with the same name share one call of `start`. */
export function sharedCall<T>(
  calls: Map<string, Promise<T>>,
  name: string,
  start: () => Promise<T>,
): Promise<T> {
  return calls.getOrInsertComputed(name, () => start().finally(() => calls.delete(name)));
}
