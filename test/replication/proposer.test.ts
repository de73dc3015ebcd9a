/** The messages that a proposer sends, tested against scripted replicas. */

import t from 'tap';
import { readU64, viewOf } from '../../src/base/bytes.ts';
import type { KeyState } from '../../src/ops/key-view.ts';
import { Reply } from '../../src/replication/reply.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { REPLICA_APPLY, REPLICA_PROMISE } from '../../src/wire/message-type.ts';
import { type CoordinatorRig, coordinating } from './coordinator-rig.ts';
import { keyRef } from './replica-rig.ts';

const reply = new Reply();
/** In a REPLICA_PROMISE. */
const BALLOT_TIME_OFFSET = 32;

function changing(
  apply = (): KeyState | undefined => ({ value: Uint8Array.of(1), expiryMs: 0 }),
  isCatchingUp = false,
): CoordinatorRig & { readonly answers: string[] } {
  const answers: string[] = [];
  const rig = coordinating(3, isCatchingUp);
  const operation = {
    terms: NODE_TERMS,
    apply,
    onDone: () => answers.push('done'),
    onError: (code: string) => answers.push(code),
  };
  rig.coordinator.executeAtomic(keyRef('k'), operation, 5000);
  return { ...rig, answers };
}

/** All replicas reply to the last message that they were sent. */
function answer({ coordinator, peers, sent }: CoordinatorRig, type: number, say: () => Reply): void {
  const frames = sent();
  const { id } = frames.at(-1)!;
  const types = frames.filter((frame) => frame.id === id).map((frame) => frame.type);
  if (types.some((each) => each !== type)) throw new Error(`sent: ${types}`);
  for (const peer of peers) coordinator.onReply(peer, id, say());
}

t.test('a proposal that all replicas refused is not resent after the backoff', async (t) => {
  const rig = changing();
  for (let attempt = 0; attempt < 4; attempt++) {
    answer(rig, REPLICA_PROMISE, () => reply.plain('same'));
    answer(rig, REPLICA_APPLY, () => reply.named('barred', 1, 7));
  }
  t.strictSame(rig.sent(), [], 'a pause');
  rig.clock.advance(100);
  t.strictSame([...new Set(rig.sent().map(({ type }) => type))], [REPLICA_PROMISE], 'then it asks anew');
  t.strictSame(rig.answers, []);
});

t.test(
  'a proposal that only a non-voting replica has stored is indeterminate, and does not run again',
  async (t) => {
    const rig = changing(undefined, true);
    answer(rig, REPLICA_PROMISE, () => reply.plain('same'));
    const busy = new Reply().refused('BUSY', 'the disk is far behind');
    const replies = [new Reply().unsure(true), busy, busy];
    answer(rig, REPLICA_APPLY, () => replies.shift()!);
    rig.clock.advance(100);
    t.strictSame([rig.answers, rig.sent()], [['QUORUM_CONTESTED'], []]);
  },
);

t.test('an operation that changes nothing skips the accept round, except during catch-up', async (t) => {
  for (const isCatchingUp of [false, true]) {
    const rig = changing(() => undefined, isCatchingUp);
    answer(rig, REPLICA_PROMISE, () => reply.plain('same'));
    t.strictSame(rig.answers, isCatchingUp ? [] : ['done']);
    if (isCatchingUp) answer(rig, REPLICA_APPLY, () => reply.applied(false));
    t.strictSame(rig.answers, ['done']);
  }
});

t.test('a proposal has a later time than its base', async (t) => {
  const rig = changing();
  const ballotTimes: number[] = [];
  const heldAt = (time: number) => {
    const held = { time, node: 0, tombstone: false, expiryMs: 0, value: Uint8Array.of(7) };
    const record = encodeRecord(held, keyRef('k').hashLo);
    return reply.found(record, viewOf(record), 0, record.length);
  };
  const ask = () => {
    const frames = rig.sent().filter(({ type }) => type === REPLICA_PROMISE);
    const { id, body } = frames.at(-1)!;
    ballotTimes.push(readU64(viewOf(body), BALLOT_TIME_OFFSET));
    for (const peer of rig.peers) rig.coordinator.onReply(peer, id, heldAt(ballotTimes[0]!));
  };
  // Another node, whose number is lower, has issued the same time.
  ask();
  ask();
  t.ok(ballotTimes[1]! > ballotTimes[0]!, `${ballotTimes}`);
  t.strictSame([...new Set(rig.sent().map(({ type }) => type))], [REPLICA_APPLY]);
});

t.test('a queued operation keeps its key when the caller reuses the buffer', async (t) => {
  const rig = coordinating(3);
  const bytes = Buffer.from('k');
  const key = keyRef('k');
  key.bytes = bytes;
  const answers: string[] = [];
  const operation = {
    terms: NODE_TERMS,
    apply: () => ({ value: Uint8Array.of(1), expiryMs: 0 }),
    onDone: () => answers.push('done'),
    onError: (code: string) => answers.push(code),
  };
  for (let i = 0; i < 2; i++) rig.coordinator.executeAtomic(key, operation, 5000);
  bytes.fill(0);
  answer(rig, REPLICA_PROMISE, () => reply.plain('same'));
  answer(rig, REPLICA_APPLY, () => reply.applied(false));
  t.strictSame(answers, ['done']);
  t.strictSame([...new Set(rig.sent().map((frame) => Buffer.from(frame.key).toString()))], ['k']);
});

t.test('a queued operation times out at its own deadline, although the one ahead has longer', async (t) => {
  const rig = coordinating(3);
  const answers: string[] = [];
  const operation = (name: string) => ({
    terms: NODE_TERMS,
    apply: () => undefined,
    onDone: () => answers.push(`${name} is done`),
    onError: (code: string, _message: string, isDefinite: boolean) =>
      answers.push(`${name}: ${code} ${isDefinite}`),
  });
  rig.coordinator.executeAtomic(keyRef('k'), operation('first'), 10_000);
  rig.coordinator.executeAtomic(keyRef('k'), operation('second'), 200);
  rig.clock.advance(300);
  t.strictSame(answers, ['second: QUORUM_TIMEOUT true']);
});

/** Three proposals are blocked everywhere, so the next failure starts the backoff. */
function afterThreeDeadProposals(): CoordinatorRig {
  const rig = changing();
  for (let attempt = 0; attempt < 3; attempt++) {
    answer(rig, REPLICA_PROMISE, () => reply.plain('same'));
    answer(rig, REPLICA_APPLY, () => reply.named('barred', 1, 7));
  }
  return rig;
}

function proposalsSentBySweep(rig: CoordinatorRig): number {
  const { resends } = rig.coordinator.counters;
  rig.clock.advance(10);
  if (rig.coordinator.counters.resends !== resends + 1) throw new Error('the sweep did not end the attempt');
  return rig.sent().filter(({ type }) => type === REPLICA_APPLY).length;
}

t.test(
  'a dead proposal is not sent when the local replica ends the accept round during a sweep',
  async (t) => {
    const rig = afterThreeDeadProposals();
    const { coordinator, peers } = rig;
    answer(rig, REPLICA_PROMISE, () => reply.plain('same'));
    const { id } = rig.sent().at(-1)!;
    coordinator.onReply(peers[0]!, id, reply.refused('EPOCH_MISMATCH', 'ask again'));
    for (const peer of peers.slice(1)) coordinator.onReply(peer, id, reply.named('barred', 1, 7));
    peers[0]!.isLive = false;
    peers[1]!.isSelf = true;
    const apply = () => coordinator.onReply(peers[1]!, id, reply.named('barred', 1, 7));
    Object.assign(rig.replica, { inbox: { apply } });
    t.equal(proposalsSentBySweep(rig), 0);
  },
);

t.test(
  'a dead proposal is not sent when the local replica ends the prepare round during a sweep',
  async (t) => {
    const rig = afterThreeDeadProposals();
    const { coordinator, peers } = rig;
    const { id } = rig.sent().at(-1)!;
    coordinator.onReply(peers[1]!, id, reply.named('stale', 1, 7));
    for (const peer of peers) coordinator.onReply(peer, id, reply.refused('EPOCH_MISMATCH', 'ask again'));
    peers[0]!.isSelf = true;
    const promise = () => coordinator.onReply(peers[0]!, id, reply.named('stale', 1, 7));
    Object.assign(rig.replica, { inbox: { promise, release() {} } });
    t.equal(proposalsSentBySweep(rig), 0);
  },
);
