/** The decisions of a read, as tables of responses. */
import t from 'tap';
import {
  FETCH,
  RESPOND,
  type ReadDecision,
  ReadQuorum,
  WAIT,
  WRITE_BACK,
} from '../../src/replication/coordinator/read-quorum.ts';

const NAMES = { [WAIT]: 'WAIT', [RESPOND]: 'ANSWER', [FETCH]: 'FETCH', [WRITE_BACK]: 'SETTLE' };

interface Case {
  readonly name: string;
  readonly replicas?: number;
  readonly r?: number;
  readonly linearizable?: boolean;
  /** Versions heard, by replica; undefined: not heard. */
  readonly heard: readonly (number | undefined)[];
  /** The version whose record is at hand. */
  readonly record?: number;
  readonly expected: ReadDecision;
}

function quorumOf({
  replicas = 3,
  r = 2,
  linearizable = true,
  heard,
  record = 0,
}: Omit<Case, 'name' | 'expected'>): ReadQuorum {
  const quorum = new ReadQuorum();
  quorum.reset(replicas, r, linearizable);
  for (const [i, time] of heard.entries())
    if (time !== undefined) quorum.onVersion(i, time, time === 0 ? 0 : 2);
  if (record > 0) quorum.holdRecord(record, 2);
  return quorum;
}

const CASES: readonly Case[] = [
  { name: 'nothing heard', heard: [], expected: WAIT },
  { name: 'one of two', heard: [5], record: 5, expected: WAIT },
  { name: 'two agree', heard: [5, 5], record: 5, expected: RESPOND },
  { name: 'the same, places apart', heard: [undefined, 5, 5], record: 5, expected: RESPOND },
  { name: 'two hold nothing', heard: [0, 0], expected: RESPOND },
  { name: 'they differ', heard: [5, 4], record: 5, expected: WRITE_BACK },
  { name: 'one holds nothing', heard: [5, 0], record: 5, expected: WRITE_BACK },
  { name: 'they differ, a third agrees with the newest', heard: [5, 4, 5], record: 5, expected: RESPOND },
  { name: 'the newest has only been named', heard: [4, 5], record: 4, expected: FETCH },
  { name: 'two name the newest, no record', heard: [5, 5], expected: FETCH },
  {
    name: 'below a majority: the newest is good enough',
    r: 1,
    linearizable: false,
    heard: [5, 4],
    record: 5,
    expected: RESPOND,
  },
  {
    name: 'below a majority: one is enough',
    r: 1,
    linearizable: false,
    heard: [undefined, 4],
    record: 4,
    expected: RESPOND,
  },
  { name: 'R=3 and one behind', r: 3, heard: [5, 5, 4], record: 5, expected: WRITE_BACK },
  { name: 'R=3 and all agree', r: 3, heard: [5, 5, 5], record: 5, expected: RESPOND },
  { name: 'R=3 and two heard', r: 3, heard: [5, 5], record: 5, expected: WAIT },
  {
    name: 'five, R=3: two of three agree',
    replicas: 5,
    r: 3,
    heard: [5, 5, 4],
    record: 5,
    expected: WRITE_BACK,
  },
  {
    name: 'five, R=3: three of four agree',
    replicas: 5,
    r: 3,
    heard: [5, 5, 4, 5],
    record: 5,
    expected: RESPOND,
  },
  { name: 'one replica', replicas: 1, r: 1, heard: [7], record: 7, expected: RESPOND },
];

t.test('a replica that reported a tombstone and then no record proves a committed delete', async (t) => {
  const quorum = new ReadQuorum();
  quorum.reset(3, 2, true);
  quorum.onVersion(0, 3, 1);
  quorum.holdRecord(3, 1);
  quorum.onVersion(1, 7, 1);
  t.equal(quorum.decide(), FETCH);
  quorum.onVersion(1, 0, 0);
  t.equal(quorum.decide(), RESPOND, 'what the other one had before is gone, too');
  t.equal(quorum.newestTime, 0);
  quorum.reset(3, 2, true);
  quorum.onVersion(0, 9, 1);
  quorum.onVersion(1, 7, 1);
  quorum.onVersion(1, 0, 0);
  t.strictSame([quorum.newestTime, quorum.decide()], [9, FETCH], 'but for what is newer');
});

t.test('decisions', async (t) => {
  for (const c of CASES) t.equal(NAMES[quorumOf(c).decide()], NAMES[c.expected], c.name);
});

t.test('the node number breaks a tie between equal times', async (t) => {
  const quorum = new ReadQuorum();
  quorum.reset(3, 2, true);
  quorum.onVersion(0, 5, 2);
  quorum.onVersion(1, 5, 4);
  t.matchStrict({ time: quorum.newestTime, node: quorum.newestNode }, { time: 5, node: 4 });
  quorum.holdRecord(5, 2);
  t.equal(quorum.decide(), FETCH, 'the record of the other one is not it');
  t.equal(quorum.newestHolder(), 1);
  quorum.holdRecord(5, 4);
  t.equal(quorum.decide(), WRITE_BACK);
  t.ok(quorum.needsRepair(0));
  t.notOk(quorum.needsRepair(1));
  t.notOk(quorum.needsRepair(2), 'it has not been heard');
});

t.test('a replica never goes back to an older version', async (t) => {
  const quorum = quorumOf({ heard: [5, 4], record: 5 });
  quorum.onVersion(1, 5, 2);
  quorum.onVersion(1, 3, 2);
  t.equal(quorum.decide(), RESPOND);
});

t.test('a STALE reply to a write-back makes the higher version the newest', async (t) => {
  const quorum = quorumOf({ heard: [5, 4], record: 5 });
  quorum.onVersion(1, 9, 2);
  t.equal(quorum.newestTime, 9);
  t.equal(quorum.decide(), FETCH);
  t.equal(quorum.newestHolder(), 1);
  quorum.holdRecord(9, 2);
  t.equal(quorum.decide(), WRITE_BACK);
  t.ok(quorum.needsRepair(0));
});

t.test('a forgotten replica no longer counts, nor does a version that only it held', async (t) => {
  const quorum = quorumOf({ heard: [9, 4, 4], record: 9 });
  quorum.forget(0);
  t.equal(quorum.newestTime, 4);
  t.equal(quorum.decide(), FETCH, 'the record at hand was the other one');
  quorum.holdRecord(4, 2);
  t.equal(quorum.decide(), RESPOND);
  quorum.forget(1);
  t.equal(quorum.decide(), WAIT);
  quorum.forget(2);
  t.matchStrict({ time: quorum.newestTime, holder: quorum.newestHolder() }, { time: 0, holder: -1 });
});

t.test('an adopted expired form must be committed like any version', async (t) => {
  const quorum = quorumOf({ heard: [5, 5], record: 5 });
  t.equal(quorum.decide(), RESPOND);
  quorum.adopt(5, 3);
  t.equal(quorum.decide(), WRITE_BACK);
  t.ok(quorum.needsRepair(0) && quorum.needsRepair(1));
  quorum.onVersion(0, 5, 3);
  t.equal(quorum.decide(), WRITE_BACK);
  quorum.onVersion(1, 5, 3);
  t.equal(quorum.decide(), RESPOND);
});

t.test('reset clears the previous read', async (t) => {
  const quorum = quorumOf({ heard: [9, 9, 9], record: 9 });
  quorum.reset(2, 2, true);
  t.equal(quorum.decide(), WAIT);
  t.equal(quorum.newestTime, 0);
  quorum.onVersion(0, 0, 0);
  quorum.onVersion(1, 0, 0);
  t.equal(quorum.decide(), RESPOND);
});
