/** `session.watch` on a virtual cluster. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../../../src/base/bytes.ts';
import { storedKey } from '../../../../src/base/databases.ts';
import { ClusterReads } from '../../../../src/features/listing/cluster-reads.ts';
import { Lister } from '../../../../src/features/notify/watch/lister.ts';
import type { NodeOptions } from '../../../../src/node/options.ts';
import { lateCommit } from '../../../simulation/late-commit.ts';
import { joinAfterOverflow, joinBeforeNotification } from '../../../simulation/late-join.ts';
import { Cluster } from '../../../support/cluster.ts';
import { longTest } from '../../../support/long-test.ts';
import { sessionAt, WatchRecorder } from '../../../support/watch-recorder.ts';

/** Far less than a tick, so that a test shows that nothing waited for one. */
const MOMENT_MS = 50;

async function rig(options: Partial<NodeOptions> = {}) {
  const cluster = await Cluster.formed({ options });
  const writer = sessionAt(cluster, 'b');
  return {
    cluster,
    writer,
    async watch(pattern: string, node = 'a', values = true): Promise<WatchRecorder> {
      const recorder = new WatchRecorder(sessionAt(cluster, node), pattern, { values });
      await cluster.eventually(() => recorder.isSynced);
      return recorder;
    },
    async set(key: string, value?: string, ttlMs = 0): Promise<void> {
      const expiryMs = ttlMs === 0 ? 0 : Math.round(cluster.clock.wallMs() + ttlMs);
      await cluster.until(
        writer.write(latin1Bytes(key), value === undefined ? value : latin1Bytes(value), expiryMs),
      );
      await cluster.run(MOMENT_MS);
    },
    reads: async (node = 'a'): Promise<number> => (await cluster.requests(node)).reads!,
  };
}

t.test('a healthy cluster', async (t) => {
  const { cluster, writer, watch, set, reads } = await rig();

  await t.test('a key: the current state, then each change and its expiry', async (t) => {
    const recorder = await watch('k');
    t.strictSame(recorder.take(), ['reset', 'k absent', 'synced']);
    await set('k', '1');
    await set('k2', 'other');
    await set('k');
    await set('k', '2', 200);
    t.strictSame(recorder.take(), ['k=1', 'k absent', 'k=2']);
    await cluster.run(200);
    t.strictSame(recorder.take(), ['k absent']);
    recorder.watch.close();
    await set('k', '3');
    t.strictSame(recorder.take(), []);
  });

  await t.test('a prefix lists its present keys, and reports each expiry in turn', async (t) => {
    await set('p:gone', 'x');
    await set('p:gone');
    await set('p:1', 'a', 900);
    const [recorder, bare] = [await watch('p:*'), await watch('p:*', 'a', false)];
    t.strictSame(recorder.take(), ['reset', 'p:1=a', 'synced']);
    t.strictSame(bare.take(), ['reset', 'p:1=', 'synced']);
    await set('p:2', 'b', 300);
    await set('p:3', 'c', 100);
    await set('p:3', 'stays');
    await cluster.run(800);
    t.strictSame(recorder.take(), ['p:2=b', 'p:3=c', 'p:3=stays', 'p:2 absent', 'p:1 absent']);
    for (const each of [recorder, bare]) each.watch.close();
  });

  await t.test('a listing does not read the keys whose deletes are committed', async (t) => {
    for (let i = 0; i < 20; i++) await set(`deleted:${i}`);
    await set('deleted:not', 'v');
    const before = await reads();
    const recorder = await watch('deleted:*', 'a', false);
    t.strictSame(recorder.take(), ['reset', 'deleted:not=', 'synced']);
    t.equal((await reads()) - before, 1);
    recorder.watch.close();
    await set('deleted:not');
  });

  await t.test('a prefix covers only its own database', async (t) => {
    const inOne = (key: string): string => latin1(storedKey(1, latin1Bytes(key)));
    await set(inOne('before'), '1');
    const [zero, one] = [await watch('*'), await watch(`${inOne('')}*`)];
    await set(inOne('after'), '2');
    t.strictSame(Object.keys(zero.values()).sort(), ['k', 'k2', 'p:3']);
    t.strictSame(one.values(), { [inOne('before')]: '1', [inOne('after')]: '2' });
    for (const each of [zero, one]) each.watch.close();
  });

  await t.test('a transaction shows only in the keys that it changes', async (t) => {
    await set('t:read', 'same');
    const recorder = await watch('*');
    recorder.take();
    const keys = ['t:read', 't:absent', 't:written'].map(latin1Bytes);
    const absent = await watch('t:absent');
    absent.take();
    await cluster.until(
      writer.transact({
        keys,
        run: (view) => {
          for (const key of keys) view.execute(key, { op: 'get' });
          view.execute(keys[2]!, { op: 'set', value: latin1Bytes('new') });
        },
      }),
    );
    await cluster.run(2000);
    t.strictSame([recorder.take(), absent.take()], [['t:written=new'], []]);
    for (const each of [recorder, absent]) each.watch.close();
  });

  await t.test('a thousand watchers of a key share its reads, and an idle watch reads nothing', async (t) => {
    const before = await reads();
    const session = sessionAt(cluster, 'a');
    const recorders = Array.from({ length: 1000 }, () => new WatchRecorder(session, 'shared'));
    await cluster.run(MOMENT_MS);
    await set('shared', 'v');
    await cluster.run(5000);
    t.equal((await reads()) - before, 2);
    t.ok(recorders.every((recorder) => recorder.values().shared === 'v'));
    t.equal(session.monitor().meters.watches.watches, 1000);
    for (const recorder of recorders) recorder.watch.close();
    t.equal(session.monitor().meters.watches.watches, 0);
  });

  await t.test('a second watcher starts with a write whose notification is still on its way', async (t) => {
    const first = await watch('late*');
    await cluster.until(writer.write(latin1Bytes('late'), latin1Bytes('v')));
    const second = await watch('late*');
    t.strictSame(second.take(), ['reset', 'late=v', 'synced']);
    for (const each of [first, second]) each.watch.close();
  });

  await t.test('further watchers of a prefix start at once, without a scan', async (t) => {
    const recorders = [await watch('joined:*')];
    const listings = t.capture(Lister.prototype, 'add', Lister.prototype.add);
    for (let i = 0; i < 5; i++) {
      await set(`joined:${i}`, 'v');
      const recorder = new WatchRecorder(sessionAt(cluster, 'a'), 'joined:*');
      await cluster.run(MOMENT_MS);
      t.strictSame([recorder.isSynced, recorder.view.size], [true, i + 1]);
      recorders.push(recorder);
    }
    t.equal(listings().length, 0);
    for (const each of recorders) each.watch.close();
  });

  await t.test('invalid targets are refused', async (t) => {
    const session = sessionAt(cluster, 'a');
    t.throws(() => new WatchRecorder(session, ''), { code: 'BAD_REQUEST' });
    t.throws(() => new WatchRecorder(session, `${'x'.repeat(9000)}*`), { code: 'TOO_LARGE' });
  });
});

longTest('small limits', async (t) => {
  const watchLimits = {
    watchesMax: 3,
    deletesMax: 2,
    valueBytesMax: 1,
    keyBytesMax: 50_000,
    queueBytesMax: 1000,
  };
  const { cluster, writer, watch, set } = await rig({ watchLimits });
  const setMany = (prefix: string, count: number) =>
    cluster.until(
      Promise.all(
        Array.from({ length: count }, (_, i) => writer.write(latin1Bytes(prefix + i), latin1Bytes('v'))),
      ),
    );

  await t.test('a paused watcher skips to the latest states, and is reset after many deletes', async (t) => {
    const [slow, fast] = [await watch('s*'), await watch('s*')];
    slow.take();
    const pauseAfter = async (key: string): Promise<void> => {
      slow.accepts = () => false;
      await set(key, '0');
      slow.accepts = () => true;
    };
    await pauseAfter('s1');
    for (const [key, value] of [
      ['s2', '1'],
      ['s1', '1'],
      ['s2', '2'],
      ['s3', '1'],
    ] as const)
      await set(key, value);
    t.strictSame(slow.take(), ['s1=0']);
    slow.watch.resume();
    await cluster.run(MOMENT_MS);
    t.strictSame(slow.take(), ['s1=1', 's2=2', 's3=1']);
    await pauseAfter('s4');
    for (const key of ['s1', 's2', 's3']) await set(key);
    slow.watch.resume();
    await cluster.run(MOMENT_MS);
    t.strictSame(slow.take(), ['s4=0', 'reset', 's4=0', 'synced']);
    t.equal(fast.take().filter((event) => event === 'reset').length, 1, 'the other watcher is not reset');
    t.equal(
      writer.monitor().meters.watches.resets + sessionAt(cluster, 'a').monitor().meters.watches.resets,
      1,
    );
    for (const each of [slow, fast]) each.watch.close();
  });

  await t.test('an overflow of notifications loses no change', async (t) => {
    const recorder = await watch('o*');
    await setMany('o', 40);
    await cluster.run(1000);
    t.equal(recorder.take().length, 42);
    t.equal(recorder.view.size, 40);
    recorder.watch.close();
  });

  await t.test('the largest prefix ends when memory runs out, and further watches are refused', async (t) => {
    const [large, small] = [await watch('big*'), await watch('s*'), await watch('s4')];
    t.throws(() => new WatchRecorder(sessionAt(cluster, 'a'), 'k'), {
      code: 'BUSY',
      message: /maximum of 3 watches/,
    });
    await setMany('big', 120);
    await cluster.run(1500);
    t.matchStrict(large.error, { code: 'TOO_LARGE', message: /watch a longer prefix/ });
    t.equal(small.error, undefined);
  });
});

t.test('a listing ends although its local values evict each other while a remote one is read', async (t) => {
  const { set, watch } = await rig({ replicas: 1, watchLimits: { valueBytesMax: 1 } });
  for (let i = 0; i < 12; i++) await set(`k${i}`, 'v');
  t.equal((await watch('k*')).view.size, 12);
});

t.test('faults', async (t) => {
  const { cluster, watch, set, reads } = await rig({ readQuorum: 1 });
  const recorders = [await watch('k'), await watch('k*')];
  const events = (): string[][] => recorders.map((recorder) => recorder.take());
  events();

  await t.test('a replica that is down causes no polling, and its return no event', async (t) => {
    cluster.crash('c');
    await set('k', '1');
    await cluster.run(2000);
    const before = await reads();
    await cluster.run(5000);
    t.equal(await reads(), before);
    await cluster.restart('c');
    await cluster.linked();
    t.strictSame(events(), [['k=1'], ['k=1']]);
  });

  await t.test('changes during a short partition arrive after it', async (t) => {
    cluster.isolate('a');
    await cluster.run(2500);
    await set('k');
    await cluster.run(4000);
    t.strictSame(events(), [[], []], 'R is 1, but the local replica alone does not count');
    cluster.heal();
    await cluster.run(3000);
    t.strictSame(events(), [['k absent'], ['k absent']]);
  });

  await t.test('a long partition and a shutdown end watches with retryable errors', async (t) => {
    const other = await watch('k', 'c');
    cluster.isolate('a');
    await cluster.run(16_000);
    t.strictSame(
      recorders.map(({ error }) => error?.code),
      ['QUORUM_UNAVAILABLE', 'QUORUM_UNAVAILABLE'],
    );
    await cluster.stop('c');
    t.equal(other.error?.code, 'BUSY');
  });
});

t.test('a key is followed to its new replica, and a removed node ends its watches', async (t) => {
  const { cluster, watch, set } = await rig({ replicas: 1 });
  const keys = Array.from({ length: 12 }, (_, i) => `k${i}`);
  const recorders = [];
  for (const key of keys) recorders.push(await watch(key));
  const onRemoved = await watch('k*', 'c');
  for (const key of keys) await set(key, 'before');
  t.ok(
    keys.some((key) => cluster.stored('c', key) !== undefined),
    'some keys will move',
  );
  t.equal(await cluster.change('a', 'leave', { name: 'c' }), 'done');
  await cluster.eventually(() => onRemoved.error !== undefined);
  t.equal(onRemoved.error?.code, 'NOT_A_MEMBER');
  for (const key of keys) await set(key, 'after');
  t.strictSame(
    recorders.map((recorder) => recorder.take().slice(3)),
    keys.map((key) => [`${key}=before`, `${key}=after`]),
  );
});

t.test('a write that commits on a replica which the node has lost still arrives', async (t) => {
  t.strictSame(await lateCommit(1, 'k'), ['old', 'done', 'new']);
  t.strictSame(await lateCommit(1, 'k*'), ['old', 'done', 'new']);
});

t.test('a further watcher of a prefix starts with a write that its node has not heard of', async (t) => {
  t.equal(await joinBeforeNotification(1), 'new');
  t.equal(await joinAfterOverflow(1), 'new');
});

t.test('a further watcher of a prefix does not list a key that expired in a clock jump', async (t) => {
  const { cluster, watch, set } = await rig();
  await set('k', 'v', 400);
  await watch('k*', 'a', false);
  cluster.believeOwnClocks();
  cluster.skew('a', 400);
  t.strictSame((await watch('k*', 'a', false)).take(), ['reset', 'synced']);
});

longTest('prefix watches scan no slots, for any node or prefix, or after lost links', async (t) => {
  const { cluster, watch, set } = await rig();
  await set('k:old', 'v');
  const recorder = await watch('k:*');
  const scans = t.capture(ClusterReads.prototype, 'scanVersions', ClusterReads.prototype.scanVersions);
  cluster.isolate('a');
  for (const peer of ['b', 'c']) cluster.network.reset('a', peer);
  await set('k:new', 'v');
  cluster.heal();
  await cluster.eventually(() => recorder.view.size === 2);
  t.equal((await watch('k:*', 'c')).view.size, 2);
  await set('user:1500:name', 'v');
  const session = sessionAt(cluster, 'b');
  const others = Array.from({ length: 2100 }, (_, i) => new WatchRecorder(session, `user:${i}:*`));
  await cluster.eventually(() => others.every(({ isSynced }) => isSynced));
  t.strictSame(
    others.flatMap(({ view }) => [...view.keys()]),
    ['user:1500:name'],
  );
  t.equal(scans().length, 0);
});
