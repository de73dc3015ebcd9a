/** Reads that travel together: what members ask each other of many keys at once, and what they answer. */

import t from 'tap';
import { HeldVersions } from '../../src/replication/replica/held-versions.ts';
import { Votes } from '../../src/replication/replica/votes.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { SlotWatermarks } from '../../src/storage/due/slot-watermarks.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import {
  isSame,
  NO_WATERMARK,
  SHORT_KEY_BYTES,
  VersionList,
  writeReplicaCompare,
} from '../../src/wire/comparison-messages.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import { LOOKED_UP_BYTES_MAX } from '../../src/wire/lookup-messages.ts';
import {
  COMPARED,
  ERROR,
  REPLICA_COMPARE,
  REPLICA_COMPARE_KEYS,
  REPLICA_LOOKUP,
  REPLICA_READ,
} from '../../src/wire/message-type.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { impostor } from '../support/impostor.ts';
import { written } from '../support/wire.ts';
import { sessionOn, snapshot } from '../transactions/rig.ts';

const hasher = await loadKeyHasher();
const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);

/** Counts the frames between members from now on, by type. */
function framesOf(cluster: Cluster): Map<number, number> {
  const counts = new Map<number, number>();
  cluster.network.onWrite = (socket, bytes) => {
    const decoder = new FrameDecoder({
      onFrame({ type }) {
        if (cluster.names.includes(socket.peerHost)) counts.set(type, (counts.get(type) ?? 0) + 1);
      },
      onRefused() {},
    });
    decoder.push(Uint8Array.from(bytes));
  };
  return counts;
}

t.test('the reads of one turn travel together', async (t) => {
  const cluster = await Cluster.formed();
  const client = cluster.client('a');
  const written = await cluster.until(Promise.all(KEYS.map((key) => client.set(key, `v of ${key}`))));
  t.strictSame(
    written.filter(({ kind }) => kind !== 'done'),
    [],
    'every key is written',
  );
  await cluster.run(50);
  // The network would split the client's bytes at random, and the node would read them in several turns.
  cluster.network.pieceBytesMax = 0;
  const counts = framesOf(cluster);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  t.strictSame(
    answers.map(brief),
    KEYS.map((key) => `v of ${key}`),
  );
  t.equal(counts.get(REPLICA_COMPARE), 2, `one question for each other replica, about ${KEYS.length} keys`);
  t.notOk(counts.has(REPLICA_READ));
});

t.test('a replica names the versions that it holds, under the configuration that it knows', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.until(cluster.client('a').set('k', 'old', { quorum: 3 }));
  const { version: old } = cluster.stored('a', 'k')!;
  await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }));
  const { version } = cluster.stored('a', 'k')!;
  const { epoch } = await cluster.status('a');
  cluster.crash('c');
  await cluster.run(50);
  const peer = await impostor(cluster);
  const connection = (await cluster.until(peer.connect()))!;
  const heard: boolean[][] = [];
  const decoder = new FrameDecoder({
    onFrame(frame) {
      if (frame.type === COMPARED) heard.push(asked.map((_, i) => isSame(frame, i)));
    },
    onRefused() {},
  });
  connection.onData = (bytes) => decoder.push(bytes);
  hasher.hash(new TextEncoder().encode('k'));
  const { hi, lo } = hasher;
  const asked = [
    { hi, lo, ...old },
    { hi, lo, ...version },
    { hi: hi ^ 1, lo, ...version },
    { hi, lo: lo ^ 1, ...version },
    { hi, lo, time: version.time, node: version.node + 1 },
    { hi, lo, time: 0, node: 0 },
    { hi, lo, ...version },
  ];
  const named = new VersionList();
  for (const each of asked) {
    const i = named.count++;
    named.hashHi[i] = each.hi;
    named.hashLo[i] = each.lo;
    named.time[i] = each.time;
    named.node[i] = each.node;
  }
  for (const under of [epoch as number, (epoch as number) + 1]) {
    const frame = written((outbox) => writeReplicaCompare(outbox, 7, version.time, under, named));
    await cluster.until(peer.sendRaw(frame));
    await cluster.run(10);
  }
  t.strictSame(heard, [[false, true, false, false, false, false, true], asked.map(() => false)]);
  peer.close();
});

t.test('a replica confirms an absence only with the same record and watermark, and a vote', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.until(cluster.client('a').set('present', 'v', { quorum: 3 }));
  await cluster.until(sessionOn(cluster, 'a').write(Buffer.from('deleted'), undefined));
  await cluster.run(50);
  const { epoch } = await cluster.status('a');
  const versionOf = (key: string) => cluster.stored('a', key)!.version;
  const cases = [
    ['never written', NO_VERSION, 5, true],
    ['never written', NO_VERSION, 4, false],
    ['never written', NO_VERSION, 6, false],
    ['never written', NO_VERSION, NO_WATERMARK, false],
    ['present', versionOf('present'), NO_WATERMARK, true],
    ['present', NO_VERSION, 5, false],
    ['deleted', NO_VERSION, 5, false],
    ['deleted', versionOf('deleted'), 5, true],
    ['deleted', versionOf('deleted'), 0, false],
    ['x'.repeat(SHORT_KEY_BYTES), NO_VERSION, 5, true],
  ] as const;
  const named = new VersionList();
  for (const [key, version, watermark] of cases) {
    const i = named.count++;
    hasher.hash(Buffer.from(key));
    named.hashHi[i] = hasher.hi;
    named.hashLo[i] = hasher.lo;
    named.time[i] = version.time;
    named.node[i] = version.node;
    named.watermark[i] = watermark;
    named.keyLengths[i] = key.length;
    named.keys.set(Buffer.from(key), i * SHORT_KEY_BYTES);
  }
  cluster.crash('c');
  await cluster.run(50);
  const peer = await impostor(cluster);
  let reply: boolean[] | 'refused' | undefined;
  const decoder = new FrameDecoder({
    onFrame(frame) {
      if (frame.type === COMPARED) reply = cases.map((_, i) => isSame(frame, i));
      if (frame.type === ERROR) reply = 'refused';
    },
    onRefused() {},
  });
  (await cluster.until(peer.connect()))!.onData = (bytes) => decoder.push(bytes);
  const ask = async (cutBytes = 0) => {
    const whole = written((outbox) => writeReplicaCompare(outbox, 7, 0, epoch as number, named));
    const frame = Buffer.from(whole.subarray(0, whole.length - cutBytes));
    frame.writeUInt32BE(frame.readUInt32BE() - cutBytes);
    reply = undefined;
    await cluster.until(peer.sendRaw(frame));
    await cluster.run(10);
    return reply;
  };
  t.teardown(patch(SlotWatermarks.prototype, { watermark: () => 5 }));
  t.strictSame(
    await ask(),
    cases.map(([, , , isConfirmed]) => isConfirmed),
  );
  t.teardown(patch(Votes.prototype, { onKey: () => 'lost' }));
  t.strictSame(
    await ask(),
    cases.map(() => false),
    'without a vote',
  );
  for (const cutBytes of [1, SHORT_KEY_BYTES + 1, SHORT_KEY_BYTES + 9])
    t.equal(await ask(cutBytes), 'refused');
  named.keyLengths[named.count - 1]!++;
  t.equal(await ask(), 'refused', 'a key that is too long');
  peer.close();
});

t.test('a snapshot compares its absent keys in batches', async (t) => {
  const cluster = await Cluster.formed();
  const session = sessionOn(cluster, 'a');
  await cluster.until(session.write(Buffer.from('deleted'), undefined));
  await cluster.run(50);
  const counts = framesOf(cluster);
  t.strictSame(await cluster.until(snapshot(session, ['deleted', 'never written'])), [undefined, undefined]);
  t.ok(counts.has(REPLICA_COMPARE_KEYS));
  t.notOk(counts.has(REPLICA_READ));
});

/** Node d stores nothing. */
async function withOutsider(): Promise<Cluster> {
  const cluster = await Cluster.formed();
  cluster.add('d', { weight: 0 });
  await cluster.until(cluster.start('d'));
  await cluster.linked();
  await cluster.settled();
  cluster.network.pieceBytesMax = 0;
  return cluster;
}

t.test('a coordinator that is no replica', async (t) => {
  const cluster = await withOutsider();
  const client = cluster.client('d');
  const set = (key: string, value: string) => cluster.until(client.set(key, value, { quorum: 3 }));
  const read = async (...keys: string[]) => {
    await cluster.run(50);
    const counts = framesOf(cluster);
    const values = (await cluster.until(Promise.all(keys.map((key) => client.get(key))))).map(brief);
    return { values, lookups: counts.get(REPLICA_LOOKUP) ?? 0, isIndividual: counts.has(REPLICA_READ) };
  };

  for (const key of KEYS) await set(key, `v of ${key}`);
  await cluster.until(client.delete('k0'));
  const all = await read(...KEYS, 'never written');
  t.strictSame(all.values, ['absent', ...KEYS.slice(1).map((key) => `v of ${key}`), 'absent']);
  t.ok(all.lookups >= 2 && all.lookups <= 3, 'sends one message to each replica that it asks');
  t.notOk(all.isIndividual);

  const large = 'x'.repeat(LOOKED_UP_BYTES_MAX);
  await set('large', large);
  t.strictSame(
    await read('large'),
    { values: [large], lookups: 2, isIndividual: true },
    'falls back for a large record',
  );
  t.equal((await read('k1')).lookups, 0, 'then expects another');
  t.strictSame(await read('k1'), { values: ['v of k1'], lookups: 2, isIndividual: false });

  const undo = patch(HeldVersions.prototype, { isInLog: () => false });
  t.strictSame(
    await read('k2').finally(undo),
    { values: ['v of k2'], lookups: 2, isIndividual: true },
    'falls back for a queued record',
  );

  cluster.crash('a');
  t.strictSame(
    (await read(...KEYS.slice(3))).values,
    KEYS.slice(3).map((key) => `v of ${key}`),
    'reads from the other two',
  );
  t.equal((await cluster.requests('d')).inFlight, 0);
});
