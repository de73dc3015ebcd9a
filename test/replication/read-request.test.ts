/** Which nodes a recovery read asks, and what a failed read reports, tested against scripted replicas. */

import t from 'tap';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.ts';
import type { Responder } from '../../src/replication/peer.ts';
import { Reply } from '../../src/replication/reply.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { decodeRecord } from '../support/decoded-record.ts';
import { coordinating, type Peer } from './coordinator-rig.ts';
import { HASH_LO, keyRef } from './replica-rig.ts';

const reply = new Reply();

function recovering({ isGivenUp = false } = {}) {
  const { coordinator, peers, placement, sent } = coordinating(3);
  const [self, other, before] = peers as readonly [Peer, Peer, Peer];
  self.isSelf = true;
  coordinator.setPlacement({
    ...placement,
    owners: () => [self, other],
    previousOwners: () => [self, before],
    featureLevel: FEATURE_LEVEL_MAX,
    absences: new Map(),
    isLoading: false,
    loadEpoch: 0,
    lossAccepted: new Set(isGivenUp ? [before] : []),
  });
  let answer = '';
  const responder: Responder = {
    terms: NODE_TERMS,
    onRead(_token, bytes, start, length) {
      answer =
        length === 0
          ? 'nothing'
          : new TextDecoder().decode(decodeRecord(bytes.slice(start, start + length)).value);
    },
    onWritten: () => t.fail('it is a read'),
    onError(_token, code) {
      answer = code;
    },
  };
  coordinator.recover(keyRef('k'), 'all', responder, 1);
  return { coordinator, other, before, sent, answer: () => answer };
}

t.test('a recovery read asks every possible holder, including previous owners', async (t) => {
  const { coordinator, other, before, sent, answer } = recovering();
  const asked = sent();
  t.equal(asked.length, 2);
  const { id } = asked[0]!;
  const fields = { time: 20, node: 2, tombstone: false, expiryMs: 0, value: new TextEncoder().encode('v20') };
  const held = new RecordRef().setWhole(encodeRecord(fields, HASH_LO));
  coordinator.onReply(other, id, reply.named('version', 0, 0));
  t.equal(answer(), '');
  coordinator.onReply(before, id, reply.found(held.bytes, held.view, held.start, held.length));
  t.equal(answer(), 'v20');
  t.strictSame(sent(), [], 'no write-back, which a promise could block');
});

t.test('a recovery read skips members whose data loss was accepted', async (t) => {
  const { coordinator, other, sent, answer } = recovering({ isGivenUp: true });
  const asked = sent();
  t.equal(asked.length, 1);
  coordinator.onReply(other, asked[0]!.id, reply.named('version', 0, 0));
  t.equal(answer(), 'nothing');
});

t.test('a non-voting replica ranks behind the others, however fast it refuses', async (t) => {
  const { coordinator, other, before, sent } = recovering();
  other.latencyMs = before.latencyMs / 10;
  coordinator.onReply(other, sent()[0]!.id, reply.refused('SYNCING', 'recovering'));
  t.ok(other.latencyMs > before.latencyMs);
});

/** A client's read that has asked all three replicas, because none has replied. */
async function hedged() {
  const { coordinator, clock, peers, sent } = coordinating(3);
  let error = '';
  const responder: Responder = {
    terms: NODE_TERMS,
    onRead: () => t.fail('the read must fail'),
    onWritten: () => t.fail('it is a read'),
    onError(_token, _code, message) {
      error = message;
    },
  };
  // An explicit R keeps the read out of a batch.
  coordinator.get(keyRef('k'), 2, 1000, responder, 1);
  await clock.advanceAsync(500);
  const { id } = sent()[0]!;
  return {
    /** Passes the deadline without running a timer. */
    stall() {
      const { monotonicMs } = clock;
      clock.monotonicMs = () => monotonicMs.call(clock) + 1000;
    },
    answer: (replica: number, given: Reply) => coordinator.onReply(peers[replica]!, id, given),
    error: () => clock.advanceAsync(1000).then(() => error),
  };
}

t.test('a read that times out names what it was waiting for', async (t) => {
  const short = await hedged();
  short.answer(0, reply.named('version', 0, 0));
  t.equal(await short.error(), '1 of 2 replicas agreed on "k" in time; no reply from n2 and n3');
  const fetching = await hedged();
  for (const [replica, time] of [20, 10, 10].entries())
    fetching.answer(replica, reply.named('version', time, 2));
  t.equal(await fetching.error(), 'the newest value of "k" did not arrive in time; no reply from n1');
});

t.test('a replica that has refused a read does not count as able to answer', async (t) => {
  const { answer, error } = await hedged();
  for (const replica of [1, 2]) answer(replica, reply.refused('STORAGE_FAILED', 'corrupt'));
  t.equal(await error(), '"k" needs 2 replicas, 1 of 3 can answer; n3: STORAGE_FAILED: corrupt');
});

t.test('a quorum that is complete only after the deadline is reported as late', async (t) => {
  const { answer, stall, error } = await hedged();
  answer(0, reply.named('version', 0, 0));
  stall();
  answer(1, reply.named('version', 0, 0));
  t.matchStrict(await error(), /^the replies for "k" came after the deadline/);
});
