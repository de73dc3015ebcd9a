import t from 'tap';
import { NUMBER_MAX } from '../../src/membership/config/cluster-config.ts';
import {
  CHAIN_LENGTH,
  COUNTER_LIMIT,
  chainNode,
  compareVersions,
  EXPIRED_BIT,
  formatVersion,
  mayBeMinority,
  minorityNode,
  NO_VERSION,
  nextInChain,
  numberedNode,
  packTime,
  timeToWallMs,
  VERSION_EPOCH_MS,
  VERSION_TIME_MAX,
  type Version,
  versionId,
  versionNode,
} from '../../src/version/version.ts';
import { fc } from '../support/fast-check.ts';

/** The last millisecond that packs into a safe integer. */
const WALL_MS_MAX = VERSION_EPOCH_MS + Math.floor(VERSION_TIME_MAX / COUNTER_LIMIT);

const u32 = () => fc.integer({ min: 0, max: 0xffffffff });
const version = () =>
  fc.record({ time: fc.oneof(fc.nat(3), fc.maxSafeNat()), node: fc.oneof(fc.nat(3), u32()) });
const compare = (a: Version, b: Version) => Math.sign(compareVersions(a.time, a.node, b.time, b.node));

t.test('the epoch is 2020 and the clock lasts until 2089', async (t) => {
  t.equal(VERSION_EPOCH_MS, Date.UTC(2020, 0, 1));
  t.equal(new Date(WALL_MS_MAX).getUTCFullYear(), 2089);
  t.equal(packTime(WALL_MS_MAX, COUNTER_LIMIT - 1), VERSION_TIME_MAX);
});

t.test('packing and unpacking agree on every millisecond until 2089', async () => {
  const wall = fc.integer({ min: VERSION_EPOCH_MS, max: WALL_MS_MAX });
  await fc.assert(
    fc.property(wall, fc.integer({ min: 0, max: COUNTER_LIMIT - 1 }), (wallMs, counter) => {
      const time = packTime(wallMs, counter);
      return Number.isSafeInteger(time) && timeToWallMs(time) === wallMs && time % COUNTER_LIMIT === counter;
    }),
  );
});

t.test('a later millisecond packs above every counter of an earlier one', async (t) => {
  t.ok(packTime(WALL_MS_MAX - 1, COUNTER_LIMIT - 1) < packTime(WALL_MS_MAX));
  t.equal(packTime(VERSION_EPOCH_MS + 1.9), COUNTER_LIMIT, 'fractions of a millisecond are dropped');
});

t.test('times before 2020 pack as 2020', async (t) => {
  t.equal(packTime(0), 0);
  t.equal(packTime(-1e15, 5), 5);
});

t.test('versions compare by time, then node', async (t) => {
  const ordered: [number, number][] = [
    [NO_VERSION.time, NO_VERSION.node],
    [1, 0],
    [1, 1],
    [1, 0xffffffff],
    [2, 0],
    [VERSION_TIME_MAX - 1, 9],
    [VERSION_TIME_MAX, 0],
  ];
  for (const [i, [aTime, aNode]] of ordered.entries()) {
    for (const [j, [bTime, bNode]] of ordered.entries()) {
      t.equal(Math.sign(compareVersions(aTime, aNode, bTime, bNode)), Math.sign(i - j), `${i} against ${j}`);
    }
  }
});

t.test('the order is total', async () => {
  await fc.assert(
    fc.property(version(), version(), version(), (a, b, c) => {
      const isSame = a.time === b.time && a.node === b.node;
      const isTransitive = !(compare(a, b) <= 0 && compare(b, c) <= 0) || compare(a, c) <= 0;
      return compare(a, b) === -compare(b, a) && (compare(a, b) === 0) === isSame && isTransitive;
    }),
  );
});

t.test('the expired form lies between its version and every other one that a node issues', async () => {
  await fc.assert(
    fc.property(version(), version(), (first, second) => {
      const issued = { time: first.time, node: versionNode(first.node) };
      const other = { time: second.time, node: versionNode(second.node) };
      const expired = { time: issued.time, node: issued.node | EXPIRED_BIT };
      const end = { time: expired.time, node: expired.node >>> 0 };
      if (compare(issued, end) >= 0) return false;
      return compare(other, issued) === 0 || compare(other, issued) === compare(other, end);
    }),
  );
});

t.test('no node issues under an expired form', async () => {
  await fc.assert(
    fc.property(u32(), (hash) => {
      const node = versionNode(hash);
      return node >= 0 && (node & EXPIRED_BIT) === 0 && Math.abs(hash - node) <= 1;
    }),
  );
});

t.test('no numbered node issues a version between two fast-path neighbours', async (t) => {
  const highest = (NUMBER_MAX - 1) / 2;
  const number = () => fc.integer({ min: 1, max: highest });
  const place = fc.integer({ min: 0, max: CHAIN_LENGTH - 2 });
  const otherPlace = fc.integer({ min: -1, max: CHAIN_LENGTH - 1 });
  await fc.assert(
    fc.property(number(), place, number(), otherPlace, (own, at, other, otherAt) => {
      const version = { time: 7, node: chainNode(numberedNode(own))! + 2 * at };
      const next = nextInChain(version)!;
      const plain = numberedNode(other);
      const foreign = { time: 7, node: otherAt < 0 ? plain : chainNode(plain)! + 2 * otherAt };
      if (next.node > 0x7fffffff || compare(version, next) >= 0) return false;
      return (own === other && otherAt >= 0) || compare(foreign, version) === compare(foreign, next);
    }),
  );
  const last = { time: 7, node: chainNode(numberedNode(highest))! + 2 * (CHAIN_LENGTH - 1) };
  t.equal(last.node, 0x7ffffffe);
  t.equal(chainNode(numberedNode(highest + 1)), undefined);
  t.equal(nextInChain(last), undefined);
});

t.test('versions have a readable form', async (t) => {
  const time = packTime(Date.UTC(2026, 10, 20, 21, 51, 52, 123), 7);
  t.equal(formatVersion({ time, node: 0x1a2b3c4e }), '2026-11-20T21:51:52.123Z+7@1a2b3c4e');
  t.equal(formatVersion({ time, node: 0x1a2b3c4f }), '2026-11-20T21:51:52.123Z+7@1a2b3c4e (expired)');
  t.equal(formatVersion({ time: 1, node: 0x10 }), '2020-01-01T00:00:00.000Z+1@00000010');
  t.equal(formatVersion(NO_VERSION), 'none');
  t.matchStrict(formatVersion({ time: VERSION_TIME_MAX, node: 0 }), /^2089-/);
});

t.test('each bit of a version counts for its id', async (t) => {
  const [time, node] = [2 ** 53 - 1, 2 ** 32 - 1];
  const ids = new Set([versionId(time, node)]);
  for (let bit = 0; bit < 53; bit++) ids.add(versionId(time - 2 ** bit, node));
  for (let bit = 0; bit < 32; bit++) ids.add(versionId(time, node - 2 ** bit));
  t.equal(ids.size, 1 + 53 + 32);
});

t.test('a minority write is recognized by its node field', async (t) => {
  const hashes = [0x1234_5678, 0x2234_5678, 0x4234_5678, 0x9234_5678];
  for (const node of [numberedNode(1), numberedNode(NUMBER_MAX), ...hashes])
    t.ok(mayBeMinority(minorityNode(node), hashes));
  for (const node of [
    numberedNode(NUMBER_MAX),
    chainNode(numberedNode(1))!,
    chainNode(numberedNode(2 ** 22))!,
  ])
    t.notOk(mayBeMinority(node, hashes));
  t.ok(minorityNode(numberedNode(NUMBER_MAX)) < chainNode(numberedNode(1))!, 'it sorts below every chain');
  t.equal(chainNode(minorityNode(numberedNode(1))), chainNode(numberedNode(1)));
});
