/** The credentials port on files, which are reloaded when they change. */
import { definite } from '../base/errors.ts';
import type { SecretKind } from '../base/secret-text.ts';
import type { Clock } from '../ports/clock.ts';
import type { Credentials } from '../ports/credentials.ts';
import type { Log } from '../ports/log.ts';
import { FilePoller } from './file-poller.ts';
import { readSecretFile } from './secret-file.ts';

/** An empty path means that there is no such file. */
export interface CredentialPaths {
  readonly clusterSecretFile: string;
  readonly passwordFile: string;
}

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

class PolledFile {
  readonly path: string;
  entries: readonly Uint8Array[] = [];
  readonly #kind: SecretKind;
  readonly #poller: FilePoller<readonly string[]>;

  constructor(path: string, kind: SecretKind, clock: Clock, log: Log) {
    this.path = path;
    this.#kind = kind;
    this.#poller = new FilePoller(
      {
        paths: [path],
        read: () => readSecretFile(path, kind),
        onChanged: (entries) => {
          this.#use(entries);
          log.info(`reloaded the ${kind} file`, { path, entries: entries.length });
        },
        onProblem: (problem) => log.warn(`keeping the previous ${kind}`, { problem }),
      },
      clock,
    );
  }

  async open(): Promise<void> {
    if (this.path === '') return;
    const entries = await readSecretFile(this.path, this.#kind);
    this.#use(entries);
    await this.#poller.start(entries);
  }

  close(): void {
    this.#poller.close();
  }

  #use(entries: readonly string[]): void {
    this.entries = entries.map((entry) => new TextEncoder().encode(entry));
  }
}
