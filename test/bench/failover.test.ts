import t from 'tap';
import { writeThroughKill } from '../../bench/suites/failover/writes.ts';
import { TurningClock } from './scripted-network.ts';

/** Writes every 100 ms to a store that loses its first key in the kill, and then fails `failures` writes. */
async function measured(failures: number, fail: () => Promise<never>) {
  const clock = new TurningClock();
  const stored = new Map<string, string>();
  let failuresLeft = 0;
  const result = writeThroughKill({
    clock,
    keyPrefix: 'k',
    rate: 10,
    limitMs: 2000,
    client: {
      set: async (key, value) => (failuresLeft-- > 0 ? fail() : stored.set(key, value)),
      mget: async (keys) => keys.map((key) => stored.get(key) ?? null),
    },
    async kill() {
      stored.delete('k0');
      failuresLeft = failures;
    },
  });
  await clock.advanceAsync(10_000);
  return result;
}

const refuse = () => Promise.reject(new Error('refused'));

t.test('the gap, the failed writes and the lost writes are counted', async (t) => {
  t.matchStrict(await measured(4, refuse), { gapMs: 500, errors: { refused: 4 }, lost: 1 });
});

t.test('a write that gets no reply is an error', async (t) => {
  t.strictSame((await measured(2, () => new Promise(() => {}))).errors, { 'no reply': 2 });
});

t.test('a client that never resumes has an unknown gap', async (t) => {
  t.matchStrict(await measured(Number.POSITIVE_INFINITY, refuse), { gapMs: null, lost: null });
});
