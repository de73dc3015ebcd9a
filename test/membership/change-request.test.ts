/** Validation of cluster change requests: an unknown field is a typo, and must not be ignored. */
import t from 'tap';
import { KvError } from '../../src/base/errors.ts';
import { parseChangeRequest, plannedJoin } from '../../src/membership/changes/change-request.ts';
import type { Body } from '../../src/wire/body.ts';

const outcome = (take: (body: Body) => unknown, body: Body): string => {
  try {
    take(body);
    return 'taken';
  } catch (error) {
    return error instanceof KvError ? `${error.code}: ${error.message}` : String(error);
  }
};

t.test('a field that the change does not allow is rejected', async (t) => {
  t.equal(
    outcome(parseChangeRequest, { change: 'throttle', bytes: 1_000_000 }),
    'BAD_REQUEST: unknown field "bytes" in change "throttle" (allowed: bytesPerSecond, force)',
    'members would copy as fast as they can',
  );
  t.matchStrict(
    outcome(parseChangeRequest, { change: 'leave', name: 'n2', forced: true }),
    /unknown field "forced" in/,
  );
  t.matchStrict(outcome(plannedJoin, { change: 'join', name: 'n4', wieght: 2 }), /unknown field "wieght" in/);
});

t.test('allowed fields are accepted, and undefined ones are ignored', async (t) => {
  t.equal(
    outcome(parseChangeRequest, { change: 'throttle', bytesPerSecond: 1_000_000, force: true }),
    'taken',
  );
  t.equal(
    outcome(parseChangeRequest, { change: 'leave', name: 'n2', plan: true, forced: undefined }),
    'taken',
  );
  t.equal(outcome(plannedJoin, { change: 'join', name: 'n4', weight: 2, plan: true }), 'taken');
});
