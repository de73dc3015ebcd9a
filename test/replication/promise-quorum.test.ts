/** What an atomic operation is computed from, for each thing that three replicas can say. */
import t from 'tap';
import {
  BRING,
  COMPUTE,
  GIVE_WAY,
  PromiseQuorum,
  WAIT,
} from '../../src/replication/atomic/promise-quorum.js';
import { NO_VERSION, type Version } from '../../src/version/version.js';

const OLD: Version = { time: 10, node: 2 };
const NEW: Version = { time: 20, node: 4 };

/** Three replicas that hold these; undefined: no promise. */
function heard(quorum: PromiseQuorum, ...held: (Version | undefined)[]): void {
  for (const [i, version] of held.entries()) if (version !== undefined) quorum.hear(i, version);
}

function fresh(): PromiseQuorum {
  const quorum = new PromiseQuorum();
  quorum.reset(3, 2);
  return quorum;
}

t.test('a majority that holds the same is computed from at once', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD);
  t.equal(quorum.decide(2), WAIT);
  heard(quorum, undefined, OLD);
  t.equal(quorum.decide(1), COMPUTE);
  t.strictSame(quorum.base, OLD);
  const empty = fresh();
  heard(empty, NO_VERSION, NO_VERSION);
  t.equal(empty.decide(0), COMPUTE, 'a key that nobody has written');
});

t.test('where they differ, they are brought the newest first', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD, NEW);
  t.equal(quorum.decide(1), BRING);
  quorum.askAnew(3, quorum.base);
  heard(quorum, NEW);
  t.equal(quorum.decide(2), WAIT);
  heard(quorum, undefined, NEW);
  t.equal(quorum.decide(1), COMPUTE);
});

t.test('what was brought is computed from, also where it could not be taken', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD, NEW, OLD);
  t.equal(quorum.decide(0), BRING);
  quorum.askAnew(3, NEW);
  heard(quorum, OLD, NEW);
  t.equal(quorum.decide(1), COMPUTE);
  t.strictSame(quorum.base, NEW);
  t.notOk(quorum.isSettled, 'but it is no answer yet');
  heard(quorum, undefined, undefined, NEW);
  t.ok(quorum.isSettled);
});

t.test('without a majority of promises it gives way, once nobody else can promise', async (t) => {
  const quorum = fresh();
  heard(quorum, OLD);
  t.equal(quorum.decide(1), WAIT);
  t.equal(quorum.decide(0), GIVE_WAY);
});
