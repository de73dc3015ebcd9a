/** A lapsed key has one `expired` event, before the events of the write that replaces it. */
import t from 'tap';
import { pipeline, sendAll, subscriber } from '../../../gateway/redis/pubsub-rig.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { sessionAt } from '../../../support/watch-recorder.ts';
import { FIVE, historiesOf, keysOf, notifyingCluster, onKeys, takeEvents } from './rig.ts';

const KEYS = keysOf(8);

/** The commands of two clients on different nodes, and the events that each key then has. */
const WRITES: readonly [first: string, second: string, events: string][] = [
  ['SET @ 2', 'PING', 'expired set'],
  ['DEL @', 'PING', 'expired'],
  ['MSET @ 2 other 2', 'PING', 'expired set'],
  ['INCR @', 'PING', 'expired incrby'],
  ['SET @ 2', 'SET @ 3', 'expired set set'],
  ['SET @ 2', 'SET @ 3 GET', 'expired set set'],
  ['SET @ 2', 'GET @', 'expired set'],
];

for (const nodes of [['a'], ['a', 'b', 'c'], FIVE])
  t.test(`on ${nodes.length} nodes`, async (t) => {
    const { cluster, writer, eventsAfter } = await notifyingCluster('E$x', { nodes });
    const other = await RespClient.connect(cluster, nodes.at(-1)!);
    const lapse = async (keys: readonly string[]) => {
      await pipeline(cluster, writer, onKeys('SET @ 1 PX 100', keys));
      await eventsAfter(150);
    };

    for (const [i, [first, second, events]] of WRITES.entries()) {
      const keys = onKeys(`@:${i}`, KEYS);
      await lapse(keys);
      sendAll(other, onKeys(second, keys));
      await pipeline(cluster, writer, onKeys(first, keys));
      t.strictSame(historiesOf(keys, await eventsAfter(100)), [events], `${first} beside ${second}`);
    }

    await lapse(KEYS);
    const second = await subscriber(cluster, 'a', 'SUBSCRIBE __keyevent@0__:expired');
    const session = sessionAt(cluster, 'a');
    await cluster.until(Promise.all(KEYS.map((key) => session.write(Buffer.from(key), Buffer.from('2')))));
    t.strictSame(historiesOf(KEYS, await eventsAfter()), ['expired set'], 'a write in another protocol');
    t.strictSame(historiesOf(KEYS, takeEvents(second)), ['expired'], 'a second subscriber');

    for (const line of ['SET @ 1 PX 300', 'SET @ 2 PX 300', 'PERSIST @'])
      await pipeline(cluster, writer, onKeys(line, KEYS));
    t.strictSame(
      (await eventsAfter(3000)).filter((event) => event.startsWith('expired')),
      [],
      'a renewal has no event, and none comes late',
    );
  });
