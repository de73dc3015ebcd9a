/** Each checker says nothing of what is right, and finds one planted thing that is wrong. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { FLUSH_NODE } from '../../../src/version/version.ts';
import type { DecodedRecord } from '../../support/decoded-record.ts';
import { isLinearizable, type Operation } from '../../support/linearizability.ts';
import { broken, registerHistory } from '../../support/linearizability-histories.ts';
import { findings } from '../operator.ts';
import { findGrowth, type Gauges } from './growth.ts';
import { findLostWrites } from './lost-writes.ts';
import { findReplicaDifferences } from './replicas.ts';
import { findScanProblems, type Scan } from './scans.ts';
import { findReturned } from './stay-away.ts';
import { findReusedVersions } from './unique-versions.ts';
import { findSetbacks, type Sighting } from './version-order.ts';
import { findStaleReads, type QuorumOperation } from './weak-reads.ts';

function write(value: string, calledAt: number, returnedAt = Infinity): Operation {
  return { kind: 'write', value, calledAt, returnedAt, by: 'writer' };
}

function read(value: string, calledAt: number, returnedAt: number): Operation {
  return { kind: 'read', value, calledAt, returnedAt, by: 'reader' };
}

function expiring(value: string, calledAt: number, returnedAt = Infinity): Operation {
  return { ...write(value, calledAt, returnedAt), mayExpire: true };
}

t.test('lost writes', async (t) => {
  const table: readonly [string, readonly Operation[], string, number][] = [
    ['the last one', [write('a', 0, 1), write('b', 2, 3)], 'b', 0],
    ['either of two at once', [write('a', 0, 5), write('b', 2, 3)], 'a', 0],
    ['one that may have happened', [write('a', 0, 1), write('b', 2)], 'b', 0],
    ['an acknowledged one is lost', [write('a', 0, 1), write('b', 2, 3)], 'a', 1],
    ['everything is lost', [write('a', 0, 1)], '', 1],
    ['an acknowledged delete is lost', [write('a', 0, 1), write('', 2, 3)], 'a', 1],
    ['an expired one is gone', [expiring('a', 0, 1)], '', 0],
    ['nothing was acknowledged', [write('a', 0)], '', 0],
    ['a value from nowhere', [], 'x', 1],
    ['a history that is wrong by itself', [write('a', 0, 1), read('', 2, 3)], '', 0],
  ];
  for (const [name, history, final, count] of table) {
    const problems = findLostWrites(new Map([['k', history]]), new Map([['k', final]]));
    t.equal(problems.length, count, `${name}: ${problems.join()}`);
  }
  const [problem] = findLostWrites(
    new Map([['k', [write('a', 0, 1), write('b', 2, 3)]]]),
    new Map([['k', 'a']]),
  );
  t.equal(problem, 'k is a in the end, though b was acknowledged last, at 3 ms (writer)');
});

function sighting(kind: Sighting['kind'], time: number, calledAt: number, returnedAt: number): Sighting {
  return { kind, version: { time, node: 2 }, value: `v${time}`, calledAt, returnedAt, by: 'c', quorum: 2 };
}

t.test('versions do not go back', async (t) => {
  const first = sighting('write', 5, 0, 10);
  const table: readonly [string, readonly Sighting[], number][] = [
    ['a read of what was written', [first, sighting('read', 5, 11, 12)], 0],
    ['an older one, at the same time', [first, sighting('read', 4, 9, 12)], 0],
    ['an older one, after it', [first, sighting('read', 4, 11, 12)], 1],
    ['a write below what was acknowledged', [first, sighting('write', 4, 11, 12)], 1],
    ['a write of the same version', [first, sighting('write', 5, 11, 12)], 1],
    ['a read ends, another starts', [sighting('read', 7, 0, 1), sighting('read', 6, 2, 3)], 1],
    ['listed in any order', [sighting('read', 6, 2, 3), sighting('read', 7, 0, 1)], 1],
    ['one version, two values', [first, { ...sighting('read', 5, 11, 12), value: 'other' }], 1],
  ];
  for (const [name, sightings, count] of table)
    t.equal(findSetbacks(sightings, { replicas: 3, forgotAt: [] }).length, count, name);
});

t.test('versions do not go back between quorums that share a replica', async (t) => {
  const at = (quorum: number, one: Sighting): Sighting => ({ ...one, quorum });
  const [older, later] = [sighting('read', 4, 11, 12), sighting('write', 4, 11, 12)];
  const written = sighting('write', 5, 0, 10);
  const table: readonly [string, number, readonly Sighting[], number, number?][] = [
    ['one of three after two', 3, [written, at(1, older)], 0],
    ['one of three after all', 3, [at(3, written), at(1, older)], 1],
    ['all of three after one', 3, [at(1, written), at(3, older)], 1],
    ['a write at all of three after one: a majority is enough for it', 3, [at(1, written), at(3, later)], 0],
    ['two of four after two', 4, [at(2, written), at(2, older)], 0],
    ['two of four after three', 4, [at(3, written), at(2, older)], 1],
    ['three of four after two', 4, [at(2, written), at(3, older)], 1],
    ['three of four after two, one of which forgot', 4, [at(2, written), at(3, older)], 0, 5],
    ['two of four after three, one of which forgot', 4, [at(3, written), at(2, older)], 1, 5],
    ['one of two after both', 2, [written, at(1, older)], 1],
    ['what one replica said', 3, [at(1, sighting('read', 5, 0, 10)), at(3, older)], 0],
  ];
  for (const [name, replicas, sightings, count, forgotAt] of table) {
    const circumstances = { replicas, forgotAt: forgotAt === undefined ? [] : [forgotAt] };
    t.equal(findSetbacks(sightings, circumstances).length, count, name);
  }
});

t.test('weak reads', async (t) => {
  const at = (quorum: number, operation: Operation): QuorumOperation => ({ ...operation, quorum });
  const written = [at(2, write('a', 0, 1)), at(2, write('b', 2, 3))];
  const everywhere = [at(2, write('a', 0, 1)), at(3, write('b', 2, 3))];
  const table: readonly [string, readonly QuorumOperation[], string, number][] = [
    ['the newest', everywhere, 'b', 0],
    ['an older one that a replica may have missed', written, 'a', 0],
    ['an older one that no replica can have missed', everywhere, 'a', 1],
    ['absence before any replica had it', written, '', 0],
    ['absence of what all have', everywhere, '', 1],
    ['absence of what may have expired', [at(3, expiring('a', 0, 1))], '', 0],
    ['absence of what was seen and has expired', [at(3, expiring('a', 0, 1)), at(3, read('a', 2, 3))], '', 0],
    ['absence of what has replaced that', [at(3, expiring('a', 0, 1)), at(3, write('b', 2, 3))], '', 1],
    ['absence of what may have been deleted', [...everywhere, at(2, write('', 4))], '', 0],
    ['what may have been written', [...everywhere, at(2, write('c', 4))], 'c', 0],
    ['what no client wrote', everywhere, 'x', 1],
    ['what was written later', [...everywhere, at(2, write('c', 12, 13))], 'c', 1],
    ['what all were seen without', [...written, at(3, read('', 4, 5))], 'b', 1],
  ];
  for (const [name, history, value, count] of table)
    t.equal(findStaleReads('k', [at(1, read(value, 10, 11))], history, 3).length, count, name);
});

t.test('a deleted or replaced value is never read again', async (t) => {
  const table: readonly [string, readonly Operation[], number][] = [
    ['a deleted value', [write('a', 0, 1), write('', 2, 3), read('', 4, 5), read('', 6, 7)], 0],
    ['a deleted value comes back', [write('a', 0, 1), write('', 2), read('', 4, 5), read('a', 6, 7)], 1],
    ['an expired value comes back', [expiring('a', 0, 1), read('', 4, 5), read('a', 6, 7)], 1],
    ['seen before, and comes back', [expiring('a', 0), read('a', 1, 2), read('', 4, 5), read('a', 6, 7)], 1],
    ['a replaced value comes back', [write('a', 0, 1), write('b', 2), read('b', 4, 5), read('a', 6, 7)], 1],
    ['absent before it was there', [expiring('a', 0, 9), read('', 1, 2), read('a', 3, 4)], 0],
    ['absent and there at the same time', [expiring('a', 0, 1), read('', 4, 9), read('a', 8, 12)], 0],
    ['an unknown write that comes late', [write('a', 0), read('', 1, 2), read('a', 3, 4)], 0],
    [
      'two come back',
      [write('a', 0, 1), write('b', 0, 1), read('', 2, 3), read('a', 4, 5), read('b', 6, 7)],
      2,
    ],
  ];
  for (const [name, history, count] of table) t.equal(findReturned('k', history).length, count, name);
  let found = 0;
  for (let seed = 1; seed <= 200; seed++) {
    const random = new SeededRandom(seed);
    const history = registerHistory(random, { operations: 300, clients: 5, expiries: 0.5 });
    t.strictSame(findReturned('k', history), [], `nothing is wrong with seed ${seed}`);
    const stale = broken(history, 'stale read', random);
    if (findReturned('k', stale).length > 0) found++;
    t.notOk(isLinearizable(stale));
  }
  t.ok(found > 100, `it finds ${found} of 200 stale reads by itself`);
});

t.test('scans', async (t) => {
  const scan = (keys: readonly string[]): Scan => ({
    by: 's',
    startedAt: 10,
    endedAt: 20,
    prefix: 'k',
    keys,
  });
  const lived = [write('a', 0, 1)];
  const table: readonly [string, readonly Operation[], number, number][] = [
    // What is wrong when the key is given, and when it is not.
    ['a key that lived throughout', lived, 0, 1],
    ['one that was written again meanwhile', [...lived, write('b', 12, 13)], 0, 1],
    ['one that was deleted meanwhile', [...lived, write('', 12, 13)], 0, 0],
    ['one that was deleted before', [...lived, write('', 2, 3)], 1, 0],
    ['one that may have been deleted', [...lived, write('', 2)], 0, 0],
    ['one that was deleted and written again', [...lived, write('', 2, 3), write('b', 4, 5)], 0, 1],
    ['one that may have been written again', [...lived, write('', 2, 3), write('b', 4)], 0, 0],
    ['one that was written meanwhile', [write('a', 12, 13)], 0, 0],
    ['one that was written after it', [write('a', 22, 23)], 1, 0],
    ['one that may expire', [expiring('a', 0, 1)], 0, 0],
    ['one that was appended to', [{ ...write('+a;', 0, 1), kind: 'append', before: '' }], 0, 1],
    [
      'one that was appended to, and keeps its expiry',
      [expiring('a', 0, 1), { ...write('+b;', 2, 3), kind: 'append', before: 'a' }],
      0,
      0,
    ],
    ['one that had expired', [expiring('a', 0, 1), read('', 2, 3)], 1, 0],
    ['one that was deleted after it', [...lived, write('', 22, 23)], 0, 1],
    ['one that no client wrote', [], 1, 0],
  ];
  for (const [name, history, given, missing] of table) {
    const histories = new Map([['k1', history]]);
    t.equal(findScanProblems(scan(['k1']), histories).length, given, `${name}, given`);
    t.equal(findScanProblems(scan([]), histories).length, missing, `${name}, not given`);
  }
  const histories = new Map([
    ['k1', lived],
    ['other', lived],
  ]);
  t.matchStrict(findScanProblems(scan(['k1', 'k1']), histories), [/has k1 twice/]);
  const deleted = new Map([['k1', [...lived, write('', 2, 3)]]]);
  t.strictSame(
    findScanProblems(scan(['k1']), deleted, new Map([['k1', 20]])),
    [],
    'nobody may be able to say',
  );
  t.equal(findScanProblems(scan(['k1']), deleted, new Map([['k1', 21]])).length, 1, 'it was damaged later');
  t.matchStrict(findScanProblems(scan(['k1', 'other']), histories), [/has other, which was not asked for/]);
});

t.test('replicas', async (t) => {
  const record = (time: number, value: string): DecodedRecord => {
    const bytes = new TextEncoder().encode(value);
    return { version: { time, node: 2 }, tombstone: value === '', expiryMs: 0, value: bytes };
  };
  const differences = (a?: DecodedRecord, b?: DecodedRecord, other?: DecodedRecord): number => {
    const of = (held?: DecodedRecord) => new Map(held === undefined ? [] : [['k', held]]);
    const stored = new Map([
      ['a', of(a)],
      ['b', of(b)],
      ['c', of(other)],
    ]);
    return findReplicaDifferences(stored, new Map([['k', ['a', 'b']]])).length;
  };
  t.equal(differences(record(1, 'x'), record(1, 'x')), 0);
  t.equal(differences(), 0);
  t.equal(differences(record(1, 'x'), record(2, 'x')), 1, 'another version');
  t.equal(differences(record(1, 'x'), record(1, 'y')), 1, 'another value');
  t.equal(differences(record(1, 'x'), record(1, '')), 1, 'a tombstone');
  t.equal(differences(record(1, 'x'), { ...record(1, 'x'), expiryMs: 9 }), 1, 'another expiry');
  t.equal(differences(record(1, 'x'), undefined), 1, 'nothing');
  t.equal(differences(record(1, 'x'), record(1, 'x'), record(1, 'x')), 1, 'a non-owner has it');
});

t.test('unique versions', async (t) => {
  const disk = (key: string, node: number, tombstone = false) =>
    new Map([[key, { version: { time: 1, node }, tombstone, expiryMs: 0, value: new Uint8Array(0) }]]);
  const reused = (...disks: Map<string, DecodedRecord>[]): number =>
    findReusedVersions(new Map(disks.map((records, i) => [`n${i}`, records]))).length;
  t.equal(reused(disk('k', 2), disk('k', 2), disk('l', 4)), 0);
  t.equal(reused(disk('k', 2), disk('l', 2)), 1);
  t.equal(reused(disk('k', 2), disk('l', 3, true)), 1, 'an expired form');
  t.equal(reused(disk('k', FLUSH_NODE, true), disk('l', FLUSH_NODE, true)), 0, 'a flush');
  t.equal(reused(disk('k', FLUSH_NODE), disk('l', FLUSH_NODE)), 1, 'values under the version of a flush');
});

t.test('the final repair may find only those slots different that were being collected', async (t) => {
  const found = (differing: number[], collected: number[], keysSent = 0) =>
    findings(
      { missing: [], problems: [], slotsDiffering: 2, keysFetched: 0, keysSent },
      { differing: new Set(differing), collected: new Set(collected) },
    );
  t.strictSame(found([7, 8], [7, 8, 9]), []);
  t.strictSame(found([7], [7]), [], 'the report counts a slot once per peer');
  t.strictSame(found([7, 8], [7, 9, 10]), ['finds 2 slots different'], 'other slots excuse nothing');
  t.strictSame(found([], [7, 8]), ['finds 2 slots different'], 'no comparison supports the report');
  t.strictSame(found([7], [7], 1), ['moves 1 keys, though all replicas hold the same']);
});

t.test('growth', async (t) => {
  const sample = (gauges: Gauges, atMs = 0) => [{ atMs, node: 'a', gauges }];
  const problems = (before: Gauges, during: Gauges, ...after: Gauges[]) =>
    findGrowth({
      before: sample(before),
      during: [...sample(before, 1000), ...sample(during, 2000)],
      after: after.flatMap((gauges) => sample(gauges, 9000)),
      limits: { queue: 10, timers: 10 },
      slack: { timers: 2 },
    });
  t.strictSame(problems({ queue: 0, timers: 1 }, { queue: 10, timers: 9 }, { queue: 0, timers: 3 }), []);
  t.strictSame(problems({ queue: 0 }, { queue: 11 }, { queue: 0 }), [
    'queue of a was 11 at 2000 ms, and the load explains 10',
  ]);
  t.strictSame(problems({ queue: 0 }, { queue: 5 }, { queue: 1 }), [
    'queue of a was 0 before the load, and 1 after it',
  ]);
  t.strictSame(problems({ timers: 1 }, { timers: 1 }, { timers: 4 }), [
    'timers of a was 1 before the load, and 4 after it',
  ]);
  t.strictSame(problems({ queue: 0 }, {}, { queue: 8 }, { queue: 0 }), [], 'a batch of background work');
  t.strictSame(problems({ queue: 0 }, {}, { queue: 8 }, { queue: 1 }), [
    'queue of a was 0 before the load, and 1 after it',
  ]);
  t.strictSame(problems({ other: 1 }, { other: 1 }, { other: 1 }), ['the gauge other has no limit']);
});
