/** When a node's health score becomes a warning. */
import t from 'tap';
import { warningsOf } from '../../src/monitoring/status-warnings.js';

function isCalledSlow(...peers: string[]): boolean {
  const members = ['self', ...peers].map((state, i) => ({ name: `n${i}`, state }));
  return warningsOf({ health: 4, members }).some(({ text }) => text.startsWith('running slowly'));
}

t.test('a score that cannot fall, because all peers are faulty, is no warning', async (t) => {
  t.notOk(isCalledSlow('faulty', 'faulty'));
  t.ok(isCalledSlow('faulty', 'alive'));
  t.ok(isCalledSlow());
});
