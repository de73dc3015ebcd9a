/** Loads the files of data directories into the kernel's page cache. Needs `find` and GNU `dd`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Reads the files twice, because Linux counts a page as active only from its second use. Ignores a file that a merge has deleted. */
export async function cacheFiles(directories: readonly string[]): Promise<void> {
  const read = ['dd', 'if={}', 'of=/dev/null', 'bs=1M'];
  const args = [...directories, '-ignore_readdir_race', '-type', 'f', '-exec', ...read, ';'];
  for (let pass = 0; pass < 2; pass++) {
    const [code] = await once(spawn('find', args, { stdio: 'ignore' }), 'close');
    if (code !== 0)
      throw new Error(`find ${args.join(' ')} failed; the page cache can be controlled only on Linux`);
  }
}
