/** What a listing returns on a healthy cluster, and what it costs. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../../../src/base/bytes.ts';
import { storedKey } from '../../../../src/base/databases.ts';
import { KEY_BYTES_MAX } from '../../../../src/base/limits.ts';
import { recordKeptVersion } from '../../../../src/version/record.ts';
import { AccessRig } from '../../../service/access/rig.ts';
import { Cluster } from '../../../support/cluster.ts';
import { inLong } from '../../../support/long.ts';
import { longTest } from '../../../support/long-test.ts';
import { transact } from '../../../transactions/readers/rig.ts';
import { bytes, sessionOn, text } from '../../../transactions/rig.ts';
import { listerOn, numberedKeys, type Query } from './rig.ts';

for (const nodes of inLong(['ab', 'abc', 'abcde'], ['abc']))
  t.test(`${nodes.length} nodes list ranges in both directions, in pages of any size`, async (t) => {
    const { write, keys, pages } = listerOn(await Cluster.formed({ nodes: [...nodes] }));
    const all = ['\0', 'k', 'k\0', ...numberedKeys('k', 20), 'k\xff', 'k\xff\xff', 'l', '\xff\xff'];
    await write(all);
    const ranges: Query[] = [
      {},
      { prefix: 'k\xff' },
      { prefix: 'k', from: 'k0015', to: 'z' },
      { to: 'k\0' },
      { from: 'l', to: 'k' },
    ];
    for (const range of ranges) {
      const { prefix = '', from = '', to = '\u0100' } = range;
      const expected = all.filter((key) => key.startsWith(prefix) && key >= from && key < to);
      for (const limit of [1, 7]) {
        t.strictSame(await keys({ ...range, limit }), expected);
        t.strictSame(await keys({ ...range, limit, isReverse: true }), expected.toReversed());
      }
    }
    const counted = await pages({ returns: 'count', limit: 10, keysMax: 23 });
    t.strictSame(
      counted.map(({ count, entries }) => [count, entries.length]),
      [
        [10, 0],
        [10, 0],
        [3, 0],
      ],
    );
  });

longTest('pages of the longest keys and of large values stay within 1 MiB', async (t) => {
  const { write, keys, pages } = listerOn(await Cluster.formed());
  const long = numberedKeys('k', 135).map((key) => key.padEnd(KEY_BYTES_MAX, '.'));
  await write(long);
  t.ok((await pages()).every(({ count }) => count <= 128));
  t.ok((await keys()).join() === long.join());
  t.ok((await keys({ isReverse: true })).join() === long.toReversed().join());
  t.strictSame(await keys({ prefix: `${long[0]}...` }), []);
  await write(['v1', 'v2', 'v3'], 'v'.repeat(400_000));
  await write(['v4'], 'v'.repeat(1_100_000));
  const sizes = (await pages({ prefix: 'v', returns: 'values' })).map(({ entries }) =>
    entries.map(({ value }) => value.length),
  );
  t.strictSame(sizes, [[400_000, 400_000], [400_000], [1_100_000]]);
});

t.test('a listing and its cursor belong to one database', async (t) => {
  const { session, write, keys, pages } = listerOn(await Cluster.formed());
  for (session.database of [0, 1, 15]) await write(['k', `\xff${session.database}`]);
  for (session.database of [0, 1, 15])
    t.strictSame(await keys({ isReverse: true, limit: 1 }), [`\xff${session.database}`, 'k']);
  const { cursor } = (await pages({ limit: 1 }))[0]!;
  session.database = 0;
  await t.rejects(keys({ cursor }), { code: 'BAD_REQUEST' });
  const stored = latin1(storedKey(1, bytes('k')));
  t.strictSame(await keys({ prefix: stored }), [stored]);
  await t.rejects(keys({ from: 'a', to: stored }), { code: 'BAD_REQUEST' });
});

t.test('a user may list only ranges within a granted prefix', async (t) => {
  const rig = await AccessRig.formed({ nodes: ['a'] });
  const root = listerOn(rig.cluster, rig.root());
  await root.write(['sale', 'shop:1', 'shop;']);
  await rig.setUser('app', 'on nopass +@all -select ~shop:* ~s?le %W~*');
  t.strictSame(await root.keys(), ['sale', 'shop:1', 'shop;'], 'the record of the users is hidden');
  const { keys } = listerOn(rig.cluster, await rig.logIn('app', ''));
  for (const range of [
    { prefix: 'shop:' },
    { from: 'shop:', to: 'shop;' },
    { from: 'shop:1', to: 'shop:5' },
    { prefix: 'shop:', cursor: latin1Bytes('\0a') },
  ])
    t.strictSame(await keys(range), ['shop:1']);
  const elsewhere = latin1(storedKey(1, bytes('shop:')));
  for (const range of [
    {},
    { prefix: 'shop' },
    { prefix: 'sale' },
    { from: 'shop:' },
    { from: 'shop:', to: 'shop;\0' },
    { prefix: elsewhere },
  ])
    await t.rejects(keys(range), { code: 'PERMISSION_DENIED' });
  await rig.setUser('app', '-scan');
  await t.rejects(keys({ prefix: 'shop:' }), { code: 'PERMISSION_DENIED' });
});

t.test('a listed version satisfies a condition, also if a transaction has kept it', async (t) => {
  const cluster = await Cluster.formed();
  const { session, entries } = listerOn(cluster);
  const expiryMs = cluster.clock.wallMs() + 1e6;
  // Of the large record, the cache holds only the bytes before the kept version.
  const values = { large: 'v'.repeat(100_000), small: 'v' };
  await cluster.until(transact(cluster, values, Math.floor(expiryMs)));
  const keys = ['large', 'small', 'x', 'y'].map(bytes);
  await cluster.until(
    session.transact({
      keys,
      run: (view) => keys.slice(2).map((key) => view.write(key, { value: key, expiryMs: 0 })),
    }),
  );
  await cluster.run(100);
  const withValues = await entries({ to: 'x', returns: 'values' });
  t.ok(withValues.map(({ value }) => text(value)).join() === Object.values(values).join());
  const listed = await entries({ to: 'x' });
  t.strictSame(
    listed,
    withValues.map((entry) => ({ ...entry, value: new Uint8Array(0) })),
  );
  for (const { key, version } of listed) {
    t.strictSame(version, recordKeptVersion(cluster.storedBytes('a', latin1(key))!));
    await cluster.until(session.execute(key, { op: 'delete', if: [version.time, version.node] }));
  }
  t.strictSame(await entries({ to: 'x' }), []);
});

longTest('ten keys cost ten lookups on two replicas, whatever else is stored or deleted', async (t) => {
  const cluster = await Cluster.formed();
  const { write, keys } = listerOn(cluster);
  const lookUps = () =>
    cluster.names.reduce((sum, name) => sum + sessionOn(cluster, name).monitor().meters.store.lookUps, 0);
  const checkHead = async (queue: readonly string[]) => {
    const before = lookUps();
    t.strictSame(await keys({ prefix: 'job:', keysMax: 10 }), queue.slice(0, 10));
    t.equal(lookUps() - before, 20);
  };
  const queue = numberedKeys('job:', 1500);
  for (const size of [150, 1500]) {
    await write(queue.slice(0, size));
    await checkHead(queue);
  }
  await write(queue.slice(0, 1200), null);
  await checkHead(queue.slice(1200));
});
