/** Cluster-wide scans return every key that existed throughout exactly once. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { RecordStore } from '../../../src/storage/records/record-store.ts';
import type { Body } from '../../../src/wire/body.ts';
import { SCAN } from '../../../src/wire/message-type.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { addressOf, Cluster } from '../../support/cluster.ts';
import { brief, type FrameClient } from '../../support/frame-client.ts';

interface ScanOptions {
  readonly limit?: number;
  readonly prefix?: string;
  readonly values?: boolean;
  readonly r?: number;
  readonly between?: () => Promise<void>;
}

/** All pages; the error of one ends it. */
async function scan(cluster: Cluster, client: FrameClient, options: ScanOptions = {}): Promise<string[]> {
  const { limit = 7, prefix = '', values = false, r = 0, between } = options;
  const found: string[] = [];
  let cursor: unknown;
  for (let page = 0; page < 5000; page++) {
    const body = {
      limit,
      prefix: new TextEncoder().encode(prefix),
      values,
      r,
      ...(cursor ? { cursor } : {}),
    };
    const answer = await cluster.until(client.call(SCAN, body));
    if (answer.kind !== 'result')
      return [...found, `${brief(answer)} ${answer.kind === 'error' ? answer.message : ''}`];
    for (const [key, , value] of answer.body.entries as [Uint8Array, number, Uint8Array?][]) {
      const text = new TextDecoder().decode(key);
      found.push(values ? `${text}=${new TextDecoder().decode(value)}` : text);
    }
    cursor = answer.body.cursor;
    if (cursor === null) return found;
    await between?.();
  }
  throw new Error('the scan does not end');
}

async function fill(cluster: Cluster, keys: readonly string[]): Promise<void> {
  const client = cluster.client('a');
  await cluster.until(Promise.all(keys.map((key) => client.set(key, `v-${key}`))));
  await cluster.run(50);
}

const KEYS = Array.from({ length: 100 }, (_, i) => `${i % 2 ? 'odd' : 'even'}:${i}`);

t.test('every key once, in pages of any size, through every node', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  await fill(cluster, KEYS);
  for (const limit of [1, 7, 100, 500]) {
    const found = await scan(cluster, cluster.client(cluster.names[limit % 5]!), { limit });
    t.strictSame(found.toSorted(), KEYS.toSorted(), `pages of ${limit}`);
  }
  const odd = await scan(cluster, cluster.client('b'), { prefix: 'odd:', values: true });
  t.strictSame(
    odd.toSorted(),
    KEYS.filter((key) => key.startsWith('odd'))
      .map((key) => `${key}=v-${key}`)
      .toSorted(),
  );
  t.strictSame(await scan(cluster, cluster.client('c'), { prefix: 'none' }), []);
});

t.test('an empty cluster has no keys', async (t) => {
  const cluster = await Cluster.formed();
  t.strictSame(await scan(cluster, cluster.client('b')), []);
});

t.test('deleted and expired keys are skipped', async (t) => {
  const cluster = await Cluster.formed();
  await fill(cluster, KEYS.slice(0, 10));
  const client = cluster.client('a');
  await cluster.until(client.delete(KEYS[3]!));
  await cluster.until(client.set(KEYS[4]!, 'short', { ttlMs: 100 }));
  t.equal((await scan(cluster, client)).length, 9);
  await cluster.run(200);
  t.strictSame(
    (await scan(cluster, client)).toSorted(),
    KEYS.slice(0, 10)
      .filter((_, i) => i !== 3 && i !== 4)
      .toSorted(),
  );
});

t.test('with one replica down, the deletes and writes that it missed are reflected', async (t) => {
  const cluster = await Cluster.formed();
  await fill(cluster, KEYS.slice(0, 20));
  cluster.crash('c');
  await cluster.run(50);
  await cluster.until(cluster.client('a').delete(KEYS[5]!));
  await cluster.until(cluster.client('a').set(KEYS[6]!, 'changed'));
  t.equal((await scan(cluster, cluster.client('b'))).length, 19);
  await cluster.restart('c');
  await cluster.linked();
  const found = await scan(cluster, cluster.client('c'), { values: true });
  t.equal(found.length, 19);
  t.ok(found.includes(`${KEYS[6]}=changed`));
});

t.test('with two replicas down, the error names the slot that lacks a quorum', async (t) => {
  const cluster = await Cluster.formed();
  await fill(cluster, KEYS);
  cluster.crash('b');
  cluster.crash('c');
  await cluster.run(50);
  const [problem] = await scan(cluster, cluster.client('a'));
  t.matchStrict(problem, /^QUORUM_UNAVAILABLE! a scan needs 2 replicas of every slot; slot \d+ has 1 of 3/);
  t.strictSame((await scan(cluster, cluster.client('a'), { r: 1 })).toSorted(), KEYS.toSorted());
});

t.test('while keys come and go: those that stay are seen once, none twice', async (t) => {
  for (let seed = 0; seed < 6; seed++) {
    const cluster = await Cluster.formed({ seed, nodes: ['a', 'b', 'c', 'd'] });
    await fill(cluster, KEYS);
    const writer = cluster.client('b');
    const random = new SeededRandom(seed);
    const between = async (): Promise<void> => {
      for (let i = 0; i < 3; i++) {
        const key = `other:${random.below(60)}`;
        if (random.below(2) === 0) await cluster.until(writer.set(key, 'x'));
        else await cluster.until(writer.delete(key));
        await cluster.until(writer.set(KEYS[random.below(KEYS.length)]!, 'rewritten'));
      }
    };
    const found = await scan(cluster, cluster.client('a'), { limit: 5, between });
    t.equal(new Set(found).size, found.length, `seed ${seed}: none twice`);
    t.strictSame(found.filter((key) => !key.startsWith('other')).toSorted(), KEYS.toSorted(), `seed ${seed}`);
  }
});

t.test('large values: pages stay within a frame', async (t) => {
  const cluster = await Cluster.formed({ options: { cacheBytes: 0 } });
  cluster.network.pieceBytesMax = 0;
  cluster.network.windowBytes = 64 * 1024 * 1024;
  const client = cluster.client('a');
  for (let i = 0; i < 12; i++) await cluster.until(client.set(`small${i}`, 'x'.repeat(300_000)));
  const large = 'y'.repeat(16 * 1024 * 1024 - 70_000);
  for (let i = 0; i < 3; i++) t.equal(brief(await cluster.until(client.set(`large${i}`, large))), 'done');
  await cluster.run(100);
  const found = await scan(cluster, client, { limit: 100, values: true });
  t.equal(found.length, 15, found.map((each) => each.slice(0, 80)).join());
});

t.test('a corrupt record is not listed as it is, and its key is not missed', async (t) => {
  const cluster = await Cluster.formed();
  await fill(cluster, KEYS.slice(0, 20));
  for (const name of cluster.names) cluster.crash(name);
  // A flipped bit in the version, the flags and the value of three records of one replica.
  for (const [i, byte] of [5, 16, 18].entries()) cluster.disk('a').corrupt(cluster.engineKey(KEYS[i]!), byte);
  for (const name of cluster.names) await cluster.until(cluster.start(name));
  await cluster.linked();
  const found = await scan(cluster, cluster.client('a'), { values: true });
  t.strictSame(
    found.toSorted(),
    KEYS.slice(0, 20)
      .map((key) => `${key}=v-${key}`)
      .toSorted(),
  );
});

t.test('a key that most replicas cannot read is named, and the others are listed', async (t) => {
  const cluster = await Cluster.formed();
  const keys = KEYS.slice(0, 20);
  await fill(cluster, keys);
  await cluster.run(3000);
  for (const name of ['a', 'b']) {
    cluster.crash(name);
    for (const key of keys.slice(0, 3)) cluster.disk(name).corrupt(cluster.engineKey(key), 18);
  }
  for (const name of ['a', 'b']) await cluster.until(cluster.start(name));
  await cluster.linked();
  const text = (key: Uint8Array) => new TextDecoder().decode(key);
  const ask = (name: string, body: Body) => cluster.until(cluster.client(name).call(SCAN, body));
  for (const name of cluster.names) {
    const answer = await ask(name, { limit: 100, takesUnreadable: true });
    if (answer.kind !== 'result') throw new Error(brief(answer));
    const found = (answer.body.entries as [Uint8Array][]).map(([key]) => text(key));
    t.strictSame(found.toSorted(), keys.slice(3).toSorted(), `through ${name}`);
    const unreadable = (answer.body.unreadable as Uint8Array[]).map(text);
    t.strictSame(unreadable.toSorted(), keys.slice(0, 3).toSorted());
  }
  const answer = await ask('c', { limit: 100 });
  t.matchStrict(
    answer,
    { kind: 'error', code: 'QUORUM_UNAVAILABLE', message: /repair --key/ },
    'never in silence',
  );
});

t.test('a key that only one replica cannot read is not left out while another one is down', async (t) => {
  const cluster = await Cluster.formed();
  const keys = KEYS.slice(0, 20);
  await fill(cluster, keys);
  await cluster.run(3000);
  cluster.crash('a');
  cluster.disk('a').garble(cluster.engineKey(keys[0]!));
  cluster.crash('c');
  await cluster.until(cluster.start('a'));
  await cluster.run(5000);
  const answer = await cluster.until(cluster.client('b').call(SCAN, { limit: 100, takesUnreadable: true }));
  t.matchStrict(answer, { kind: 'error', code: 'QUORUM_UNAVAILABLE', message: /others are unavailable/ });
  await cluster.until(cluster.start('c'));
  await cluster.linked();
  t.strictSame((await scan(cluster, cluster.client('b'))).toSorted(), keys.toSorted());
});

t.test('a scan reports a record whose key is unreadable on its only replica', async (t) => {
  const cluster = await Cluster.formed();
  cluster.crash('b');
  await cluster.run(3000);
  await fill(cluster, ['k']);
  await cluster.run(1500);
  // On its disk, the key stands before the record.
  cluster.disk('a').corrupt(cluster.engineKey('k'), -4);
  cluster.crash('c');
  await cluster.until(cluster.start('b'));
  await cluster.linked();
  t.matchStrict(await scan(cluster, cluster.client('b')), [/^QUORUM_UNAVAILABLE!/]);
  await cluster.until(cluster.start('c'));
  await cluster.run(30_000);
  cluster.crash('c');
  await cluster.run(3000);
  t.strictSame(await scan(cluster, cluster.client('b')), ['k'], 'a and b have it from c');
});

t.test('a run that waits for its turn while slots move away omits no key', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], options: { replicas: 1 } });
  await fill(cluster, KEYS);
  let endStall = (): void => {};
  const stall = new Promise<void>((resolve) => (endStall = resolve));
  const { iterate } = RecordStore.prototype;
  const restore = patch(RecordStore.prototype, {
    iterate(...range) {
      const iterator = iterate.apply(this, range);
      const next = iterator.next.bind(iterator);
      iterator.next = (count) => stall.then(() => next(count));
      return iterator;
    },
  });
  const calls = Array.from({ length: 9 }, () => cluster.client('a').call(SCAN, { limit: 1000 }));
  await cluster.run(50);
  restore();
  cluster.add('b', { join: [addressOf('a')] });
  await cluster.until(cluster.start('b'));
  await cluster.eventually(() => KEYS.some((key) => cluster.stored('a', key) === undefined));
  await cluster.run(500);
  endStall();
  const answers = await cluster.until(Promise.all(calls));
  t.strictSame(
    answers.map((answer) =>
      answer.kind === 'result' ? (answer.body.entries as unknown[]).length : brief(answer),
    ),
    answers.map(() => KEYS.length),
  );
});
