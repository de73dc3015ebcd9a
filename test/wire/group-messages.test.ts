/** The bodies of GROUP_STAGE and GROUP_STAGED: random ones survive a round trip, and damaged ones never lead a reader out of bounds. */
import t from 'tap';
import { wholeOf } from '../../src/base/bytes.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { KeyRef } from '../../src/ring/key-ref.ts';
import { encodeRecord } from '../../src/version/record.ts';
import * as group from '../../src/wire/group-messages.ts';

const random = new SeededRandom(1);
const below = (limit: number) => random.u32() % limit;
const bytesOf = (length: number) => Uint8Array.from({ length }, () => below(256));
const some = <T>(most: number, make: (i: number) => T) =>
  Array.from({ length: below(most + 1) }, (_, i) => make(i));
const newRecord = () =>
  encodeRecord(
    { time: 1 + below(1000), node: 1, tombstone: false, expiryMs: below(2), value: bytesOf(below(300)) },
    0,
  );
const newKey = () => ({
  key: bytesOf(1 + below(120)),
  flags: below(4),
  missed: below(128),
  records: some(3, () => ({ index: below(group.GROUP_ITEMS_MAX), record: newRecord() })),
});
type Keys = ReturnType<typeof newKey>[];

function encode(keys: Keys, names: string[]): Uint8Array {
  const header = { clock: 1, epoch: 2, group: 3, participants: group.joinNames(names) };
  const recordsBytes = keys.map(({ records }) =>
    records.reduce((sum, { record }) => sum + group.STAGED_RECORD_BYTES + record.length, 0),
  );
  const length = keys.reduce(
    (sum, { key }, i) => sum + group.STAGED_KEY_BYTES + key.length + recordsBytes[i]!,
    0,
  );
  const body = wholeOf(new Uint8Array(group.stageHeaderBytes(header) + length));
  const writer = new group.StageWriter(body, 0, header);
  for (const [i, { key, flags, missed, records }] of keys.entries()) {
    writer.addKey({ ...wholeOf(key), hashHi: 0, hashLo: 0 }, flags, missed, recordsBytes[i]!);
    for (const { index, record } of records) writer.addRecord(index, wholeOf(record));
  }
  return body.bytes;
}

function decode(body: Uint8Array) {
  const reader = new group.StageReader(wholeOf(body), new KeyRef());
  const keys: Keys = [];
  while (reader.nextKey()) {
    const records = [];
    const { record } = reader;
    while (reader.nextRecord())
      records.push({
        index: reader.recordIndex,
        record: body.slice(record.start, record.start + record.length),
      });
    keys.push({ key: reader.key.key().slice(), flags: reader.flags, missed: reader.missed, records });
  }
  return { keys, names: reader.participants() };
}

t.test('GROUP_STAGE', async (t) => {
  for (let run = 0; run < 20; run++) {
    const [keys, names] = [[newKey(), ...some(4, newKey)], some(3, (i) => `n${i}`)];
    const body = encode(keys, names);
    t.ok(group.isStageShape(wholeOf(body)));
    t.equal(JSON.stringify(decode(body)), JSON.stringify({ keys, names }));
    const whole = Array.from(body, (_, length) => body.slice(0, length)).filter((cut) =>
      group.isStageShape(wholeOf(cut)),
    );
    t.equal(whole.length, keys.length - 1, 'a body can end only after a key');
    for (let flips = 0; flips < 200; flips++) {
      const damaged = body.with(below(body.length), below(256));
      if (group.isStageShape(wholeOf(damaged))) decode(damaged);
    }
  }
  const tooMany = Array.from({ length: group.GROUP_ITEMS_MAX + 1 }, () => ({ ...newKey(), records: [] }));
  t.notOk(group.isStageShape(wholeOf(encode(tooMany, []))));
});

t.test(
  'GROUP_STAGED leaves out the records that it has no room for, and a reader stops at a torn answer',
  async (t) => {
    const writer = new group.StagedWriter(100);
    writer.reset();
    for (const length of [60, 60, 40]) writer.add(group.HELD, 2 ** 50, 2 ** 31, wholeOf(bytesOf(length)));
    const lengthsIn = (length: number) => {
      const reader = new group.StagedReader({ ...writer.answers, length });
      const found = [];
      while (reader.next())
        found.push(`${reader.time === 2 ** 50 && reader.node === 2 ** 31} ${reader.record.length}`);
      return found;
    };
    t.strictSame(lengthsIn(writer.answers.length), ['true 60', 'true 0', 'true 40']);
    t.strictSame(lengthsIn(writer.answers.length - 1), ['true 60', 'true 0']);
  },
);
