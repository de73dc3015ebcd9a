/** The cluster grows, shrinks and changes while it serves: nothing is refused, nothing is lost, and data ends up where it belongs. */
import t from 'tap';
import { PARTS } from '../../src/membership/config/move.ts';
import { GroupCommitter } from '../../src/storage/commit/group-committer.ts';
import { VOTES_KEY } from '../../src/storage/keyspace.ts';
import type { Body } from '../../src/wire/body.ts';
import { OWNERS } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

const KEYS = Array.from({ length: 120 }, (_, i) => `key-${i}`);

/** Of each of the two writes of a batch, which then takes more than a write waits for replicas that are none any more. */
const SLOW_MS = [30, 100] as const;

async function filled(nodes: readonly string[]): Promise<Cluster> {
  const cluster = await Cluster.formed({ nodes });
  const client = cluster.client(nodes[0]!);
  await cluster.until(Promise.all(KEYS.map((key) => client.set(key, 'v0'))));
  return cluster;
}

/** Writes and reads all the time, until told to stop; says what went wrong. */
function busy(cluster: Cluster, at: readonly string[]): () => Promise<string[]> {
  const problems: string[] = [];
  let isOver = false;
  const work = at.map(async (name, place) => {
    const client = cluster.client(name);
    const own = KEYS.filter((_, i) => i % at.length === place);
    const last = new Map<string, string>();
    for (let i = 0; !isOver; i++) {
      const key = own[i % own.length]!;
      const written = brief(await client.set(key, `v${i}`));
      if (written !== 'done') problems.push(`set ${key}: ${written}`);
      else last.set(key, `v${i}`);
      const old = own[(i * 7) % own.length]!;
      const read = brief(await client.get(old));
      if (read !== (last.get(old) ?? 'v0'))
        problems.push(`get ${old}: ${read}, not ${last.get(old) ?? 'v0'}`);
      await new Promise<void>((resolve) => cluster.clock.setTimer(1, resolve));
    }
  });
  return async () => {
    isOver = true;
    await cluster.until(Promise.all(work));
    return problems;
  };
}

/** How many nodes hold each key, as a set: `3` when all is well with N = 3. */
function copies(cluster: Cluster): string {
  const counts = KEYS.map((key) => cluster.storedValues(key).filter((value) => value !== '').length);
  return [...new Set(counts)].sort().join();
}

async function membersOf(cluster: Cluster, name: string): Promise<string> {
  const { members } = await cluster.status(name);
  return (members as { name: string; weight: number }[])
    .map((member) => `${member.name}${member.weight}`)
    .join(' ');
}

t.test('nodes join a cluster that holds data, and no request fails', async (t) => {
  const cluster = await filled(['a']);
  const end = busy(cluster, ['a']);
  for (const name of ['b', 'c', 'd', 'e']) {
    cluster.add(name);
    await cluster.until(cluster.start(name));
  }
  await cluster.settled();
  t.strictSame(await end(), []);
  t.equal(await membersOf(cluster, 'e'), 'a1 b1 c1 d1 e1');
  await cluster.eventually(() => copies(cluster) === '3');
});

t.test('an incoming owner is listed among the replicas while there are fewer than N', async (t) => {
  const cluster = await filled(['a', 'b']);
  cluster.add('c');
  await cluster.until(cluster.start('c'));
  while (((await cluster.status('a')).move ?? null) === null) await cluster.run(1);
  t.not(copies(cluster), '3', 'it has not all of them yet');
  for (const key of KEYS) {
    const answer = await cluster.until(cluster.client('a').call(OWNERS, {}, key));
    const { owners } = (answer.kind === 'result' ? answer.body : {}) as { owners: { name: string }[] };
    t.strictSame(owners.map(({ name }) => name).toSorted(), ['a', 'b', 'c']);
  }
});

t.test('a cluster that proxies have founded has its first owners as soon as they join', async (t) => {
  const cluster = new Cluster({ nodes: [] });
  for (const [name, weight] of [
    ['a', 0],
    ['b', 0],
    ['c', 1],
    ['d', 1],
  ] as const) {
    cluster.add(name, { weight });
    await cluster.until(cluster.start(name));
  }
  await cluster.settled();
  t.equal(await membersOf(cluster, 'a'), 'a0 b0 c1 d1');
  t.equal(brief(await cluster.until(cluster.client('b').set('key', 'value'))), 'done');
  t.equal(brief(await cluster.until(cluster.client('a').get('key'))), 'value');
});

t.test('no write fails that is in flight while its key moves, however slow the disks are', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], hasLargeFiles: true });
  cluster.disk('a').writeMs = SLOW_MS;
  const answers = new Set<string>();
  let isOver = false;
  const client = cluster.client('a');
  const work = KEYS.slice(0, 20).map(async (key) => {
    for (let i = 0; !isOver; i++) answers.add(brief(await client.set(key, `v${i}`)));
  });
  for (const name of ['b', 'c', 'd']) {
    cluster.add(name);
    cluster.disk(name).writeMs = SLOW_MS;
    await cluster.until(cluster.start(name));
  }
  await cluster.settled();
  isOver = true;
  await cluster.until(Promise.all(work));
  t.strictSame([...answers], ['done']);
});

t.test('leaving members transfer their data before they are removed', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd', 'e']);
  const end = busy(cluster, ['a', 'c']);
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  t.equal(await cluster.change('c', 'leave', { name: 'd' }), 'done');
  await cluster.eventually(async () => (await membersOf(cluster, 'a')) === 'a1 c1 e1');
  t.strictSame(await end(), []);
  t.equal((await cluster.status('b')).state, 'removed');
  for (const key of KEYS) t.strictSame(cluster.storedValues(key, ['b', 'd']), ['', '']);
  t.matchStrict(
    await cluster.change('a', 'leave', { name: 'b' }),
    'BAD_REQUEST! there is no member "b"; the members are a, c, e',
  );
});

t.test('a dead member is force-removed, and every key has its replicas again', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  t.matchStrict(await cluster.change('a', 'remove', { name: 'b' }), /^BAD_REQUEST! b is running/);
  cluster.crash('b');
  await cluster.run(9000);
  const end = busy(cluster, ['a', 'c']);
  t.equal(await cluster.change('a', 'remove', { name: 'b' }), 'done');
  await cluster.eventually(async () => (await membersOf(cluster, 'a')) === 'a1 c1 d1');
  t.strictSame(await end(), []);
  cluster.disk('b').lose();
  await cluster.eventually(() => copies(cluster) === '3');
});

for (const plan of [true, false]) {
  t.test(
    `a removal can be ${plan ? 'planned' : 'requested'} immediately after the member crashes`,
    async (t) => {
      const cluster = await filled(['a', 'b', 'c', 'd']);
      cluster.crash('b');
      await cluster.run(50);
      t.equal(await cluster.change('a', 'remove', { name: 'b', plan }), 'done');
    },
  );
}

t.test(
  'a member that other members still reach is not removed, and the refusal gives the reason',
  async (t) => {
    const cluster = await filled(['a', 'b', 'c', 'd']);
    cluster.cut('a', 'b');
    cluster.network.reset('a', 'b');
    await cluster.run(50);
    t.matchStrict(
      await cluster.change('a', 'remove', { name: 'b' }),
      /BAD_REQUEST.* a cannot reach b, but the failure detector still considers it alive/,
    );
    cluster.crash('b');
    await cluster.run(10_000);
    t.equal(await cluster.change('a', 'remove', { name: 'b' }), 'done');
  },
);

t.test('a node that was removed while it was down learns so', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  for (const name of ['a', 'd']) {
    cluster.crash(name);
    await cluster.run(9000);
    t.equal(await cluster.change('b', 'remove', { name, force: true }), 'done');
    await cluster.settled();
    await cluster.restart(name);
    await cluster.eventually(async () => (await cluster.status(name)).state === 'removed');
    t.matchStrict(await cluster.until(cluster.client(name).get('key-1')), { code: 'NOT_A_MEMBER' });
  }
});

t.test('acceptLoss gives up the data that only dead members may hold', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd', 'e']);
  cluster.crash('b');
  cluster.crash('d');
  await cluster.run(9000);
  t.matchStrict(
    await cluster.change('a', 'remove', { name: 'b' }),
    /^QUORUM_UNAVAILABLE! removing b may lose recent writes to \d+ of/,
  );
  t.equal(await cluster.change('a', 'remove', { name: 'b', acceptLoss: true }), 'done');
  t.equal(await cluster.change('a', 'remove', { name: 'd', acceptLoss: true }), 'done');
  await cluster.eventually(async () => (await membersOf(cluster, 'a')) === 'a1 c1 e1');
  const client = cluster.client('e');
  const read = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  t.strictSame([...new Set(read.map(brief))], ['v0']);
});

t.test('replacing dead members with acceptLoss does not wait for them', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd', 'e', 'f', 'g']);
  for (const name of ['f', 'g']) t.equal(await cluster.change('a', 'weight', { name, weight: 0 }), 'done');
  await cluster.settled();
  cluster.crash('b');
  cluster.crash('d');
  await cluster.run(9000);
  for (const [name, by] of ['bf', 'dg'])
    t.equal(await cluster.change('a', 'replace', { name, by, dead: true, acceptLoss: true }), 'done');
  await cluster.eventually(async () => (await membersOf(cluster, 'a')) === 'a1 c1 e1 f1 g1');
  await cluster.settled();
  const client = cluster.client('e');
  const read = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  t.strictSame([...new Set(read.map(brief))], ['v0']);
});

t.test('when N is lowered, the remaining owner has every committed write', async (t) => {
  const cluster = await filled(['a', 'b', 'c']);
  cluster.network.setDelayOneWay('b', 'c', [2000, 2000]);
  const client = cluster.client('b');
  const written = await cluster.until(Promise.all(KEYS.map((key) => client.set(key, 'v1'))));
  t.strictSame(new Set(written.map(brief)), new Set(['done']));
  t.equal(await cluster.change('b', 'replicas', { replicas: 1 }), 'done');
  await cluster.settled();
  const read = await cluster.until(Promise.all(KEYS.map((key) => cluster.client('a').get(key))));
  t.strictSame(new Set(read.map(brief)), new Set(['v1']));
});

t.test('weights, zones and N change', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd', 'e']);
  const end = busy(cluster, ['a', 'e']);
  t.equal(await cluster.change('b', 'weight', { name: 'b', weight: 3 }), 'done');
  await cluster.eventually(async () => (await membersOf(cluster, 'a')) === 'a1 b3 c1 d1 e1');
  t.equal(await cluster.change('b', 'replicas', { replicas: 5 }), 'done');
  await cluster.eventually(async () => (await cluster.status('a')).replicas === 5);
  await cluster.settled();
  t.equal(await cluster.change('b', 'replicas', { replicas: 2 }), 'done');
  await cluster.eventually(async () => (await cluster.status('a')).replicas === 2);
  await cluster.settled();
  t.strictSame(await end(), []);
  await cluster.eventually(() => copies(cluster) === '2');
});

t.test(
  'a member that has lost its disk has the weight that it was given since its first start',
  async (t) => {
    const cluster = await filled(['a', 'b', 'c', 'd']);
    t.equal(await cluster.change('a', 'weight', { name: 'd', weight: 2 }), 'done');
    await cluster.eventually(async () => (await membersOf(cluster, 'a')) === 'a1 b1 c1 d2');
    await cluster.settled();
    cluster.loseDisk('d');
    await cluster.run(5000);
    await cluster.until(cluster.start('d'));
    t.equal(await membersOf(cluster, 'd'), 'a1 b1 c1 d2');
    await cluster.eventually(() => copies(cluster) === '3');
  },
);

t.test('a vote that could not be stored is retried, so a brief disk failure blocks no move', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const { putDurable } = GroupCommitter.prototype;
  let failures = 0;
  t.intercept(GroupCommitter.prototype, 'putDurable', {
    value(this: GroupCommitter, key: Uint8Array, value: Uint8Array, done: (error?: Error) => void) {
      if (key !== VOTES_KEY || failures > 2) return putDurable.call(this, key, value, done);
      failures++;
      done(new Error('no space left on device'));
    },
  });
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  await cluster.eventually(async () => (await membersOf(cluster, 'a')) === 'a1 c1 d1');
  t.equal(failures, 3);
});

t.test('a change that is aborted is undone', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const end = busy(cluster, ['a', 'c']);
  await cluster.change('a', 'throttle', { bytesPerSecond: 1000 });
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  await cluster.run(300);
  t.matchStrict((await cluster.status('a')).move, { bytesCopied: Number }, 'it is on the way');
  t.equal(await cluster.change('c', 'abort'), 'done');
  await cluster.run(50);
  await cluster.settled();
  t.equal(await membersOf(cluster, 'a'), 'a1 b1 c1 d1');
  t.strictSame(await end(), []);
});

t.test('a change that is aborted after its last cutover is reversed without losing a write', async (t) => {
  const cluster = await filled(['a', 'b', 'c', 'd']);
  const end = busy(cluster, ['a', 'b']);
  t.equal(await cluster.change('a', 'leave', { name: 'd' }), 'done');
  const hasCutOver = async () => ((await cluster.status('a')).move as Body | null)?.partsMoved === PARTS;
  for (let polls = 0; polls < 1000 && !(await hasCutOver()); polls++);
  // The move cannot finish until this new owner has caught up.
  cluster.pause('c');
  t.ok(await hasCutOver());
  t.equal(await cluster.change('a', 'abort'), 'done');
  cluster.resume('c');
  await cluster.settled();
  t.equal(await membersOf(cluster, 'a'), 'a1 b1 c1 d1');
  t.strictSame(await end(), []);
  await cluster.eventually(() => copies(cluster) === '3');
});

t.test(
  'clients are unaffected when the joiner, the leaver or the leader is killed during a move',
  async (t) => {
    for (let seed = 0; seed < 6; seed++) {
      const cluster = await filled(['a', 'b', 'c', 'd', 'e']);
      cluster.add('f');
      await cluster.until(cluster.start('f'));
      t.equal(await cluster.change('c', 'leave', { name: 'b' }), 'done');
      await cluster.run(seed * 15);
      const victim = ['a', 'b', 'f'][seed % 3]!;
      cluster.crash(victim);
      await cluster.run(3000);
      await cluster.restart(victim);
      await cluster.eventually(async () => (await membersOf(cluster, 'c')) === 'a1 c1 d1 e1 f1');
      const client = cluster.client('f');
      // It may have come back only now, and not have all its links yet.
      let read: string[] = [];
      await cluster.eventually(async () => {
        const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
        read = [...new Set(answers.map(brief))];
        return !read.includes('QUORUM_UNAVAILABLE!');
      });
      t.strictSame(read, ['v0'], `seed ${seed}`);
      await cluster.eventually(() => copies(cluster) === '3');
    }
  },
);

t.test('a cluster that a proxy founded stores data once weighted members have joined', async (t) => {
  const cluster = new Cluster({ nodes: [] });
  cluster.add('a', { weight: 0 });
  for (const name of ['b', 'c', 'd']) cluster.add(name);
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.settled();
  const client = cluster.client('a');
  await cluster.until(Promise.all(KEYS.map((key) => client.set(key, 'v0'))));
  t.equal(copies(cluster), '3');
});
