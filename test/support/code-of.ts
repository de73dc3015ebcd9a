import { KvError } from '../../src/base/errors.ts';

/** The code of an error that a promise is rejected with; undefined when it resolves. */
export function codeOf(promise: Promise<unknown>): Promise<string | undefined> {
  return promise.then(
    () => undefined,
    (error: unknown) => (error instanceof KvError ? error.code : String(error)),
  );
}
