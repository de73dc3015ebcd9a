import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { diskMessage } from '../../../src/storage/log/disk-problem.ts';
import { crashEngine } from '../../process/fixtures/crash-engine.ts';

t.test('errors of the disk say what to do, and what the system said', async (t) => {
  const full = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
  t.equal(
    diskMessage(full),
    'the disk is full: free some space on it (ENOSPC: no space left on device, write)',
  );
  t.equal(diskMessage(new Error('something else')), 'something else');
});

t.test('the error of a failed open includes the advice', async (t) => {
  const path = join(t.testdir(), 'file');
  writeFileSync(path, '');
  await t.rejects(crashEngine(join(path, 'data'), 1_000_000).open(), {
    code: 'STORAGE_FAILED',
    message: /cannot open .*: a component of the path is not a directory: choose another path \(ENOTDIR/,
  });
});
