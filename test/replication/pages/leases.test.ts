/** Copies and transfers share one table of leases, but neither its limits nor its durations. */
import t from 'tap';
import { PIN_MS } from '../../../src/replication/pages/rpcs.ts';
import type { ReplicaPeer } from '../../../src/replication/peer.ts';
import { TreeLeases } from '../../../src/replication/transfers/tree-leases.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { recordRoot } from '../../../src/version/record.ts';
import { TRANSFER_LEASE_MS } from '../../../src/wire/requests/parts.ts';
import { requestRig } from '../../pages/request-rig.ts';

const { cluster, connect } = await requestRig(['a']);
await (await connect('a')).fill('k', 100);
const root = recordRoot(cluster.storedBytes('a', 'k')!)!;
const hasher = await loadKeyHasher();

function rig() {
  const state = { nowMs: 0, pins: 0 };
  const pin = () => {
    state.pins++;
    return () => state.pins--;
  };
  const leases = new TreeLeases(
    { clock: { monotonicMs: () => state.nowMs }, hasher, pages: { pin } } as never,
    'a',
  );
  return {
    state,
    copy: async (i: number) =>
      leases.handlers[0]!.run({ key: Buffer.from(`k${i}`), root }, {} as ReplicaPeer),
    transfer: (i: number) => leases.onRequest({ step: 'pin', lease: `${i}`, key: Buffer.from('k0'), root }),
    pinsAt(nowMs: number): number {
      state.nowMs = nowMs;
      leases.onTick(nowMs);
      return state.pins;
    },
  };
}

t.test('a lease pins its tree once, and ends after its own duration unless it is renewed', async (t) => {
  const { copy, transfer, pinsAt } = rig();
  await Promise.all([transfer(0), copy(0), copy(1)]);
  t.equal(pinsAt(PIN_MS - 1), 3);
  await copy(0);
  t.strictSame([PIN_MS, 2 * PIN_MS, TRANSFER_LEASE_MS].map(pinsAt), [2, 1, 0]);
});

t.test('transfers cannot crowd out copies, and an ended lease makes room', async (t) => {
  const { copy, transfer, pinsAt } = rig();
  for (let i = 0; i < 4096; i++) await transfer(i);
  await t.rejects(transfer(-1), { code: 'BUSY' });
  for (let i = 0; i < 1024; i++) await copy(i);
  await t.rejects(copy(-1), { code: 'BUSY' });
  await t.resolves(copy(0), 'a renewal needs no room');
  t.equal(pinsAt(PIN_MS), 4096);
  await t.resolves(copy(-1));
  await t.rejects(transfer(-1), { code: 'BUSY' });
});
