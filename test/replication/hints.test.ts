/** Credit, and what becomes of single hints: the pieces of hinted handoff without a cluster. */
import t from 'tap';
import { type ErrorCode, KvError } from '../../src/base/errors.ts';
import { CREDIT_MS, CREDIT_TOTAL, HintCredit } from '../../src/replication/hints/hint-credit.ts';
import { HINT_DONE, HINT_KEPT, HintReceiver } from '../../src/replication/hints/hint-receiver.ts';
import { HINT, HINT_RECORDS_MAX, HINTS_OFFER } from '../../src/replication/hints/rpcs.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import type { ReplicaClient } from '../../src/replication/replica/replica-client.ts';
import { Reply } from '../../src/replication/reply.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import type { KeyRef } from '../../src/ring/key-ref.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { Scheduler } from '../../src/scheduling/scheduler.ts';
import { engineKey } from '../../src/storage/keyspace.ts';
import { HybridClock } from '../../src/version/hybrid-clock.ts';
import { encodeRecord } from '../../src/version/record.ts';
import type { RecordRef } from '../../src/version/record-ref.ts';
import { packTime } from '../../src/version/version.ts';
import type { Body } from '../../src/wire/body.ts';
import { serveRpc } from '../support/peer-rpcs.ts';
import { VIRTUAL_START_MS, VirtualClock } from '../support/virtual-clock.ts';

const hasher = await loadKeyHasher();

t.test('credit: shared among the holders, never more than the total in all', async (t) => {
  const clock = new VirtualClock();
  const load = { isClosed: false, queuedOperations: 0 };
  const credit = new HintCredit(clock, () => load);
  t.equal(credit.grant('a', 40), 40, 'no more than there is');
  t.equal(credit.grant('a', 50_000), CREDIT_TOTAL, 'all of it to one alone');
  t.equal(credit.grant('b', 50_000), 0, 'nothing is left');
  t.ok(credit.use('a', 1000));
  credit.onTaken(1000);
  t.equal(credit.grant('a', 50_000), CREDIT_TOTAL / 2, 'now there are two');
  t.equal(credit.grant('b', 50_000), CREDIT_TOTAL / 2);
  t.equal(credit.grant('c', 50_000), 0);
  t.equal(credit.grant('b', 50_000), Math.ceil(CREDIT_TOTAL / 3));
  t.equal(credit.holders, 3);
  t.ok(credit.granted <= CREDIT_TOTAL);
  t.notOk(credit.use('b', 343), 'more than was granted');
  t.notOk(credit.use('x', 1));
  await clock.advanceAsync(CREDIT_MS + 1);
  t.strictSame([credit.granted, credit.holders], [0, 0], 'what is not used becomes void');
  t.equal(credit.grant('c', 50_000), CREDIT_TOTAL);
});

t.test('credit follows the load of the receiver', async (t) => {
  const load = { isClosed: false, queuedOperations: 0 };
  const credit = new HintCredit(new VirtualClock(), () => load);
  const granted = (change: Partial<typeof load>): number => {
    Object.assign(load, { isClosed: false, queuedOperations: 0 }, change);
    return credit.grant('a', 50_000);
  };
  t.equal(granted({ queuedOperations: 2000 }), CREDIT_TOTAL / 2);
  t.equal(granted({ queuedOperations: 9000 }), 0);
  t.equal(granted({ isClosed: true }), 0, 'failed, or frozen');
  t.equal(granted({}), CREDIT_TOTAL);
});

/** A receiver over a replica that answers as the key says. */
function receiver(): {
  receiver: HintReceiver;
  applied: string[];
  hybridClock: HybridClock;
  scheduler: Scheduler;
} {
  const clock = new VirtualClock();
  const applied: string[] = [];
  const reply = new Reply();
  const replica = {
    inbox: { preload() {} },
    apply(key: KeyRef, _record: RecordRef, repair: boolean, client: ReplicaClient, id: number) {
      const text = Buffer.from(key.key()).toString();
      applied.push(`${text}${repair ? '' : ' as a write'}`);
      if (text.startsWith('stale')) client.onReply(id, reply.named('stale', 1, 1));
      else if (text.startsWith('refused')) client.onReply(id, reply.refused('STORAGE_FAILED', ''));
      else if (text.startsWith('lost')) clock.defer(() => client.onReply(id, reply.plain('lost')));
      else clock.defer(() => client.onReply(id, reply.applied(true)));
    },
  };
  const hybridClock = new HybridClock({
    clock,
    agreedMs: () => clock.wallMs(),
    storedBound: 0,
    persist: () => {},
  });
  const credit = new HintCredit(clock, () => ({
    isClosed: false,
    queuedOperations: 0,
  }));
  const scheduler = new Scheduler(clock, () => 0);
  const options = {
    credit,
    pagedRecords: { apply: () => Promise.reject(new Error('no record here has pages')) },
    replica: replica as unknown as Replica,
    scheduler,
    hybridClock,
    hasher,
    epoch: () => 3,
    placement: () => ({ absences: new Map() }),
  };
  void clock.advanceAsync(1000);
  return { receiver: new HintReceiver(options), applied, hybridClock, scheduler };
}

function entry(text: string): [Uint8Array, Uint8Array] {
  const key = Buffer.from(text);
  hasher.hash(key);
  const fields = { time: packTime(Date.UTC(2026, 0, 1)), node: 2, tombstone: false, expiryMs: 0, value: key };
  return [engineKey(slotOf(hasher.hi), key), encodeRecord(fields, hasher.lo)];
}

const rejection = (promise: Promise<unknown>): Promise<ErrorCode | string> =>
  promise.then(
    () => 'none',
    (error) => (error instanceof KvError ? error.code : String(error)),
  );

t.test('HINT has a result per record, and acknowledges only logged records', async (t) => {
  const { receiver: target, applied, hybridClock } = receiver();
  target.onOffer('a', { epoch: 3, count: 100 });
  const clock = packTime(VIRTUAL_START_MS + 3_600_000);
  const corrupt = entry('corrupt');
  corrupt[1][20]! ^= 1;
  const elsewhere = entry('elsewhere');
  elsewhere[0][0]! ^= 1;
  const records = [
    entry('applied'),
    entry('stale'),
    entry('refused'),
    entry('lost'),
    corrupt,
    elsewhere,
    [Uint8Array.of(0, 1), entry('x')[1]],
    [entry('x')[0], Uint8Array.of(1, 2)],
    'nothing',
  ];
  const { answers } = await serveRpc(target, HINT.type, { epoch: 3, clock, records });
  const expected = [HINT_DONE, HINT_DONE, ...new Array(7).fill(HINT_KEPT)];
  t.strictSame([...(answers as Uint8Array)], expected);
  t.strictSame(applied, ['applied', 'stale', 'refused', 'lost'], 'all of them as repairs');
  t.ok(hybridClock.current() >= clock, 'the clock of the sender was heard');
  t.strictSame(await serveRpc(target, HINT.type, { epoch: 3, clock, records: [] }), {
    answers: new Uint8Array(0),
  });
});

t.test('HINT and HINTS_OFFER that are refused', async (t) => {
  const { receiver: target, applied } = receiver();
  const records = [entry('k')];
  const hint = (body: Body): Promise<string> => rejection(serveRpc(target, HINT.type, body));
  const offer = (body: Body): Promise<string> => rejection(serveRpc(target, HINTS_OFFER.type, body));
  t.equal(await hint({ epoch: 3, clock: 1, records }), 'BUSY', 'without credit');
  t.equal(await offer({ epoch: 4, count: 1 }), 'EPOCH_MISMATCH');
  t.equal(await offer({ epoch: 3, count: 0 }), 'BAD_REQUEST');
  t.equal(await offer({ epoch: 3 }), 'BAD_REQUEST');
  t.strictSame(target.onOffer('a', { epoch: 3, count: 1 }), { credit: 1 });
  t.equal(await hint({ epoch: 4, clock: 1, records }), 'EPOCH_MISMATCH');
  t.equal(await hint({ epoch: 3, records }), 'BAD_REQUEST');
  t.equal(await hint({ epoch: 3, clock: 1 }), 'BAD_REQUEST');
  t.equal(
    await hint({ epoch: 3, clock: 1, records: new Array(HINT_RECORDS_MAX + 1).fill(1) }),
    'BAD_REQUEST',
  );
  t.equal(await hint({ epoch: 3, clock: 1, records: [entry('k'), entry('l')] }), 'BUSY', 'more than granted');
  t.strictSame(applied, []);
  t.equal(await hint({ epoch: 3, clock: 1, records }), 'none');
  t.equal(await hint({ epoch: 3, clock: 1, records }), 'BUSY', 'used up');
});

t.test('hints that wait for their turn reduce the credit, and are not applied after a stop', async (t) => {
  const { receiver: target, applied, scheduler } = receiver();
  const offer = (): unknown => target.onOffer('a', { epoch: 3, count: 5000 }).credit;
  t.equal(offer(), CREDIT_TOTAL);
  const records = new Array(250).fill(entry('k'));
  const waiting = [1, 2, 3, 4].map(() =>
    rejection(serveRpc(target, HINT.type, { epoch: 3, clock: 0, records })),
  );
  t.equal(offer(), (CREDIT_TOTAL * 3) / 4);
  scheduler.stop();
  t.strictSame(await Promise.all(waiting), new Array(4).fill('CLOSED'));
  t.strictSame(applied, []);
  t.equal(offer(), CREDIT_TOTAL);
});
