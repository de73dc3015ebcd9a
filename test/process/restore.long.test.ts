/** `kvcli restore` as a real process: a damaged file, a kill in the middle, and a resume from standard input. */
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { BackupWriter } from '../../cli/backup/writer.ts';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { packRecords } from '../../src/wire/backup-records.ts';
import { mapField } from '../../src/wire/body.ts';
import { numbered, record } from '../cli/restore/rig.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { run, startProgram, until } from './program.ts';

const BLOCKS = 500;
const BLOCK_KEYS = 20;
const RESTORE_MS_MAX = 180_000;

t.test('a restore that is killed resumes where it was', async (t) => {
  const cluster = await RealCluster.start(t, 2);
  const client = await cluster.client(PATIENT);
  const file = join(cluster.directory, 'test.backup');
  const origin = { clusterId: 'old', takenAtMs: Date.now(), versionTime: 1 };
  const writer = await BackupWriter.start((bytes) => appendFile(file, bytes), origin);
  for (const block of numbered(BLOCKS, BLOCK_KEYS)) await writer.add(packRecords(block));
  await writer.add(packRecords([record('large', Buffer.alloc(VALUE_BYTES_MAX, 'x'))]));
  await writer.finish();
  const bytes = await readFile(file);
  const restore = ['-h', cluster.addresses.join(','), '--json', 'restore'];
  const marker = async () => mapField(await client.restoreStep({ step: 'inspect' }), 'marker');

  await writeFile(`${file}.cut`, bytes.subarray(0, -1));
  const refused = await run(t, 'kvcli', [...restore, `${file}.cut`]);
  t.equal(refused.code, 2);
  t.matchStrict(refused.stderr, /truncated/);
  t.equal(await until('the key is read', () => client.get('k0')), null, 'nothing was written');

  const first = startProgram(t, 'kvcli', [...restore, file, '--concurrency', '1']);
  await until('a block is restored', async () => Number((await marker())?.blocks) > 0);
  first.kill('SIGKILL');
  t.equal((await first.ended()).signal, 'SIGKILL');

  const second = await run(t, 'kvcli', [...restore, '-'], { input: bytes, boundMs: RESTORE_MS_MAX });
  t.equal(second.code, 0, second.stderr);
  const { resumed, stored, alreadyRestored } = JSON.parse(second.stdout.toString());
  t.strictSame(
    [resumed, alreadyRestored > 0, stored + alreadyRestored],
    [true, true, BLOCKS * BLOCK_KEYS + 1],
  );
  const count = await until('all keys are listed', async () => {
    let keys = 0;
    for await (const _ of client.scan()) keys++;
    return keys;
  });
  t.equal(count, BLOCKS * BLOCK_KEYS + 1);
  t.equal((await until('the large value is read', () => client.getBuffer('large')))?.length, VALUE_BYTES_MAX);

  const third = await run(t, 'kvcli', [...restore, file]);
  t.equal(third.code, 2);
  t.matchStrict(third.stderr, /the cluster is not empty.*--overwrite/);
});
