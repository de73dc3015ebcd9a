/** The outcome of a write that needs a resend, tested against scripted replicas. */

import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { PARTS } from '../../src/membership/config/move.ts';
import type { Responder } from '../../src/replication/peer.ts';
import type { Inbox } from '../../src/replication/replica/inbox.ts';
import { Reply } from '../../src/replication/reply.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { REPLICA_APPLY } from '../../src/wire/message-type.ts';
import { coordinating } from './coordinator-rig.ts';
import { keyRef } from './replica-rig.ts';

function writing({ coordinator, peers, sent } = coordinating(2), w = 2, timeoutMs = 1000) {
  let answer = '';
  let error = '';
  const responder: Responder = {
    terms: NODE_TERMS,
    onRead: () => t.fail('it is a write'),
    onWritten() {
      answer = 'done';
    },
    onError(_token, code, message, definite) {
      error = message;
      answer = `${code}${definite ? '!' : '?'}`;
    },
  };
  coordinator.put(keyRef('k'), new Uint8Array(1), 0, 1, 0, w, timeoutMs, responder, 1);
  const [first, second] = [peers[0]!, peers[1]!];
  return { coordinator, first, second, id: sent()[0]!.id, answer: () => answer, error: () => error };
}

const reply = new Reply();

t.test('a failed write that one replica accepted is indeterminate', async (t) => {
  const { coordinator, first, second, id, answer } = writing();
  coordinator.onReply(first, id, reply.applied(false));
  first.isLive = false;
  coordinator.onReply(second, id, reply.named('stale', 1e15, 7));
  t.equal(answer(), 'QUORUM_UNAVAILABLE?');
});

for (const [limit, timeoutMs, stallMs] of [
  ['the deadline', 1000, 2000],
  ['the longest timeout', 6 * REQUEST_TIMEOUT_MS_MAX, REQUEST_TIMEOUT_MS_MAX + 1],
] as const)
  t.test(`a quorum that is complete only after ${limit} is reported as late`, async (t) => {
    const rig = coordinating(2);
    const { coordinator, first, second, id, answer, error } = writing(rig, 2, timeoutMs);
    coordinator.onReply(first, id, reply.applied(false));
    const afterStallMs = rig.clock.monotonicMs() + stallMs;
    rig.clock.monotonicMs = () => afterStallMs;
    coordinator.onReply(second, id, reply.applied(false));
    t.equal(answer(), 'QUORUM_TIMEOUT?');
    t.matchStrict(error(), /^the replies for "k" came after the deadline/);
  });

t.test('a write that no replica accepted fails definitely', async (t) => {
  const { coordinator, first, second, id, answer } = writing();
  coordinator.onReply(first, id, reply.refused('STORAGE_FAILED', 'full'));
  first.isLive = false;
  coordinator.onReply(second, id, reply.named('stale', 1e15, 7));
  t.equal(answer(), 'QUORUM_UNAVAILABLE!');
});

t.test('a write that the local replica ends during a sweep is released once', async (t) => {
  const rig = coordinating(2);
  const self = rig.peers[1]!;
  self.isSelf = true;
  const apply: Inbox['apply'] = (_key, _record, _isRepair, _client, id) =>
    rig.coordinator.onReply(self, id, reply.named('barred', 1e15, 7));
  Object.assign(rig.replica, { inbox: { apply } });
  const { coordinator, first, id, answer } = writing(rig);
  coordinator.onReply(first, id, reply.refused('EPOCH_MISMATCH', 'ask again'));
  first.isLive = false;
  rig.clock.advance(20);
  t.equal(answer(), 'QUORUM_UNAVAILABLE!');
  t.equal(coordinator.inFlight, 0);
});

t.test('a replica that has another configuration is asked again, and the client never sees it', async (t) => {
  const rig = coordinating(2);
  const { coordinator, first, second, id, answer } = writing(rig);
  coordinator.onReply(first, id, reply.applied(false));
  coordinator.onReply(second, id, reply.refused('EPOCH_MISMATCH', 'the configurations differ'));
  rig.clock.advance(20);
  t.equal(answer(), '');
  t.equal(rig.sent().length, 1);
  coordinator.onReply(second, id, reply.applied(false));
  t.equal(answer(), 'done');
});

/** A two-phase write to three replicas, of which the first has accepted it. */
function acceptedOnce(w: number, isCatchingUp = false) {
  const rig = coordinating(3, isCatchingUp);
  rig.peers[2]!.unsureUntilMs = Number.POSITIVE_INFINITY;
  const { coordinator, first, second, id: queryId, answer } = writing(rig, w);
  for (const peer of [first, second]) coordinator.onReply(peer, queryId, reply.plain('same'));
  const { id } = rig.sent()[0]!;
  coordinator.onReply(first, id, reply.applied(false));
  return { ...rig, id, answer };
}

for (const w of [2, 3])
  t.test(`W = ${w}: a non-voting replica counts only beside a majority`, async (t) => {
    const { coordinator, peers, id, answer } = acceptedOnce(w);
    coordinator.onReply(peers[2]!, id, reply.unsure(true));
    t.equal(answer(), '');
    coordinator.onReply(peers[1]!, id, reply.unsure(false));
    t.equal(answer(), 'done');
  });

t.test('a new owner is asked again until it votes, if a replica fails during the write', async (t) => {
  const { coordinator, clock, peers, sent, id, answer } = acceptedOnce(2, true);
  coordinator.onReply(peers[2]!, id, reply.unsure(true));
  clock.advance(20);
  t.equal(sent().length, 0, 'not while the others can form a majority');
  coordinator.onReply(peers[1]!, id, reply.plain('lost'));
  for (const next of [new Reply().unsure(true), new Reply().applied(false)]) {
    clock.advance(40);
    t.strictSame([answer(), sent().length], ['', 1]);
    coordinator.onReply(peers[2]!, id, next);
  }
  t.equal(answer(), 'done');
});

const busy = new Reply().refused('BUSY', 'the disk is far behind');
const passed = new Reply().named('stale', 1e15, 7).passed(true);

/** A two-phase write that a new owner has stored without a vote, and that it has just been sent again. */
function resentToNewOwner(others: readonly Reply[], isOwnerLive = true) {
  const rig = coordinating(3, true);
  const { coordinator, clock, peers, sent } = rig;
  const { first: owner, id: queryId, answer } = writing(rig);
  for (const peer of peers.slice(1)) coordinator.onReply(peer, queryId, reply.plain('same'));
  const { id } = sent()[0]!;
  coordinator.onReply(owner, id, reply.unsure(true));
  const othersReply = (): void => {
    for (const [i, other] of others.entries()) coordinator.onReply(peers[i + 1]!, id, other);
  };
  othersReply();
  owner.isLive = isOwnerLive;
  clock.advance(20);
  sent();
  return { ...rig, owner, id, answer, othersReply };
}

for (const [name, others, second] of [
  ['is down, and the others refuse', [busy, busy], undefined],
  ['refuses the resend too', [busy, busy], busy],
  ['blocks the resend', [busy, busy], new Reply().named('barred', 1e15, 7)],
  ['is down, and another replica denies the write', [busy, passed], undefined],
  ['denies the resend, like one of the others', [new Reply().applied(false), passed], passed],
] as const)
  t.test(
    `a write stays indeterminate under its version if a new owner has stored it and ${name}`,
    async (t) => {
      const rig = resentToNewOwner(others, second !== undefined);
      const { coordinator, clock, owner, id, sent } = rig;
      if (second !== undefined) coordinator.onReply(owner, id, second);
      for (let ms = 0; ms < 1000 && rig.answer() === ''; ms += 20) {
        rig.othersReply();
        clock.advance(20);
      }
      t.matchStrict(rig.answer(), /\?$/);
      t.ok(
        sent().every((frame) => frame.id === id),
        'no other round has begun',
      );
    },
  );

t.test('a write that a new owner has stored keeps its version when the slot moves again', async (t) => {
  const { coordinator, clock, placement, owner, id, sent } = resentToNewOwner([busy, busy]);
  coordinator.onReply(owner, id, reply.refused('EPOCH_MISMATCH', 'the configurations differ'));
  coordinator.setPlacement({ ...placement, epoch: 2, since: () => 2 });
  clock.advance(100);
  t.strictSame(
    sent().map(({ type }) => type),
    [REPLICA_APPLY, REPLICA_APPLY, REPLICA_APPLY],
    'no version query',
  );
});

t.test('a replica that recovers lost data is not asked again', async (t) => {
  const { coordinator, peers, id, answer } = acceptedOnce(2);
  coordinator.onReply(peers[2]!, id, reply.unsure(true));
  coordinator.onReply(peers[1]!, id, reply.plain('lost'));
  t.equal(answer(), 'QUORUM_UNAVAILABLE?');
});

for (const superseded of [new Reply().named('stale', 1e15, 7), new Reply().unsure(false)])
  t.test(
    `${superseded.kind} from a replica that is newer than the query completes no majority`,
    async (t) => {
      const { coordinator, clock, peers, placement, sent, answer } = acceptedOnce(2);
      const owners = peers.with(2, { ...peers[2]! });
      coordinator.setPlacement({ ...placement, epoch: 2, since: () => 2, owners: () => owners });
      clock.advance(100);
      const { id } = sent()[0]!;
      coordinator.onReply(owners[2]!, id, superseded);
      t.equal(answer(), '');
      coordinator.onReply(owners[1]!, id, superseded);
      t.equal(answer(), 'done');
    },
  );

for (const [before, needed] of [
  [3, 3],
  [4, 2],
] as const)
  t.test(`W = 2 of ${before} needs ${needed} replicas once a move has made them five`, async (t) => {
    const rig = coordinating(5);
    const { coordinator, clock, peers, placement, sent } = rig;
    const previous = peers.slice(0, before);
    coordinator.setPlacement({ ...placement, owners: () => previous });
    const { first, id: firstId, answer } = writing(rig, 2);
    coordinator.onReply(first, firstId, reply.applied(false));
    coordinator.setPlacement({ ...placement, epoch: 2, since: () => 2 });
    clock.advance(100);
    const { id } = sent()[0]!;
    for (const peer of peers.slice(1, needed)) {
      t.equal(answer(), '');
      coordinator.onReply(peer, id, reply.applied(false));
    }
    t.equal(answer(), 'done');
  });

t.test('a write that crosses an excusal stops counting the acceptance of the excused member', async (t) => {
  const rig = coordinating(3);
  const { coordinator, clock, peers, placement, sent } = rig;
  const { first, id: firstId, answer } = writing(rig, 2);
  coordinator.onReply(first, firstId, reply.applied(false));
  const absences = new Map([[first.name, { epoch: 2, behindSince: new Array(PARTS).fill(2), returning: 0 }]]);
  coordinator.setPlacement({ ...placement, epoch: 2, since: () => 2, absences });
  clock.advance(100);
  const { id } = sent()[0]!;
  for (const peer of peers.slice(1)) {
    t.equal(answer(), '');
    coordinator.onReply(peer, id, reply.applied(false));
  }
  t.equal(answer(), 'done');
});
