/** What a command whose reply the client may cache has read, from its start until that reply is written. */
import { UNKNOWN_VERSION } from '../../../ops/key-view.ts';
import { isSameSeen, type Seen } from '../../../service/observer/seen.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import { type KnownCommand, keyIndexes } from '../catalog/command.ts';
import { storedName } from '../databases.ts';

/** Beyond this many reports during a script, all the keys that it reads count as reported. */
const REPORTED_KEYS_MAX = 256;

export class PendingRead {
  /** By stored key in Latin-1. Undefined until the key is read, and {@link UNKNOWN_VERSION} if it has had several versions. */
  readonly versions = new Map<string, Seen | undefined>();
  /** A script has read keys that are not listed. */
  isIncomplete = false;
  #hasScript = false;
  #reported: Set<string> | 'all' | undefined;

  get isEmpty(): boolean {
    return this.versions.size === 0 && !this.#hasScript;
  }

  /** As in Redis, only read-only commands count, also within a script. */
  add(command: KnownCommand, args: RequestArguments, database: number): void {
    if (command.group === 'scripting') this.#hasScript ||= command.needsView;
    else if (command.flags.includes('readonly'))
      for (const index of keyIndexes(command, args))
        this.versions.set(storedName(database, args.text(index)), undefined);
  }

  /** The read may be that of another command in flight, which at worst causes a needless invalidation. */
  onRead(key: string, version: Seen): void {
    if (this.versions.has(key)) this.#note(key, version);
  }

  onTransaction(reads: ReadonlyMap<string, Seen> | undefined): void {
    if (reads !== undefined) {
      for (const [key, version] of reads)
        if (this.#hasScript || this.versions.has(key)) this.#note(key, version);
      return;
    }
    this.isIncomplete = this.#hasScript;
    for (const key of this.versions.keys()) this.#note(key, UNKNOWN_VERSION);
  }

  /** A broadcast has overtaken the reply. @param key undefined for all keys. */
  onReported(key: string | undefined): void {
    if (key === undefined) this.#reported = 'all';
    else if (this.#reported !== 'all' && (this.#hasScript || this.versions.has(key))) {
      this.#reported = (this.#reported ?? new Set<string>()).add(key);
      if (this.#reported.size > this.versions.size + REPORTED_KEYS_MAX) this.#reported = 'all';
    }
  }

  /** @param key undefined for any key. */
  wasReported(key?: string): boolean {
    if (this.#reported === undefined) return false;
    return this.#reported === 'all' || key === undefined || this.#reported.has(key);
  }

  #note(key: string, version: Seen): void {
    this.versions.set(
      key,
      isSameSeen(version, this.versions.get(key) ?? version) ? version : UNKNOWN_VERSION,
    );
  }
}
