/** Backups across feature levels and kvcli releases. */
import t from 'tap';
import { storedKey } from '../../../src/base/databases.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import { collectionFromJson } from '../../../src/collections/json.ts';
import { backupBytes, ORIGIN, record } from './backup-files.ts';

const SET = collectionFromJson('set', ['a'], false);
const OTHER_DATABASE = storedKey(1, Buffer.from('k'));

t.test('a file of format version 1 is never written with a collection or another database', async (t) => {
  for (const each of [{ ...record('k', ''), value: SET }, record(OTHER_DATABASE, 'v')])
    await t.rejects(backupBytes([[each]]), /a backup of strings cannot hold/);
});

t.test('a file that an older kvcli accepts is never written with field TTLs', async (t) => {
  const value = collectionFromJson('hash', { f: 'v' }, false, { f: 4e12 });
  const origin = { ...ORIGIN, parts: true };
  await t.rejects(
    backupBytes([[{ ...record('k', ''), value }]], undefined, origin),
    /version 3 cannot hold TTLs/,
  );
});

t.test('nor with the order of fields', async (t) => {
  const hash = new HashEditor(undefined, true);
  for (const field of ['b', 'a']) hash.set(field, 'v');
  const origin = { ...ORIGIN, fieldTtls: true };
  await t.rejects(
    backupBytes([[{ ...record('k', ''), value: hash.seal()! }]], undefined, origin),
    /version 4 cannot hold the order/,
  );
});
