/** Recoveries and catch-ups whose sources, replica sets or copied records change after a report. */
import t, { type Test } from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { PeerLink } from '../../src/links/peer-link.ts';
import { ClusterState } from '../../src/membership/cluster-state.ts';
import { TreeComparison } from '../../src/replication/anti-entropy/tree-comparison.ts';
import { SlotIntake } from '../../src/replication/moving/slot-intake.ts';
import { BARRIER } from '../../src/replication/recovery/recovery-reports.ts';
import { TreeBuilder } from '../../src/storage/trees/tree-builder.ts';
import type { PeerRpc, ReplyOf, RequestOf } from '../../src/wire/peer-rpc.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { playPurgedSource } from '../simulation/purged-source.ts';
import { Cluster } from '../support/cluster.ts';
import { startAll } from '../support/copies.ts';
import { type Answer, brief } from '../support/frame-client.ts';
import { countStored, inFirstPart, numberedKeys, readKeys, writeKeys } from '../support/many-keys.ts';

const KEYS = numberedKeys(100);
/** Long enough for the periodic fsync. */
const SYNCED_MS = 1100;

const withoutSlots =
  (...names: string[]) =>
  (name: string) =>
    names.includes(name) ? { weight: 0 } : {};

const statusOf = async (cluster: Cluster, name: string) => readStatus(await cluster.status(name));

function recovered(cluster: Cluster, ...names: string[]): Promise<void> {
  return cluster.eventually(() => names.every((name) => !cluster.losses.has(name)));
}

/** Calls the listener whenever a node requests reports from a source. */
function onReportRequest(
  t: Test,
  listener: (
    source: string,
    request: RequestOf<typeof BARRIER>,
    reply: Promise<ReplyOf<typeof BARRIER>>,
  ) => void,
): void {
  const { call } = PeerLink.prototype;
  t.teardown(
    patch(PeerLink.prototype, {
      call<Q, R>(rpc: PeerRpc<Q, R>, request: Q, timeoutMs: number) {
        const reply = (call<Q, R>).call(this, rpc, request, timeoutMs);
        if (rpc.type === BARRIER.type)
          listener(
            this.name,
            request as RequestOf<typeof BARRIER>,
            reply as Promise<ReplyOf<typeof BARRIER>>,
          );
        return reply;
      },
    }),
  );
}

t.test('a recovering node keeps its records if a source purges them after its report', async (t) => {
  t.strictSame(await playPurgedSource(1), []);
});

t.test('two nodes of three that lose their disks together recover every key from the third', async (t) => {
  const cluster = await Cluster.formed();
  await writeKeys(cluster, 'a', KEYS, 'v');
  await cluster.run(SYNCED_MS);
  for (const name of 'bc') cluster.loseDisk(name);
  t.equal(countStored(cluster, 'b', KEYS, 'v') + countStored(cluster, 'c', KEYS, 'v'), 0);
  await startAll(cluster, ['b', 'c']);
  await recovered(cluster, 'b', 'c');
  for (const name of 'bc') t.equal(countStored(cluster, name, KEYS, 'v'), KEYS.length, name);
  cluster.crash('a');
  t.strictSame(await readKeys(cluster, 'b', KEYS), ['v']);
});

t.test('two nodes of five recover every key although each reports only some slots as lost', async (t) => {
  const cluster = await Cluster.formed({ nodes: [...'abcde'] });
  await writeKeys(cluster, 'a', KEYS, 'v');
  await cluster.run(SYNCED_MS);
  const stored = () => KEYS.map((key) => cluster.storedValues(key).join());
  const before = stored();
  const partlyLost = new Set<string>();
  onReportRequest(t, (source, request, reply) => {
    const onReply = ({ slots }: ReplyOf<typeof BARRIER>): void => {
      if (slots.length > 0 && slots.length < request.slots.length) partlyLost.add(source);
    };
    reply.then(onReply, () => {});
  });
  for (const name of 'de') cluster.loseDisk(name);
  await startAll(cluster, ['d', 'e']);
  // Of the slots that they share, d can recover only those on b, e only those on a, and neither those on c.
  for (const other of 'ac') cluster.cut('d', other);
  for (const other of 'bc') cluster.cut('e', other);
  await cluster.run(15_000);
  // A restart drops the reports so far, so each asks the other for all its remaining slots.
  for (const name of 'de') await cluster.restart(name);
  await t.resolves(
    cluster.eventually(() => partlyLost.has('d') && partlyLost.has('e')),
    'each sends lost and recovered slots in one reply',
  );
  await cluster.run(1000);
  cluster.heal();
  await recovered(cluster, 'd', 'e');
  t.strictSame(stored(), before);
  t.strictSame(await readKeys(cluster, 'd', KEYS), ['v']);
});

t.test(
  "a new owner's report from before its catch-up does not complete a recovery after the move",
  async (t) => {
    const cluster = await Cluster.formed({
      nodes: [...'abcd'],
      optionsOf: withoutSlots('d'),
    });
    let isCutOver = false;
    const { enter } = SlotIntake.prototype;
    t.teardown(
      patch(SlotIntake.prototype, {
        enter(placement) {
          enter.call(this, placement);
          if (isCutOver || placement.previousOwners(0) === undefined) return;
          isCutOver = true;
          cluster.isolate('c');
        },
      }),
    );
    // Only a and c get the last writes before the cutover.
    cluster.cut('b', 'c');
    cluster.network.setDelay('a', 'd', [10, 10]);
    t.equal(await cluster.change('a', 'replace', { name: 'c', by: 'd' }), 'done');
    const client = cluster.client('c');
    const acknowledged: string[] = [];
    for (const key of numberedKeys(5000)) {
      if (isCutOver) break;
      void client.set(key, 'v').then(({ kind }) => kind === 'done' && !isCutOver && acknowledged.push(key));
      await cluster.run(1);
    }
    cluster.cut('a', 'd');
    await cluster.run(20);
    cluster.loseDisk('a');
    cluster.network.heal('a', 'd');
    cluster.network.setDelay('a', 'd', undefined);
    await cluster.restart('a');
    // b reports as intact, and d, which cannot catch up without c, as lost.
    await cluster.run(3000);
    const endangered = acknowledged.filter((key) => cluster.storedValues(key).join() === ',,v,');
    t.ok(endangered.length > 0, 'only c has some acknowledged writes');
    t.ok(cluster.losses.has('a'), 'a waits for c');

    // d catches up and the move is finalized before a has a report from c.
    cluster.network.setDelay('a', 'c', [300, 300]);
    cluster.heal();
    await recovered(cluster, 'a');
    t.equal(countStored(cluster, 'a', endangered, 'v'), endangered.length, 'a has them when it votes');
    t.strictSame(await readKeys(cluster, 'a', acknowledged), ['v']);
  },
);

t.test('a new owner without Merkle trees catches up on the writes that its source has queued', async (t) => {
  // Holding the builders of later starts stands in for a large store.
  const building = new WeakSet<TreeBuilder>();
  let isHeld = false;
  const { wake } = TreeBuilder.prototype;
  t.teardown(
    patch(TreeBuilder.prototype, {
      wake() {
        if (!isHeld) building.add(this);
        if (building.has(this)) wake.call(this);
      },
    }),
  );
  // a and b drive the move while the owners c, d and e are partitioned.
  const cluster = await Cluster.formed({
    nodes: [...'abcdef'],
    hasLargeFiles: true,
    optionsOf: withoutSlots('a', 'b', 'f'),
  });
  await cluster.run(2000);
  isHeld = true;
  await cluster.restart('f');
  await cluster.linked();
  // An empty store starts with trees, and loses them when a write fails.
  cluster.disk('f').failure = 'EIO';
  await cluster.change('a', 'pause');
  await cluster.run(500);
  cluster.disk('f').failure = undefined;
  await cluster.run(5000);
  await cluster.change('a', 'resume');
  cluster.cut('d', 'c');
  cluster.cut('d', 'e');
  cluster.cut('e', 'f');
  await cluster.run(8000);

  const keys = inFirstPart(cluster, numberedKeys(400));
  const client = cluster.client('e');
  await cluster.until(client.connect());
  const [diskC, diskE] = [cluster.disk('c'), cluster.disk('e')];
  const writes: Promise<Answer>[] = [];
  let storedAtReport: number | undefined;
  onReportRequest(t, (source, _, reply) => {
    if (source === 'c')
      reply.then(
        () => (storedAtReport ??= countStored(cluster, 'c', keys, 'v')),
        () => {},
      );
  });
  // c accepts e's writes while it stores the cutover. Their batch then stalls for longer than f needs to list c's keys.
  const raceWithCutover = (): void => {
    // A configuration takes two fsyncs.
    diskC.syncMs = 10;
    cluster.clock.setTimer(5, () => writes.push(...keys.map((key) => client.set(key, 'v'))));
    cluster.clock.setTimer(17, () => {
      diskC.syncMs = 600;
      diskE.syncMs = 900;
    });
    cluster.clock.setTimer(500, () => {
      diskC.syncMs = diskE.syncMs = 0;
      cluster.cut('c', 'f');
    });
  };
  let [lacksTrees, hasComparedWithoutTrees] = [false, false];
  const { roots } = TreeComparison.prototype;
  t.teardown(
    patch(TreeComparison.prototype, {
      async roots(slots, withCounts) {
        // The comparison with c never returns: it waits for the stalled batch, and the link is cut first.
        hasComparedWithoutTrees ||= storedAtReport === 0 && lacksTrees;
        const found = await roots.call(this, slots, withCounts);
        lacksTrees = found.unbuilt.length === slots.length;
        return found;
      },
    }),
  );
  const cutOver = new Set<string>();
  const { adopt } = ClusterState.prototype;
  t.teardown(
    patch(ClusterState.prototype, {
      adopt(config) {
        const { name } = this.identity;
        if (config.move?.settling && !cutOver.has(name)) {
          if (cutOver.size === 0) for (const other of 'abf') cluster.cut('e', other);
          if (name === 'c') raceWithCutover();
          cutOver.add(name);
        }
        return adopt.call(this, config);
      },
    }),
  );
  t.equal(await cluster.change('a', 'replace', { name: 'e', by: 'f' }), 'done');
  await cluster.eventually(() => writes.length > 0);
  t.strictSame([...new Set((await cluster.until(Promise.all(writes))).map(brief))], ['done']);
  await cluster.run(5000);
  t.equal(storedAtReport, 0, 'c has reported while the writes were queued');
  t.ok(hasComparedWithoutTrees, 'the catch-up has run without trees');
  t.equal(countStored(cluster, 'd', keys, 'v'), 0, 'd has missed the writes');
  t.strictSame(await readKeys(cluster, 'd', keys), ['QUORUM_TIMEOUT!'], 'd and f are no majority yet');

  cluster.network.heal('c', 'f');
  await cluster.eventually(async () => (await statusOf(cluster, 'f')).move?.slotsNonVoting === 0);
  t.strictSame(await readKeys(cluster, 'd', keys), ['v'], 'f has caught up, and d still cannot reach c or e');
});

t.test(
  'a rebuild ends although its source lost power during the copy and the third owner is dead',
  async (t) => {
    const options = { tombstoneGraceMs: 2000, excuseAfterMs: 1000, excuseAboveBytes: 1 };
    const cluster = await Cluster.formed({ options: { ...options, fsync: 'everysec' } });
    await writeKeys(cluster, 'a', KEYS, 'old');
    cluster.crash('c');
    await cluster.run(3000);
    await writeKeys(cluster, 'a', KEYS, 'new');
    // The excusal lets b recover without c.
    await cluster.eventually(
      async () =>
        (await statusOf(cluster, 'a')).members?.some(({ absence }) => absence === 'excused') === true,
    );
    await cluster.run(3000);
    cluster.add('d');
    await cluster.restart('d');
    await cluster.run(1000);
    for (const name of 'ab') cluster.network.setDelay(name, 'd', [30, 30]);
    let hasWeakReport = false;
    onReportRequest(t, (source, { calls }, reply) => {
      if (source === 'b' && calls === true)
        reply.then(
          ({ weak }) => (hasWeakReport ||= weak.length > 0),
          () => {},
        );
    });
    t.equal(await cluster.change('a', 'remove', { name: 'c' }), 'done');
    await cluster.eventually(() => countStored(cluster, 'd', KEYS, 'new') > 0);
    cluster.losePower('b');
    await cluster.restart('b');
    await recovered(cluster, 'b');
    t.ok(hasWeakReport, 'b has reported to d before it recovered');
    await t.resolves(cluster.settled(), 'the move ends');
    cluster.crash('a');
    t.strictSame(await readKeys(cluster, 'b', KEYS), ['new']);
  },
);

t.test('a catch-up whose fsync fails is repeated before the only previous owner purges', async (t) => {
  const cluster = await Cluster.formed({ nodes: [...'ab'], options: { replicas: 1 } });
  const keys = numberedKeys(200);
  await writeKeys(cluster, 'a', keys, 'old');
  // Writes between the copy and the cutover reach b only by its catch-up.
  const allowCutover = patch(SlotIntake.prototype, { copiedParts: 0 });
  t.teardown(allowCutover);
  t.equal(await cluster.change('a', 'weight', { name: 'a', weight: 0 }), 'done');
  await cluster.eventually(() => countStored(cluster, 'b', keys, 'old') === keys.length);
  await writeKeys(cluster, 'a', keys, 'new');
  await cluster.run(3000);
  const moving = keys.filter((key) => cluster.storedValues(key).join() === 'new,old');
  allowCutover();
  const hasCaughtUpAny = () => countStored(cluster, 'b', moving, 'new') > 0;
  await cluster.clock.runUntil(cluster.clock.monotonicMs() + 10_000, hasCaughtUpAny);
  t.ok(hasCaughtUpAny(), 'the catch-up has begun');
  cluster.disk('b').failNextFsync(0);
  await cluster.eventually(() => cluster.log.some((line) => /^b .*reopened/.test(line)));
  await cluster.eventually(() => countStored(cluster, 'a', keys, '') === keys.length);
  await cluster.eventually(async () => !(await statusOf(cluster, 'b')).sync);
  t.strictSame(await readKeys(cluster, 'a', keys), ['new']);
});
