/** Which batch times show a slow disk, and how a node reports one. */
import t from 'tap';
import type { ReportedStatus } from '../../src/base/node-status.ts';
import { DiskLatency } from '../../src/storage/commit/disk-latency.ts';
import { ownConditionTexts } from '../monitoring/condition-texts.ts';
import { Cluster } from '../support/cluster.ts';

interface Batch {
  readonly ms: number;
  readonly sync?: boolean;
  readonly bytes?: number;
  readonly lagMs?: number;
  readonly idleMs?: number;
}

const repeat = (times: number, ...batches: Batch[]): Batch[] => Array(times).fill(batches).flat();
const WRITE = { ms: 200 };
const SYNC = { ms: 2000, sync: true };

const CASES: [name: string, batches: Batch[], slowWriteMs: number, slowSyncMs: number][] = [
  ['slow writes and syncs', repeat(4, WRITE, SYNC), 200, 2000],
  ['slow syncs between fast writes', repeat(4, { ms: 1 }, SYNC), 0, 2000],
  ['mostly slow writes', repeat(20, WRITE, WRITE, { ms: 1 }), 200, 0],
  ['two very slow syncs', repeat(2, { ms: 20_000, sync: true }), 0, 0],
  ['every other sync', repeat(20, { ms: 5, sync: true }, SYNC), 0, 0],
  ['a brief burst', repeat(10, WRITE), 0, 0],
  ['large batches', repeat(20, ...repeat(5, { ...WRITE, bytes: 4e6 }), SYNC), 0, 0],
  ['a starved CPU', repeat(20, { ms: 600, lagMs: 300 }, { ms: 900, sync: true }), 0, 0],
  ['a disk that has recovered', [...repeat(99, WRITE), ...repeat(6, { ms: 1 })], 0, 0],
  ['an idle minute', [...repeat(99, WRITE), { ...WRITE, idleMs: 61_000 }], 0, 0],
];

for (const [name, batches, slowWriteMs, slowSyncMs] of CASES) {
  const latency = new DiskLatency();
  let nowMs = 0;
  for (const { ms, sync = false, bytes = 100, lagMs = 0, idleMs = 0 } of batches) {
    latency.onLag(lagMs);
    latency.onBatch(nowMs + ms, ms, bytes, sync);
    nowMs += ms + idleMs;
  }
  t.strictSame(latency.status(nowMs), { slowWriteMs, slowSyncMs }, name);
}

t.test('the status names a slow disk until it recovers', async (t) => {
  const cluster = await Cluster.formed({
    nodes: ['a'],
    hasLargeFiles: true,
    options: { replicas: 1, fsync: 'everysec' },
  });
  const warningsWith = async (writeMs: number, syncMs: number) => {
    Object.assign(cluster.disk('a'), { writeMs: [writeMs, writeMs], syncMs });
    for (let i = 0; i < 30; i++) {
      await cluster.until(cluster.client('a').set('k', 'v'));
      await cluster.run(300);
    }
    return ownConditionTexts((await cluster.status('a')) as ReportedStatus);
  };
  t.matchStrict(await warningsWith(200, 1800), [/^slow disk \(writes take 2\d\d ?ms, syncs take 2/]);
  t.strictSame(await warningsWith(1, 5), []);
});
