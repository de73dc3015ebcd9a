/** The fields of a member in the overview. */
import t from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { reportedFields } from '../../src/monitoring/overview-member.ts';

t.test('a missing field, or one of the wrong type, is left out', async (t) => {
  const status = {
    software: 'quoral/0.1.0',
    memory: { rssBytes: 5 },
    disk: 7,
    antiEntropy: { repair: null },
  };
  t.strictSame(reportedFields(readStatus(status)), {
    version: '0.1.0',
    memory: { usedBytes: 5, limitBytes: 0, state: 'ok' },
  });
});

t.test('only members with hints are listed as targets', async (t) => {
  const targets = [
    { target: 'a', hints: 0 },
    { target: 'b', hints: 3, draining: true, bytes: 90 },
  ];
  t.strictSame(reportedFields({ hints: { hints: 3, replayed: 8, targets } }).hints, {
    hints: 3,
    replayed: 8,
    targets: [{ target: 'b', hints: 3, draining: true }],
  });
});
