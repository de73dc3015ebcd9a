/** Which nodes a recovery read asks, tested against scripted replicas. */

import t from 'tap';
import { FROM_FRAME } from '../../src/base/origin.js';
import { FEATURE_LEVEL_MAX } from '../../src/membership/config/feature-level.js';
import type { Responder } from '../../src/replication/peer.js';
import { Reply } from '../../src/replication/reply.js';
import { encodeRecord } from '../../src/version/record.js';
import { RecordRef } from '../../src/version/record-ref.js';
import { decodeRecord } from '../support/decoded-record.js';
import { coordinating, type Peer } from './coordinator-rig.js';
import { HASH_LO, keyRef } from './replica-rig.js';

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
    lossAccepted: new Set(isGivenUp ? [before] : []),
  });
  let answer = '';
  const responder: Responder = {
    origin: FROM_FRAME,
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
