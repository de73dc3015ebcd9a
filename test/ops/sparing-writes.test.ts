/** Which writes may run ahead of a key's waiters. */
import t from 'tap';
import { isSparing } from '../../src/ops/sparing-writes.ts';

for (const [line, expected] of [
  ['rpush a', true],
  ['lpop', false],
  ['ltrim 0 99', false],
  ['xadd * maxlen 0', true],
  ['xadd MAXLEN ~ 20 * f v', true],
  ['xadd nomkstream maxlen 0 * f v', false],
  ['xtrim MAXLEN 1', true],
  ['xtrim MAXLEN ~ 0', false],
  ['xtrim MINID 5', false],
  ['xgroup|destroy g', false],
] as const) {
  const [command, ...words] = line.split(' ');
  const args = words.map((word) => Buffer.from(word));
  t.equal(isSparing({ op: 'changeCollection', command, args }, 0), expected, line);
}
t.equal(isSparing({ op: 'expire', expiry: 6000 }, 5000), true);
t.equal(isSparing({ op: 'expire', expiry: 5010 }, 5000), false);
t.equal(isSparing({ op: 'changeCollection', command: 'xtrim', args: [null] }, 0), false, 'malformed');
