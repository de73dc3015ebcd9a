/** A member that sends nonsense over its link: no node crashes, nothing is left in flight, and the others go on. */

import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { parseConfig } from '../../src/membership/config/cluster-config.ts';
import { partOf } from '../../src/membership/config/move.ts';
import { REPLICA_SCAN } from '../../src/replication/replica/scan-rpc.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { packTime } from '../../src/version/version.ts';
import { decodeBody, encodeBody } from '../../src/wire/body.ts';
import { FrameDecoder } from '../../src/wire/frame-decoder.ts';
import * as group from '../../src/wire/group-messages.ts';
import {
  ERROR,
  GROUP_STAGE,
  REPLICA_APPLY,
  REPLICA_READ,
  RESULT,
  RING,
  SCAN,
  typeName,
  WELCOME,
} from '../../src/wire/message-type.ts';
import { writeReadRecord, writeReplicaApply } from '../../src/wire/replica-messages.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { impostor } from '../support/impostor.ts';
import { FrameLog, rawFrame, written } from '../support/wire.ts';

const NOTHING = new Uint8Array(0);
const hasher = await loadKeyHasher();

/** A record of this key from the future, which would win, and of whose last byte these bits are wrong. */
function forged(cluster: Cluster, key: string, wrongBits: number): RecordRef {
  const time = packTime(cluster.clock.wallMs() + 5000);
  const value = new TextEncoder().encode('forged');
  hasher.hash(new TextEncoder().encode(key));
  const bytes = encodeRecord({ time, node: 2, tombstone: false, expiryMs: 0, value }, hasher.lo);
  bytes[bytes.length - 1]! ^= wrongBits;
  return new RecordRef().setWhole(bytes);
}

/** The epoch since which a key has its replicas: what fences the requests for it. */
async function sinceOf(cluster: Cluster, key: string): Promise<number> {
  const answer = await cluster.until(cluster.client('a').call(RING, {}));
  const config = parseConfig(answer.kind === 'result' ? answer.body : undefined)!;
  hasher.hash(new TextEncoder().encode(key));
  return config.since?.[partOf(slotOf(hasher.hi))] ?? config.epoch;
}

/** The assigned numbers of the peer range. */
const PEER_TYPES = Array.from({ length: 0x80 }, (_, i) => 0x40 + i).filter(
  (type) => !typeName(type).startsWith('0x'),
);

t.test('random frames over a link', async (t) => {
  for (let seed = 0; seed < 15; seed++) {
    const cluster = await Cluster.formed({ seed });
    await cluster.until(cluster.client('a').set('k', 'v'));
    cluster.crash('c');
    await cluster.run(50);
    const random = new SeededRandom(seed);
    const bytes = (length: number): Uint8Array => Uint8Array.from({ length }, () => random.below(256));
    const peer = await impostor(cluster);
    const client = cluster.client('a');
    const asked: Promise<unknown>[] = [];
    for (let i = 0; i < 150; i++) {
      if (i % 5 === 0)
        asked.push(client.set(`k${i}`, 'v', { budgetMs: 300 }), client.get('k', { budgetMs: 300 }));
      const type = [PEER_TYPES[random.below(PEER_TYPES.length)], 0x03 + random.below(3), random.below(256)][
        random.below(3)
      ]!;
      const key = bytes(random.below(10));
      const lengths = [0, 8, 20, 32, 37, 20 + 17, random.below(80)];
      const body = bytes(lengths[random.below(lengths.length)]!);
      const id = random.below(3) === 0 ? random.u32() : random.below(5000);
      await cluster.until(peer.sendRaw(rawFrame({ type, flags: random.below(4), id, key, body })));
      await cluster.run(1);
    }
    await cluster.until(Promise.all(asked));
    peer.close();
    await cluster.run(12_000);
    t.equal((await cluster.requests('a')).inFlight, 0, `seed ${seed}`);
    t.equal(brief(await cluster.until(cluster.client('b').get('k'))), 'v', `seed ${seed}`);
  }
});

t.test(
  'malformed requests of a peer are answered with an error, well-formed ones under another epoch too',
  async (t) => {
    const cluster = await Cluster.formed();
    cluster.crash('c');
    await cluster.run(50);
    const peer = await impostor(cluster);
    const seen = new FrameLog();
    const decoder = new FrameDecoder(seen);
    const connection = (await cluster.until(peer.connect()))!;
    connection.onData = (bytes) => decoder.push(bytes);
    const key = new TextEncoder().encode('k');
    const send = (type: number, id: number, body: Uint8Array): Promise<void> =>
      cluster.until(peer.sendRaw(rawFrame({ type, flags: 0, id, key, body })));
    await send(REPLICA_READ, 11, new Uint8Array(31));
    await send(REPLICA_READ, 12, new Uint8Array(32));
    await send(REPLICA_APPLY, 13, new Uint8Array(20));
    await send(WELCOME, 14, NOTHING);
    await cluster.run(20);
    const errors = new Map(
      seen.frames.filter(({ type }) => type === 3).map(({ id, body }) => [id, decodeBody(body)!.code]),
    );
    t.strictSame(
      [...errors],
      [
        [11, 'BAD_REQUEST'],
        [12, 'EPOCH_MISMATCH'],
        [13, 'BAD_REQUEST'],
        [14, 'UNKNOWN_TYPE'],
      ],
    );
  },
);

t.test('a record or a key that was damaged on the way is neither stored nor answered', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }));
  cluster.crash('c');
  await cluster.run(50);
  const since = await sinceOf(cluster, 'k');
  const peer = await impostor(cluster);
  const connection = (await cluster.until(peer.connect()))!;
  const key = new TextEncoder().encode('k');
  hasher.hash(key);
  const { hi: hashHi, lo: hashLo } = hasher;
  const clock = packTime(cluster.clock.wallMs());
  // It answers every read with a newer record, of which one bit is wrong.
  const errors = new Map<number, unknown>();
  const decoder = new FrameDecoder({
    onFrame(frame) {
      const { type, id } = frame;
      if (type === ERROR) errors.set(id, decodeBody(frame.body())?.code);
      const answer = written((outbox) => writeReadRecord(outbox, id, clock, forged(cluster, 'k', 1)));
      if (type === REPLICA_READ) void peer.sendRaw(answer);
    },
    onRefused() {},
  });
  connection.onData = (bytes) => decoder.push(bytes);
  const apply = (id: number, hash: number, byte: number): Promise<void> => {
    const prefix = { clock, epoch: since, hashHi, hashLo: hash };
    const frame = written((outbox) =>
      writeReplicaApply(outbox, id, prefix, key, 1, forged(cluster, 'k', byte), false),
    );
    return cluster.until(peer.sendRaw(frame));
  };
  await apply(21, hashLo, 1);
  await apply(22, hashLo ^ 1, 0);
  await cluster.run(20);
  t.strictSame(Object.fromEntries(errors), { 21: 'PROTOCOL', 22: 'PROTOCOL' });
  for (let i = 0; i < 20; i++)
    t.equal(brief(await cluster.until(cluster.client('a').get('k', { quorum: 2 }))), 'v');
  t.ok((await cluster.requests('a')).damagedRecords! > 2, 'reads were answered with damaged records, too');
  t.strictSame(cluster.storedValues('k', ['a', 'b']), ['v', 'v']);
  peer.close();
});

t.test('a record or a key that was damaged on the way is not listed', async (t) => {
  const listed = async (wrongBits: number, wrongSlot: number, values: boolean): Promise<unknown> => {
    // With W = 1, a scan asks all three replicas.
    const cluster = await Cluster.formed({ options: { writeQuorum: 1 } });
    await cluster.until(cluster.client('a').set('k', 'v', { quorum: 3 }));
    cluster.crash('c');
    await cluster.run(50);
    const peer = await impostor(cluster);
    const connection = (await cluster.until(peer.connect()))!;
    const engineKey = cluster.engineKey('k');
    engineKey[1]! ^= wrongSlot;
    const entries = [[engineKey, forged(cluster, 'k', wrongBits).bytes]];
    const body = encodeBody({ entries, upTo: null });
    const decoder = new FrameDecoder({
      onFrame({ type, id }) {
        if (type === REPLICA_SCAN.type)
          void peer.sendRaw(rawFrame({ type: RESULT, flags: 0, id, key: NOTHING, body }));
      },
      onRefused() {},
    });
    connection.onData = (bytes) => decoder.push(bytes);
    const answer = await cluster.until(cluster.client('a').call(SCAN, { values }));
    peer.close();
    if (answer.kind !== 'result') return answer;
    const found = answer.body.entries as [Uint8Array, number, Uint8Array?][];
    return found.map(([key, , value]) =>
      [key, value].map((each) => new TextDecoder().decode(each)).join('='),
    );
  };
  t.strictSame(await listed(0, 0, true), ['k=forged'], 'it is believed');
  t.strictSame(await listed(1, 0, true), ['k=v']);
  t.strictSame(await listed(0, 1, true), ['k=v']);
  t.strictSame(await listed(0, 1, false), ['k=']);
});

t.test('a group with a damaged record holds nothing, and one without a commit stores nothing', async (t) => {
  const cluster = await Cluster.formed();
  cluster.crash('c');
  await cluster.run(50);
  const peer = await impostor(cluster);
  await cluster.until(peer.connect());
  const stage = async (wrongBits: number): Promise<number> => {
    const record = forged(cluster, 'k', wrongBits);
    const key = { bytes: Uint8Array.of(0x6b), start: 0, length: 1, hashHi: hasher.hi, hashLo: hasher.lo };
    const { epoch } = cluster.machine('a').node!.config!;
    const header = { clock: 0, epoch, group: 1 + wrongBits, participants: 'a' };
    const recordsBytes = group.STAGED_RECORD_BYTES + record.length;
    const length = group.stageHeaderBytes(header) + group.STAGED_KEY_BYTES + key.length + recordsBytes;
    const frame = written((outbox) => {
      const writer = new group.StageWriter(outbox, outbox.begin(GROUP_STAGE, 0, 1, 0, length), header);
      writer.addKey(key, 0, 0, recordsBytes);
      writer.addRecord(0, record);
    });
    await cluster.until(peer.sendRaw(frame));
    await cluster.run(20);
    return cluster.gauges('a')!.heldKeys!;
  };
  t.equal(await stage(1), 0);
  t.equal((await cluster.requests('a')).damagedRecords, 1);
  t.equal(await stage(0), 1);
  await cluster.run(600);
  t.equal(cluster.gauges('a')!.heldKeys, 0);
  t.equal(cluster.storedBytes('a', 'k'), undefined);
});
