/** What a target reports about the requests that were forwarded to it. */
import t from 'tap';
import { definite, indefinite } from '../../src/base/errors.ts';
import { ReplyLog } from '../../src/transactions/forwarding/reply-log.ts';

const run = (log: ReplyLog, number: number, execute: () => Promise<number>, lowestOpen = 1) =>
  log.run(number, lowestOpen, execute, (bytes) => new Uint8Array(bytes)).catch(({ code }) => code);
const stepsOf = (log: ReplyLog, ...numbers: number[]) =>
  Promise.all(numbers.map(async (number) => (await log.outcomeOf(number)).step));

t.test('only a definite error or a request that has not arrived counts as never', async (t) => {
  const log = new ReplyLog('s');
  await run(log, 1, async () => 1);
  await run(log, 2, () => Promise.reject(definite('BUSY', '')));
  await run(log, 3, () => Promise.reject(indefinite('QUORUM_TIMEOUT', '')));
  t.strictSame(await stepsOf(log, 1, 2, 3, 5, 4), ['replied', 'never', 'unknown', 'never', 'never']);
  t.strictSame([await run(log, 4, async () => 1), await run(log, 6, async () => 1)], ['TIMEOUT', 1]);
  t.strictSame(await stepsOf(log, 4, 6), ['never', 'replied']);
});

t.test('closed requests, and the oldest beyond 1 MiB, become unknown', async (t) => {
  const log = new ReplyLog('s');
  await run(log, 1, async () => 1);
  await run(log, 2, async () => 600_000, 2);
  t.strictSame(await stepsOf(log, 1, 2), ['unknown', 'replied']);
  await run(log, 3, async () => 600_000, 2);
  t.strictSame(await stepsOf(log, 2, 3), ['unknown', 'replied']);
});
