/** When an atomic operation may skip the prepare round. */
import t from 'tap';
import { FastPath, type FastPathBase } from '../../src/replication/atomic/fast-path.ts';
import { CHAIN_LENGTH, chainNode, numberedNode, type Version } from '../../src/version/version.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { keyRef } from './replica-rig.ts';

const EPOCH = 3;
const KEY = keyRef('k');
const FIRST: Version = { time: 10, node: chainNode(numberedNode(1))! };

function chains(): { clock: VirtualClock; chains: FastPath } {
  const clock = new VirtualClock();
  const chains = new FastPath(clock);
  chains.node = FIRST.node;
  return { clock, chains };
}

t.test('a run of fast-path versions is bounded in length and time', async (t) => {
  const { clock, chains: own } = chains();
  let end: FastPathBase | undefined;
  let length = 1;
  own.remember(KEY, FIRST, EPOCH, end);
  for (end = own.baseOf(KEY, EPOCH); end !== undefined; end = own.baseOf(KEY, EPOCH)) {
    own.remember(KEY, own.after(end), EPOCH, own.consume(KEY, end.version));
    clock.advance(1);
    length++;
  }
  t.equal(length, CHAIN_LENGTH);
  own.remember(KEY, FIRST, EPOCH, undefined);
  clock.advance(10_000);
  end = own.baseOf(KEY, EPOCH)!;
  own.remember(KEY, own.after(end), EPOCH, end);
  t.ok(own.baseOf(KEY, EPOCH));
  clock.advance(10_000);
  t.equal(own.baseOf(KEY, EPOCH), undefined, 'it counts from the beginning');
});

t.test('under a steady flow of new keys, only the usable bases remain', async (t) => {
  const { clock, chains: own } = chains();
  const keyAt = (hashLo: number) => Object.assign(keyRef('k'), { hashLo });
  for (let i = 0; i < 200; i++) {
    if (i >= 100) clock.advance(2000);
    own.remember(keyAt(i), FIRST, EPOCH, undefined);
  }
  for (let i = 0; i < 20; i++) own.remember(keyAt(200 + i), FIRST, EPOCH, undefined);
  t.equal(own.size, 30);
  t.ok(own.baseOf(keyAt(190), EPOCH));
});

t.test('there is no fast path after the owners change, or while a member has no number', async (t) => {
  const { chains: own } = chains();
  own.remember(KEY, FIRST, EPOCH, undefined);
  t.equal(own.baseOf(KEY, EPOCH + 1), undefined);
  own.consume(KEY, FIRST);
  own.node = undefined;
  own.remember(KEY, FIRST, EPOCH, undefined);
  t.equal(own.baseOf(KEY, EPOCH), undefined);
});

t.test('an absent key or one with a TTL cannot be a fast-path base', async (t) => {
  const { chains: own } = chains();
  const value = Uint8Array.of(1);
  t.ok(own.allows({ value, expiryMs: 0 }));
  t.notOk(own.allows({ value, expiryMs: 1 }));
  t.notOk(own.allows({ value: undefined, expiryMs: 0 }));
});

t.test('the number of remembered bases is bounded', async (t) => {
  const { chains: own } = chains();
  const key = keyRef('k');
  for (let i = 0; i < 100_010; i++) {
    key.hashLo = i;
    own.remember(key, FIRST, EPOCH, undefined);
  }
  t.equal(own.size, 100_000);
  key.hashLo = 9;
  t.equal(own.baseOf(key, EPOCH), undefined, 'those of last');
});
