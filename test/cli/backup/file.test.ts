/** The backup file: round trips, damage, encryption, and files that are not backups. */

import { deepStrictEqual, rejects } from 'node:assert';
import { join } from 'node:path';
import { brotliCompressSync, constants, crc32, gzipSync } from 'node:zlib';
import t from 'tap';
import { readKeyFile } from '../../../cli/backup/encryption.ts';
import { CONTENT_BYTES_MAX } from '../../../cli/backup/layout.ts';
import { openBackup, verifyBackup } from '../../../cli/backup/reader.ts';
import { BackupWriter } from '../../../cli/backup/writer.ts';
import { WRITERS } from '../../../cli/transfer/export-format.ts';
import { EXPIRY_MS_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../src/base/limits.ts';
import { USERS_KEY } from '../../../src/base/system-keys.ts';
import { encodeValue } from '../../../src/collections/collection.ts';
import { systemCrypto } from '../../../src/os/system-crypto.ts';
import { fc } from '../../support/fast-check.ts';
import { longTest } from '../../support/long-test.ts';
import { backupBytes, backupParts, KEY, ORIGIN, record, recordsIn, streamOf } from './backup-files.ts';

const PAGES = [[record('a', '1'), record('b', '', 1_900_000_000_000)], [record(USERS_KEY, 'users')]];

/** `PAGES` in format version 1. Never regenerate these: backups in that format must stay readable. */
const PLAIN_SAMPLE =
  'iVFVT1JBTC1CQUsNCgoAAVJSJsoAh/kH+bUOae93JgZyiZiDmkY7wxrPxVajRCZljXlKfi0RfuGflBtMKYV2UEhHv9QyAAAAAAAAAAAAAAAAAAAAAFPywhsBAAAAT/GDq5sLJYB7ImNsdXN0ZXJJZCI6ImMxIiwidGFrZW5BdE1zIjoxODAwMDAwMDAwMDAwLCJ2ZXJzaW9uVGltZSI6MTEyNTg5OTkwNjg0MjYyNH0DZBCPNAIAAAAj4qlg9wsPgAABAAAAAQAAAAAAAAAAYTEAAQAAAAAAAAG6YNM4AGIDBY+TWQIAAAAsg9KDlosTgAAVAAAABQAAAAAAAAAA/+XQ9mSda9nVG6y7FPhTxnVzZXJzdXNlcnMDtWbSxgMAAAArEt71iwsTgHsicmVjb3JkcyI6Mywia2V5cyI6MiwicmVjb3JkQnl0ZXMiOjcxfQN9aY0g';
const ENCRYPTED_SAMPLE =
  'iVFVT1JBTC1CQUsNCgoAAVJSJsoBNHgk7ftdlMie5DPVaKM8vJRvmGMZIbG0mzfmUGFCE1sfcx6v/zzBvqT8I2OJy+J9ZRgQuRvHxEyRP+x7vc2f/jZV12ABAAAAX8FMGYtC+6fmh7Co4F4NaAqAlzjTOMRkz3N+UCwarQpySw+cYMQeTHDvzhtMLhFsa56n5dmeT9z3d90DcGFbSQB/OCnJx42Nyw5kBrbS8g0a+Lqqovp3EM4QtVJ4G2kURqnMsrt4vJYCAAAAM1cDqGKgEeS7+i5wpTRxyClu0pBdLOiiW6y88aI6q+EoGjEl4XY9zDWpQr0Ba3Mpow3mpkTWE+s/9mYFAgAAADyst9oLngx5l7gny3Nf9mKk1YHhtzgU7QBugtrWCTHvL71Rpy8RLRTltzc8vE6EaoB7ciXC/WVaKtmDOj8yhkrKJbxtFgMAAAA7MtL+htzrw/Wv5UoDGemwE49ot7Fo5JM9haTgyCNiBDkDNVU5VRtE+/3vi5PGDNbSg5XNVK8hbvaS/ubcbxb5SG53Vw==';
const SAMPLES = [
  { bytes: Buffer.from(PLAIN_SAMPLE, 'base64'), key: undefined, id: '87f907f9b50e69ef772606728998839a' },
  { bytes: Buffer.from(ENCRYPTED_SAMPLE, 'base64'), key: KEY, id: '347824edfb5d94c89ee433d568a33cbc' },
] as const;
const [PLAIN, ENCRYPTED] = SAMPLES;

/** The message with which the file is refused. */
function refusalOf(bytes: Uint8Array, key?: string): Promise<string> {
  return verifyBackup(streamOf(bytes), key).then(
    () => 'accepted',
    (error: Error) => (error.name === 'UsageError' ? error.message : `unexpected ${error.stack}`),
  );
}

/** The parts of a file that are each followed by a checksum: two of the preamble, and two of each block. */
function checkedParts(file: Buffer): Buffer[] {
  const parts = [file.subarray(0, 16), file.subarray(20, 85)];
  for (let at = 89; at < file.length; at += 13 + file.readUInt32BE(at + 1))
    parts.push(file.subarray(at, at + 5), file.subarray(at + 9, at + 9 + file.readUInt32BE(at + 1)));
  return parts.map((part) => Buffer.from(part));
}

/** A changed copy of a file, with correct checksums. */
function rewritten(file: Buffer, change: (parts: Buffer[]) => unknown): Buffer {
  const parts = checkedParts(file);
  change(parts);
  let checksum = 0;
  return Buffer.concat(
    parts.flatMap((part) => {
      checksum = crc32(part, checksum);
      return [part, u32(checksum)];
    }),
  );
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function block(type: number, payload: Buffer): Buffer[] {
  return [Buffer.concat([Buffer.of(type), u32(payload.length)]), payload];
}

function compressed(content: string | Buffer): Buffer {
  return brotliCompressSync(content, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } });
}

t.test('files of format version 1 stay readable', async (t) => {
  for (const { bytes, key, id } of SAMPLES) {
    t.strictSame(await recordsIn(streamOf(bytes), key), PAGES.flat());
    t.strictSame(await verifyBackup(streamOf(bytes), key), {
      header: { ...ORIGIN, id, formatVersion: 1, isEncrypted: key !== undefined },
      totals: { records: 3, keys: 2, recordBytes: 71 },
      fileBytes: bytes.length,
    });
  }
});

t.test('any pages are read back, in chunks of any size', async (t) => {
  const records = fc
    .tuple(
      fc.uint8Array({ minLength: 1 }),
      fc.uint8Array({ maxLength: 300 }),
      fc.integer({ min: 0, max: EXPIRY_MS_MAX }),
    )
    .map((fields) => record(...fields));
  const pages = fc.array(fc.array(records, { maxLength: 5 }), { maxLength: 4 });
  const readsBack = fc.property(
    pages,
    fc.constantFrom(undefined, KEY),
    fc.integer({ min: 1, max: 200 }),
    async (written, key, chunkBytes) =>
      deepStrictEqual(
        await recordsIn(streamOf(await backupBytes(written, key), chunkBytes), key),
        written.flat(),
      ),
  );
  await t.resolves(fc.assert(readsBack, { numRuns: 30 }));
});

longTest('the largest record fits, even if it does not compress', async (t) => {
  const largest = record(Buffer.alloc(KEY_BYTES_MAX, 1), systemCrypto.randomBytes(VALUE_BYTES_MAX));
  const [read] = await recordsIn(streamOf(await backupBytes([[largest]], KEY)), KEY);
  t.equal(Buffer.compare(encodeValue(read!.value), encodeValue(largest.value)), 0);
});

t.test('the writer refuses records that could not be read back', async (t) => {
  const writer = await BackupWriter.start(async () => {}, ORIGIN);
  await t.rejects(writer.add(Buffer.of(0, 1, 0)), /malformed backup record/);
  await t.rejects(writer.add(Buffer.alloc(CONTENT_BYTES_MAX + 1)), /do not fit in a block/);
});

t.test('the reader takes no more of its input than the block that it yields', async (t) => {
  const parts = await backupParts(PAGES);
  let taken = 0;
  async function* chunks() {
    while (taken < parts.length) yield parts[taken++]!;
  }
  const takenAtBlock: number[] = [];
  for await (const _block of (await openBackup({ name: 'f', chunks: chunks() })).blocks())
    takenAtBlock.push(taken);
  t.strictSame(takenAtBlock, [3, 4]);
});

t.test('a file that is cut anywhere is reported as truncated', async (t) => {
  const wrong: string[] = [];
  for (let length = 1; length < PLAIN.bytes.length; length++) {
    const refusal = await refusalOf(PLAIN.bytes.subarray(0, length));
    if (!refusal.startsWith(`f is truncated: it ends after ${length} bytes;`)) wrong.push(refusal);
  }
  t.strictSame(wrong, []);
  const parts = await backupParts(PAGES, KEY);
  for (let count = 1; count < parts.length; count++)
    t.matchStrict(await refusalOf(Buffer.concat(parts.slice(0, count)), KEY), /^f is truncated/);
});

longTest(
  'a flipped bit in any byte is reported as damage, never as a wrong key or a newer format',
  async (t) => {
    const wrong: string[] = [];
    for (let at = 0; at < ENCRYPTED.bytes.length; at++) {
      const bytes = Buffer.from(ENCRYPTED.bytes);
      bytes[at]! ^= 1 << (at % 8);
      const refusal = await refusalOf(bytes, KEY);
      if (
        !(at < 14 ? /^f is (damaged|not a Quoral backup)/ : /^f is damaged: .* fails its checksum/).test(
          refusal,
        )
      )
        wrong.push(`${at}: ${refusal}`);
    }
    t.strictSame(wrong, []);
  },
);

t.test('blocks that are reordered, repeated, left out or from another backup are refused', async (t) => {
  // Equal pages, so that the totals cannot tell.
  const pages = [[record('a', '1')], [record('a', '1')], [record('b', '2')]];
  for (const key of [undefined, KEY]) {
    const [ours, theirs] = [await backupParts(pages, key), await backupParts(pages, key)];
    const position = fc.nat(ours.length - 1);
    const edits = fc.oneof(
      fc
        .tuple(position, position)
        .filter(([a, b]) => a !== b)
        .map(([a, b]) => ours.map((part, i) => (i === a ? ours[b]! : i === b ? ours[a]! : part))),
      fc
        .tuple(position, position)
        .map(([at, from]) => [...ours.slice(0, at + 1), ours[from]!, ...ours.slice(at + 1)]),
      position.map((at) => ours.filter((_, i) => i !== at)),
      position.map((at) => ours.map((part, i) => (i === at ? theirs[i]! : part))),
    );
    const isRefused = fc.property(edits, (parts) =>
      rejects(verifyBackup(streamOf(Buffer.concat(parts)), key), { name: 'UsageError' }),
    );
    await t.resolves(fc.assert(isRefused, { numRuns: 40 }));
  }
});

t.test('data after the trailer is refused', async (t) => {
  for (const extra of [Buffer.of(0), PLAIN.bytes])
    t.matchStrict(
      await refusalOf(Buffer.concat([PLAIN.bytes, extra])),
      /^f has extra data after the backup, which is 342 bytes long/,
    );
});

t.test('a change with correct checksums fails authentication in an encrypted file', async (t) => {
  const changes: Record<string, (parts: Buffer[]) => unknown> = {
    id: (parts) => (parts[1]![1]! ^= 1),
    header: (parts) => (parts[3]![0]! ^= 1),
    records: (parts) => (parts[5]![0]! ^= 1),
    type: (parts) => (parts[6]![0] = 3),
    order: (parts) => parts.splice(6, 0, ...parts.splice(4, 2)),
    'left out': (parts) => parts.splice(4, 2),
    'no tag': (parts) => parts.splice(4, 2, ...block(2, Buffer.of(1))),
  };
  t.equal(
    await refusalOf(
      rewritten(ENCRYPTED.bytes, () => {}),
      KEY,
    ),
    'accepted',
  );
  for (const [name, change] of Object.entries(changes))
    t.matchStrict(await refusalOf(rewritten(ENCRYPTED.bytes, change), KEY), /fails authentication/, name);
});

t.test('invalid content with correct checksums is refused', async (t) => {
  const header = (fields: object) => block(1, compressed(JSON.stringify({ ...ORIGIN, ...fields })));
  const cases: [at: number, parts: Buffer[], message: RegExp][] = [
    [
      0,
      [Buffer.concat([PLAIN.bytes.subarray(0, 14), Buffer.of(0, 7)])],
      /format version 7, .* use a newer kvcli/,
    ],
    [1, [Buffer.alloc(65, 9)], /unknown cipher/],
    [2, header({ takenAtMs: 9e15 }), /not a valid header/],
    [2, header({ versionTime: -1 }), /not a valid header/],
    [2, header({ laterField: 1 }), /^accepted$/],
    [2, block(1, compressed('null')), /not a valid header/],
    [2, block(1, compressed('{')), /is malformed/],
    [4, [Buffer.of(2, 255, 255, 255, 255)], /is too long/],
    [4, block(2, compressed(Buffer.alloc(CONTENT_BYTES_MAX + 1))), /cannot be decompressed/],
    [4, block(2, Buffer.from('not Brotli')), /cannot be decompressed/],
    [4, block(2, compressed('no records')), /is malformed/],
    [4, header({}), /unexpected type/],
    [4, block(2, compressed('')), /totals that differ/],
  ];
  for (const [at, parts, message] of cases)
    t.matchStrict(
      await refusalOf(rewritten(PLAIN.bytes, (all) => all.splice(at, parts.length, ...parts))),
      message,
    );
});

t.test('a missing key, a wrong key and a key for an unencrypted file have their own messages', async (t) => {
  t.matchStrict(await refusalOf(ENCRYPTED.bytes), /^f is encrypted; pass its key with --key-file$/);
  t.matchStrict(await refusalOf(ENCRYPTED.bytes, `${KEY}0`), /^f was encrypted with another key/);
  t.matchStrict(await refusalOf(PLAIN.bytes, KEY), /^f is not encrypted, .* omit --key-file$/);
});

t.test(
  'two encrypted backups of the same data share no id or ciphertext, and hide the cluster id',
  async (t) => {
    const [one, two] = [
      checkedParts(await backupBytes(PAGES, KEY)),
      checkedParts(await backupBytes(PAGES, KEY)),
    ];
    t.notOk(one[1]!.subarray(1, 17).equals(two[1]!.subarray(1, 17)));
    t.notOk(one[5]!.subarray(0, 16).equals(two[5]!.subarray(0, 16)));
    t.ok(PLAIN.bytes.includes('clusterId'));
    t.notOk(Buffer.concat(one).includes('clusterId'));
  },
);

t.test('a file that is not a backup is named for what it is', async (t) => {
  const exported = Object.values(WRITERS).map(({ head, line }) =>
    Buffer.from(head + line({ key: Buffer.from('a'), value: Buffer.from('1'), expiresAtMs: null })),
  );
  const cases: [Buffer, RegExp][] = [
    [Buffer.alloc(0), /^f is empty/],
    ...[...exported, gzipSync(exported[0]!)].map((bytes): [Buffer, RegExp] => [
      bytes,
      /^f is an export, not a backup; .*kvcli import/,
    ]),
    [
      gzipSync(await backupBytes([[record('a', systemCrypto.randomBytes(100_000))]])),
      /compressed again with gzip; unpack it/,
    ],
    [Buffer.from(PLAIN.bytes.toString('latin1').replaceAll('\r\n', '\n'), 'latin1'), /text mode/],
    [Buffer.from(`\ufeff${PLAIN.bytes.toString()}`, 'utf16le'), /text mode/],
    [Buffer.from('hello'), /^f is not a Quoral backup/],
    [Buffer.of(0x1f, 0x8b, 1, 2, 3), /^f is not a Quoral backup/],
  ];
  for (const [bytes, message] of cases) t.matchStrict(await refusalOf(bytes), message);
  const folder = t.testdir();
  await t.rejects(verifyBackup(folder), /cannot read .*: is a directory/);
  await t.rejects(verifyBackup(join(folder, 'none')), /cannot read .*: no such file/);
});

t.test(
  'a key file gives the same key however an editor saved it, and a doubtful one is refused',
  async (t) => {
    const usable = {
      bare: KEY,
      lf: `${KEY}\n\n`,
      crlf: `\ufeff${KEY} \r\n`,
      utf16: Buffer.from(`\ufeff${KEY}\r\n`, 'utf16le'),
    };
    const folder = t.testdir({
      ...usable,
      empty: '\n',
      short: 'hunter2\n',
      comment: `# ${KEY}\n${KEY}\n`,
      binary: Buffer.alloc(32, 0x81),
    });
    for (const name of Object.keys(usable)) t.equal(await readKeyFile(join(folder, name)), KEY, name);
    const refused = {
      empty: /is empty/,
      short: /kvcli secret new/,
      comment: /2 lines; keep only the key/,
      binary: /not plain text/,
      none: /does not exist/,
    };
    for (const [name, message] of Object.entries(refused))
      await t.rejects(readKeyFile(join(folder, name)), { name: 'UsageError', message });
  },
);
