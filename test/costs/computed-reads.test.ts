/** Bounds the steps of reads that compute a short reply from much data. */
import t from 'tap';
import { definite } from '../../src/base/errors.ts';
import { WorkMeter } from '../../src/base/work-meter.ts';
import { Sketch } from '../../src/ops/hyperloglog/sketch.ts';
import { Store } from '../collections/long-commands.ts';
import { checkAtMost } from '../support/cost-bounds.ts';

t.test('a union of 720 dense HyperLogLogs fits into one run on the event loop', async (t) => {
  const value = new Uint8Array(12_304);
  value.set(Buffer.from('HYLL'));
  const error = definite('TOO_LARGE', 'too much work');
  const meter = new WorkMeter({ kind: 'whole', stepsMax: 4_000_000, batchSteps: Infinity, error });
  meter.measure(() => Sketch.countUnion(Array.from({ length: 720 }, () => new Sketch(value))));
  checkAtMost(t, meter.steps, 2_220_000, 'steps');
});

t.test('GEOSEARCH tests few members beside those that it returns', async (t) => {
  const store = new Store();
  store.fill(['geoadd', 'g'], 5000, (i) => [`${13.2 + (i % 71) / 180}`, `${52.4 + i / 20_000}`, `m${i}`]);
  for (const [options, count, stepsMax] of [
    ['5 km count 10', 10, 14_300],
    ['5 km', 527, 52_300],
  ] as const) {
    const { steps, reply } = store.costOf([
      `geosearch g fromlonlat 13.4 52.52 byradius ${options}`.split(' '),
    ]);
    t.equal(reply, `*${count}`);
    checkAtMost(t, steps, stepsMax, `steps for ${options}`);
  }
});
