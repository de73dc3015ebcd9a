/** The workloads and their key distributions. */
import t from 'tap';
import type { WorkloadName } from '../../bench/load/workload.ts';
import {
  COMPARE_AND_SET,
  INCREMENT,
  needsKeys,
  READ,
  Workload,
  WriteEach,
} from '../../bench/load/workload.ts';
import { scatter } from '../../bench/load/ycsb-hash.ts';
import {
  ScrambledZipfianKeys,
  UniformKeys,
  ZIPFIAN_THETA,
  ZipfianRanks,
  zeta,
} from '../../bench/load/zipfian.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { fc } from '../support/fast-check.ts';

t.test('each workload has its share of reads', async (t) => {
  const cases: [WorkloadName, number][] = [
    ['get', 1],
    ['set', 0],
    ['a', 0.5],
    ['b', 0.95],
    ['c', 1],
  ];
  for (const [workload, share] of cases) {
    const source = new Workload({ workload, keys: 10, seed: 1 });
    let reads = 0;
    for (let i = 0; i < 20_000; i++) {
      source.advance();
      if (source.kind === READ) reads++;
    }
    t.ok(Math.abs(reads / 20_000 - share) <= (share % 1 === 0 ? 0 : 0.01), `${workload}: ${reads / 20_000}`);
  }
});

t.test('atomic workloads have their kind of operation, and counters need no preload', async (t) => {
  const kindOf = (workload: WorkloadName) => {
    const source = new Workload({ workload, keys: 10, seed: 1 });
    return source.advance() && source.kind;
  };
  t.strictSame([kindOf('incr'), kindOf('hot-incr'), kindOf('cas')], [INCREMENT, INCREMENT, COMPARE_AND_SET]);
  t.strictSame(
    [needsKeys('incr'), needsKeys('hot-incr'), needsKeys('cas'), needsKeys('set')],
    [false, false, true, true],
  );
});

t.test('the keys do not depend on the mix', async (t) => {
  const keys = (workload: WorkloadName) => {
    const source = new Workload({ workload, distribution: 'zipfian', keys: 1000, seed: 5 });
    return Array.from({ length: 50 }, () => source.advance() && source.key);
  };
  t.strictSame(keys('a'), keys('set'));
});

t.test('reads and writes go to the same keys', async (t) => {
  const source = new Workload({ workload: 'a', keys: 10, seed: 5 });
  const seen = { reads: new Set<number>(), writes: new Set<number>() };
  for (let i = 0; i < 1000; i++) {
    source.advance();
    (source.kind === READ ? seen.reads : seen.writes).add(source.key);
  }
  t.equal(seen.reads.size, 10);
  t.equal(seen.writes.size, 10);
});

t.test('writing each key ends after the last', async (t) => {
  const source = new WriteEach(3, (position) => position * 10);
  const keys: number[] = [];
  while (source.advance()) keys.push(source.key);
  t.strictSame(keys, [0, 10, 20]);
  t.equal(source.advance(), false);
});

/** `Utils.fnvhash64(item) % records` of YCSB, run in Java. */
const SCATTERED: readonly [item: number, of1000: number, of100000: number, of4294967295: number][] = [
  [0, 211, 77_211, 790_482_441],
  [1, 620, 66_620, 1_493_688_115],
  [2, 393, 98_393, 3_679_038_388],
  [3, 802, 87_802, 87_276_767],
  [255, 734, 29_734, 2_359_274_319],
  [256, 646, 42_646, 1_178_868_846],
  [4_294_967_295, 441, 13_441, 2_592_186_471],
  [4_294_967_296, 484, 90_484, 3_669_084_509],
  [9_999_999_999, 474, 37_474, 3_653_422_229],
];

t.test('items map to the same records as in YCSB', async (t) => {
  for (const [item, ...expected] of SCATTERED) {
    const found = [1000, 100_000, 4_294_967_295].map((records) => scatter(item, records));
    t.strictSame(found, expected, `item ${item}`);
  }
  t.equal(scatter(7, 1), 0);
});

const DRAWS = 200_000;

/** How often each key is drawn. */
function frequencies(chooser: { next(): number }, keys: number, draws = DRAWS): number[] {
  const counts = new Array<number>(keys).fill(0);
  for (let i = 0; i < draws; i++) counts[chooser.next()]!++;
  return counts;
}

function isClose(actual: number, expected: number, share: number): boolean {
  return Math.abs(actual - expected) <= expected * share;
}

t.test('equal seeds draw equal keys, other seeds others', async (t) => {
  for (const Chooser of [UniformKeys, ZipfianRanks, ScrambledZipfianKeys]) {
    const draw = (seed: number) => {
      const chooser = new Chooser(new SeededRandom(seed), 1000);
      return Array.from({ length: 100 }, () => chooser.next());
    };
    t.strictSame(draw(7), draw(7), Chooser.name);
    t.notSame(draw(7), draw(8), Chooser.name);
  }
});

t.test('every draw is one of the keys, for any number of keys', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 5000 }), fc.nat(), (count, seed) => {
      for (const Chooser of [UniformKeys, ZipfianRanks, ScrambledZipfianKeys]) {
        const chooser = new Chooser(new SeededRandom(seed), count);
        for (let i = 0; i < 200; i++) {
          const key = chooser.next();
          if (!Number.isInteger(key) || key < 0 || key >= count) return false;
        }
      }
      return true;
    }),
  );
});

t.test('the two most popular ranks are drawn exactly as often as the law says', async (t) => {
  for (const count of [2, 10, 1000, 100_000]) {
    const counts = frequencies(new ZipfianRanks(new SeededRandom(1), count), count);
    const total = zeta(count, ZIPFIAN_THETA);
    t.ok(isClose(counts[0]! / DRAWS, 1 / total, 0.03), `rank 0 of ${count}: ${counts[0]}`);
    t.ok(isClose(counts[1]! / DRAWS, 0.5 ** ZIPFIAN_THETA / total, 0.03), `rank 1 of ${count}: ${counts[1]}`);
  }
});

t.test('the head takes the share that the law gives it', async (t) => {
  const count = 100_000;
  const counts = frequencies(new ZipfianRanks(new SeededRandom(2), count), count);
  for (const head of [10, 100, 1000, 10_000]) {
    const drawn = counts.slice(0, head).reduce((sum, n) => sum + n, 0) / DRAWS;
    const expected = zeta(head, ZIPFIAN_THETA) / zeta(count, ZIPFIAN_THETA);
    // The method of Gray et al. approximates the ranks after the second.
    t.ok(isClose(drawn, expected, 0.08), `first ${head}: ${drawn} of ${expected}`);
  }
});

/**
 * What YCSB's own ScrambledZipfianGenerator draws (60 million draws of its arithmetic in Java): shares of the most popular
 * records together. Its two most popular are where its hash puts the ranks 0 and 1.
 */
t.test('keys are as popular as those of YCSB, and the same ones', async (t) => {
  const draws = 1_000_000;
  const cases = [
    { records: 1000, popular: [211, 620], heads: { 1: 0.0388, 2: 0.059, 10: 0.1312, 100: 0.2957 } },
    { records: 100_000, popular: [77_211, 66_620], heads: { 1: 0.0378, 2: 0.0568, 10: 0.118, 100: 0.2077 } },
  ];
  for (const { records, popular, heads } of cases) {
    const counts = frequencies(new ScrambledZipfianKeys(new SeededRandom(3), records), records, draws);
    const keys = [...counts.keys()].sort((a, b) => counts[b]! - counts[a]!);
    t.strictSame(keys.slice(0, 2), popular, `${records} records`);
    for (const [head, share] of Object.entries(heads)) {
      const drawn = keys.slice(0, Number(head)).reduce((sum, key) => sum + counts[key]!, 0) / draws;
      t.ok(isClose(drawn, share, 0.03), `first ${head} of ${records}: ${drawn} of ${share}`);
    }
  }
});

t.test('the unpopular keys are drawn too, as often as by YCSB', async (t) => {
  const records = 1000;
  const draws = 1_000_000;
  const counts = frequencies(new ScrambledZipfianKeys(new SeededRandom(4), records), records, draws);
  const even = draws / records;
  counts.sort((a, b) => a - b);
  // In Java: 0.61 and 0.78 of an even share.
  t.ok(isClose(counts[0]! / even, 0.61, 0.1), `the least popular: ${counts[0]} of ${even}`);
  t.ok(isClose(counts[records / 2]! / even, 0.78, 0.03), `the median: ${counts[records / 2]} of ${even}`);
});

t.test('uniform keys are drawn equally often', async (t) => {
  const counts = frequencies(new UniformKeys(new SeededRandom(4), 100), 100);
  t.ok(
    Math.min(...counts) > 1800 && Math.max(...counts) < 2200,
    `${Math.min(...counts)} to ${Math.max(...counts)}`,
  );
});
