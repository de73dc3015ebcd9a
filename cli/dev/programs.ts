/**
 * The commands that run kvcli and kvd from any directory. `npx` is unsuitable: outside a clone it resolves to an
 * unrelated package.
 */
import { realpath } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { shellWord } from '../text/shell-word.ts';

export interface Programs {
  /** A shell command that defines `kvcli`. Undefined if it is already on the PATH. */
  readonly alias: string | undefined;
  /** The command that runs kvcli without the alias. */
  readonly kvcli: string;
  readonly kvd: string;
}

/**
 * @param folder the directory that contains `kvcli.js` and `kvd.js`.
 * @param path the user's `PATH`.
 */
export async function programsIn(folder: string, path = ''): Promise<Programs> {
  const own = join(folder, 'kvcli.js');
  for (const directory of path.split(delimiter)) {
    // npm adds these directories only for its scripts, so another terminal does not have them.
    if (directory.endsWith(join('node_modules', '.bin'))) continue;
    const found = await realpath(join(directory, 'kvcli')).catch(() => undefined);
    if (found === undefined) continue;
    // A shell runs the first match.
    if (found === (await realpath(own))) return { alias: undefined, kvcli: 'kvcli', kvd: 'kvd' };
    break;
  }
  const kvcli = `node ${shellWord(own)}`;
  return {
    alias: `alias kvcli=${shellWord(kvcli)}`,
    kvcli,
    kvd: `node ${shellWord(join(folder, 'kvd.js'))}`,
  };
}
