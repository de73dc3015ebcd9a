/** An exchange relies on the peer's lack of a key only while the peer's report holds, and on a removal only once it is logged. */
import t from 'tap';
import { COPY } from '../../../src/replication/anti-entropy/exchange.ts';
import { RECORDS, TREE_DIGEST, TREE_KEYS, TREE_LEAVES } from '../../../src/replication/anti-entropy/rpcs.ts';
import { LOST_SLOT, type SlotReport } from '../../../src/replication/anti-entropy/vouching.ts';
import type { Body } from '../../../src/wire/body.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { Side, slotOfKey } from './anti-entropy-rig.ts';

const SLOTS = ['mine', 'theirs'].map(slotOfKey);
const PULL = { ...COPY, bulkCopy: false };
const LOSSES: Record<string, SlotReport> = {
  'the whole slot': LOST_SLOT,
  'its log tail': { kind: 'weak', collected: 10 },
  'its collected time': { kind: 'sure', collected: 0 },
};

/** Each side has a key that the other lacks. */
async function pair(): Promise<[Side, Side]> {
  const clock = new VirtualClock();
  const [here, there] = [await Side.open('here', clock), await Side.open('there', clock)];
  here.put('mine', 5);
  there.put('theirs', 6);
  await clock.advanceAsync(5);
  return [here, there];
}

t.test('a source whose report still holds counts, and its lack of a key removes the record', async (t) => {
  const [here, there] = await pair();
  const result = await here.exchange(there, { ...PULL, vouched: there.vouchesUpTo(10) }, SLOTS);
  t.strictSame(here.times(['mine', 'theirs']), [0, 6]);
  t.strictSame(SLOTS.map(result.reportOn), Array(2).fill({ kind: 'sure', collected: 10 }));
});

t.test('a reply that does not vouch neither counts nor causes a removal', async (t) => {
  const [here, there] = await pair();
  const answer = there.answer.bind(there);
  there.answer = (type, { reported: _reported, ...body }: Body) => answer(type, body);
  const result = await here.exchange(there, { ...PULL, vouched: there.vouchesUpTo(10) }, SLOTS);
  t.strictSame([result.completed, here.times(['mine'])], [[], [5]]);
  t.matchStrict(result.problem, /malformed response to TREE_DIGEST/);
});

t.test('a source that has lost something since its report neither counts nor causes a removal', async (t) => {
  for (const [name, loss] of Object.entries(LOSSES))
    for (const rpc of [TREE_DIGEST, TREE_LEAVES, TREE_KEYS, RECORDS]) {
      const [here, there] = await pair();
      const vouched = there.vouchesUpTo(10);
      there.interfere = (type, answer) => {
        if (type === rpc.type) there.reportOn = () => loss;
        return answer();
      };
      const { completed, reportOn } = await here.exchange(there, { ...PULL, vouched }, SLOTS);
      t.strictSame(
        [completed.includes(slotOfKey('theirs')), reportOn(slotOfKey('theirs')), here.times(['mine'])],
        // RECORDS follows a listing that did vouch for the lack of the key.
        [false, LOST_SLOT, [rpc === RECORDS ? 0 : 5]],
        `a source loses ${name} before ${rpc.name}`,
      );
    }
});

t.test('equal trees count only if the reply vouches for them', async (t) => {
  const [here, there] = await pair();
  const vouched = there.vouchesUpTo(0);
  there.reportOn = () => LOST_SLOT;
  const result = await here.exchange(there, { ...PULL, equalOnly: true, vouched }, [slotOfKey('neither')]);
  t.strictSame(result.completed, []);
});

t.test('slots that were reported as lost are pulled beside the others, without removals', async (t) => {
  const [here, there] = await pair();
  there.reportOn = (slot) => (slot === slotOfKey('mine') ? LOST_SLOT : { kind: 'weak', collected: 0 });
  const vouched = { reports: there.reports(), deadUpTo: () => 10 };
  const result = await here.exchange(there, { ...COPY, vouched }, SLOTS);
  t.strictSame([result.completed.length, here.times(['mine', 'theirs'])], [2, [5, 6]]);
  t.strictSame(
    SLOTS.map((slot) => result.reportOn(slot).kind),
    ['lost', 'weak'],
  );
});

t.test('an exchange without reports counts its peer as lost', async (t) => {
  const [here, there] = await pair();
  const result = await here.exchange(there, COPY, SLOTS);
  t.strictSame([result.completed.length, ...SLOTS.map(result.reportOn)], [2, LOST_SLOT, LOST_SLOT]);
});

t.test('a slot is not completed if the removal of a dead record fails', async (t) => {
  const [here, there] = await pair();
  here.disk.failure = 'no space left on device';
  const result = await here.exchange(there, { ...PULL, vouched: there.vouchesUpTo(10) }, [slotOfKey('mine')]);
  t.strictSame(result.completed, []);
});

t.test('a slot is not completed if a dead record cannot be read again for its removal', async (t) => {
  const [here, there] = await pair();
  const resync = { beforeDrop: async () => here.flip('mine') };
  const result = await here.exchange(there, { ...PULL, vouched: there.vouchesUpTo(10), resync }, SLOTS);
  t.strictSame(result.completed, [slotOfKey('theirs')]);
});
