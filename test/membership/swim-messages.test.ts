/** What a peer may send to the failure detector, and what is refused. */
import t from 'tap';
import type { Claim } from '../../src/membership/swim/member-claim.ts';
import { GOSSIP, PROBE, PROBE_REQUEST } from '../../src/membership/swim/swim-rpcs.ts';
import { readRequest } from '../../src/wire/peer-rpc.ts';

const SUSPECT: Claim = { name: 'x', identity: 'i', incarnation: 3, state: 'suspect', by: ['a', 'b'] };
const ALIVE: Claim = { name: 'y', identity: '', incarnation: 0, state: 'alive', by: [] };

t.test('a claim without suspectors omits the field', async (t) => {
  const { by: _by, ...alive } = ALIVE;
  t.strictSame(GOSSIP.request.write({ claims: [SUSPECT, ALIVE] }), { claims: [SUSPECT, alive] });
  t.strictSame(readRequest(GOSSIP, { claims: [SUSPECT, alive] }), { claims: [SUSPECT, ALIVE] });
});

t.test('every field is checked', async (t) => {
  const good = { ...SUSPECT };
  const wrong: Readonly<Record<string, unknown>>[] = [
    { ...good, name: 5 },
    { ...good, name: 'no spaces' },
    { ...good, identity: undefined },
    { ...good, identity: 'i'.repeat(65) },
    { ...good, incarnation: -1 },
    { ...good, incarnation: 1.5 },
    { ...good, incarnation: 2 ** 53 },
    { ...good, state: 'dead' },
    { ...good, by: 'a' },
    { ...good, by: [1] },
    { ...good, by: ['not a name'] },
    { ...good, by: new Array(65).fill('a') },
  ];
  t.strictSame(readRequest(GOSSIP, { claims: [good] }).claims, [good]);
  for (const claim of wrong) {
    t.throws(() => readRequest(GOSSIP, { claims: [good, claim] }), { code: 'BAD_REQUEST', definite: true });
  }
  for (const claims of [undefined, 'x', [5], [null], [[]]]) {
    t.throws(() => readRequest(GOSSIP, { claims }), { code: 'BAD_REQUEST' });
  }
  for (const incarnation of [undefined, -1, 'x', Number.NaN]) {
    t.throws(() => readRequest(PROBE, { incarnation, claims: [] }), { code: 'BAD_REQUEST' });
  }
  for (const [target, timeoutMs] of [
    [5, 400],
    ['x', 0],
    ['x', 8001],
    ['x', undefined],
    [undefined, 400],
  ]) {
    t.throws(() => readRequest(PROBE_REQUEST, { target, timeoutMs, claims: [] }), { code: 'BAD_REQUEST' });
  }
});

t.test('only a suspicion has suspectors', async (t) => {
  t.strictSame(readRequest(GOSSIP, { claims: [{ ...SUSPECT, state: 'faulty' }] }).claims, [
    { ...SUSPECT, state: 'faulty', by: [] },
  ]);
});
