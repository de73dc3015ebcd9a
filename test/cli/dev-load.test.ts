/** The load of `kvd dev --load`, against a fake client on a virtual clock. */
import { test } from 'tap';
import { IN_FLIGHT_MAX, type LoadClient, runLoad } from '../../cli/dev/load.ts';
import { nextRequest } from '../../cli/dev/load-mix.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { AutoClock } from './auto-clock.ts';

interface Conditions {
  readonly seconds: number;
  readonly respond?: () => Promise<unknown>;
  readonly failedConnections?: number;
}

/** Runs the load and stops it. `perSecond` counts the requests of each second. */
async function run({ seconds, respond = async () => null, failedConnections = 0 }: Conditions) {
  const clock = new AutoClock();
  const stop = new AbortController();
  const seen = { perSecond: Array<number>(seconds).fill(0), connections: 0, closes: 0 };
  const request = () => {
    seen.perSecond[Math.floor(clock.monotonicMs() / 1000)]!++;
    return respond();
  };
  const close = async () => void seen.closes++;
  const client: LoadClient = { get: request, set: request, increment: request, delete: request, close };
  const connectLoad = async () => {
    if (seen.connections++ < failedConnections) throw new Error('no node is reachable');
    return client;
  };
  clock.setTimer(seconds * 1000 - 1, () => stop.abort());
  await runLoad(() => ['127.0.0.1:7400'], { connectLoad, clock }, stop.signal);
  return { ...seen, timers: clock.pending };
}

test('the mix stays on a bounded set of demo keys, a few of them hot', async (t) => {
  const random = new SeededRandom(1);
  const requests = Array.from({ length: 50_000 }, () => nextRequest(random));
  const counts = new Map<string, number>();
  for (const { key } of requests) counts.set(key, (counts.get(key) ?? 0) + 1);
  t.strictSame(
    [...counts.keys()].filter((key) => !/^demo:[a-z]+:(\d+|[a-z]+)$/.test(key) || key.endsWith('undefined')),
    [],
  );
  t.equal(counts.size, 1010);
  const hot = [...counts.values()].filter((count) => count > requests.length / 50);
  t.ok(hot.length >= 3 && hot.length <= 12, `${hot.length} hot keys`);
  const kinds = requests.map((request) => `${request.op}${'ttlMs' in request ? ' with a TTL' : ''}`);
  t.strictSame([...new Set(kinds)].sort(), ['delete', 'get', 'increment', 'set', 'set with a TTL']);
  const counters = new Set(requests.filter(({ op }) => op === 'increment').map(({ key }) => key));
  t.notOk(requests.some(({ op, key }) => op === 'set' && counters.has(key)));
});

test('the rate varies around 100 a second, and a stop leaves nothing behind', async (t) => {
  const { perSecond, closes, timers } = await run({ seconds: 170 });
  const [least, most] = [Math.min(...perSecond), Math.max(...perSecond)];
  t.ok(least >= 65 && least < 90 && most > 110 && most <= 135, `${least} to ${most}`);
  t.strictSame({ closes, timers }, { closes: 1, timers: 0 });
});

test('failed connections and requests do not end the load', async (t) => {
  const respond = () => Promise.reject(new Error('no quorum'));
  const { perSecond, connections } = await run({ seconds: 6, respond, failedConnections: 2 });
  t.equal(connections, 3);
  t.strictSame(
    perSecond.map((count) => count > 65),
    [false, false, true, true, true, true],
  );
});

test('requests do not pile up while the cluster does not respond', async (t) => {
  const { perSecond } = await run({ seconds: 5, respond: () => new Promise(() => {}) });
  t.equal(
    perSecond.reduce((sum, count) => sum + count),
    IN_FLIGHT_MAX,
  );
});

test('a stop ends the attempts to connect', async (t) => {
  const { closes, timers } = await run({ seconds: 3, failedConnections: Number.POSITIVE_INFINITY });
  t.strictSame({ closes, timers }, { closes: 0, timers: 0 });
});
