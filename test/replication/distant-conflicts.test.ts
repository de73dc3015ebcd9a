/** Conflicts that distance or a move would drag out until the deadline, tested against scripted replicas. */

import t from 'tap';
import { Reply } from '../../src/replication/reply.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { REPLICA_APPLY, REPLICA_PROMISE } from '../../src/wire/message-type.ts';
import type { SeenFrame } from '../support/wire.ts';
import { coordinating } from './coordinator-rig.ts';
import { keyRef } from './replica-rig.ts';

const ROUND_TRIP_MS = 300;
const reply = new Reply();
const OPERATION = { terms: NODE_TERMS, apply: () => undefined, onDone() {}, onError() {} };

/** A release has the same type, but no id. */
function prepares(frames: readonly SeenFrame[]): number {
  return frames.filter(({ type, id }) => type === REPLICA_PROMISE && id !== 0).length;
}

for (const isAskedAgain of [false, true])
  t.test(
    `a barred ballot does not wait for a new owner${isAskedAgain ? ' that was asked again' : ''}`,
    async (t) => {
      const { coordinator, clock, peers, sent } = coordinating(3, true);
      coordinator.executeAtomic(keyRef('k'), OPERATION, 5000);
      const { id } = sent()[0]!;
      coordinator.onReply(peers[0]!, id, reply.plain('same'));
      coordinator.onReply(peers[1]!, id, reply.refused('SYNCING', 'catching up'));
      if (isAskedAgain) clock.advance(20);
      t.equal(sent().length, isAskedAgain ? 1 : 0);
      coordinator.onReply(peers[2]!, id, reply.named('barred', 1, 7));
      t.equal(prepares(sent()), 3);
    },
  );

/** A two-phase write that one of three distant replicas has accepted, and another has passed. */
function passedOnce() {
  const rig = coordinating(3);
  const { coordinator, peers, sent } = rig;
  coordinator.roundTrips.set(peers[0]!, ROUND_TRIP_MS);
  peers[2]!.unsureUntilMs = Number.POSITIVE_INFINITY;
  const responder = { terms: NODE_TERMS, onRead() {}, onWritten() {}, onError() {} };
  coordinator.put(keyRef('k'), new Uint8Array(1), 0, 1, 0, 0, 5000, responder, 1);
  const queryId = sent()[0]!.id;
  for (const peer of peers.slice(0, 2)) coordinator.onReply(peer, queryId, reply.plain('same'));
  const { id } = sent()[0]!;
  coordinator.onReply(peers[0]!, id, reply.applied(false));
  coordinator.onReply(peers[1]!, id, reply.named('stale', 1, 7).passed(true));
  return { ...rig, id };
}

t.test('denials that arrive apart still make a version dead', async (t) => {
  const { coordinator, clock, peers, sent, id } = passedOnce();
  clock.advance(ROUND_TRIP_MS / 3);
  t.equal(sent().length, 0, 'the first denial stands');
  coordinator.onReply(peers[2]!, id, reply.named('stale', 1, 7).passed(true));
  t.equal(sent().filter((frame) => frame.id !== id).length, 3, 'the write starts over');
});

t.test('a silent replica does not keep a denial standing', async (t) => {
  const { clock, sent, id } = passedOnce();
  clock.advance(3 * ROUND_TRIP_MS);
  t.matchStrict(sent(), [{ type: REPLICA_APPLY, id }]);
});

t.test('a queued operation is forwarded once its key has become contended', async (t) => {
  const { coordinator, peers, sent } = coordinating(3);
  let offers = 0;
  coordinator.executeAtomic(keyRef('k'), OPERATION, 5000);
  coordinator.executeAtomic(keyRef('k'), { ...OPERATION, reroute: () => ++offers > 0 }, 5000);
  for (let i = 0; i < 3; i++) coordinator.noteContention(keyRef('k'));
  const { id } = sent()[0]!;
  for (const peer of peers) coordinator.onReply(peer, id, reply.plain('same'));
  t.equal(offers, 1);
  t.equal(prepares(sent()), 0, 'it takes no ballot here');
  t.equal(coordinator.inFlight, 0);
});
