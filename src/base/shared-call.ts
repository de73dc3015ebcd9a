/** Concurrent callers with the same name share one call of `start`. */
export function sharedCall<T>(
  calls: Map<string, Promise<T>>,
  name: string,
  start: () => Promise<T>,
): Promise<T> {
  let call = calls.get(name);
  if (call === undefined) {
    call = start().finally(() => calls.delete(name));
    calls.set(name, call);
  }
  return call;
}
