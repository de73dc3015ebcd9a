/**
 * `node test/cli/migration/rdb/record.ts` adds a file of the `redis-server` on the PATH to `files/`, with the digests of
 * what that server answers.
 */
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { scratchDirectory, send, startSource, wordsOf } from '../rig.ts';
import { digests, fill, SMALL_ENCODINGS } from './random-data.ts';

t.test('record', async (t) => {
  const directory = await scratchDirectory(t);
  // This policy adds a record to each key.
  const address = await startSource(
    t,
    '--dir',
    directory,
    '--maxmemory-policy',
    'allkeys-lfu',
    ...SMALL_ENCODINGS,
  );
  await fill(address, 1, [1, 4, 7, 12]);
  const [info] = wordsOf((await send(address, [['INFO'], ['SAVE']]))[0]);
  const [, name, version] =
    /(valkey)_version:(\d+\.\d+)/.exec(info!) ?? /(redis)_version:(\d+\.\d+)/.exec(info!)!;
  const path = `test/cli/migration/rdb/files/${name}-${version}`;
  copyFileSync(join(directory, 'dump.rdb'), `${path}.rdb`);
  const rows = Object.entries(await digests(address)).map((row) => `${row.join('\t')}\n`);
  writeFileSync(`${path}.tsv`, rows.join(''));
  t.ok(rows.length > 0);
});
