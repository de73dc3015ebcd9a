/** Exports and backups of collections in two databases, loaded into an empty node. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { startNode } from '../../../cli/embed.ts';
import {
  differingKeys,
  dump,
  kvcli,
  SAMPLE,
  SAMPLE_FIELDS,
  SAMPLE_KEYS,
  sampleFields,
  scratchDirectory,
  send,
  withLimits,
} from './rig.ts';

const nodes = [await startNode(), await startNode()];
t.teardown(() => Promise.all(nodes.map((node) => node.close())));
const [from, to] = nodes.map(({ address }) => address) as [string, string];
await send(from, SAMPLE);
const original = await dump(from);

/** Each test starts with an empty copy. */
function test(name: string, body: (t: Test) => Promise<void>): void {
  t.test(name, (t) => send(to, [['FLUSHALL']]).then(() => body(t)));
}

const imported = (text: string, ...args: string[]) =>
  kvcli(to, [...args, 'import', '-'], { input: Readable.from([Buffer.from(text)]) });
const keysOfCopy = async () => [...(await dump(to)).contents.keys()].sort();

test('an export holds every type and database, and an import restores them exactly', async (t) => {
  const { text } = await kvcli(from, ['export']);
  for (const line of [
    '{"key":"text","value":"zero"}',
    '{"key":"text","db":1,"type":"string","value":"one"}',
    '{"key":"numbers","type":"set","value":["-1","20","3"]}',
  ])
    t.ok(text.split('\n').includes(line), line);
  const run = await imported(text);
  t.strictSame([run.exitCode, run.notes, original.contents.size], [0, '', SAMPLE_KEYS]);
  t.strictSame(differingKeys(original, await dump(to), 0), []);
});

test('--db limits an export, and receives the records that name no database', async (t) => {
  const exportOf = async (db: string) => (await kvcli(from, ['--db', db, 'export', '--prefix', 'text'])).text;
  t.equal((await imported(await exportOf('0'), '--db', '2')).exitCode, 0);
  t.matchStrict(
    (await imported(await exportOf('1'), '--db', '15')).notes,
    /of database 1, but database 15 is selected/,
  );
  t.equal((await imported(await exportOf('1'), '--db', '1')).exitCode, 0);
  t.strictSame(await keysOfCopy(), ['1/text', '2/text']);
});

test('a string may name database 0, which is the same as naming none', async (t) => {
  const line = '{"db":0,"type":"string","key":"a","value":"x"}\n';
  for (const args of [[], ['--db', '2']]) t.equal((await imported(line, ...args)).notes, '');
  t.strictSame(await keysOfCopy(), ['0/a', '2/a']);
});

test('an export of two databases is not merged into one', async (t) => {
  const { text } = await kvcli(from, ['export', '--prefix', 'text']);
  const run = await imported(text, '--db', '1');
  t.equal(run.exitCode, 2);
  t.matchStrict(run.notes, /stopped at line \d+: the input has records of databases 0 and 1/);
});

test('a table refuses collections and a second database', async (t) => {
  for (const format of [
    ['--format', 'csv'],
    ['--format', 'tsv'],
    ['--output', 'csv'],
  ]) {
    const run = (...args: string[]) => kvcli(from, ['export', ...format, ...args]);
    t.matchStrict(
      (await run('--prefix', 'hash')).notes,
      /only strings, but "hash" is a hash; export as JSON/,
    );
    t.matchStrict((await run('--prefix', 'text')).notes, /only one database, but "text" is in database 1/);
    t.matchStrict((await run('--prefix', 'text', '--db', '1')).text, /\ntext[,\t]one[,\t]{3}\r?\n$/);
  }
});

test('a foreign "type" or "db" is ignored with a note, and a malformed collection is rejected', async (t) => {
  const foreign = await imported(
    '{"key":"a","value":"x","db":1}\n{"key":"b","value":"x","type":"user","db":"eu"}\n',
  );
  t.matchStrict(foreign.notes, /ignored the field "db"/);
  for (const [fields, message] of [
    [{ type: 'hash', value: ['x'] }, /must be an object/],
    [{ type: 'list', value: [] }, /at least one element/],
    [{ type: 'set', value: ['x'], db: '1' }, /"db" must be a number from 0 to 15/],
    [{ type: 'set', value: ['x'], ttl: 5 }, /looks like an expiry/],
  ] as const)
    t.matchStrict((await imported(JSON.stringify({ key: 'c', ...fields }))).notes, message);
  t.strictSame(await keysOfCopy(), ['0/a', '0/b']);
});

test('a backup holds every type and database, and needs a cluster that can store what is restored', async (t) => {
  const file = join(await scratchDirectory(t), 'backup');
  t.matchStrict((await kvcli(from, ['backup', file])).text, /^backed up 13 keys/);
  t.equal((await readFile(file)).readUInt16BE(14), 5, 'the format version');
  t.matchStrict((await kvcli(to, ['restore', file, '--db', '1'])).notes, /covers all databases/);
  t.matchStrict(
    (await kvcli(to, ['restore', file], withLimits({ fieldOrder: undefined }))).notes,
    /in the order of insertion, which need cluster feature level 12/,
  );
  t.strictSame(await keysOfCopy(), []);
  t.equal((await kvcli(to, ['restore', file])).exitCode, 0);
  t.strictSame(await sampleFields(to), SAMPLE_FIELDS);
  t.strictSame(differingKeys(original, await dump(to), 0), []);

  await send(to, [['FLUSHALL']]);
  await kvcli(to, ['restore', file, '--prefix', 'text']);
  await kvcli(to, ['restore', file, '--prefix', 'long:h', '--db', '1']);
  t.strictSame(await keysOfCopy(), ['0/text', '1/long:hash']);
});
