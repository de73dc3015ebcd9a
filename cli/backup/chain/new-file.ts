/** A file that is being added to a backup directory. It appears under its name only once it is complete and durable. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AtomicFile } from '../../transfer/files.ts';
import type { BackupOrigin, ChainLink } from '../layout.ts';
import { BackupWriter, type Features } from '../writer.ts';
import { chainFile } from './chain.ts';

export interface Destination {
  readonly path: string;
  readonly key: string | undefined;
}

export class NewFile {
  readonly writer: BackupWriter;
  readonly #file: AtomicFile;
  readonly #path: string;

  private constructor(writer: BackupWriter, file: AtomicFile, path: string) {
    this.writer = writer;
    this.#file = file;
    this.#path = path;
  }

  /** The caller must {@link discard} the result, also after a commit. @throws UsageError */
  static async create(
    to: Destination,
    origin: BackupOrigin & Features & { chain: ChainLink },
  ): Promise<NewFile> {
    const { name } = chainFile(
      origin.chain.sequence,
      origin.takenAtMs,
      origin.changes ? 'increment' : 'full',
    );
    const path = join(to.path, name);
    const file = await AtomicFile.create(path);
    try {
      return new NewFile(await BackupWriter.start((bytes) => file.write(bytes), origin, to.key), file, path);
    } catch (error) {
      await file.discard();
      throw error;
    }
  }

  async commit(): Promise<void> {
    await this.writer.finish();
    await this.#file.commit().catch(async (error: unknown) => {
      // The rename may have succeeded, and the next attempt uses the same sequence number.
      await rm(this.#path, { force: true });
      throw error;
    });
  }

  discard(): Promise<void> {
    return this.#file.discard();
  }
}
