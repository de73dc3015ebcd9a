/** A request that has waited for a transaction starts again as the same request. */

import t from 'tap';
import { wholeOf } from '../../src/base/bytes.ts';
import type { AtomicOperation } from '../../src/replication/atomic/operation.ts';
import { BlockedRequests } from '../../src/replication/coordinator/blocked-requests.ts';
import type { Responder } from '../../src/replication/peer.ts';
import { KeyRef } from '../../src/ring/key-ref.ts';
import { NODE_TERMS } from '../../src/scheduling/request-terms.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const PATIENT = NODE_TERMS.with({ timeout: 'patient' });

t.test('an operation keeps its time bound and its budgets, but is not forwarded', async (t) => {
  const settings = { timeMax: 7, isPaced: true, givesUp: 'early', terms: PATIENT } as const;
  const operation = { ...settings, reroute: () => true, apply: () => undefined, onDone() {}, onError() {} };
  const restarted = await new Promise<AtomicOperation>((resolve) => {
    const blocked = new BlockedRequests({
      clock: new VirtualClock(),
      execute: (_key, again) => resolve(again),
      read() {},
      onReadFailed() {},
    });
    blocked.handler = () => ({ pass: async () => 100, end() {} });
    blocked.addOperation(new KeyRef(), new Uint8Array(1), 100, operation);
  });
  t.hasStrict(restarted, settings);
  t.equal(restarted.reroute, undefined);
});

t.test("a read still has its client's patience", async (t) => {
  const bytes = encodeRecord(
    { time: 1, node: 2, tombstone: false, expiryMs: 0, value: new Uint8Array(1) },
    0,
  );
  const responder = {
    terms: PATIENT,
    onRead() {},
    onWritten() {},
    onError() {},
  } as const;
  const restarted = await new Promise<Responder>((resolve) => {
    const blocked = new BlockedRequests({
      clock: new VirtualClock(),
      execute() {},
      read: (_key, _r, _timeoutMs, again) => resolve(again),
      onReadFailed() {},
    });
    blocked.handler = () => ({ pass: async () => 100, end() {} });
    blocked.addRead(new KeyRef(), wholeOf(bytes), 0, 100, responder, 0);
  });
  t.equal(restarted.terms.counts('held key'), false);
});
