/** The console's files in the folder that `cli/build/bundle-console.ts` wrote. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ConsoleFiles } from '../ports/console-files.ts';

export function consoleFilesIn(folder: string): ConsoleFiles {
  return {
    readGzipped: (name) =>
      readFile(join(folder, `${name}.gz`)).catch((error: NodeJS.ErrnoException) =>
        error.code === 'ENOENT' || error.code === 'ENOTDIR' ? undefined : Promise.reject(error),
      ),
  };
}
