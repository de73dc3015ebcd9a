/** The estimates of the load tables, with far more requests than samples and far more keys than rows. */
import t from 'tap';
import { toBytes } from '../../../src/base/bytes.ts';
import type { Dimension } from '../../../src/base/load-report.ts';
import { FROM_REDIS } from '../../../src/base/origin.ts';
import { ClientLoad } from '../../../src/features/load/client-load.ts';
import { RequestTrace } from '../../../src/features/load/request-trace.ts';
import { SAMPLES_PER_SECOND } from '../../../src/features/load/sampler.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

function setUp() {
  const clock = new VirtualClock();
  const load = new ClientLoad('a', clock);
  const counts = { samples: 0 };
  const send = (traceOf: () => RequestTrace, elapsedMs: number, address = 'app:1') => {
    if (!load.time(load.totals.get, elapsedMs)) return;
    counts.samples++;
    load.attribute(
      traceOf(),
      { origin: FROM_REDIS, openedMs: -Infinity, label: () => ({ address, name: '', user: 'u' }) },
      elapsedMs,
    );
  };
  const run = (ms: number, each: (ms: number) => void = () => {}) => {
    for (let at = 0; at < ms; at++) {
      each(at);
      clock.advance(1);
      if (at % 500 === 0) load.onTick(clock.monotonicMs());
    }
  };
  const rows = (by: Dimension, windowMs = 10_000) =>
    load.history.report(by, windowMs, clock.monotonicMs()).rows.toSorted((a, b) => b.requests - a.requests);
  return { send, run, rows, counts };
}

const get = (key: string) => () => new RequestTrace('get', 'get').setKey(0, toBytes(key));
const isNear = (found: number, wanted: number, share: number) => Math.abs(found / wanted - 1) < share;

t.test('two alternating hot keys and one rare slow request stand out of 16,000 a second', async (t) => {
  const { send, run, rows, counts } = setUp();
  run(14_000, (ms) => {
    for (let i = 0; i < 16; i++)
      send(
        get(i % 8 < 3 ? 'first' : i % 8 === 7 ? 'second' : `cold${ms}:${i}`),
        0.5,
        i === 0 ? 'minor:1' : 'app:1',
      );
    if (ms % 1000 === 500) send(() => new RequestTrace('eval', 'atomic'), 400, 'slow:1');
  });
  const [first, second, third] = rows('key');
  t.strictSame([first!.name, second!.name, first!.example.client.address], ['first', 'second', 'app:1']);
  t.ok(
    isNear(first!.requests, 6000, 0.1) && isNear(second!.requests, 2000, 0.15),
    `${first!.requests}, ${second!.requests}`,
  );
  t.ok(third!.requests < 2 * Math.sqrt(third!.variance), 'a cold key is within its error');
  const slow = rows('command')[1]!;
  t.ok(isNear(slow.requests, 1, 0.05) && isNear(slow.totalMs, 400, 0.05), `${slow.requests}`);
  t.ok(counts.samples < 1.3 * 14 * SAMPLES_PER_SECOND, `${counts.samples} samples`);
});

t.test('after the load, every request is sampled again, and old ones leave the window', async (t) => {
  const { send, run, rows } = setUp();
  run(1000, () => {
    for (let i = 0; i < 100; i++) send(get('before'), 1);
  });
  run(15_000);
  send(get('x'.repeat(8192)), 0);
  t.strictSame(
    rows('key').map(({ name, variance }) => [name.length, variance]),
    [[8192, 0]],
  );
  t.equal(rows('key', 60_000)[0]!.name, 'before');
});

t.test('a hot key is found at any position among many keys', async (t) => {
  for (const position of [0, 1, 57, 99]) {
    const { send, run, rows } = setUp();
    const traceAt = (ms: number) =>
      new RequestTrace('mget', 'get').setKeys(0, 100, (i) => toBytes(i === position ? 'hot' : `${ms}:${i}`));
    run(4000, (ms) => ms % 20 === 0 && send(() => traceAt(ms), 1));
    const [{ name, requests } = { name: '', requests: 0 }] = rows('key');
    t.ok(name === 'hot' && isNear(requests, 50, 0.15), `${position}: ${name} ${requests}`);
  }
});
