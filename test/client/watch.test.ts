/** The library's watches, on real nodes that run on a virtual clock. */
import t from 'tap';
import { AccessRig } from '../service/access/rig.ts';
import { Cluster } from '../support/cluster.ts';
import { connected } from './on-cluster.ts';
import { Follower, watchesOn } from './watch-rig.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const settle = async (write?: Promise<unknown>): Promise<void> => {
  await cluster.until(write ?? Promise.resolve());
  await cluster.run(200);
};

t.test('a key watch yields the current state, then writes, deletes and expiry', async (t) => {
  const watch = kv.watch('k');
  const follower = new Follower(watch);
  await settle();
  t.strictSame(follower.news(), ['k=null']);
  const version = await cluster.until(kv.set('k', 'one'));
  await settle();
  t.matchStrict(follower.events.at(-1), { type: 'string', version, expiresAtMs: null });
  await settle(kv.delete('k'));
  await settle(kv.set('k', '', { ttlMs: 500 }));
  t.type(follower.events.at(-1)!.expiresAtMs, 'number');
  await cluster.run(1300);
  t.strictSame(follower.news(), ['k=one', 'k=null', 'k=', 'k=null']);
  watch.close();
  await settle(kv.set('k', 'late'));
  t.strictSame([follower.outcome, follower.news()], ['ended', []]);
});

t.test('a prefix watch lists its keys, reports the end of the listing, and shows collections', async (t) => {
  await settle(Promise.all([kv.set('p:1', 'a'), kv.set('q:1', 'b')]));
  const synced: number[] = [];
  const watch = kv.watch({ prefix: 'p:', onSynced: () => synced.push(follower.events.length) });
  const bare = kv.watch({ prefix: 'p:' }, { values: false });
  const [follower, names] = [new Follower(watch), new Follower(bare)];
  await settle();
  const hash = { type: 'hash', value: { name: 'Ada' } } as const;
  await settle(kv.setCollection('p:2', hash));
  await settle(kv.delete('p:1'));
  t.strictSame(synced, [1]);
  const shown = ({ events }: Follower) => events.map((e) => [e.keyText, e.type, e.valueText, e.contents]);
  t.strictSame(shown(follower), [
    ['p:1', 'string', 'a', undefined],
    ['p:2', 'hash', undefined, hash],
    ['p:1', null, null, undefined],
  ]);
  t.strictSame(shown(names), [
    ['p:1', 'string', undefined, undefined],
    ['p:2', 'hash', undefined, undefined],
    ['p:1', null, null, undefined],
  ]);
  watch.close();
  bare.close();
});

t.test('a watch sees only the database of its client', async (t) => {
  const first = await connected(cluster, 'first', { db: 1 });
  const watches = [first.watch('d:k'), first.watch({ prefix: '' }), kv.watch({ prefix: 'd:' })];
  const followers = watches.map((watch) => new Follower(watch));
  await settle();
  await settle(Promise.all([first.set('d:k', 'one'), kv.set('d:k', 'zero')]));
  t.strictSame(
    followers.map((follower) => follower.news()),
    [['d:k=null', 'd:k=one'], ['d:k=one'], ['d:k=zero']],
  );
  t.throws(() => first.watch(''), { code: 'BAD_REQUEST' });
  for (const watch of watches) watch.close();
});

t.test('a listing of many windows reaches a slow consumer once, and blocks nothing else', async (t) => {
  const keys = Array.from({ length: 40 }, (_, i) => `big:${i}`);
  await settle(kv.setMany(keys.map((key) => [key, 'x'.repeat(50_000)] as const)));
  const watch = kv.watch({ prefix: 'big:' });
  const seen = [(await cluster.until(watch.next())).value.keyText];
  await settle();
  const other = kv.watch('other');
  const follower = new Follower(other);
  await settle();
  await settle(kv.set('other', '1'));
  t.strictSame(follower.news(), ['other=null', 'other=1']);
  while (seen.length < keys.length) seen.push((await cluster.until(watch.next())).value.keyText);
  t.strictSame(seen.sort(), keys.sort());
  watch.close();
  other.close();
});

t.test('a watch reports only the differences after it was cut off from every node', async (t) => {
  const watcher = await connected(cluster, 'watcher');
  await settle(kv.setMany(['same', 'changed', 'deleted'].map((name) => [`c:${name}`, '1'] as const)));
  const follower = new Follower(watcher.watch({ prefix: 'c:' }));
  await settle();
  t.equal(follower.news().length, 3);
  for (const name of cluster.names) cluster.cut(name, 'watcher');
  await cluster.run(5000);
  await settle(Promise.all([kv.set('c:changed', '2'), kv.delete('c:deleted'), kv.set('c:new', '1')]));
  cluster.heal();
  await cluster.run(5000);
  t.strictSame(follower.news().sort(), ['c:changed=2', 'c:deleted=null', 'c:new=1']);
  await cluster.until(watcher.close());
  await settle();
  t.equal(follower.outcome, 'ended');
});

t.test(
  'a watch leaves a node that is cut off from its peers, and a closed client leaves none behind',
  async (t) => {
    const watcher = await connected(cluster, 'watcher');
    const follower = new Follower(watcher.watch('cut'));
    await settle();
    const [serving, ...others] = [...cluster.names].sort(
      (a, b) => watchesOn(cluster, b) - watchesOn(cluster, a),
    );
    for (const name of others) cluster.cut(serving!, name);
    await cluster.until(cluster.client(others[0]!).set('cut', '1'));
    await cluster.eventually(() => follower.events.length === 2);
    t.strictSame(follower.news(), ['cut=null', 'cut=1']);
    cluster.heal();
    await cluster.linked();
    await settle(watcher.close());
    t.strictSame(
      cluster.names.map((name) => watchesOn(cluster, name)),
      [0, 0, 0],
    );
  },
);

t.test('a watch survives the graceful shutdown of each node, and does not delay it', async (t) => {
  const follower = new Follower(kv.watch('rolling'));
  await settle();
  for (const name of cluster.names) {
    const startMs = cluster.clock.monotonicMs();
    await cluster.stop(name);
    t.ok(cluster.clock.monotonicMs() - startMs < 500, 'on the virtual clock');
    await settle(kv.set('rolling', name));
    await cluster.run(1000);
    await cluster.until(cluster.start(name));
    await cluster.linked();
  }
  t.strictSame(follower.news(), ['rolling=null', ...cluster.names.map((name) => `rolling=${name}`)]);
});

t.test('a watch needs permission, ends when its user is disabled, and is optional for locks', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const { cluster } = rig;
  await rig.setUser('app', 'on >one +@all -select ~*');
  await rig.setUser('locker', 'on >one +@all -get ~*');
  const logIn = (username: string, db = 0) => connected(cluster, username, { username, password: 'one', db });
  const [app, locker] = [await logIn('app'), await logIn('locker')];
  for (const watch of [locker.watch('l'), (await logIn('app', 1)).watch({ prefix: '' })])
    await t.rejects(cluster.until(watch.next()), { code: 'PERMISSION_DENIED' });
  await cluster.until(app.lock('l', { ttlMs: 500 }));
  t.ok(await cluster.until(locker.lock('l', { ttlMs: 500, waitMs: 1000 })));
  const follower = new Follower(app.watch('k'));
  await cluster.run(200);
  await rig.setUser('app', 'off');
  await cluster.run(3000);
  t.strictSame(follower.news(), ['k=null']);
  t.matchStrict(follower.outcome, { code: 'AUTH_FAILED' });
});
