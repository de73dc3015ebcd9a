/** The data structures of watches, compared with simple models on seeded input. */
import t from 'tap';
import { latin1Bytes } from '../../../../src/base/bytes.ts';
import { SeededRandom } from '../../../../src/base/seeded-random.ts';
import { type Target, TargetIndex, targetId } from '../../../../src/base/target-index.ts';
import { inPasses } from '../../../../src/features/notify/changes/listed-prefixes.ts';
import { WATCH_POLL, WATCH_TARGETS } from '../../../../src/features/notify/changes/rpcs.ts';
import { Expiries } from '../../../../src/features/notify/watch/expiries.ts';
import { Entry } from '../../../../src/features/notify/watch/state-log.ts';
import { LISTED_PREFIXES_MAX } from '../../../../src/replication/replica/scan-rpc.ts';
import { readRequest, readResult } from '../../../../src/wire/peer-rpc.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

t.test('the index finds exactly the covering targets while they come and go', async (t) => {
  const random = new SeededRandom(1);
  const text = (min: number): string =>
    Array.from({ length: min + random.below(6) }, () => 'ab'[random.below(2)]).join('');
  const index = new TargetIndex<string>();
  const targets = new Map<string, Target>();
  const [actual, expected]: [string[], string[]] = [[], []];
  for (let step = 0; step < 3000; step++) {
    const target = { text: text(0), isPrefix: random.below(2) === 0 };
    const id = targetId(target);
    if (targets.delete(id)) index.delete(target, id);
    else if (random.below(3) === 0) {
      targets.set(id, target);
      index.add(target, id);
    }
    const key = text(1);
    const covering = [...targets.values()].filter((each) =>
      each.isPrefix ? key.startsWith(each.text) : key === each.text,
    );
    actual.push([...index.covering(latin1Bytes(`b${key}a`), 1, key.length)].sort().join());
    expected.push(covering.map(targetId).sort().join());
  }
  t.equal(actual.join('\n'), expected.join('\n'));
});

t.test('each key expires once, at its last expiry, and no timer remains', async (t) => {
  const [clock, random] = [new VirtualClock(), new SeededRandom(2)];
  const expiries = new Expiries(clock);
  const entries = Array.from({ length: 200 }, (_, i) => new Entry(`${i}`));
  const fired: [string, number][] = [];
  for (let step = 0; step < 1000; step++) {
    const entry = entries[random.below(entries.length)]!;
    entry.expiryMs = random.below(5) === 0 ? 0 : clock.wallMs() + 1 + random.below(3000);
    expiries.set(entry, entry.expiryMs, (key) => fired.push([key, clock.wallMs()]));
  }
  await clock.advanceAsync(3001);
  t.strictSame(
    fired.sort(([a], [b]) => Number(a) - Number(b)),
    entries.filter(({ expiryMs }) => expiryMs > 0).map(({ key, expiryMs }) => [key, expiryMs]),
  );
  t.equal(clock.pendingTimers, 0);
});

t.test('malformed peer messages are refused', async (t) => {
  const key = Uint8Array.of(1);
  for (const edits of [undefined, [1], [[key]], [['k', true, true]]])
    t.throws(() => readRequest(WATCH_TARGETS, { subscription: 1, edits }), { code: 'BAD_REQUEST' });
  for (const stored of [undefined, [[key, -1, 0]], [[new Uint8Array(0), 1, 0]]])
    t.throws(() => readResult(WATCH_POLL, { stored }, 'b'), { code: 'PROTOCOL' });
  t.throws(() => readRequest(WATCH_POLL, { subscription: 0 }), { code: 'BAD_REQUEST' });
});

t.test('a pass has a bounded number and size of prefixes', async (t) => {
  for (const [count, length, sizes] of [
    [0, 4, []],
    [LISTED_PREFIXES_MAX, 4, [LISTED_PREFIXES_MAX]],
    [LISTED_PREFIXES_MAX + 1, 4, [LISTED_PREFIXES_MAX, 1]],
    [70, 8192, [32, 32, 6]],
  ] as const) {
    const listings = Array.from({ length: count }, (_, i) => ({
      target: { text: `${i}`.padEnd(length), isPrefix: true },
    }));
    t.strictSame(
      inPasses(listings).map((pass) => pass.length),
      sizes,
    );
  }
});
