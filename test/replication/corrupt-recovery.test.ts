/** When a corrupt record is fetched from the other replicas, and what is put in its place. */
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import type { Coordinator } from '../../src/replication/coordinator.ts';
import { CorruptRecovery } from '../../src/replication/recovery/corrupt-recovery.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import type { KeyRef } from '../../src/ring/key-ref.ts';
import { RecordedLog } from '../storage/fixtures/recorded-log.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { keyRef } from './replica-rig.ts';

/** Above all that the damaged record can have been. */
const BOUND = 7;

interface Rig {
  readonly clock: VirtualClock;
  readonly log: RecordedLog;
  readonly recovery: CorruptRecovery;
  /** Above what it was to be written again at once, each time. */
  readonly settled: number[];
  /** Tokens of the reads that were asked of the coordinator. */
  readonly asked: number[];
  /** Of whom. */
  readonly sources: string[];
  /** What was put in place, and for which key. */
  readonly restored: [key: string, bytes: number | undefined][];
}

function rig(): Rig {
  const clock = new VirtualClock();
  const log = new RecordedLog();
  const asked: number[] = [];
  const settled: number[] = [];
  const restored: [string, number | undefined][] = [];
  const sources: string[] = [];
  const recovery = new CorruptRecovery(clock, log);
  const coordinator: Pick<Coordinator, 'recover' | 'rewrite'> = {
    rewrite: async (_key, above = 0) => void settled.push(above),
    recover: (_key, from, _responder, token) => {
      asked.push(token);
      sources.push(from);
    },
  };
  const maintenance: Pick<Replica['maintenance'], 'restore'> = {
    restore: (key: KeyRef, record) => {
      restored.push([new TextDecoder().decode(key.key()), record?.length]);
      return 'done';
    },
  };
  recovery.attach(coordinator as Coordinator, { maintenance } as Replica);
  return { clock, log, recovery, settled, asked, sources, restored };
}

t.test('peers are read only after all requests that counted on the lost record have ended', async (t) => {
  const { clock, log, recovery, asked, restored } = rig();
  for (let ms = 0; ms <= REQUEST_TIMEOUT_MS_MAX; ms += 500) {
    recovery.onFound(keyRef('k'), BOUND);
    clock.advance(500);
  }
  t.strictSame(
    asked,
    [],
    'a write could still be acknowledged by this replica and one that is asked too early',
  );
  clock.advance(1000);
  recovery.onFound(keyRef('k'), BOUND);
  recovery.onFound(keyRef('k'), BOUND);
  t.equal(asked.length, 1, 'once');
  recovery.onRead(asked[0]!, new Uint8Array(30), 2, 20);
  t.strictSame(restored, [['k', 20]]);
  t.equal(log.lines.length, 1, 'one line, however often it is found');
});

t.test('a corrupt record is rewritten at once, and periodically until it is repaired', async (t) => {
  const { clock, recovery, settled } = rig();
  for (let ms = 0; ms <= 2500; ms += 100) {
    recovery.onFound(keyRef('k'), BOUND);
    clock.advance(100);
  }
  t.strictSame(settled, [BOUND, BOUND, BOUND]);
});

t.test('a record that no peer has is not replaced', async (t) => {
  const { clock, recovery, asked, restored } = rig();
  recovery.onFound(keyRef('k'), BOUND);
  clock.advance(REQUEST_TIMEOUT_MS_MAX * 2);
  recovery.onFound(keyRef('k'), BOUND);
  recovery.onRead(asked[0]!, new Uint8Array(0), 0, 0);
  t.strictSame(restored, [['k', undefined]]);
});

t.test('with too few voting replicas all are read, and a failure is retried after a pause', async (t) => {
  const { clock, recovery, asked, sources, restored } = rig();
  recovery.onFound(keyRef('k'), BOUND);
  clock.advance(REQUEST_TIMEOUT_MS_MAX * 2);
  recovery.onFound(keyRef('k'), BOUND);
  recovery.onError(asked[0]!);
  recovery.onError(asked[1]!);
  t.strictSame(sources, ['enough', 'intact', 'all']);
  recovery.onError(asked[2]!);
  recovery.onFound(keyRef('k'), BOUND);
  t.equal(asked.length, 3);
  clock.advance(1000);
  recovery.onFound(keyRef('k'), BOUND);
  t.strictSame(sources, ['enough', 'intact', 'all', 'enough']);
  t.strictSame(restored, []);
});

t.test('a fetch that began before a write does not repair a later corruption', async (t) => {
  const { clock, recovery, asked, restored } = rig();
  recovery.onFound(keyRef('k'), BOUND);
  clock.advance(REQUEST_TIMEOUT_MS_MAX * 2);
  recovery.onFound(keyRef('k'), BOUND);
  recovery.onStored(keyRef('k'));
  recovery.onFound(keyRef('k'), BOUND);
  recovery.onRead(asked[0]!, new Uint8Array(30), 2, 20);
  t.strictSame([asked.length, restored], [1, []]);
});
