/** The page gate and the copy of missing pages, on one replica with scripted peers. */
import t from 'tap';
import { wholeOf } from '../../../src/base/bytes.ts';
import { definite } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { Collection } from '../../../src/collections/collection.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import type { PageSource } from '../../../src/collections/tree/page-source.ts';
import { pageName, rootRefs } from '../../../src/collections/tree/refs.ts';
import { composePageCopies } from '../../../src/node/compose-pages.ts';
import { EMPTY_PLACEMENT } from '../../../src/node/placement.ts';
import { pause } from '../../../src/ports/pause.ts';
import { PageFetcher } from '../../../src/replication/pages/fetcher.ts';
import type { PAGES_FETCH } from '../../../src/replication/pages/rpcs.ts';
import type { ReplicaPeer } from '../../../src/replication/peer.ts';
import { Outcomes } from '../../../src/replication/replica/outcomes.ts';
import { hasAddedPages } from '../../../src/replication/replica/tree-difference.ts';
import { ReplyTimes } from '../../../src/replication/reply-times.ts';
import { RoundTrips } from '../../../src/replication/round-trips.ts';
import { Scheduler } from '../../../src/scheduling/scheduler.ts';
import { encodeRecord, flagAsCollection, sealRecord } from '../../../src/version/record.ts';
import { RecordRef } from '../../../src/version/record-ref.ts';
import type { RequestOf } from '../../../src/wire/peer-rpc.ts';
import { HASH_LO, keyRef, replicaRig } from '../replica-rig.ts';

const key = keyRef('k');
const allPages = new Map<string, Uint8Array>();
const source: PageSource = {
  keyId: 'k',
  pageBytes: 128,
  get: ({ name }) => allPages.get(name),
  nameOf: (bytes) => {
    const name = pageName(0, allPages.size, bytes, HASH_LO);
    allPages.set(name, bytes.slice());
    return name;
  },
};

/** Adds each of these fields, or deletes it if it exists. */
function toggled(base: Collection | undefined, fields: readonly number[]): Collection {
  const hash = new HashEditor(base && Collection.decode(base.recordValue()).bind(source));
  for (const field of fields) if (!hash.delete(`f${field}`)) hash.set(`f${field}`, 'value');
  return hash.seal()!.store(source);
}

const FIRST = toggled(undefined, [...Array(600).keys()]);

function recordOf(root: Uint8Array, time: number): RecordRef {
  const bytes = encodeRecord({ time, node: 2, tombstone: false, expiryMs: 0, value: root }, HASH_LO);
  flagAsCollection(wholeOf(bytes), true);
  sealRecord(bytes, HASH_LO);
  return new RecordRef().setWhole(bytes);
}

async function pagedRig() {
  const rig = await replicaRig();
  const { clock, replica, client } = rig;
  // A commit then fits in the millisecond that `apply` waits.
  rig.disk.writeMs = [0.1, 0.1];
  const peerOf = () => ({
    isLive: true,
    roundTripMs: 0,
    replyTimes: new ReplyTimes(clock),
    delayMs: 1,
    pageOf: (name: string) => allPages.get(name),
    async call(_: unknown, { refs = [] }: RequestOf<typeof PAGES_FETCH>) {
      await pause(clock, Math.min(this.delayMs, 10_000));
      if (this.delayMs > 10_000) throw definite('TIMEOUT', 'no reply');
      this.replyTimes.onFrame();
      return { pages: refs.map(({ name }) => this.pageOf(name) ?? null) };
    },
  });
  const peers = [peerOf(), peerOf()] as const;
  const owners = [{ isSelf: true, roundTripMs: 0 }, ...peers] as unknown as ReplicaPeer[];
  const parts = {
    ...rig,
    space: replica.space,
    placement: () => ({ ...EMPTY_PLACEMENT, owners: () => owners }),
  };
  const fetcher = new PageFetcher({ ...parts, roundTrips: new RoundTrips() });
  const scheduler = new Scheduler(clock, () => 0);
  const apply = async (root: Uint8Array, time: number): Promise<string> => {
    replica.apply(key, recordOf(root, time), false, client, 1);
    await clock.advanceAsync(1);
    return client.take();
  };
  return {
    ...rig,
    ...composePageCopies({ ...parts, fetcher, scheduler, peer: () => undefined }),
    peers,
    fetcher,
    apply,
    propose: (tree: Collection, time: number) => {
      replica.storePages(key, tree.freshPages);
      return apply(tree.recordValue(), time);
    },
    /** Resolves with `pending` if the promise takes longer. */
    after: <T>(ms: number, promise: Promise<T>) =>
      clock.advanceAsync(ms).then(() => Promise.race([promise, 'pending' as const])),
  };
}

t.test('the check looks up exactly the pages that a write has added, and misses none', async (t) => {
  const random = new SeededRandom(1);
  for (let round = 0, tree = FIRST; round < 60; round++) {
    const [base, start, stride] = [tree.recordValue(), random.below(900), round % 2 === 0 ? 1 : 31];
    tree = toggled(
      tree,
      Array.from({ length: 1 + random.below(30) }, (_, i) => start + i * stride),
    );
    const fresh = tree.freshPages.map(({ name }) => name);
    const passesWith = (names: readonly string[]) =>
      hasAddedPages({ has: (_, name) => names.includes(name), get: (_, ref) => source.get(ref) }, key, {
        root: tree.recordValue(),
        base,
      });
    t.ok(passesWith(fresh) && !fresh.some((lost) => passesWith(fresh.filter((name) => name !== lost))));
  }
});

t.test('a refused record or base is stored only when it is sent again', async (t) => {
  for (const isBase of [false, true]) {
    const { replica, client, clock, pages, settle } = await pagedRig();
    const record = recordOf(FIRST.recordValue(), 10);
    const send = () =>
      isBase
        ? replica.acceptor.promise(key, 20, 2, 10, 2, record, client, 1)
        : replica.apply(key, record, false, client, 1);
    replica.storePages(key, FIRST.freshPages.slice(1));
    pages.remember(key, FIRST.freshPages[0]!);
    send();
    await clock.advanceAsync(100);
    t.equal(client.take(), '1 refused SYNCING', 'a cached page is missing');
    t.notOk(replica.holds(key));
    send();
    await settle();
    t.equal(client.take(), isBase ? '1 same' : '1 applied');
  }
});

t.test('the newest of many refused trees is complete as soon as the first one is', async (t) => {
  const { replica, peers, propose, apply, clock, pages } = await pagedRig();
  for (const peer of peers) peer.delayMs = 100;
  replica.storePages(key, FIRST.freshPages.slice(1));
  await apply(FIRST.recordValue(), 10);
  let tree = FIRST;
  for (let i = 0; i < 20; i++) {
    tree = toggled(tree, [300 + 15 * i]);
    t.equal(await propose(tree, 11 + i), '1 refused SYNCING');
  }
  await clock.advanceAsync(200);
  pages.has = () => t.fail('no page is looked up');
  t.equal(await apply(tree.recordValue(), 30), '1 applied');
});

t.test('a refusal costs no more as the replica falls further behind', async (t) => {
  const { replica, peers, propose, apply, pages } = await pagedRig();
  for (const peer of peers) peer.delayMs = 5000;
  replica.storePages(key, FIRST.freshPages.slice(1));
  await apply(FIRST.recordValue(), 10);
  let tree = toggled(FIRST, [99]);
  replica.storePages(key, tree.freshPages.slice(1));
  let lookups = 0;
  const has = pages.has.bind(pages);
  pages.has = (key, name) => ++lookups > 0 && has(key, name);
  for (let i = 0; i < 30; i++) {
    lookups = 0;
    tree = toggled(tree, [200 + 13 * i]);
    t.equal(await propose(tree, 11 + i), '1 refused SYNCING');
  }
  t.ok(lookups <= 16, `${lookups} lookups`);
});

t.test('a failed copy keeps its pages pinned for the next one, for a while', async (t) => {
  const { completion, peers, pages, clock, after } = await pagedRig();
  let pins = 0;
  pages.pin = () => {
    pins++;
    return () => void pins--;
  };
  for (const peer of peers)
    peer.pageOf = (name) => (name === FIRST.freshPages[0]!.name ? undefined : allPages.get(name));
  t.equal(await after(100, completion.complete(key, FIRST.recordValue())), undefined);
  completion.onTick(clock.monotonicMs() + 10_000);
  t.equal(pins, 1);
  peers[1].pageOf = (name) => allPages.get(name);
  const release = await after(100, completion.complete(key, FIRST.recordValue()));
  t.equal(pages.status().written, FIRST.freshPages.length);
  (release as () => void)();
  completion.onTick(clock.monotonicMs() + 60_000);
  t.equal(pins, 0);
});

t.test('a storage failure voids a finished copy', async (t) => {
  const rig = await pagedRig();
  t.type(await rig.after(100, rig.completion.complete(key, FIRST.recordValue())), 'function');
  rig.fail();
  rig.replica.storePages(key, FIRST.freshPages);
  await rig.settle();
  rig.disk.cutLog();
  await rig.recover();
  t.equal(await rig.apply(FIRST.recordValue(), 10), '1 refused SYNCING');
});

t.test('an incomplete tree has no vote, and vouches for no subtree', async (t) => {
  const { replica, client, propose, incomplete, clock } = await pagedRig();
  t.equal(await propose(FIRST, 10), '1 applied');
  incomplete.add({ key, missing: rootRefs(FIRST.recordValue())[0]! });
  replica.read(key, 0, 0, 0, client, 1);
  t.equal(client.take(), '1 refused STORAGE_FAILED');
  const next = toggled(FIRST, [1]);
  t.equal(await propose(next, 2 ** 40), '1 refused SYNCING');
  await clock.advanceAsync(100);
  t.equal(await propose(next, 2 ** 40), '1 applied');
  t.equal(incomplete.size, 0);
});

t.test('a pushed record whose copy outlasts the wait is never stored late', async (t) => {
  const { pagedRecords, peers, replica, after, apply } = await pagedRig();
  for (const peer of peers) peer.delayMs = 3000;
  const outcomes = new Outcomes(1);
  const record = recordOf(FIRST.recordValue(), 10).bytes;
  void pagedRecords.apply([{ key, record, index: 0 }], outcomes, {
    task: 'hints',
    sender: 'b',
    isPushed: true,
  });
  t.strictSame(await after(20_000, outcomes.all), [false]);
  t.notOk(replica.holds(key));
  t.equal(await apply(FIRST.recordValue(), 10), '1 applied');
});

t.test('a malformed root is refused', async (t) => {
  const { apply } = await pagedRig();
  for (const root of [
    new Uint8Array(0),
    FIRST.recordValue().subarray(1),
    FIRST.recordValue().subarray(0, 20),
  ])
    t.equal(await apply(root, 10), '1 refused SYNCING');
});

t.test('a fetch passes over stalled peers and wrong pages within half a second', async (t) => {
  const [ref] = rootRefs(FIRST.recordValue());
  const page = allPages.get(ref!.name)!;
  const kinds = {
    good: {},
    stalled: { delayMs: Infinity },
    swept: { pageOf: () => undefined },
    wrong: { pageOf: () => page.map((byte) => byte ^ 1) },
  };
  for (const [first, second] of [
    ['stalled', 'good'],
    ['wrong', 'good'],
    ['swept', 'stalled'],
    ['wrong', 'swept'],
  ] as const) {
    const { fetcher, peers, after } = await pagedRig();
    Object.assign(peers[0], kinds[first]);
    Object.assign(peers[1], kinds[second]);
    t.strictSame(
      await after(500, fetcher.fetch(key, [ref!])),
      [second === 'good' ? page : undefined],
      `${first}, ${second}`,
    );
  }
});
