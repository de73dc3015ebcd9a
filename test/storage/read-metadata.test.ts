/** `readMetadata` hides what a disk can cause, and nothing else. */
import t from 'tap';
import { AssertionFailure, definite } from '../../src/base/errors.ts';
import { HISTORY_KEY } from '../../src/storage/keyspace.ts';
import { readMetadata } from '../../src/storage/read-metadata.ts';

const readFailingWith = (error: Error) =>
  readMetadata(
    {
      getSync() {
        throw error;
      },
    },
    HISTORY_KEY,
  );

t.test('an unreadable record reads as an empty value', async (t) => {
  t.equal(readFailingWith(definite('STORAGE_FAILED', 'corrupt record'))?.length, 0);
});

t.test('a bug in the engine does not pass for an unreadable record', async (t) => {
  for (const error of [new AssertionFailure('planted'), new TypeError('planted')])
    t.throws(() => readFailingWith(error), error, error.constructor.name);
});
