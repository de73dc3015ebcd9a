/** The bounds on the states that a node remembers for predictions. */
import t from 'tap';
import { ABSENT } from '../../src/ops/key-view.ts';
import { RememberedStates } from '../../src/transactions/protocol/remembered-states.ts';
import { bytes, text } from './rig.ts';

const MIB = 1024 * 1024;
const stateOf = (value: Uint8Array) => ({ value, expiryMs: 0, version: { time: 1, node: 1 } });
const NAMES = Array.from({ length: 100 }, (_, i) => `key${i}`);

for (const [condition, limitBytes, usedBytes, valueBytes, kept] of [
  ['a large budget allows 4 MiB', 512 * MIB, 0, 100_000, 41],
  ['a small budget allows a share of it', 32 * MIB, 0, 100_000, 10],
  ['requests leave little room', 32 * MIB, 32 * MIB - 250_000, 100_000, 2],
  ['requests overdraw the budget', 32 * MIB, 33 * MIB, 1, 0],
  ['empty values count too', MIB, 0, 0, 80],
  ['a value takes over an eighth', 32 * MIB, 0, 200_000, 0],
] as const)
  t.test(`${condition}: the last ${kept} states stay`, async (t) => {
    const remembered = new RememberedStates({ limitBytes, usedBytes });
    for (const name of [...NAMES, NAMES.at(-1)!]) remembered.set(name, stateOf(new Uint8Array(valueBytes)));
    t.strictSame(
      NAMES.filter((name) => remembered.get(bytes(name))),
      NAMES.slice(NAMES.length - kept),
    );
  });

t.test('an update replaces a remembered state once it is committed, and adds no other key', async (t) => {
  const remembered = new RememberedStates({ limitBytes: 32 * MIB, usedBytes: 0 });
  const [key, old, next] = [bytes('key'), stateOf(bytes('old')), stateOf(bytes('new'))];
  remembered.set('key', old);
  t.equal(remembered.onProposal(bytes('other'), old, next), undefined);
  t.equal(remembered.onProposal(key, old, { ...ABSENT, isProvisional: true }), undefined);
  const onCommitted = remembered.onProposal(key, old, next)!;
  next.value.fill(0);
  t.equal(text(remembered.get(key)!.value), 'old');
  onCommitted({ time: 2, node: 1 });
  const { value, version } = remembered.get(key)!;
  t.strictSame([text(value), version.time], ['new', 2]);
});
