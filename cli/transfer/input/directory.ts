/** Advice for a directory that is given to `kvcli import`, if it holds the files of a Redis. */
import { readdir } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { shellWord } from '../../text/shell-word.ts';
import { AOF, serveAof, type UnsupportedFormat } from './shape.ts';

const MANIFEST = '.manifest';

/** Undefined for a file, and for any other directory. */
export async function recognizeDirectory(path: string): Promise<UnsupportedFormat | undefined> {
  const names = await readdir(path).catch((): string[] => []);
  const manifest = names.find((name) => name.endsWith(MANIFEST));
  if (manifest !== undefined) {
    // Under other names, Redis would find no file and start empty.
    const [directory, file] = [basename(resolve(path)), basename(manifest, MANIFEST)].map(shellWord);
    return {
      description: 'the directory of a Redis append-only file (AOF)',
      advice: serveAof('it', ` --appenddirname ${directory} --appendfilename ${file}`),
    };
  }
  // An AOF is newer than the dump beside it.
  if (names.includes('appendonlydir') || names.includes('appendonly.aof'))
    return { ...AOF, description: 'a directory with a Redis append-only file (AOF)' };
  const dump = names.find((name) => /\.rdb(\.gz)?$/.test(name));
  if (dump === undefined) return undefined;
  return {
    description: 'a directory',
    advice: `name a file in it: kvcli SERVER import ${shellWord(join(path, dump))}`,
  };
}
