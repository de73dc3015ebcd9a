/** Keeps the backup of an emptied cluster from replacing the last good one. */
import { stat } from 'node:fs/promises';
import { formatBytes, plural } from '../../src/base/quantity.ts';
import { UsageError } from '../usage-error.ts';
import { type VerifiedBackup, verifyBackup } from './reader.ts';

/** An application writes a few keys as soon as its cluster is emptied, so the new backup need not be empty. */
const SHRINK_FACTOR_MAX = 10;
/** In a smaller file, the header and the system records may outweigh the keys. */
const SMALL_BYTES = 1024 * 1024;

/** @throws UsageError if the file at `path` has over ten times as many keys as `next`. */
export async function requireReplaceable(
  path: string,
  key: string | undefined,
  next: VerifiedBackup,
): Promise<void> {
  const stats = await stat(path).catch(() => undefined);
  if (stats?.isFile() !== true || stats.size === 0) return;
  const { keys } = next.totals;
  // Only the trailer has the count, so the usual backup must not have to read the old one.
  if (keys > 0 && next.fileBytes > SMALL_BYTES && next.fileBytes > stats.size / 2) return;
  const old = await verifyBackup(path, key).catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
  });
  // A file that cannot be read may be a good backup with another key.
  const hasShrunk = old
    ? old.totals.keys > keys * SHRINK_FACTOR_MAX
    : keys === 0 || stats.size > next.fileBytes * SHRINK_FACTOR_MAX;
  if (!hasShrunk) return;
  const content = old ? plural(old.totals.keys, 'key') : formatBytes(stats.size);
  throw new UsageError(
    `${path} has ${content}, and the cluster now has ${plural(keys, 'key')}, so the file was kept`,
    {
      advice:
        'if keys were lost, restore them from that file; otherwise choose another name, or replace it with --force',
    },
  );
}
