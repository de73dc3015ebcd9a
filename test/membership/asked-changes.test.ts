/** What an operator may say of a change: a word that means nothing there is a mistake, and must not be passed over. */
import t from 'tap';
import { KvError } from '../../src/base/errors.js';
import { askedChange, imaginedJoin } from '../../src/membership/asked-changes.js';
import type { Body } from '../../src/wire/body.js';

const outcome = (take: (body: Body) => unknown, body: Body): string => {
  try {
    take(body);
    return 'taken';
  } catch (error) {
    return error instanceof KvError ? `${error.code}: ${error.message}` : String(error);
  }
};

t.test('a field that means nothing in this change is refused', async (t) => {
  t.equal(
    outcome(askedChange, { change: 'throttle', bytes: 1_000_000 }),
    'BAD_REQUEST: a change "throttle" has bytesPerSecond, force, not "bytes"',
    'members would copy as fast as they can',
  );
  t.matchStrict(outcome(askedChange, { change: 'leave', name: 'n2', forced: true }), /not "forced"$/);
  t.matchStrict(outcome(imaginedJoin, { change: 'join', name: 'n4', wieght: 2 }), /not "wieght"$/);
});

t.test('what there is is taken, and what is not said counts for nothing', async (t) => {
  t.equal(outcome(askedChange, { change: 'throttle', bytesPerSecond: 1_000_000, force: true }), 'taken');
  t.equal(outcome(askedChange, { change: 'leave', name: 'n2', plan: true, forced: undefined }), 'taken');
  t.equal(outcome(imaginedJoin, { change: 'join', name: 'n4', weight: 2, plan: true }), 'taken');
});
