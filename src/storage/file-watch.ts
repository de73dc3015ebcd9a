/**
 * Notices when someone else deletes, renames or replaces the files of an open store. Open files stay writable after that, so no write
 * would fail, and the next start would lack everything that was acknowledged meanwhile.
 *
 * A store can have tens of thousands of files, so a check looks only at the directory, the lock and a few files in turn. It looks at all
 * of them only if the directory has changed without the engine. To tell that, the engine creates and removes its files through this
 * class. A foreign change at the same moment as one of those is found when the file has its turn.
 */
import { messageOf } from '../base/errors.ts';
import { type Directory, LOCK_FILE, type StoredFile } from '../ports/directory.ts';

const FILES_PER_CHECK = 4;
const SELF = '.';

interface Watched {
  /** Undefined if any file of that name will do. Some file systems keep an id only while the file is open. */
  readonly id: string | undefined;
}

export class FileWatch implements Directory {
  readonly path: string;
  readonly #directory: Directory;
  readonly #staysOpen: (name: string) => boolean;
  #files = new Map<string, Watched>();
  #turns: Iterator<string> = this.#files.keys();
  #isWatching = false;
  /** The directory's version after the last change that is accounted for. */
  #version: string | undefined;
  #ownChanges = 0;
  #hasForeignChange = false;
  /** Until the next {@link lock}, the path may lead to someone else's files, so nothing is created or removed there. */
  #problem: Error | undefined;

  /** @param staysOpen whether the engine holds that file open. It would not notice that another file has taken its name. */
  constructor(directory: Directory, staysOpen: (name: string) => boolean) {
    this.path = directory.path;
    this.#directory = directory;
    this.#staysOpen = staysOpen;
  }

  /** Call it when the store is open. It watches the lock, the files that were opened since {@link lock}, and all later ones. */
  async begin(): Promise<void> {
    this.#version = await this.#readVersion();
    const lock = await this.stat(LOCK_FILE).catch(() => undefined);
    if (lock !== undefined) this.#files.set(LOCK_FILE, { id: lock.id });
    // A large store takes minutes to open, so the first check looks at all files.
    this.#isWatching = this.#hasForeignChange = true;
  }

  /** Resolves with what has happened to a file, or with undefined. Calls must not overlap. */
  async check(): Promise<Error | undefined> {
    const files = this.#files;
    await this.#noteForeignChange();
    const names = this.#hasForeignChange ? [...files.keys()] : this.#nextNames();
    this.#hasForeignChange = false;
    for (let at = 0; at < names.length && this.#problem === undefined; at += FILES_PER_CHECK + 1) {
      const some = names.slice(at, at + FILES_PER_CHECK + 1);
      const problems = await Promise.all(some.map((name) => this.#problemOf(name)));
      if (files !== this.#files || !this.#isWatching) return undefined;
      this.#problem = problems.find((problem) => problem !== undefined);
    }
    return this.#problem;
  }

  get isCold(): boolean {
    return this.#directory.isCold;
  }

  /** Forgets the files of the store that was open before. */
  lock(): Promise<void> {
    this.#files = new Map();
    this.#turns = this.#files.keys();
    this.#isWatching = this.#hasForeignChange = false;
    this.#problem = undefined;
    return this.#directory.lock();
  }

  unlock(): Promise<void> {
    this.#isWatching = false;
    return this.#directory.unlock();
  }

  list(): ReturnType<Directory['list']> {
    return this.#directory.list();
  }

  stat(name: string): ReturnType<Directory['stat']> {
    return this.#directory.stat(name);
  }

  place(): ReturnType<Directory['place']> {
    return this.#directory.place();
  }

  sync(): Promise<void> {
    return this.#directory.sync();
  }

  async open(name: string): Promise<StoredFile> {
    const file = await this.#change(() => this.#directory.open(name));
    const found = this.#staysOpen(name) ? await this.stat(name).catch(() => undefined) : undefined;
    this.#files.set(name, { id: found?.id });
    return file;
  }

  remove(name: string): Promise<void> {
    this.#files.delete(name);
    return this.#change(() => this.#directory.remove(name));
  }

  async #change<Result>(change: () => Promise<Result>): Promise<Result> {
    if (this.#problem !== undefined) throw this.#problem;
    if (!this.#isWatching) return change();
    await this.#noteForeignChange();
    this.#ownChanges++;
    try {
      return await change();
    } finally {
      this.#version = await this.#readVersion();
      this.#ownChanges--;
    }
  }

  async #noteForeignChange(): Promise<void> {
    const known = this.#version;
    const version = await this.#readVersion();
    if (version === known || this.#ownChanges > 0 || this.#version !== known) return;
    this.#version = version;
    this.#hasForeignChange = true;
  }

  async #readVersion(): Promise<string | undefined> {
    const found = await this.stat(SELF).catch(() => undefined);
    return found && `${found.id} ${found.changed}`;
  }

  /** The lock is in a folder of its own, so the directory's version does not cover it. */
  #nextNames(): string[] {
    const names = [LOCK_FILE];
    while (names.length <= FILES_PER_CHECK) {
      const { done, value } = this.#turns.next();
      if (done === true) {
        this.#turns = this.#files.keys();
        break;
      }
      names.push(value);
    }
    return names;
  }

  async #problemOf(name: string): Promise<Error | undefined> {
    const watched = this.#files.get(name);
    if (watched === undefined) return undefined;
    const problem = await this.stat(name).then(
      (found) => {
        if (found === undefined) return 'was deleted or renamed';
        return (watched.id ?? found.id) === found.id ? undefined : 'was replaced';
      },
      (error: unknown) => `cannot be reached: ${messageOf(error)}`,
    );
    // The engine may have removed the file meanwhile.
    if (problem === undefined || this.#files.get(name) !== watched) return undefined;
    return new Error(`the file ${name} ${problem}`);
  }
}
