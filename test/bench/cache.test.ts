import t from 'tap';
import { parseOptions } from '../../bench/harness/options.ts';
import { OPTIONS } from '../../bench/suites/cache/options.ts';
import { failuresOf, type Outcome, type Sample } from '../../bench/suites/cache/outcome.ts';
import { Trace } from '../../bench/suites/cache/trace.ts';

const FIRST: Sample = {
  ...{ seconds: 1, written: 100, refused: 0, failed: 0, reads: 100, hits: 10, redisHits: 10, slowestMs: 1 },
  ...{ keys: 90, bytes: 1200, capacity: 90, redisKeys: 90, evicted: 1, spared: 0, examined: 5, nodes: [] },
};
const LAST = { ...FIRST, seconds: 10, written: 1000, bytes: 1050, reads: 200, hits: 55, redisHits: 60 };
const GOOD: Outcome = {
  limit: 'size',
  wanted: { rate: 100, turnover: 10, bytes: 1000 },
  samples: [FIRST, LAST],
  cpuUs: { filling: 1, evicting: 2 },
  ...{ capacity: 90, refused: 0, failed: 0, firstError: null, hotLost: 0, otherLost: 0 },
};

t.test('each fault fails a run', async (t) => {
  t.strictSame(failuresOf(GOOD), []);
  const ending = (change: Partial<Sample>) => ({ samples: [FIRST, { ...LAST, ...change }] });
  const faults: [Partial<Outcome>, RegExp][] = [
    [{ refused: 1 }, /1 writes were refused/],
    [{ failed: 1 }, /1 requests failed/],
    [{ hotLost: 1 }, /hot keys/],
    [{ otherLost: 1 }, /outside the cache/],
    [{ samples: [{ ...LAST, evicted: 0 }] }, /any eviction/],
    [ending({ bytes: 1110 }), /strayed/],
    [ending({ bytes: 890 }), /strayed/],
    [ending({ capacity: 29 }), /shrank/],
    [ending({ hits: 54 }), /6.0 points/],
    [ending({ written: 940 }), /only 94 of 100/],
  ];
  for (const [fault, message] of faults) t.matchStrict(failuresOf({ ...GOOD, ...fault }), [message]);
});

t.test('options select the limits', async (t) => {
  const limits = (...args: string[]) => parseOptions(OPTIONS, args).values.limits.join();
  t.equal(limits(), 'disk,size,memory');
  t.equal(limits('--limit', 'size'), 'size');
  t.equal(limits('--disk', '0'), 'memory');
  t.equal(limits('--disk', '64'), 'disk');
  t.throws(() => limits('--disk', '0', '--limit', 'disk'), /above 0/);
  t.throws(() => limits('--mix', '100'), /--mix takes/);
});

t.test('cold keys are distinct, and have the given length and mix', async (t) => {
  const trace = new Trace(
    [
      { count: 9, bytes: 1 },
      { count: 1, bytes: 91 },
    ],
    20,
  );
  const items = Array.from({ length: 1000 }, () => trace.nextCold());
  t.equal(new Set(items.map(({ key }) => key).filter((key) => key.length === 20)).size, 1000);
  t.equal(Math.round(items.reduce((sum, { value }) => sum + value.length, 0) / 1000), trace.meanValueBytes);
});
