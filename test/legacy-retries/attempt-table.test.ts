import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.js';
import { attemptHandlers } from '../../src/legacy-retries/attempt-handlers.js';
import { AttemptTable, CHECKED_ID_BYTES, LEGACY_ID_BYTES } from '../../src/legacy-retries/attempt-table.js';
import { CALL_FATE, CALL_NOTE } from '../../src/legacy-retries/rpcs.js';
import type { Slot } from '../../src/ring/slot.js';
import { encodeRecord } from '../../src/version/record.js';
import { RecordRef } from '../../src/version/record-ref.js';
import { HASH_HI, HASH_LO, replicaRig } from '../replication/replica-rig.js';
import { serveRpc } from '../support/peer-rpcs.js';
import { VirtualClock } from '../support/virtual-clock.js';
import { legacyReplica } from './legacy-replica.js';

const FIRST = { time: 10, node: 2 };
const SLOT = 5 as Slot;
const OTHER_SLOT = 6 as Slot;
const SECOND = { time: 20, node: 4 };

/** A request with a unique id. */
function call(id: number, sum = 0): Uint8Array {
  return new Uint8Array(CHECKED_ID_BYTES).fill(id, 0, LEGACY_ID_BYTES).fill(sum, LEGACY_ID_BYTES);
}

t.test('the table records the ballots and the reply of a request', async (t) => {
  const calls = new AttemptTable(new VirtualClock(), false);
  calls.record({ slot: SLOT, ballot: FIRST, requests: [call(1), call(2)], replicas: 3 });
  t.strictSame(calls.attemptsOf(call(1), FIRST), [], 'the one that asks knows of itself');
  t.matchStrict(calls.attemptsOf(call(1), SECOND), [{ ...FIRST, reply: undefined, isIdReused: false }]);
  calls.record({
    slot: SLOT,
    ballot: FIRST,
    requests: [call(1), call(2)],
    replies: [Uint8Array.of(7), undefined],
    replicas: 3,
  });
  t.strictSame(calls.attemptsOf(call(1), SECOND)[0]?.reply, Uint8Array.of(7));
  t.equal(calls.attemptsOf(call(2), SECOND)[0]?.reply, undefined);
  t.equal(calls.attemptsOf(call(1, 9), SECOND)[0]?.isIdReused, true, 'the id of something else');
  t.strictSame([calls.isBallot(10, 2), calls.isBallot(20, 4)], [true, false]);
  calls.release(FIRST);
  t.strictSame([calls.size, calls.isBallot(10, 2)], [0, false], 'nothing came of it');
});

t.test('an attempt is remembered for the request lifetime', async (t) => {
  const clock = new VirtualClock();
  const calls = new AttemptTable(clock, false);
  calls.record({ slot: SLOT, ballot: FIRST, requests: [call(1)], replicas: 3 });
  clock.advance(REQUEST_TIMEOUT_MS_MAX - 1);
  calls.record({ slot: SLOT, ballot: SECOND, requests: [call(2)], replicas: 3 });
  t.equal(calls.size, 2);
  clock.advance(1);
  calls.record({ slot: SLOT, ballot: SECOND, requests: [call(2)], replicas: 3 });
  t.equal(calls.size, 1);
  t.equal(calls.coverageMs(SLOT), REQUEST_TIMEOUT_MS_MAX);
});

t.test('the table reports its coverage', async (t) => {
  const clock = new VirtualClock();
  const calls = new AttemptTable(clock, true);
  t.equal(calls.coverageMs(SLOT), 0, 'after a restart');
  clock.advance(500);
  t.equal(calls.coverageMs(SLOT), 500);
  calls.takeOver(SLOT, clock.monotonicMs());
  t.strictSame([calls.coverageMs(SLOT), calls.coverageMs(OTHER_SLOT)], [0, 500], 'others had one slot');
  clock.advance(REQUEST_TIMEOUT_MS_MAX);
  t.equal(calls.coverageMs(SLOT), REQUEST_TIMEOUT_MS_MAX, 'no call lives longer');
});

t.test('a replica reports whether it ever accepted a version', async (t) => {
  const rig = await replicaRig();
  const { replica, key, client, settle } = rig;
  const fateOf = async (time: number) =>
    (
      await serveRpc({ handlers: attemptHandlers(legacyReplica(rig)) }, CALL_FATE.type, {
        ...{ ballot: [99, 2], calls: [call(1)], slot: SLOT, version: [time, 2] },
        ...{ key: Uint8Array.of(107), hash: [HASH_HI, HASH_LO] },
      })
    ).fate;
  await serveRpc({ handlers: attemptHandlers(legacyReplica(rig)) }, CALL_NOTE.type, {
    ballot: [10, 2],
    calls: [call(1)],
    slot: SLOT,
  });
  for (const time of [10, 20, 30]) {
    const record = encodeRecord(
      { time, node: 2, tombstone: true, expiryMs: 0, value: new Uint8Array(0) },
      HASH_LO,
    );
    replica.apply(key('k'), new RecordRef().setWhole(record), false, client, 1);
  }
  await settle();
  t.equal(await fateOf(30), 'taken', 'it is held');
  t.equal(await fateOf(10), 'taken', 'it was replaced, and a retry may ask');
  t.equal(await fateOf(15), 'never');
});

t.test('malformed queries are refused', async (t) => {
  const rig = await replicaRig();
  const ballot = [10, 2];
  for (const body of [
    {},
    { ballot },
    { ballot: [1], calls: [], slot: SLOT },
    { ballot, calls: [] },
    { ballot, calls: [Uint8Array.of(1)], slot: SLOT },
  ])
    await t.rejects(
      serveRpc({ handlers: attemptHandlers(legacyReplica(rig)) }, CALL_NOTE.type, body),
      { code: 'BAD_REQUEST' },
      JSON.stringify(body),
    );
  await t.rejects(
    serveRpc({ handlers: attemptHandlers(legacyReplica(rig)) }, CALL_FATE.type, {
      ballot,
      calls: [call(1)],
      slot: SLOT,
    }),
    {
      code: 'BAD_REQUEST',
    },
  );
});

t.test('stored replies are bounded, and eviction shortens the coverage', async (t) => {
  const clock = new VirtualClock();
  const calls = new AttemptTable(clock, false);
  const answer = new Uint8Array(64 * 1024);
  const own = (i: number) =>
    Uint8Array.from({ length: CHECKED_ID_BYTES }, (_, at) => (i >>> (8 * (at % 4))) & 255);
  const note = (i: number) =>
    calls.record({
      slot: SLOT,
      ballot: { time: i, node: 2 },
      requests: [own(i)],
      replies: [answer],
      replicas: 3,
    });
  for (let i = 1; i <= 2000; i++) {
    clock.advance(1);
    note(i);
  }
  t.ok(calls.size >= 500 && calls.size <= 513, `${calls.size} answers of 64 KiB`);
  t.equal(calls.coverageMs(SLOT), calls.size, 'of what came after the last that was forgotten');
  t.equal(calls.attemptsOf(own(2000), FIRST).length, 1);
  for (let i = 1; i <= 2000; i++) calls.release({ time: i, node: 2 });
  for (let i = 1; i <= 500; i++) note(i);
  t.equal(calls.size, 500, 'what came to nothing does not count');
});

t.test('recorded bytes are copied exactly', async (t) => {
  const calls = new AttemptTable(new VirtualClock(), false);
  const answer = Uint8Array.from({ length: 256 }, (_, i) => i);
  const tried = { slot: SLOT, ballot: FIRST, requests: [call(0xd8, 0xff)], replies: [answer], replicas: 3 };
  const reused = structuredClone(tried);
  calls.record(reused);
  for (const bytes of [...reused.requests, ...reused.replies]) bytes.fill(0);
  t.strictSame([...calls.batchesIn(new Set([SLOT]))], [tried]);
});
