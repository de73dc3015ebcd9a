/** The decisions of a prepare round, for the possible replies of three replicas. */
import t from 'tap';
import {
  COMPUTE,
  PromiseQuorum,
  REJECTED,
  WAIT,
  WRITE_BACK,
} from '../../src/replication/atomic/promise-quorum.ts';
import { NO_VERSION, type Version } from '../../src/version/version.ts';

const OLD: Version = { time: 10, node: 2 };
const NEW: Version = { time: 20, node: 4 };

/** Three replicas that hold these versions; undefined means no promise. */
function heard(quorum: PromiseQuorum, ...held: (Version | undefined)[]): void {
  for (const [i, version] of held.entries()) if (version !== undefined) quorum.onPromise(i, version);
}

function fresh(): PromiseQuorum {
  const quorum = new PromiseQuorum();
  quorum.reset(3, 2);
  return quorum;
}

t.test('a base that a majority holds is used at once', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD);
  t.equal(quorum.decide(2), WAIT);
  heard(quorum, undefined, OLD);
  t.equal(quorum.decide(1), COMPUTE);
  t.strictSame(quorum.base, OLD);
  const empty = fresh();
  heard(empty, NO_VERSION, NO_VERSION);
  t.equal(empty.decide(0), COMPUTE, 'a key that was never written');
});

t.test('the newest record is written back first when the replicas differ', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD, NEW);
  t.equal(quorum.decide(1), WRITE_BACK);
  quorum.restart(3, quorum.base);
  heard(quorum, NEW);
  t.equal(quorum.decide(2), WAIT);
  heard(quorum, undefined, NEW);
  t.equal(quorum.decide(1), COMPUTE);
});

t.test('a written-back base is used even if a replica could not store it', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD, NEW, OLD);
  t.equal(quorum.decide(0), WRITE_BACK);
  quorum.restart(3, NEW);
  heard(quorum, OLD, NEW);
  t.equal(quorum.decide(1), COMPUTE);
  t.strictSame(quorum.base, NEW);
  t.notOk(quorum.isBaseCommitted, 'but it is no answer yet');
  heard(quorum, undefined, undefined, NEW);
  t.ok(quorum.isBaseCommitted);
});

t.test('the ballot is rejected once a majority can no longer promise it', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD);
  t.equal(quorum.decide(1), WAIT);
  t.equal(quorum.decide(0), REJECTED);
});
