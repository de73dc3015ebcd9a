/** The line file port on `node:fs`. Each append opens the file again, because an operator may have moved or deleted it. */
import { type FileHandle, open, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { LineFile } from '../ports/line-file.ts';
import { exists } from './data-directory.ts';
import { syncDirectory } from './durable-directory.ts';
import { throwNamed } from './errno.ts';

export class SystemLineFile implements LineFile {
  readonly path: string;

  constructor(directory: string, name: string) {
    this.path = resolve(directory, name);
  }

  async append(lines: readonly string[]): Promise<void> {
    const file = await open(this.path, 'a+', 0o600).catch(throwNamed);
    await this.#appendTo(file, lines)
      .finally(() => file.close())
      .catch(throwNamed);
  }

  exists(): Promise<boolean> {
    return exists(this.path).catch(() => false);
  }

  async #appendTo(file: FileHandle, lines: readonly string[]): Promise<void> {
    const { size } = await file.stat();
    const last = Buffer.from('\n');
    if (size > 0) await file.read(last, 0, 1, size - 1);
    // A crash can leave a last line without its end. So can an editor, so the line stays.
    const separator = last.toString() === '\n' ? '' : '\n';
    try {
      await file.appendFile(`${separator}${lines.join('\n')}\n`);
      await file.sync();
      await syncDirectory(dirname(this.path));
    } catch (error) {
      // Otherwise each retry on a full disk would leave another torn line.
      await (size === 0 ? rm(this.path) : file.truncate(size)).catch(() => {});
      throw error;
    }
  }
}
