/** Decision tables for the quorum, the merge and the encoding of runs. */
import t from 'tap';
import { wholeOf } from '../../../../src/base/bytes.ts';
import { ListQuorum } from '../../../../src/features/listing/ranges/by-key/list-quorum.ts';
import { Merge } from '../../../../src/features/listing/ranges/by-key/merge.ts';
import { RunWriter, unpackRun } from '../../../../src/features/listing/ranges/by-key/run.ts';
import type { ReplicaPeer } from '../../../../src/replication/peer.ts';
import type { Slot } from '../../../../src/ring/slot.ts';
import { encodeRecord, type RecordFields } from '../../../../src/version/record.ts';

const NOW_MS = 1000;
const REQUEST = {
  epoch: 1,
  ranges: [{ from: '\0a', to: '\0z' }],
  isReverse: false,
  limit: 9,
  values: false,
  tombstones: true,
};
const recordWith = (fields: Partial<RecordFields>) =>
  wholeOf(
    encodeRecord({ time: 1, node: 2, tombstone: false, expiryMs: 0, value: new Uint8Array(0), ...fields }, 0),
  );
const RECORDS: Record<string, ReturnType<typeof recordWith> | undefined> = {
  old: recordWith({}),
  new: recordWith({ time: 2 }),
  rival: recordWith({ node: 4 }),
  kept: recordWith({ time: 2, keptVersion: { time: 1, node: 2 } }),
  deleted: recordWith({ time: 3, tombstone: true }),
  expiring: recordWith({ expiryMs: NOW_MS + 1 }),
  expired: recordWith({ expiryMs: NOW_MS }),
  intent: recordWith({ isProvisional: true }),
  corrupt: undefined,
};

/** @param ownerSets the slots take turns at these, with one letter for each member. */
function clusterOf(ownerSets: readonly string[], readQuorum = 0) {
  const peers = [...'abcde'].map((name) => ({
    name,
    isSelf: name === 'a',
    isLive: true,
    isSuspect: false,
    roundTripMs: 0,
    replyTimes: { isStalled: false },
  }));
  const peer = (name: string) => peers.find((each) => each.name === name) as ReplicaPeer;
  const owners = ownerSets.map((names) => [...names].map(peer));
  return { peer, quorum: new ListQuorum({ readQuorum, owners: (slot) => owners[slot % owners.length]! }) };
}

/** Each letter is a key in slot 0. */
function packed(keys: string, { record = 'old', boundary = '', nonVoting = [] as readonly number[] } = {}) {
  const writer = new RunWriter(false);
  for (const key of keys) writer.add(`\0${key}`, 0, RECORDS[record]);
  return writer.finish(boundary === '' ? undefined : `\0${boundary}`, nonVoting as Slot[]);
}

t.test('only a committed, final record is listed without a read', async (t) => {
  const { peer, quorum } = clusterOf(['abc']);
  // The records of a, b, c and d, which is no owner. `?` marks a member that cannot vote.
  for (const [records, expected] of Object.entries({
    'old old': 'listed',
    'expiring expiring': 'listed',
    'old old new?': 'listed',
    'old old old new': 'listed',
    '- -': 'absent',
    '- - old?': 'absent',
    '- - - old': 'absent',
    'old -': 'read',
    'old new': 'read',
    'new old': 'read',
    'old rival': 'read',
    'old kept': 'read',
    'old old new': 'read',
    'old - old?': 'read',
    'old old - old': 'read',
    'expired expired': 'read',
    'intent intent': 'read',
    'old corrupt': 'read',
    'corrupt corrupt': 'read',
    'deleted deleted': 'skipped by watches',
    'deleted -': 'read',
    'deleted old': 'read',
    'deleted corrupt': 'read',
  })) {
    const runs = records.split(' ').map((held, i) => {
      const run = packed(held === '-' ? '' : 'k', {
        record: held.replace('?', ''),
        nonVoting: held.endsWith('?') ? [0] : [],
      });
      return [peer('abcd'[i]!), unpackRun(run, REQUEST)!] as const;
    });
    const [key] = new Merge(quorum, new Map(runs), false).keys();
    const decision = key?.isCommittedTombstone()
      ? 'skipped by watches'
      : key?.needsRead(NOW_MS)
        ? 'read'
        : 'listed';
    t.equal(key === undefined ? 'absent' : decision, expected, records);
  }
});

t.test('a merge ends where the shortest run ends', async (t) => {
  const { peer, quorum } = clusterOf(['abc']);
  for (const [isReverse, texts, expected] of [
    [false, ['bd|', 'cde|'], 'bcde|'],
    [false, ['b|d', 'cde|f'], 'bc|d'],
    [false, ['cd|', '|c'], '|c'],
    [true, ['fd|d', 'edc|b'], 'fed|d'],
    [true, ['ec|', '|e'], 'e|e'],
  ] as const) {
    const runs = texts.map((text, i) => {
      const [keys = '', boundary = ''] = text.split('|');
      return [peer('ab'[i]!), unpackRun(packed(keys, { boundary }), { ...REQUEST, isReverse })!] as const;
    });
    const merge = new Merge(quorum, new Map(runs), isReverse);
    const keys = merge.keys().map(({ position }) => position[1]);
    t.equal(`${keys.join('')}|${merge.boundary()?.[1] ?? ''}`, expected, texts.join(' '));
  }
});

t.test('a page needs a quorum of every slot', async (t) => {
  for (const [owners, r, responders, nonVoting, uncovered] of [
    [['a'], 0, 'a', [], undefined],
    [['ab'], 0, 'a', [], 0],
    [['abc'], 0, 'bc', [], undefined],
    [['abc'], 1, 'a', [], 0],
    [['abc'], 3, 'ab', [], 0],
    [['ab'], 3, 'ab', [], undefined],
    [['abc'], 0, 'ab', [4000], 4000],
    [['abc'], 0, 'abc', [4000], undefined],
    [['abc', 'cde'], 0, 'abc', [], 1],
    [['abc', 'cde'], 0, 'acd', [1], undefined],
  ] as const) {
    const { peer, quorum } = clusterOf(owners, r);
    quorum.plan();
    const runOf = (name: string) => unpackRun(packed('', name === 'a' ? { nonVoting } : {}), REQUEST)!;
    const runs = new Map([...responders].map((name) => [peer(name), runOf(name)]));
    t.equal(
      quorum.uncoveredSlot(runs),
      uncovered,
      `${responders} of ${owners}, R = ${r}, a lacks [${nonVoting}]`,
    );
  }
});

t.test('the plan is kept until a member becomes a worse choice', async (t) => {
  for (const change of [
    { isLive: false },
    { isSuspect: true },
    { roundTripMs: 80 },
    { replyTimes: { isStalled: true } },
  ]) {
    const { peer, quorum } = clusterOf(['abc']);
    const planned = () => quorum.plan().first.map(({ name }) => name);
    t.equal(quorum.plan(), quorum.plan());
    t.strictSame(planned(), ['a', 'b']);
    Object.assign(peer('b'), change);
    t.strictSame(planned(), ['a', 'c']);
  }
});

t.test('an invalid run is refused', async (t) => {
  for (const [problem, run] of Object.entries({
    'out of order': packed('cb'),
    'a repeated key': packed('bb'),
    'out of range': packed('z'),
    'no progress': packed('', { boundary: 'a' }),
    'a changed key': { ...packed('b'), entries: packed('c').entries },
    'a changed boundary': { ...packed('b', { boundary: 'c' }), boundary: '\0d' },
  }))
    t.equal(unpackRun(run, REQUEST), undefined, problem);
});
