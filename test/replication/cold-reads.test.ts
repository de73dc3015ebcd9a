/** How many cache misses are loaded at once. */
import t from 'tap';
import { latin1 } from '../../src/base/bytes.ts';
import { ColdReads } from '../../src/replication/replica/cold-reads.ts';
import { COLD } from '../../src/storage/records/record-store.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { keyRef, replicaRig } from './replica-rig.ts';

/** A key is its record's size in KiB. */
function rig() {
  const clock = new VirtualClock();
  const loads: { keys: string; end: () => void }[] = [];
  const resumed: string[] = [];
  const dropped: string[] = [];
  const reads = new ColdReads(clock, {
    diskBytesOf: (_hash, key, start, length) => 1024 * Number(latin1(key, start, length)),
    warm: (keys) =>
      new Promise((resolve) =>
        loads.push({ keys: keys.map(({ key }) => latin1(key)).join(' '), end: () => resolve(0) }),
      ),
  });
  return {
    resumed,
    dropped,
    add(keys: string, reader = { isConnected: true }): void {
      for (const key of keys.split(' '))
        reads.add(keyRef(key), {
          reader,
          isAwaited: () => reader.isConnected,
          onLoaded: (ref) => resumed.push(latin1(ref.key())),
          onDropped: () => dropped.push(key),
        });
    },
    /** The loads that run at the same time. */
    async running(): Promise<string[]> {
      await clock.settle();
      return loads.map(({ keys }) => keys);
    },
    finish(): void {
      for (const { end } of loads.splice(0)) end();
    },
  };
}

t.test('large records load in bounded steps, and small ones do not wait for them', async (t) => {
  const { add, running, finish, resumed } = rig();
  add('3000 3000 16000 1 3000 64');
  t.strictSame(await running(), ['3000 3000', '1 64']);
  add('65 2');
  t.strictSame(await running(), ['3000 3000', '1 64', '2']);
  for (const expected of [['16000'], ['3000 65'], []]) {
    finish();
    t.strictSame(await running(), expected);
  }
  t.equal(resumed.join(' '), '3000 3000 1 64 2 16000 3000 65');
  add('100');
  t.strictSame(await running(), ['100'], 'an empty queue starts again');
});

t.test(
  'a coordinator has a bounded share of the queue, and its abandoned reads are not loaded',
  async (t) => {
    const { add, running, finish, dropped } = rig();
    const flooder = { isConnected: true };
    add('16001 16002 16003 16004 16005 16006', flooder);
    add('100');
    t.strictSame(dropped.splice(0), ['16006']);
    t.strictSame(await running(), ['16001']);
    flooder.isConnected = false;
    finish();
    t.strictSame(await running(), ['100']);
    t.strictSame(dropped, ['16002', '16003', '16004', '16005']);
  },
);

t.test('a read that a fence overtakes while it loads is refused', async (t) => {
  const { replica, promises, store, client, key, settle } = await replicaRig();
  t.intercept(store, 'findForRead', { value: () => COLD });
  replica.read(key('k'), 0, 0, 0, client, 1);
  await settle();
  replica.read(key('k'), 0, 0, 0, client, 2);
  t.intercept(promises, 'since', { value: () => 5 });
  await settle();
  t.equal(client.take(), '1 same; 2 refused EPOCH_MISMATCH');
});
