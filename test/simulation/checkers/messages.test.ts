/** The checker of published messages, on histories with known verdicts. */
import t from 'tap';
import { findMisorderedMessages, findWrongMessages, type Published } from './messages.ts';

const SENT: readonly Published[] = [
  { id: 'a1', connection: 'a', outcome: new Map([['k', 2]]) },
  { id: 'a2', connection: 'a', outcome: new Map([['l', 1]]) },
  { id: 'b1', connection: 'b', outcome: new Map([['k', 1]]) },
  { id: 'b2', connection: 'b', outcome: 'failed' },
  { id: 'b3', connection: 'b', outcome: 'unknown' },
];

t.test('each violation is reported, and nothing else', async (t) => {
  for (const [received, ...expected] of [
    ['b1 a1 a2'],
    ['b1 a1 b3 a2'],
    ['a1 b1 a2', 'b1 arrived after a1, against the order of the commits on k'],
    ['b1 a2 a1', 'a1 arrived after a2, against the order of connection a'],
    ['b1 a1', 'a2 committed, but never arrived'],
    ['b1 a1 a2 a2', 'a2 arrived twice'],
    ['b1 b2 a1 a2', 'b2 arrived, but did not commit'],
  ]) {
    const ids = received!.split(' ');
    t.strictSame(
      [...findWrongMessages(SENT, ids), ...findMisorderedMessages(SENT, ids)],
      expected,
      received!,
    );
  }
});
