/** The line file port in memory. */
import type { LineFile } from '../../src/ports/line-file.ts';

export class VirtualLineFile implements LineFile {
  readonly path: string;
  /** Empty if the file does not exist. */
  lines: string[] = [];
  /** The message with which appends fail. */
  failure: string | undefined;

  constructor(path: string) {
    this.path = path;
  }

  async append(lines: readonly string[]): Promise<void> {
    if (this.failure !== undefined) throw new Error(this.failure);
    this.lines = this.lines.concat(lines);
  }

  async exists(): Promise<boolean> {
    return this.lines.length > 0;
  }
}
