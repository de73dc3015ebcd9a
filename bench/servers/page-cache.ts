/** Moves the files of a data directory into or out of the kernel's page cache. Needs GNU `find` and `dd`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Reads the files twice, because Linux counts a page as active only from its second use. */
export async function cacheFiles(directories: readonly string[]): Promise<void> {
  for (let pass = 0; pass < 2; pass++)
    await forEachFile(directories, ['dd', 'if={}', 'of=/dev/null', 'bs=1M']);
}

/** Pages that have not been written to the disk yet stay cached, and so do all pages of a file system in memory. */
export function evictFiles(directories: readonly string[]): Promise<void> {
  return forEachFile(directories, ['dd', 'if={}', 'iflag=nocache', 'count=0']);
}

/** Ignores a failure of `command`, because a merge may delete its file. */
async function forEachFile(directories: readonly string[], command: readonly string[]): Promise<void> {
  const args = [...directories, '-ignore_readdir_race', '-type', 'f', '-exec', ...command, ';'];
  const [code] = await once(spawn('find', args, { stdio: 'ignore' }), 'close');
  if (code !== 0)
    throw new Error(`find ${args.join(' ')} failed; the page cache can be controlled only on Linux`);
}
