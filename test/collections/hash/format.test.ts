/** A timed hash: its encoding, its record's header, the horizon, and the pages that it costs. */
import t from 'tap';
import { viewOf } from '../../../src/base/bytes.ts';
import { Collection, withoutContents } from '../../../src/collections/collection.ts';
import { flatLength, sectionOfRun, writeSections } from '../../../src/collections/flat.ts';
import {
  deadlineKey,
  encodeFieldState,
  timedValue,
  withNothingHidden,
} from '../../../src/collections/hash/layout.ts';
import { collectionFromJson } from '../../../src/collections/json.ts';
import { encodeNumber } from '../../../src/collections/number-key.ts';
import { parseCollection } from '../../../src/collections/parse.ts';
import { encodePart, PART_HEADER_BYTES } from '../../../src/collections/parts.ts';
import { TIMED_HASH_CODE, widthsOf } from '../../../src/collections/types.ts';
import { expireFields, NO_PURGE, wakeMsOf } from '../../../src/ops/field-expiry.ts';
import { OwnRecord } from '../../../src/replication/coordinator/own-record.ts';
import * as record from '../../../src/version/record.ts';
import { built, fieldsOf, HashRunner } from './rig.ts';

const names = (length: number) => Array.from({ length }, (_, i) => `f${100_000 + i}`);

function filled(size: number, pageBytes: number): HashRunner {
  const runner = new HashRunner(pageBytes);
  runner.run(['hset', 'k', ...names(size).flatMap((name) => [name, 'value'])]);
  runner.flush();
  return runner;
}

function expireAt(runner: HashRunner, deadlineMs: number, fields: readonly string[]): void {
  runner.run(['hpexpireat', 'k', `${deadlineMs}`, ...fieldsOf(fields)]);
}

/** The pages that an action on the cold hash reads and writes. */
function costOf(runner: HashRunner, action: () => unknown) {
  runner.flush();
  const shelf = runner.shelfOf('k');
  const before = shelf.stored.size;
  action();
  const [read, rounds] = [shelf.loaded.size, shelf.voidRuns];
  runner.flush();
  return { read, rounds, written: shelf.stored.size - before };
}

t.test('the encoding is that of FORMAT.md', async (t) => {
  const hex = `06 00000001 02 00000008 0161 0131 0162 0132  00000001 01 0000000b 0162 08 0000000000000105
    00000001 01 0000000a 09 0000000000000105 62  00000001 01 00000019 18 0000000000000000 0000000000000000 0000000000000105`;
  const hash = collectionFromJson('hash', { a: '1', b: '2' }, false, { b: 0x105 });
  t.equal(Buffer.from(hash.encode()).toString('hex'), hex.replace(/\s/g, ''));
  for (const standIn of [
    withoutContents(hash) as Collection,
    Collection.decode(Uint8Array.of(TIMED_HASH_CODE)),
  ])
    t.strictSame([standIn.type, standIn.fieldState], ['hash', undefined]);
});

t.test('malformed values, parts and JSON are refused with their cause', async (t) => {
  const refused = (run: () => unknown, message: RegExp) => t.throws(run, { code: 'BAD_REQUEST', message });
  const state = encodeFieldState(withNothingHidden(5));
  const valid = [['a', '1', 'b', '2'], ['a', encodeNumber(5)], [deadlineKey(5, 'a')], [state]];
  const parse = (changes: Record<number, readonly string[]>) => {
    const sections = widthsOf(TIMED_HASH_CODE).map((width, i) =>
      sectionOfRun(encodePart('hash', 0, changes[i] ?? valid[i]!).subarray(PART_HEADER_BYTES), width),
    );
    const bytes = Buffer.alloc(flatLength(sections));
    writeSections(bytes, TIMED_HASH_CODE, sections);
    return parseCollection(bytes);
  };
  t.equal(parse({}).size, 2);
  refused(() => parse({ 0: [] }), /it is empty/);
  refused(() => parse({ 0: ['b', '2'] }), /a deadline has no field/);
  refused(() => parse({ 1: [], 2: [] }), /no field has a deadline/);
  for (const deadline of ['', `${encodeNumber(5)}x`, encodeNumber(0), encodeNumber(2 ** 46)])
    refused(() => parse({ 1: ['a', deadline], 2: [`${deadline}a`] }), /deadline of a field is invalid/);
  const wrongKeys = [[], [deadlineKey(6, 'a')], [deadlineKey(5, 'a'), deadlineKey(5, 'b')]];
  for (const keys of wrongKeys) refused(() => parse({ 2: keys }), /sections of deadlines differ/);
  const hiding = encodeFieldState({ horizonMs: 5, hiddenCount: 1, nextMs: 0 });
  for (const states of [[], [''], [state, 'x'], [hiding], [encodeFieldState(withNothingHidden(6))]])
    refused(() => parse({ 3: states }), /state differs/);

  const upload = (...sections: string[][]) =>
    built(
      sections.map((strings, i) => encodePart('hash', i, strings, true)),
      true,
    );
  const values = ['a', timedValue('1', 5)];
  t.equal(upload(values, valid[2]!).fieldState?.nextMs, 5);
  t.equal(upload(['a', timedValue('1', 0)]).fieldState, undefined);
  for (const keys of wrongKeys) refused(() => upload(values, keys), /sections differ/);
  for (const text of ['', '\x02v', '\x01short', timedValue('1', 2 ** 46)])
    refused(() => upload(['a', text]), /of a field is invalid/);
  refused(() => upload([...values, ...values]), /not sorted/);
  refused(() => upload(values, valid[2]!, []), /no section 2/);
  for (const hasTtls of [true, false])
    refused(() => built([encodePart('hash', 0, values, hasTtls)], !hasTtls), /are mixed/);

  const fromJson = (deadlines: unknown) => () => collectionFromJson('hash', { a: '1' }, false, deadlines);
  for (const deadlines of [null, [], 5]) refused(fromJson(deadlines), /must be an object/);
  for (const a of [0, -1, 1.5, '5', 2 ** 46]) refused(fromJson({ a }), /must be an integer from 1/);
  refused(fromJson({ b: 5 }), /names "b", which is no field/);
  refused(() => collectionFromJson('set', ['a'], false, {}), /only a hash/);

  const long = 'n'.repeat(64 * 1024 + 1);
  for (const store of [
    () => parse({ 0: [long, '1'], 1: [long, encodeNumber(5)], 2: [deadlineKey(5, long)] }),
    () => upload([long, timedValue('1', 5)], [deadlineKey(5, long)]),
    () => collectionFromJson('hash', { [long]: '1' }, false, { [long]: 5 }),
  ])
    t.throws(store, { code: 'TOO_LARGE', message: /name of a field with a TTL/ });
});

t.test(
  'the header tells when fields are due, apart from the key, and clients see only the key',
  async (t) => {
    const runner = filled(50, 16);
    expireAt(runner, 3000, names(2));
    expireAt(runner, 2000, names(1));
    runner.expire(2000);
    runner.flush();
    const flat = collectionFromJson('hash', { a: '1' }, false, { a: 3000 });
    const mark = { time: 7, node: 8 };
    for (const [value, expiryMs, dueMs] of [
      [flat, 0, 3000],
      [flat, 2500, 2500],
      [flat, 2 ** 42, 3000],
      [runner.hash!, 0, 1],
    ] as const) {
      const own = new OwnRecord();
      own.buildFrom({ value, expiryMs, mark }, undefined);
      own.sealAs(9, 10, 0);
      const bytes = own.bytes.slice(0, own.length);
      t.strictSame(
        [record.recordMark(bytes), record.recordValue(bytes, 0, bytes.length)],
        [mark, value.recordValue()],
      );
      const header = record.headerOf(bytes);
      t.ok(record.isRecordShape(header) && !record.isRecordShape(header.subarray(0, -1)));
      t.strictSame(
        [record.recordExpiryMs(header), record.isExpired(header, 0, 2 ** 43), record.recordDueMs(header)],
        [expiryMs, expiryMs > 0, dueMs],
      );
      t.ok(record.hasDueFields(header, 0, 3000) && !record.hasDueFields(header, 0, 2999));
      t.equal(wakeMsOf({ value, expiryMs }), Math.min(3000, expiryMs || 3000));
      const shown = new Uint8Array(record.clientHeaderBytes(bytes, 0));
      record.copyClientHeader(shown, 0, bytes, 0);
      const plain = record.encodeRecord(
        { time: 9, node: 10, tombstone: false, expiryMs, value: new Uint8Array(0) },
        0,
      );
      t.strictSame(shown, plain.subarray(record.RECORD_CRC_BYTES));
      // The flags and the top byte of the expiry: a string, and unknown bits.
      for (const flags of [0x0280, 0x1240, 0x1281]) {
        viewOf(header).setUint16(16, flags);
        t.notOk(record.isRecordShape(header));
      }
    }
    t.equal(
      expireFields({ value: flat, expiryMs: 3500 }, 4000, NO_PURGE),
      undefined,
      "the key's own expiry comes first",
    );
  },
);

t.test('after a fast clock, a slow one neither revives fields nor loses new ones', async (t) => {
  const runner = filled(50, 32);
  const run = (line: string) => runner.run(line.split(' ')).replaceAll('\r\n', ' ').trim();
  expireAt(runner, 5000, names(49));
  runner.expire(9000);
  t.equal(runner.expire(1000), undefined);
  t.equal(run('hpersist k FIELDS 1 f100040'), '*1 :-2');
  run('hsetex k PXAT 2000 FIELDS 1 new v');
  t.equal(run('hpexpiretime k FIELDS 2 new f100040'), '*2 :5001 :-2');
  t.equal(runner.hash!.fieldState!.hiddenCount, 47, 'a new TTL purges two fields');
  const hiding = runner.hash;
  t.strictSame(
    [run('hdel k new f100049 f100040'), runner.hash],
    [':2', undefined],
    'the key ends with its visible fields',
  );
  runner.values.set('k', hiding);
  runner.expire(0, { fields: 99, bytes: 1e6 });
  expireAt(runner, 2000, ['new']);
  t.strictSame(runner.hash!.fieldState, withNothingHidden(2000), 'the horizon ends with the purge');
  runner.nowMs = 2500;
  t.equal(run('hpttl k FIELDS 1 new'), '*1 :1', 'only a write expires a field');
});

t.test('a large hash pays only for the fields that expire', async (t) => {
  const [runner, all] = [filled(6000, 256), names(6000)];
  const { length } = runner.hash!;
  const get = () => costOf(runner, () => runner.run(['hget', 'k', all[5999]!])).read;
  const height = get();
  t.matchStrict(
    costOf(runner, () => expireAt(runner, 2000, [all[77]!])),
    { read: height, written: 0 },
    'the first TTL',
  );
  t.ok(runner.hash!.length < length + 100);
  t.matchStrict(
    costOf(runner, () => runner.expire(2000, { fields: 32, bytes: 1e5 })),
    { read: height, written: height },
  );
  t.equal(runner.hash!.fieldState, undefined, 'the hash is plain again');

  const scattered = all.filter((_, i) => i % 50 === 0);
  expireAt(runner, 3000, all.slice(0, 5000));
  t.ok(
    costOf(runner, () => expireAt(runner, 2500, scattered)).rounds <= 4 * height,
    'many fields load together',
  );
  t.equal(get(), height, 'a get reads no deadline');
  const mass = costOf(runner, () => runner.expire(3000));
  t.ok(mass.written === 0 && mass.read <= 2 * height && runner.hash!.size === 980, JSON.stringify(mass));
  for (const [fields, bytes, pagesMax] of [
    [1000, 4096, 40],
    [1000, 0, 4 * height],
    [1, 1e6, 4 * height],
  ] as const) {
    const { hiddenCount } = runner.hash!.fieldState!;
    const { written } = costOf(runner, () => runner.expire(0, { fields, bytes }));
    t.ok(
      written <= pagesMax && runner.hash!.fieldState!.hiddenCount < hiddenCount,
      `a purge wrote ${written} pages`,
    );
  }
});
