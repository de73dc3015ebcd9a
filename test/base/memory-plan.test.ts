import t from 'tap';
import { CACHE_BYTES_DEFAULT, KEY_BYTES, planCaches, planMemory } from '../../src/base/memory-plan.ts';
import { formatCountOf } from '../../src/base/quantity.ts';

const MIB = 1024 * 1024;
const LIMITS_MIB = [64, 100, 128, 200, 256, 512, 683, 1024, 8192, 65_536];

t.test('the capacity is the formula of the manual', async (t) => {
  for (const mib of LIMITS_MIB.filter((each) => each >= 128)) {
    const keysMib = mib - 80 - Math.min(mib / 4, 128 + mib / 16);
    t.equal(planMemory(mib * MIB).capacityKeys, Math.floor((keysMib * MIB) / 40), `${mib} MiB`);
  }
  t.equal(planMemory().capacityKeys, Infinity);
});

t.test('every limit holds keys, and a larger one holds more', async (t) => {
  const capacities = [0, ...LIMITS_MIB.map((mib) => planMemory(mib * MIB).capacityKeys)];
  t.ok(capacities.every((keys, i) => i === 0 || keys > capacities[i - 1]!));
});

t.test('the caches take what the keys leave', async (t) => {
  const cases = [
    ['a small store', { growth: 3000, keys: 1000, live: 1 }, 64],
    ['the cache follows the live data', { growth: 3000, keys: 1e6, live: 400 }, 500],
    ['up to its share, less the versions', { growth: 1000, keys: 1e6, live: 4000 }, 763],
    ['a share below the default', { growth: 32, keys: 1e6, live: 4000 }, 64],
    ['an explicit size', { cache: 4096, keys: 1000, live: 1 }, 4096],
    ['an explicit size does not grow', { cache: 8, keys: 1e6, live: 400 }, 8],
    ['a limit that the keys narrow', { limit: 256, growth: 128, keys: 2e6, live: 400 }, 27],
    ['a full node', { limit: 256, growth: 128, keys: 2.9e6, live: 400 }, 2],
  ] as const;
  for (const [name, given, expectedMib] of cases) {
    const { limit = 0, cache = 64, growth, keys, live }: Partial<Record<string, number>> = given;
    const settings = {
      limitBytes: limit * MIB,
      cacheBytes: cache * MIB,
      growthBytes: growth && growth * MIB,
    };
    const plan = planCaches(settings, { keys: keys!, liveBytes: live! * MIB, hasPages: false });
    t.equal(Math.round(plan.cacheBytes / MIB), expectedMib, name);
  }
});

t.test('keys and caches together leave room in the limit', async (t) => {
  for (const limitBytes of LIMITS_MIB.map((mib) => mib * MIB))
    for (const fill of [0, 0.5, 1]) {
      const keys = fill * planMemory(limitBytes).capacityKeys;
      const settings = { limitBytes, cacheBytes: CACHE_BYTES_DEFAULT, growthBytes: limitBytes };
      const plan = planCaches(settings, { keys, liveBytes: Infinity, hasPages: true });
      const bytes = keys * KEY_BYTES + 1.5 * plan.cacheBytes + plan.versionsBytes;
      t.ok(bytes < limitBytes * (15 / 16) - 48 * MIB, `${limitBytes / MIB} MiB, filled to ${fill}`);
    }
});

t.test('the logged versions get whole slabs, or the first would exceed their share', async (t) => {
  const settings = { limitBytes: 256 * MIB, cacheBytes: CACHE_BYTES_DEFAULT, growthBytes: 128 * MIB };
  const shares = Array.from({ length: 1000 }, (_, i) => {
    const data = { keys: i * 1001, liveBytes: Infinity, hasPages: false };
    return planCaches(settings, data, 0.8).versionsBytes / MIB;
  });
  t.strictSame(shares.filter((share) => !Number.isInteger(share)).length, 0);
});

t.test('the keys are shown against the capacity', async (t) => {
  t.equal(formatCountOf(1_240_000, 2_090_000), '1.2 of 2.1 million');
  t.equal(formatCountOf(1200, 2_090_000), '1,200 of 2.1 million');
  t.equal(formatCountOf(1_240_000, 419_430), '1,240,000 of 419,430');
});
