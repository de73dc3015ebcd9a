/** An operation that has waited for a transaction starts again as the same operation. */
import t from 'tap';
import type { AtomicOperation } from '../../src/replication/atomic/operation.js';
import { BlockedRequests } from '../../src/replication/coordinator/blocked-requests.js';
import { KeyRef } from '../../src/ring/key-ref.js';
import { VirtualClock } from '../support/virtual-clock.js';

t.test('it keeps its time bound and its budgets, but is not forwarded', async (t) => {
  const settings = { timeMax: 7, isPaced: true, givesUp: 'early', requester: { isPatient: true } } as const;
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
