/**
 * Prepares the next log file while the active one fills. Creating it only at rotation would make writes wait for
 * several fsyncs.
 *
 * Until it is activated, the next log is empty and the manifest lists it as open. Recovery must therefore expect two
 * open logs.
 */
import type { Directory, StoredFile } from '../../ports/directory.ts';
import { dataName, encodeHeader, FILE_HEADER_WORDS, type FileHeader } from './data-file.ts';
import { MARK_WORDS, putMark } from './log-entry.ts';
import type { LogState } from './log-state.ts';
import { syncFile, writeWords } from './words.ts';

export class NextLog {
  readonly #state: LogState;
  #creating: Promise<void> | undefined;

  constructor(state: LogState) {
    this.#state = state;
  }

  /**
   * Starts creating the next log. A failure is ignored here: {@link activate} then returns false, and the writer sees
   * the error when it creates the log itself.
   * @returns false if creation had already started.
   */
  begin(): boolean {
    if (this.#creating !== undefined) return false;
    this.#creating = this.#create().catch(() => {});
    return true;
  }

  /** Makes the next log the active one. Returns false if none is ready. */
  async activate(): Promise<boolean> {
    await this.#creating;
    this.#creating = undefined;
    const state = this.#state;
    if (state.nextLog === undefined) return false;
    // Switch both fields together: a log that is neither next nor active counts as closed, and an empty closed log is
    // removed.
    state.active = state.nextLog;
    state.nextLog = undefined;
    return true;
  }

  /**
   * Called before the engine closes. After a failure the manifest keeps listing the next log. Otherwise the log is
   * unlisted, and the next start removes it.
   */
  async close(hasFailed: boolean): Promise<void> {
    await this.#creating;
    const log = this.#state.nextLog;
    if (hasFailed || log === undefined) return;
    this.#state.nextLog = undefined;
    this.#state.files.remove(log);
  }

  async #create(): Promise<void> {
    const state = this.#state;
    const header = state.nextHeader();
    const log = state.files.add(header, await createLog(state.directory, header));
    log.synced = log.size;
    state.nextLog = log;
    try {
      await state.saveManifest();
    } catch (error) {
      state.nextLog = undefined;
      state.files.remove(log);
      throw error;
    }
  }
}

/** Creates an empty log and makes it durable. */
export async function createLog(directory: Directory, header: FileHeader): Promise<StoredFile> {
  const file = await directory.open(dataName(header.number));
  try {
    await writeWords(file, emptyLog(header), 0);
    await syncFile(file);
    await directory.sync();
    return file;
  } catch (error) {
    file.close();
    throw error;
  }
}

function emptyLog(header: FileHeader): Int32Array {
  const words = new Int32Array(FILE_HEADER_WORDS + MARK_WORDS);
  words.set(encodeHeader(header));
  putMark(words, FILE_HEADER_WORDS, header.number, FILE_HEADER_WORDS);
  return words;
}
