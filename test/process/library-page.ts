/** Runs the examples in `cli/docs/client.md` as one program in a user's project. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeBlocks, readPage } from '../docs/pages.ts';

const CLOSE = 'await kv.close();\n';

/** Writes the examples to `try.mts` in `folder`, runs them against the node at `address`, and returns their output. */
export function runLibraryPage(folder: string, address: string, packageName = 'quoral'): string {
  // Later examples use the client of the first, so it is closed last.
  const examples = codeBlocks(readPage('cli/docs/client.md'), 'ts').join('\n').replace(CLOSE, '') + CLOSE;
  const program = examples.replace('127.0.0.1:7400', address).replace(`'quoral'`, `'${packageName}'`);
  writeFileSync(join(folder, 'try.mts'), program);
  return execFileSync(process.execPath, ['try.mts'], { cwd: folder, encoding: 'utf8' });
}
