/** The parts of `npm run bench -- scale` that need no servers: options, checks, verdicts and the report. */
import t from 'tap';
import { Payload } from '../../bench/load/payload.ts';
import { failure, inSeconds, moreThan } from '../../bench/suites/scale/figure.ts';
import { whileCollecting } from '../../bench/suites/scale/removal.ts';
import type { Cell } from '../../bench/suites/scale/report.ts';
import { rowsAt } from '../../bench/suites/scale/rows.ts';
import { SeenKeys } from '../../bench/suites/scale/scans.ts';
import { levelsOf, type SteadyInterval } from '../../bench/suites/scale/steady.ts';
import { scaleSuite } from '../../bench/suites/scale/suite.ts';
import { reportOf, valuesOf } from './suites.ts';

const settingsOf = (...args: string[]) => valuesOf(scaleSuite, args);

function minutes(change: (minute: number) => Partial<SteadyInterval>): SteadyInterval[] {
  const level = {
    rate: 5000,
    p99Us: 2000,
    errors: 0,
    rssBytes: 1e8,
    diskBytes: 5e8,
    dbsize: 3e6,
    tombstones: 9e4,
  };
  return Array.from({ length: 10 }, (_, i) => ({ ...level, endS: 60 * (i + 1), ...change(i + 1) }));
}

t.test('the sizes are a factor of ten apart', async (t) => {
  t.strictSame(settingsOf().sizes, [300_000, 3_000_000]);
  t.strictSame(settingsOf('--keys', '20000').sizes, [2000, 20_000]);
});

t.test('an invalid option is rejected with its valid values', async (t) => {
  t.throws(() => settingsOf('--only', 'scan,scam'), /no row "scam"; choose from .*steady/);
  t.throws(() => settingsOf('--kvd', 'missing/kvd.js'), /give the dist\/cli\/kvd.js/);
  t.throws(() => settingsOf('--keys', '10'), /--keys must be an integer from 1000/);
});

t.test('rows run in their own order, and copies at the larger size only on request', async (t) => {
  const names = (keys: number, ...args: string[]) =>
    rowsAt(keys, settingsOf('--only', 'disk,join,scan', ...args)).map(({ name }) => name);
  t.strictSame(names(300_000), ['scan', 'join', 'disk']);
  t.strictSame(names(3_000_000), ['scan']);
  t.strictSame(names(3_000_000, '--copy-large'), ['scan', 'join']);
});

t.test('a scan must return each permanent key exactly once', async (t) => {
  const payload = new Payload(0, 0);
  const seen = new SeenKeys(2);
  for (const key of [Buffer.from('rare:1'), payload.key(2).slice(), payload.key(1).slice()]) seen.add(key);
  t.throws(() => seen.checkComplete(), /returned 1 of 2 keys/);
  t.throws(() => seen.add(payload.key(1)), /key:000000000001 twice/);
  seen.add(payload.key(0));
  t.doesNotThrow(() => seen.checkComplete());
});

t.test('the rate during a collection leaves out the wait before it', async (t) => {
  const progress = [
    { atS: 0, waiting: 10, counter: 0 },
    { atS: 1, waiting: 10, counter: 1000 },
    { atS: 2, waiting: 4, counter: 1100 },
    { atS: 3, waiting: 0, counter: 1200 },
  ];
  t.strictSame(whileCollecting(progress), { rate: 100, seconds: 2 });
  t.equal(whileCollecting(progress.slice(0, 2)), undefined);
});

t.test('growth is not level, but a warm-up and a sawtooth are', async (t) => {
  const growing = (change: (minute: number) => Partial<SteadyInterval>) =>
    Object.entries(levelsOf(minutes(change), 5000)).flatMap(([name, isLevel]) => (isLevel ? [] : [name]));
  t.strictSame(
    growing((minute) => (minute < 3 ? { rssBytes: 1e7, rate: 3000 } : {})),
    [],
  );
  t.strictSame(
    growing((minute) => ({ diskBytes: 5e8 + (minute % 3) * 1e8 })),
    [],
  );
  t.strictSame(
    growing((minute) => ({ diskBytes: 5e8 + minute * 5e7 })),
    ['diskBytes'],
  );
  t.strictSame(
    growing((minute) => ({ rssBytes: 1e8 + minute * 1e7 })),
    ['rssBytes'],
  );
  t.strictSame(
    growing((minute) => ({ dbsize: 3e6 + minute * 1e5, tombstones: minute * 1e5 })),
    ['dbsize', 'tombstones'],
  );
  t.strictSame(
    growing((minute) => (minute === 6 ? { rate: 4000 } : {})),
    ['rate'],
  );
  t.strictSame(
    growing(() => ({ dbsize: Number.NaN })),
    ['dbsize'],
  );
});

t.test('the report shows each figure beside its target, and why a row failed', async (t) => {
  const cells: Cell[] = [
    { row: 'prefix', store: 'Redis', keys: 300_000, ...inSeconds(0.1234, 'quick') },
    { row: 'prefix', store: 'Quoral', keys: 3_000_000, ...moreThan(45, 'found 3 keys') },
    { row: 'prefix', store: 'Quoral', keys: 300_000, ...failure('a key is missing') },
  ];
  const intervals = minutes((minute) => ({ tombstones: minute * 1e5 }));
  const text = reportOf(scaleSuite, {
    redis: 'Redis 7',
    cells,
    steady: { intervals, levels: levelsOf(intervals, 5000), problem: null },
  });
  t.matchStrict(text, /target +Quoral 300,000 +Quoral 3,000,000 +Redis 300,000\n/);
  t.matchStrict(text, /\nPrefix scan for 10 keys +≤ 14 s at 3 M +failed +more than 45 s +0.12 s\n/);
  t.matchStrict(text, /\nprefix, Quoral at 300,000: a key is missing\n/);
  t.matchStrict(text, /\nlevel +yes +yes +yes +yes +NO\n/);
});
