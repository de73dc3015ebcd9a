import t from 'tap';
import { scatter } from '../../bench/load/ycsb-hash.js';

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
