/** A failed assertion ends the node, even where other errors are retried or sent to a peer. A virtual node fails the test's clock instead. */
import t, { type Test } from 'tap';
import { assert, indefinite } from '../../src/base/errors.ts';
import { KEY_BYTES_MAX } from '../../src/base/limits.ts';
import { Agreement } from '../../src/membership/agreement.ts';
import { SlotOwners } from '../../src/membership/config/slot-owners.ts';
import { SourceReports } from '../../src/replication/anti-entropy/vouching.ts';
import { HintCredit } from '../../src/replication/hints/hint-credit.ts';
import { HintSession } from '../../src/replication/hints/hint-session.ts';
import { RecoveryQuorum } from '../../src/replication/recovery/recovery-quorum.ts';
import { BARRIER } from '../../src/replication/recovery/recovery-reports.ts';
import { KeyPromises } from '../../src/replication/replica/acceptor/key-promises.ts';
import { REPLICA_SCAN } from '../../src/replication/replica/scan-rpc.ts';
import { SlotCollection } from '../../src/replication/tombstones/slot-collection.ts';
import { SLOT_BYTES } from '../../src/storage/keyspace.ts';
import { OrderedKeys } from '../../src/storage/ordered/ordered-keys.ts';
import { StoredIndex } from '../../src/storage/ordered/stored-index.ts';
import { SlotTrees } from '../../src/storage/trees/slot-trees.ts';
import { Forwarder, type Offer } from '../../src/transactions/forwarding/forwarder.ts';
import { Lanes } from '../../src/transactions/protocol/lanes.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { Resolver } from '../../src/transactions/resolver.ts';
import { Batches } from '../../src/transactions/sharing/batches.ts';
import { Series } from '../../src/transactions/sharing/series.ts';
import { readResult } from '../../src/wire/peer-rpc.ts';
import { Cluster } from '../support/cluster.ts';
import { impostor } from '../support/impostor.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { add, bytes, get, sessionOn } from '../transactions/rig.ts';

const FATAL = { name: 'FatalError', message: 'assertion failed: planted' };

const fail = () => assert(false, 'planted');
const timeOut = () => Promise.reject(indefinite('QUORUM_TIMEOUT', 'planted'));
const change = (cluster: Cluster) => cluster.change('a', 'throttle', { bytesPerSecond: 5000 });
const move = (cluster: Cluster) => cluster.change('a', 'replicas', { replicas: 2, force: true });

async function missWrite(cluster: Cluster): Promise<void> {
  cluster.crash('c');
  await cluster.run(100);
  await cluster.until(cluster.client('a').set('k', 'v'));
  await cluster.until(cluster.start('c'));
}

async function crashWithData(cluster: Cluster): Promise<void> {
  await cluster.until(cluster.client('c').set('k', 'old'));
  await missWrite(cluster);
}

async function loseDisk(cluster: Cluster): Promise<void> {
  cluster.loseDisk('c');
  await cluster.until(cluster.start('c'));
}

async function loseIndex(cluster: Cluster, t: Test): Promise<void> {
  t.intercept(StoredIndex, 'load', { value: async () => undefined });
  await crashWithData(cluster);
}

async function join(cluster: Cluster): Promise<void> {
  cluster.add('d');
  await cluster.until(cluster.start('d'));
}

function transact(cluster: Cluster): Promise<unknown> {
  const outcome = sessionOn(cluster, 'a').transact({
    keys: [bytes('x'), bytes('y')],
    run: (view) => add(view, 'x', 1) + add(view, 'y', 1),
  });
  return cluster.until(outcome.catch(() => {}));
}

function loseCommit(cluster: Cluster, t: Test): Promise<unknown> {
  t.intercept(Steps.prototype, 'commit', { value: timeOut });
  return transactUnswept(cluster, t);
}

function leaveIntents(cluster: Cluster, t: Test): Promise<unknown> {
  t.intercept(Steps.prototype, 'release', { value: timeOut });
  return transact(cluster);
}

async function meetIntent(cluster: Cluster, t: Test): Promise<void> {
  stopSweeper(t);
  await leaveIntents(cluster, t);
  await cluster.until(get(sessionOn(cluster, 'a'), 'x').catch(() => {}));
}

function transactUnswept(cluster: Cluster, t: Test): Promise<unknown> {
  stopSweeper(t);
  return transact(cluster);
}

/** The sweeper would repeat the failed step, and end the node itself. */
function stopSweeper(t: Test): void {
  t.intercept(Resolver.prototype, 'sweep', { value: async () => 'busy' });
}

const CASES: [
  task: string,
  prototype: object,
  method: string,
  provoke: (cluster: Cluster, t: Test) => Promise<unknown>,
  nodes?: string[],
][] = [
  ['a ballot', Agreement.prototype, 'electorate', change],
  ["the proposer's own acceptor", Agreement.prototype, 'mayAccept', change, ['a']],
  ['a peer RPC handler', HintCredit.prototype, 'grant', missWrite],
  ['a rebalancing step', SlotOwners.prototype, 'changes', move],
  ['catch-up', KeyPromises.prototype, 'onVotingStarted', join],
  ['hinted handoff', HintSession.prototype, 'run', missWrite],
  ["a transaction's entry into a batch", Batches.prototype, 'add', transact, ['a']],
  ["an attempt's lane", Lanes.prototype, 'take', transact, ['a']],
  ["an attempt's lock", Steps.prototype, 'lock', transact, ['a']],
  ["an attempt's series", Series.prototype, 'namePages', transact, ['a']],
  ["an attempt's commit", Steps.prototype, 'commit', transact, ['a']],
  ["an attempt's abort", Steps.prototype, 'abort', loseCommit, ['a']],
  ["an attempt's release", Steps.prototype, 'release', transactUnswept, ['a']],
  ["a lane's deletion", Steps.prototype, 'deleteRecord', transactUnswept, ['a']],
  ["a reader's resolution of an intent", Resolver.prototype, 'outcomeOf', meetIntent, ['a']],
  ["a reader's cleanup of a transaction", Resolver.prototype, 'cleanUp', meetIntent, ['a']],
  ['the transaction sweeper', Resolver.prototype, 'sweep', leaveIntents, ['a']],
  ['an anti-entropy exchange', SourceReports.prototype, 'split', loseDisk],
  ['the building of Merkle trees', SlotTrees.prototype, 'finishBuilding', crashWithData],
  ['a build of the ordered index', OrderedKeys.prototype, 'completeIndex', loseIndex],
  ['replica recovery', RecoveryQuorum.prototype, 'decide', loseDisk],
  [
    'tombstone GC',
    SlotCollection.prototype,
    'collect',
    (cluster) => cluster.until(cluster.client('a').delete('k', { quorum: 1 })),
    ['a'],
  ],
];

for (const [task, prototype, method, provoke, nodes = ['a', 'b', 'c']] of CASES) {
  t.test(`a failed assertion in ${task} ends the node`, async (t) => {
    const cluster = await Cluster.formed({ nodes, options: { tombstoneGraceMs: 1000 } });
    const methods = prototype as Record<string, () => unknown>;
    const isAsync = prototype === Steps.prototype || methods[method]!.constructor !== Function;
    t.intercept(methods, method, { value: isAsync ? async () => fail() : fail });
    await t.rejects(
      provoke(cluster, t).then(() => cluster.run(30_000)),
      FATAL,
    );
  });
}

for (const step of ['offer', 'reply', 'abort'])
  t.test(`a failed assertion in the ${step} of a forwarded transaction ends the node`, async (t) => {
    const clock = new VirtualClock();
    const reach = (name: string) => name === step && fail();
    const loseReply = async ({ call }: Offer) => {
      forwarder.onOffer({ call, id: bytes('id'), round: 1, result: bytes('result') });
      reach('reply');
      return timeOut();
    };
    const send = (_target: unknown, _rpc: unknown, request: Offer) => ({
      reply: loseReply(request),
      inquire: async () => 'unknown',
      close() {},
    });
    const forwarder = new Forwarder({
      clock,
      random: { u32: () => 0 },
      counters: { forwarded: 0 },
      steps: { abort: async () => reach('abort') || timeOut() },
      inquiries: { open() {}, send },
    } as never);
    const job = {
      keys: new Map(),
      watched: new Map(),
      deadline: { check() {}, remainingMs: 1000 },
      problemOfClient() {},
      memory: { cover: () => reach('offer') },
      takeProgramToForward: () => ({ encode: () => bytes('program') }),
    };
    await forwarder.run(job as never, [], {} as never).catch(() => {});
    await t.rejects(clock.advanceAsync(1), FATAL);
  });

t.test('an oversized key from a peer is refused before it reaches an assertion', async (t) => {
  const cluster = await Cluster.formed();
  cluster.crash('c');
  await cluster.run(20);
  const peer = await impostor(cluster);
  const key = new Uint8Array(KEY_BYTES_MAX + 1);
  const lookup = {
    backup: 'b',
    isLookup: true,
    from: new Uint8Array(SLOT_BYTES + key.length),
    limit: 1,
    bytesMax: 1,
  };
  t.matchStrict(await cluster.until(peer.call(REPLICA_SCAN.type, lookup)), {
    message: 'malformed REPLICA_SCAN',
  });
  t.equal(readResult(BARRIER, { promises: [[0, key, 8, 1]] }, 'c').promises, undefined);
});
