import t from 'tap';
import { availableBytes, usedBytesIn } from '../../src/os/process-memory.ts';
import { adviseOnAllocator, cacheSizes, followContainer } from '../../src/server/memory-limit.ts';

const MIB = 1024 * 1024;
const log = { level: 'error', debug() {}, info() {}, warn() {}, audit() {}, error() {} } as const;

t.test('how far the caches may grow on a machine of 8 GiB', async (t) => {
  const cases = [
    ['alone', {}, 1024],
    ['with three other nodes', { nodesPerHost: 4 }, 256],
    ['under its own limit', { maxMemory: 4096 * MIB }, 2048],
    ['with an explicit cache size', { cacheMb: 10 }, 0],
  ] as const;
  for (const [name, given, expectedMib] of cases) {
    const options = { cacheMb: 'auto', maxMemory: 'auto', nodesPerHost: 1, ...given } as const;
    const { cacheGrowthBytes = 0 } = cacheSizes(options, 8192 * MIB, 8192 * MIB);
    t.equal(cacheGrowthBytes / MIB, expectedMib, name);
  }
});

t.test("a container's limit is read again every five seconds", async (t) => {
  let [nowMs, bytes]: [number, number | undefined] = [0, 200];
  const limit = followContainer(100, { clock: { monotonicMs: () => nowMs }, log }, () => bytes);
  const at = (ms: number) => {
    nowMs = ms;
    return limit();
  };
  t.strictSame([at(4999), at(5000)], [100, 200]);
  bytes = undefined;
  t.strictSame([at(9999), at(10_000)], [200, 0]);
});

t.test('a limit that cannot be read for lack of a descriptor stays', async (t) => {
  let nowMs = 0;
  const limit = followContainer(
    100,
    { clock: { monotonicMs: () => nowMs }, log },
    () => undefined,
    () => false,
  );
  nowMs = 5000;
  t.equal(limit(), 100);
});

t.test('swapped memory counts as used, and the pages of files do not', async (t) => {
  t.equal(usedBytesIn('RssAnon:\t  100 kB\nRssFile:\t 7000 kB\nVmSwap:\t   20 kB\n'), 120 * 1024);
  t.equal(usedBytesIn('RssAnon:\t  100 kB\n'), 100 * 1024);
  t.equal(usedBytesIn(''), undefined);
});

t.test(
  "macOS's inactive pages count as available, and a Linux container's page cache does not count as used",
  async (t) => {
    const availableMemory = () => 1;
    t.equal(availableBytes({ platform: 'darwin', availableMemory }), 1);
    t.ok(availableBytes({ platform: 'linux', availableMemory }) > 1);
  },
);

t.test('a node that lacks the settings of malloc names them', async (t) => {
  const warnings: string[] = [];
  const log = { warn: (message: string) => warnings.push(message) } as never;
  adviseOnAllocator(1, log, {});
  t.strictSame(warnings, []);
  adviseOnAllocator(1, log, { A: '1', B: '2' });
  t.matchStrict(warnings, [/set A=1 and B=2 in its environment$/]);
});
