/**
 * The unit of a file system's block counts, `f_frsize`, which Node reports only with libuv 1.52 or later. On Linux,
 * `bsize` is the transfer size: usually the same, but 256 times as large on the bind mounts of Docker Desktop.
 */
import { execFile } from 'node:child_process';
import type { StatsFs } from 'node:fs';
import { resolve } from 'node:path';
import { promisify } from 'node:util';

const USUAL_BLOCK_BYTES = 4096;
const DF_TIMEOUT_MS = 5000;
/** The total, used and available KiB, and the capacity. The names around them may contain spaces. */
const DF_SIZES = /\s(\d+)\s+\d+\s+-?\d+\s+\d+%\s/;

/** May run `df`, so keep the result. Undefined if `df` fails. */
export async function blockBytesOf(
  directory: string,
  stats: StatsFs & { frsize?: number },
): Promise<number | undefined> {
  const { frsize, bsize, blocks } = stats;
  if (frsize) return frsize;
  if (bsize <= USUAL_BLOCK_BYTES || process.platform === 'win32') return bsize;
  const totalBytes = await totalBytesOf(directory).catch(() => 0);
  // Rounded, because the size of a pooled file system can change between the two readings.
  return totalBytes > 0 ? bsize / Math.max(1, Math.round((blocks * bsize) / totalBytes)) : undefined;
}

async function totalBytesOf(directory: string): Promise<number> {
  const { stdout } = await promisify(execFile)('df', ['-Pk', resolve(directory)], { timeout: DF_TIMEOUT_MS });
  return Number(DF_SIZES.exec(stdout)?.[1] ?? 0) * 1024;
}
