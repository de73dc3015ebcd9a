/** Outages with a second fault at one exact step, which random runs rarely reach. Node c is the absent member. */

import { latin1 } from '../../../src/base/bytes.ts';
import { HINTS_OFFER } from '../../../src/replication/hints/rpcs.ts';
import { ROLLBACK_MESSAGE } from '../../../src/replication/recovery/log-history.ts';
import { BARRIER } from '../../../src/replication/recovery/recovery-reports.ts';
import { COLLECT, COLLECT_EXCLUDE } from '../../../src/replication/tombstones/rpcs.ts';
import { floorKey, slotOfEngineKey } from '../../../src/storage/keyspace.ts';
import type { PeerRpc } from '../../../src/wire/peer-rpc.ts';
import { isVoting } from '../restarts.ts';
import { FIVE } from '../scenario.ts';
import { type Script, scripted } from './script.ts';

/** Enough to excuse a member and collect without it, or for a round of anti-entropy. */
const ROUND_MS = 15_000;

const loseRepairs = (s: Script) =>
  s.lose(({ rpc, request }) => rpc === HINTS_OFFER || request.task === 'antiEntropy');
const loseResyncs = (s: Script) => s.lose(({ rpc }) => rpc === BARRIER);

/** A power loss then costs the log's tail. */
const UNSYNCED = { options: { fsync: 'everysec' } } as const;

/** Resets the collected times of a and b, which would refuse the deleted value. An operator's release does that, and so did 0.7.0 here. */
async function blackout(s: Script): Promise<void> {
  const collected = latin1(floorKey(slotOfEngineKey(s.cluster.engineKey(s.gone))));
  for (const name of 'ab') {
    s.cluster.losePower(name);
    s.cluster.disk(name).edit(collected, undefined);
  }
  await s.start('a', 'b');
  await s.cluster.eventually(() => isVoting(s.cluster, 'a') && isVoting(s.cluster, 'b'));
}

/** The member is back, but `hinder` keeps it from resyncing. It meets anti-entropy, and then reads that need its vote. */
function withoutResync(hinder: (s: Script) => unknown) {
  return scripted(async (s) => {
    await s.outage();
    await blackout(s);
    hinder(s);
    await s.start('c');
    await s.cluster.run(ROUND_MS);
    s.expectGone(['a', 'b']);
    s.cluster.crash('b');
    const seen = [await s.read('a', s.gone), await s.read('c', s.gone)];
    if (s.isMarked()) seen.push(await s.read('c', s.gone, { quorum: 1 }));
    s.expect(!seen.includes('old'), 'a read returns the deleted value');
  }, UNSYNCED);
}

export const unawareMember = withoutResync((s) => s.delayConfigs('c'));
export const memberStaysBehind = withoutResync(loseResyncs);

/** The member holds a hint of the deleted value for b. It offers the hint while it is unaware, and again after its resync. */
export const memberHoldsAHint = scripted(async (s) => {
  const { cluster } = s;
  cluster.crash('b');
  await cluster.until(cluster.client('c').set(s.gone, 'old'));
  await cluster.run(1500);
  cluster.crash('c');
  await s.start('b');
  await cluster.linked();
  await s.outage();
  await blackout(s);
  const configs = s.delayConfigs('c');
  await s.start('c');
  await cluster.run(5000);
  configs.open();
  await cluster.eventually(() => s.isMarked());
  await s.resynced();
  await cluster.eventually(() => cluster.machine('c').node!.status().hints?.hints === 0);
  s.expectGone();
}, UNSYNCED);

/** Loses a phase of every round on its way to the follower, until that has happened once. */
async function interruptRounds(s: Script, phase: PeerRpc) {
  let follower = '';
  const mend = s.lose(({ rpc, to }) => {
    if (rpc === phase) follower = to;
    return rpc === phase;
  });
  await s.cluster.eventually(() => follower !== '');
  await s.cluster.run(100);
  return { follower, leader: follower === 'a' ? 'b' : 'a', mend };
}

export const returnFromTheFollower = scripted(async (s) => {
  s.cluster.crash('c');
  await s.write(s.gone);
  let follower = '';
  s.delay(({ rpc, to }) => {
    if (rpc === COLLECT) follower = to;
    return false;
  });
  await s.cluster.eventually(() => s.isCollected());
  s.cluster.crash(follower === 'a' ? 'b' : 'a');
  await s.comeBack();
  s.expectGone();
});

/** Here e is the member, and d its only source. */
export const returnFromARecoveredOwner = scripted(
  async (s) => {
    await s.outage();
    s.cluster.loseDisk('d');
    await s.start('d');
    await s.cluster.eventually(() => !s.cluster.losses.has('d'));
    s.lose(({ rpc, to }) => rpc === BARRIER && to !== 'd');
    await s.comeBack();
    s.expect(
      !s.cluster.log.some((line) => line.includes(ROLLBACK_MESSAGE)),
      'a new disk passes for a rollback',
    );
    s.expectGone();
  },
  { nodes: FIVE, options: { replicas: 5 } },
);

/** The member misses a delete after it has resynced the slot, and before it has changed its mark. */
function deleteAfterTheCopy(prepare: (s: Script) => Promise<{ open(): void } | undefined>) {
  return scripted(async (s) => {
    await s.write(s.other, 'old');
    // After a crash, version time would stall, and so would the horizon.
    await s.cluster.stop('c');
    await s.outage(s.other);
    const obstacle = await prepare(s);
    const stall = await s.startAndStall();
    s.cluster.isolate('c');
    for (const name of 'ab') s.cluster.network.reset(name, 'c');
    await s.write(s.gone);
    await s.within(2 * ROUND_MS, () => s.isCollected());
    obstacle?.open();
    s.cluster.heal();
    await s.cluster.linked();
    stall.open();
    await s.resynced();
    await s.within(ROUND_MS, () => s.stored('c') !== 'old');
    s.expectGone();
  });
}

export const excusedAgain = deleteAfterTheCopy(async () => undefined);
export const sourcesLearnLate = deleteAfterTheCopy(async (s) => {
  await stopExcusing(s);
  return s.delayConfigs('a', 'b');
});
export const stillReturning = deleteAfterTheCopy(stopExcusing);

async function stopExcusing({ cluster }: Script): Promise<undefined> {
  for (const name of 'ab') {
    await cluster.stop(name);
    await cluster.until(cluster.machine(name).start({ excuseAfterMs: 0 }));
  }
}

/** Only c stores a write over a tombstone. The leader alone completes a phase, and c returns from the follower. */
async function returnAfterHalfARound(s: Script, phase: PeerRpc) {
  const mendRepairs = loseRepairs(s);
  await s.write(s.gone);
  s.cluster.isolate('c');
  await s.cluster.until(s.cluster.client('c').set(s.gone, 'new', { budgetMs: 100 }));
  s.expect(s.stored('c') === 'new', 'the member has not stored its write');
  s.cluster.crash('c');
  for (const name of 'ab') s.cluster.network.reset(name, 'c');
  s.cluster.heal();
  const round = await interruptRounds(s, phase);
  s.cluster.crash(round.leader);
  await s.comeBack();
  return { ...round, mendRepairs };
}

export const halfExcluded = scripted(async (s) => {
  const { leader, follower } = await returnAfterHalfARound(s, COLLECT_EXCLUDE);
  s.expect((await s.read('c', s.gone)) === 'new', 'no read has committed the write');
  s.cluster.crash('c');
  await s.start(leader);
  await s.cluster.eventually(() => s.isMarked('c', leader));
  s.cluster.crash(follower);
  await s.comeBack();
  s.expect((await s.read('c', s.gone)) === 'new', 'a committed write is lost');
});

export const halfCollected = scripted(async (s) => {
  const { leader, mend, mendRepairs } = await returnAfterHalfARound(s, COLLECT);
  await s.read('c', s.gone);
  mend();
  mendRepairs();
  await s.start(leader);
  s.expect(
    await s.within(2 * ROUND_MS, () => new Set(s.cluster.storedValues(s.gone)).size === 1),
    'the replicas never agree',
  );
});

/** Between its report and its listing, the source goes back to a copy that lacks a record. */
export const sourceLosesData = scripted(async (s) => {
  const { cluster } = s;
  await s.outage();
  const mend = s.lose(({ rpc, to }) => rpc === BARRIER && to !== 'a');
  loseRepairs(s);
  const listing = s.delay(({ request }) => request.reported !== undefined);
  await s.start('c');
  await cluster.eventually(() => listing.isReached);
  cluster.crash('a');
  cluster.disk('a').edit(cluster.engineKey(s.kept), undefined);
  await cluster.until(cluster.machine('a').start({ restored: true }));
  await cluster.linked();
  await cluster.run(2000);
  listing.open();
  await cluster.run(1000);
  s.expect(s.stored('c', s.kept) === 'old', 'a committed write is lost at c');
  mend();
  await s.resynced();
});

/** The others can choose the member's proposal without it, so its disk must be ready before it proposes. */
export const powerLossAfterTheCopy = scripted(async (s) => {
  await s.outage();
  await s.startAndStall('last attempt');
  s.cluster.losePower('c', true);
  // Only an opening shows what the files have kept.
  s.cluster.isolate('c');
  await s.start('c');
  s.expectGone();
}, UNSYNCED);

export const allOthersLoseData = scripted(async (s) => {
  await s.outage();
  for (const name of 'ab') s.cluster.crash(name);
  for (const name of 'ab') await s.cluster.until(s.cluster.machine(name).start({ restored: true }));
  await s.comeBack();
});

/** Node b is away while c is still behind. Later it is the only source. */
export const secondAbsence = scripted(async (s) => {
  await s.outage();
  const mend = loseResyncs(s);
  await s.write(s.kept);
  s.cluster.crash('b');
  await s.start('c');
  await s.cluster.run(ROUND_MS);
  s.cluster.crash('a');
  mend();
  await s.start('b');
  await s.resynced();
});

/**
 * Node c has promised an append that only b stores, and copies an older write that only a stores. The long grace period keeps both
 * above the horizon.
 */
export const copyBelowAPromise = scripted(
  async (s) => {
    const { cluster, kept } = s;
    const { network } = cluster;
    loseRepairs(s);
    await s.write(s.gone);
    await cluster.run(10_000);
    cluster.isolate('a');
    void cluster.client('a').set(kept, 'new', { budgetMs: 100 });
    await cluster.run(5);
    network.setDelayOneWay('c', 'b', [10, 10]);
    void cluster.client('b').append(kept, '+', { budgetMs: 1000 });
    await cluster.run(5);
    network.cutOneWay('b', 'c');
    await cluster.run(15);
    cluster.crash('c');
    await cluster.run(1500);
    for (const name of 'ac') network.reset('b', name);
    cluster.heal();
    await cluster.eventually(() => s.isCollected());
    const stored = cluster.storedValues(kept).join();
    s.expect(stored === 'new,old+,old', `the race has left ${stored}`);
    cluster.crash('b');
    await s.comeBack();
    const seen = await s.read('a', kept);
    await s.start('b');
    await cluster.linked();
    const later = await s.read('b', kept, { quorum: 3 });
    s.expect(seen === later, `a committed write is lost: ${seen}, then ${later}`);
  },
  { options: { tombstoneGraceMs: 15_000 } },
);
