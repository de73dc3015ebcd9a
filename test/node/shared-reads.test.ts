/** Reads that travel together: what members ask each other of many keys at once, and what they answer. */
import t from 'tap';
import { loadKeyHasher } from '../../src/ring/hash.js';
import { isSame, VersionList, writeReplicaCompare } from '../../src/wire/comparison-messages.js';
import { FrameDecoder } from '../../src/wire/frame-decoder.js';
import { COMPARED, REPLICA_COMPARE, REPLICA_READ } from '../../src/wire/message-type.js';
import { Cluster } from '../support/cluster.js';
import { brief } from '../support/frame-client.js';
import { impostor } from '../support/impostor.js';
import { written } from '../support/wire.js';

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
  const values = await cluster.until(Promise.all(KEYS.map((key) => client.set(key, `v of ${key}`))));
  t.equal(values.length, KEYS.length);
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

t.test('a peer without the compare feature gets one read per key', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }));
  cluster.crash('b');
  cluster.crash('c');
  await cluster.run(50);
  const peer = await impostor(cluster);
  const connection = (await cluster.until(peer.connect()))!;
  const types = new Set<number>();
  const decoder = new FrameDecoder({ onFrame: ({ type }) => types.add(type), onRefused() {} });
  connection.onData = (bytes) => decoder.push(bytes);
  const answer = await cluster.until(cluster.client('a').get('k', { budgetMs: 300 }));
  t.equal(brief(answer), 'QUORUM_TIMEOUT!');
  t.ok(types.has(REPLICA_READ));
  t.notOk(types.has(REPLICA_COMPARE));
  peer.close();
});
