import t from 'tap';
import { Rate } from '../../../src/gateway/redis/statistics/rate.ts';
import { Statistics } from '../../../src/gateway/redis/statistics/statistics.ts';

t.test('commands are counted by outcome', async (t) => {
  const statistics = new Statistics();
  statistics.onCommand('get', 2, 'done');
  statistics.onCommand('get', 3, 'failed');
  statistics.onCommand('get', 0, 'rejected');
  statistics.onCommand('set', 1, 'done');
  const { latency, ...counts } = statistics.commands.get('get')!;
  t.strictSame(counts, { calls: 2, elapsedMs: 5, failed: 1, rejected: 1 });
  t.equal(latency.total, 2, 'what was refused took no time');
  t.equal(statistics.commandsProcessed, 4);
});

t.test('errors are counted for a bounded number of codes', async (t) => {
  const statistics = new Statistics();
  for (const text of ['ERR syntax error', 'ERR other', 'NOPROTO', 'BUSY full']) statistics.onError(text);
  t.strictSame(Object.fromEntries(statistics.errors), { ERR: 2, NOPROTO: 1, BUSY: 1 });
  for (let i = 0; i < 1000; i++) statistics.onError(`X${i} text`);
  statistics.onError('ERR again');
  t.equal(statistics.errors.size, 128);
  t.equal(statistics.errors.get('ERR'), 3);
  t.equal(statistics.errorReplies, 1005);
});

t.test('a rate covers the time since it was last read', async (t) => {
  const rate = new Rate();
  t.equal(rate.of(500, 1000), 500);
  t.equal(rate.of(600, 1050), 500, 'too soon to tell');
  t.equal(rate.of(600, 3000), 50);
  t.equal(rate.of(600, 4000), 0);
  t.equal(rate.of(7, 5000), 7, 'the count has begun anew');
});

t.test('after a reset everything begins at 0', async (t) => {
  const statistics = new Statistics();
  for (let i = 0; i < 100; i++) statistics.onCommand('get', 1, 'done');
  statistics.onError('ERR no');
  statistics.inputBytes = 5;
  statistics.reset();
  t.matchStrict(statistics, { commandsProcessed: 0, inputBytes: 0, errorReplies: 0 });
  t.strictSame([statistics.commands.size, statistics.errors.size], [0, 0]);
});
