/** The parts of large collections in a backup file. */
import t from 'tap';
import { BlockRules } from '../../../cli/backup/block-rules.ts';
import { verifyBackup } from '../../../cli/backup/reader.ts';
import { type BackupRecord, packRecords } from '../../../src/wire/backup-records.ts';
import { backupBytes, ORIGIN, record, streamOf } from './backup-files.ts';

const WITH_PARTS = { ...ORIGIN, parts: true };

/** A word is a block. `s` is a string, and `[a`, `a` and `a]` are the first, a middle and the last part of the key `a`. */
function blocksOf(text: string): BackupRecord[][] {
  const recordOf = (word: string) => ({
    ...record(word.replace(/\W/g, ''), 'x'),
    ...(word !== 's' && { part: { isFirst: word.startsWith('['), isLast: word.endsWith(']') } }),
  });
  return text.split(' ').map((block) => block.split('+').map(recordOf));
}

t.test('parts are consecutive, complete and alone in their blocks', async (t) => {
  const isValid = (text: string, version = 3) => {
    const rules = new BlockRules(version);
    return (
      blocksOf(text).every((records) => !rules.add({ records, packed: packRecords(records) })) && rules.mayEnd
    );
  };
  for (const text of ['s+s', '[a]', 's [a a a] [b b] s']) t.ok(isValid(text), text);
  for (const text of ['[a', 'a]', '[a s a]', '[a b]', '[a [a]', '[a] a]', 's+[a]'])
    t.notOk(isValid(text), text);
  t.notOk(isValid('[a]', 2));
});

t.test('a collection counts as one key, and a file cannot end within it', async (t) => {
  const file = await backupBytes(blocksOf('s [a a a]'), undefined, WITH_PARTS);
  t.hasStrict(await verifyBackup(streamOf(file)), {
    header: { formatVersion: 3 },
    totals: { records: 4, keys: 2 },
  });
  await t.rejects(backupBytes(blocksOf('[a a'), undefined, WITH_PARTS), /lacks its last part/);
});
