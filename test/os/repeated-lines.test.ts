import t from 'tap';
import { RepeatedLines } from '../../src/os/repeated-lines.ts';

t.test('a line is logged ten times in ten seconds, and the next counts those suppressed', async (t) => {
  const lines = new RepeatedLines();
  const said = Array.from({ length: 1000 }, (_, i) => lines.next('a client left', i));
  t.strictSame(said.slice(0, 10), Array(10).fill(0));
  t.ok(said.slice(10).every((leftOut) => leftOut === undefined));
  t.equal(lines.next('a member left', 1000), 0, 'others are written');
  t.equal(lines.next('a client left', 10_000), 990);
  t.equal(lines.next('a client left', 10_001), 0);
});

t.test('infrequent lines are always logged', async (t) => {
  const lines = new RepeatedLines();
  for (let i = 0; i < 100; i++) t.equal(lines.next('a client left', i * 1500), 0);
});
