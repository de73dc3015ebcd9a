/** Which reads without an order share a quorum read. */

import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.ts';
import type { Operation } from '../../../src/ops/table.ts';
import type { Coordinator } from '../../../src/replication/coordinator.ts';
import { RemoteTrees } from '../../../src/replication/pages/remote-trees.ts';
import type { Responder } from '../../../src/replication/peer.ts';
import { MemoryBudget } from '../../../src/scheduling/memory/budget.ts';
import { NODE_TERMS } from '../../../src/scheduling/request-terms.ts';
import { WorkBudget } from '../../../src/scheduling/work-budget.ts';
import { Reads } from '../../../src/service/reads/reads.ts';
import { RecordedLog } from '../../storage/fixtures/recorded-log.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const HLEN: Operation = {
  op: 'readCollection',
  command: 'hlen',
  args: [],
  protocol: 2,
  bytesMax: 1024,
  seed: 1,
};

function rig() {
  const clock = new VirtualClock();
  const started: { key: string; r: number; timeoutMs: number; responder: Responder }[] = [];
  const memory = new MemoryBudget(clock, new RecordedLog());
  const coordinator = { memory, work: new WorkBudget(clock), pages: { remoteTrees: new RemoteTrees() } };
  const reads = new Reads(clock, coordinator as Coordinator, (key, { r, timeoutMs }, responder) =>
    started.push({ key: latin1(key), r, timeoutMs, responder }),
  );
  const counts = { found: 0, failed: 0 };
  return {
    clock,
    started,
    counts,
    add(count: number, { key = 'k', r = 0, timeoutMs = 1000, operation = HLEN } = {}): void {
      const request = {
        terms: NODE_TERMS.orAccount(memory.nodeAccount),
        r,
        timeoutMs,
      } as const;
      for (let i = 0; i < count; i++) {
        const bytes = latin1Bytes(key);
        reads.read(bytes, operation, request).then(
          () => counts.found++,
          () => counts.failed++,
        );
        bytes.fill(0);
      }
    },
    /** Completes the quorum reads in flight, and describes each with the number of reads that it served. */
    async complete(): Promise<string[]> {
      await clock.settle();
      const lines: string[] = [];
      for (const { key, r, timeoutMs, responder } of started.splice(0)) {
        counts.found = 0;
        responder.onRead(0, new Uint8Array(0), 0, 0);
        await clock.settle();
        lines.push(`${key} r${r} ${timeoutMs}ms: ${counts.found}`);
      }
      return lines;
    },
  };
}

t.test('the first read starts at once, and the others form bounded groups', async (t) => {
  const { add, started, complete } = rig();
  add(1);
  t.equal(started.length, 1);
  add(130);
  t.strictSame(await complete(), ['k r0 1000ms: 1', 'k r0 1000ms: 128', 'k r0 1000ms: 2']);
});

t.test('a read never joins a quorum read that has begun', async (t) => {
  const { add, clock, complete } = rig();
  add(3);
  await clock.settle();
  add(1);
  t.strictSame(await complete(), ['k r0 1000ms: 1', 'k r0 1000ms: 2', 'k r0 1000ms: 1']);
});

t.test('a group has one key, one quorum and nearly one timeout', async (t) => {
  const { add, complete } = rig();
  add(2);
  add(1, { key: 'other' });
  add(1, { timeoutMs: 990 });
  add(2, { r: 3 });
  add(2, { r: 3, timeoutMs: 100 });
  t.strictSame(await complete(), [
    'k r0 1000ms: 1',
    'other r0 1000ms: 1',
    'k r0 1000ms: 2',
    'k r3 1000ms: 2',
    'k r3 100ms: 2',
  ]);
});

t.test('only commands on collections share', async (t) => {
  const { add, complete } = rig();
  add(3, { operation: { op: 'get' } });
  t.strictSame(await complete(), Array(3).fill('k r0 1000ms: 1'));
});

t.test('an error reaches the whole group', async (t) => {
  const { add, clock, started, counts } = rig();
  add(5);
  await clock.settle();
  started[1]!.responder.onError(0, 'BUSY', 'overloaded', true);
  await clock.settle();
  t.strictSame(counts, { found: 0, failed: 4 });
});
