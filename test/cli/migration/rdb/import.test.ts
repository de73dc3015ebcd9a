/** `kvcli import dump.rdb` into a node in this process. Real servers wrote the files in `files/`; see `record.ts`. */
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { startNode } from '../../../../cli/embed.ts';
import { crc64 } from '../../../../src/rdb/crc64.ts';
import { testWith } from '../../../clients/tools.ts';
import { IS_LONG } from '../../../support/long.ts';
import { kvcli, scratchDirectory, send, startSource, withLimits, wordsOf } from '../rig.ts';
import { digests, fill } from './random-data.ts';

const FILES = 'test/cli/migration/rdb/files';
const SAMPLE = readFileSync(join(FILES, 'redis-7.4.rdb'));
const node = await startNode();
t.teardown(() => node.close());
const target = node.address;

/** Each test starts with an empty cluster. */
function test(name: string, body: (t: Test) => Promise<void>): Promise<unknown> {
  return t.test(name, async (t) => {
    await send(target, [['FLUSHALL'], ['FUNCTION', 'FLUSH']]);
    await body(t);
  });
}

const piped = (bytes: Uint8Array, args: string[] = [], world = {}) =>
  kvcli(target, ['import', '-', ...args], {
    input: Readable.from([bytes.subarray(0, 3), bytes.subarray(3)]),
    ...world,
  });

/** A file of Redis 8.8 with these records, in Latin-1. */
function fileOf(...records: string[]): Buffer {
  const bytes = Buffer.from(`REDIS0014${records.join('')}\xff${'\0'.repeat(8)}`, 'latin1');
  bytes.writeBigUInt64LE(crc64(bytes.subarray(0, -8)), bytes.length - 8);
  return bytes;
}

for (const name of readdirSync(FILES).filter((name) => name.endsWith('.rdb')))
  await test(`the keys of ${name} equal those of its server`, async (t) => {
    const path = join(FILES, name);
    const run = await kvcli(target, ['import', path]);
    t.equal(run.exitCode, 0, run.text + run.notes);
    const rows = readFileSync(path.replace(/rdb$/, 'tsv'), 'utf8').trim().split('\n');
    t.strictSame(await digests(target), Object.fromEntries(rows.map((row) => row.split('\t'))));
    if (!/redis-[56]/.test(name))
      t.strictSame((await send(target, [['FCALL', 'answer', 0]])).flatMap(wordsOf), ['42']);
  });

await test('a dry run writes nothing, and a verification lists every difference', async (t) => {
  const dry = await piped(gzipSync(SAMPLE), ['--dry-run']);
  t.matchStrict(dry.text, /^would store 48 keys .* and 1 function library in .*; all can be copied\n$/);
  t.strictSame(await digests(target), {});
  await piped(gzipSync(SAMPLE));
  t.equal((await piped(SAMPLE, ['--verify'])).exitCode, 0);
  await send(target, [
    ['DEL', 'set:0'],
    ['HSET', 'hash:0', 'new', 1],
    ['SET', 'list:1', 1],
    ['FUNCTION', 'FLUSH'],
  ]);
  const run = await piped(SAMPLE, ['--verify', '--json']);
  t.strictSame(
    [run.exitCode, run.json().failures.map(({ reason, key }) => `${reason} ${key}`)],
    [1, ['extra list:1', 'function sample', 'missing set:0', 'other-value hash:0']],
  );
});

await test('a cut or damaged file stores nothing, and fails with its offset', async (t) => {
  const cases: [input: Uint8Array, message: RegExp][] = [
    [SAMPLE.subarray(0, 9), /damaged at offset 9: the data ends too early/],
    [SAMPLE.subarray(0, -1), /damaged at offset [\d,]+: .*nothing was stored/],
    [fileOf('\0\x01a\x01b').with(13, 0x63), /damaged at offset 23: the checksum/],
    [fileOf('\0\x01a\x01b', '\x63'), /unknown format at offset 15: .* type 99/],
    [Buffer.concat([fileOf(), SAMPLE]), /offset 18: more data follows/],
    [gzipSync(SAMPLE).subarray(0, -100), /unexpected end of file/],
  ];
  for (let at = 9; at < SAMPLE.length; at += IS_LONG ? 13 : 499)
    cases.push([SAMPLE.subarray(0, at), /at offset/], [SAMPLE.with(at, SAMPLE[at]! ^ 0x41), /at offset/]);
  for (const [input, message] of cases) {
    const { exitCode, notes } = await piped(input);
    t.strictSame([exitCode, message.test(notes)], [2, true], notes);
  }
  t.strictSame(await digests(target), {});
});

await test('what cannot be stored is named, and the other keys are stored', async (t) => {
  const file = fileOf(
    '\x07\x04json\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x02{}\0',
    '\x1c\x05array\x01\0\0\0\x01x',
    '\x10\x06broken\x03abc',
    `\xfc\x01${'\0'.repeat(7)}\0\x03old\x01v`,
    '\0\x04kept\x01v',
    `\x02\x05large\x02\x28${'a'.repeat(40)}\x28${'b'.repeat(40)}`,
    '\xfe\x14\0\x03far\x01v',
  );
  const run = await piped(file, [], withLimits({ collectionBytesMax: 64 }));
  t.equal(run.exitCode, 2);
  for (const line of [
    /"json": Quoral cannot store a value of the module type ReJSON-RL/,
    /"array": Quoral cannot store an array/,
    /"broken": the value is invalid at offset 54/,
    /"large": the set has over 64 B/,
    /db 20 "far": .*--source-db 20/,
    /stored 1 key .*; 1 expired; 5 not copied/,
  ])
    t.matchStrict(run.text, line);
  t.matchStrict((await piped(file, ['--db', '3'])).notes, /has the databases 0, 20; .*--source-db/);
  t.equal((await piped(file, ['--db', '3', '--source-db', '20'])).exitCode, 0);
  t.strictSame(Object.keys(await digests(target)), ['0/kept', '3/far']);
});

await test('an AOF and a directory get advice', async (t) => {
  const directory = await scratchDirectory(t);
  const notesOf = async (path: string) => (await kvcli(target, ['import', path])).notes;
  await writeFile(join(directory, 'export.rdb'), SAMPLE);
  t.matchStrict(await notesOf(directory), /is a directory; .* import \S+export\.rdb$/);
  await mkdir(join(directory, 'copy'));
  await writeFile(join(directory, 'copy', 'my.aof.manifest'), '');
  t.matchStrict(
    await notesOf(join(directory, 'copy')),
    /--appendonly yes --appenddirname copy --appendfilename my\.aof;/,
  );
  for (const flag of ['\x08aof-base', '\x0caof-preamble'])
    t.matchStrict((await piped(fileOf(`\xfa${flag}\xc0\x01`))).notes, /\(AOF\); .* --appendonly yes/);
});

if (IS_LONG)
  await testWith(t, ['redis-server'], 'random data with large collections equals its server', async (t) => {
    await send(target, [['FLUSHALL']]);
    const directory = await scratchDirectory(t);
    const source = await startSource(t, '--dir', directory, '--dbfilename', 'export.json');
    await fill(source, 2, [2, 3, 50, 100, 600, 40_000]);
    const script = `for i = 1, 30000 do redis.call('XADD', KEYS[1], '*', 'n', i) end`;
    await send(source, [
      ['EVAL', script, 1, 'stream:4'],
      ...['ada', 'zoe', 'ada'].map((name) => [
        'XREADGROUP',
        'GROUP',
        'busy',
        name,
        'COUNT',
        7000,
        'STREAMS',
        'stream:4',
        '>',
      ]),
      ['SAVE'],
    ]);
    const path = join(directory, 'export.json');
    for (const args of [[path], [path, '--verify'], [`redis://${source}`, '--verify']]) {
      const run = await kvcli(target, ['import', ...args]);
      t.equal(run.exitCode, 0, run.text + run.notes);
    }
    t.strictSame(await digests(target), await digests(source));
  });
