/**
 * The credentials port on files. The files are polled by content, because a watch would miss a rename or a swapped
 * symbolic link, which is how editors and Kubernetes replace them.
 */
import { stat } from 'node:fs/promises';
import { definite, messageOf } from '../base/errors.js';
import type { SecretKind } from '../base/secret-text.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { Credentials } from '../ports/credentials.js';
import type { Log } from '../ports/log.js';
import { readSecretFile } from './secret-file.js';

/** An empty path means that there is no such file. */
export interface CredentialPaths {
  readonly clusterSecretFile: string;
  readonly passwordFile: string;
}

const POLL_MS = 1000;
/** A change counts once a second read after this long agrees, so that a half-written password is not used. */
const SETTLE_MS = 100;

export class CredentialFiles implements Credentials {
  readonly #secrets: PolledFile;
  readonly #passwords: PolledFile;

  constructor({ clusterSecretFile, passwordFile }: CredentialPaths, clock: Clock, log: Log) {
    this.#secrets = new PolledFile(clusterSecretFile, 'cluster secret', clock, log);
    this.#passwords = new PolledFile(passwordFile, 'password', clock, log);
  }

  get clusterSecrets(): readonly Uint8Array[] {
    return this.#secrets.entries;
  }

  get passwords(): readonly Uint8Array[] {
    return this.#passwords.entries;
  }

  /**
   * Reads the files, and polls them until {@link close}.
   * @throws KvError `BAD_REQUEST` for a file that cannot be used, or a password without a cluster secret.
   */
  async open(): Promise<void> {
    if (this.#passwords.path !== '' && this.#secrets.path === '') {
      const cause =
        '--password-file needs --cluster-secret-file, or anyone could join as a member and read all data';
      throw definite('BAD_REQUEST', `${cause}: create a secret with kvcli secret new`);
    }
    await this.#secrets.open();
    await this.#passwords.open();
  }

  close(): void {
    this.#secrets.close();
    this.#passwords.close();
  }
}

/** What one read found. `text` is the entries or the problem, for comparing two reads. */
interface Reading {
  readonly text: string;
  readonly entries?: readonly string[];
}

class PolledFile {
  readonly path: string;
  entries: readonly Uint8Array[] = [];
  readonly #kind: SecretKind;
  readonly #clock: Clock;
  readonly #log: Log;
  /** The text of the last reading that was applied or reported, and of the last reading. */
  #handled = '';
  #previous = '';
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(path: string, kind: SecretKind, clock: Clock, log: Log) {
    this.path = path;
    this.#kind = kind;
    this.#clock = clock;
    this.#log = log;
  }

  async open(): Promise<void> {
    if (this.path === '') return;
    const entries = await readSecretFile(this.path, this.#kind);
    this.#use(entries);
    this.#handled = entries.join('\n');
    // A pipe can be read only once, and opening it again may block.
    const stats = await stat(this.path).catch(() => undefined);
    if (stats?.isFile() !== false) this.#schedule(POLL_MS);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#clock.clearTimer(this.#timer);
  }

  #schedule(delayMs: number): void {
    if (!this.#isClosed) this.#timer = this.#clock.setTimer(delayMs, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    const reading = await readSecretFile(this.path, this.#kind).then(
      (entries): Reading => ({ text: entries.join('\n'), entries }),
      (error: unknown): Reading => ({ text: messageOf(error) }),
    );
    if (reading.text !== this.#handled && reading.text === this.#previous) this.#onChanged(reading);
    this.#previous = reading.text;
    this.#schedule(reading.text === this.#handled ? POLL_MS : SETTLE_MS);
  }

  #onChanged({ text, entries }: Reading): void {
    this.#handled = text;
    if (entries === undefined) return this.#log.warn(`keeping the previous ${this.#kind}`, { problem: text });
    this.#use(entries);
    this.#log.info(`reloaded the ${this.#kind} file`, { path: this.path, entries: entries.length });
  }

  #use(entries: readonly string[]): void {
    this.entries = entries.map((entry) => new TextEncoder().encode(entry));
  }
}
