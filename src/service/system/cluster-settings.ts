/** The parameters that CONFIG SET stores for the whole cluster. A value is Latin-1 text, and is empty by default. */
import { definite, type KvError } from '../../base/errors.ts';
import { SETTINGS_KEY } from '../../base/system-keys.ts';
import type { Clock } from '../../ports/clock.ts';
import { within } from '../../ports/pause.ts';
import { SETTINGS_COPY_KEY } from '../../storage/keyspace.ts';
import type { Storage } from '../../storage/storage.ts';
import { decodeBody, encodeBody } from '../../wire/body.ts';
import * as s from '../../wire/schema.ts';
import type { Executor } from '../execution/executor.ts';
import { RELOAD_TIMEOUT_MS, type RecordSync } from './record-sync.ts';
import { StoredCopy } from './stored-copy.ts';
import { type RecordType, SystemRecord } from './system-record.ts';

/** It keeps the names that only a later release knows. */
export type Settings = ReadonlyMap<string, string>;

const RECORD_BYTES_MAX = 64 * 1024;
const SCHEMA = s.map({ settings: s.array(s.tuple(s.string, s.string)) });

const SETTINGS: RecordType<Settings> = {
  name: 'settings',
  key: SETTINGS_KEY,
  isPushed: true,
  initial: new Map(),
  decode: (bytes) => new Map(s.parse(SCHEMA, decodeBody(bytes))?.settings),
  encode(settings) {
    const bytes = encodeBody({ settings: [...settings] });
    if (bytes.length <= RECORD_BYTES_MAX) return bytes;
    throw definite('TOO_LARGE', `the cluster's settings may have at most ${RECORD_BYTES_MAX} bytes together`);
  },
};

export class ClusterSettings {
  readonly #record: SystemRecord<Settings>;
  readonly #sync: RecordSync;
  readonly #listeners: (() => void)[] = [];
  readonly #clock: Clock;

  constructor(executor: Executor, sync: RecordSync, storage: Storage) {
    const onChange = (): void => {
      for (const listener of this.#listeners) listener();
    };
    const copy = new StoredCopy(SETTINGS, storage, SETTINGS_COPY_KEY);
    this.#record = new SystemRecord(SETTINGS, executor, onChange, copy);
    this.#clock = executor.clock;
    this.#sync = sync;
    sync.follow(this.#record);
  }

  /** False from the node's start until its first read of the settings. Until then {@link get} may return a default, or what an earlier run saw. */
  get isLoaded(): boolean {
    return Number.isFinite(this.#record.loadedAtMs);
  }

  /** The newest value that this node has seen. */
  get(name: string): string {
    return this.#record.value.get(name) ?? '';
  }

  /** Calls `listener` with the setting's value unless that is empty, and then with each new one. */
  observe(name: string, listener: (value: string) => void): void {
    let value = this.get(name);
    if (value !== '') listener(value);
    this.#listeners.push(() => {
      if (this.get(name) === value) return;
      value = this.get(name);
      listener(value);
    });
  }

  /** Resolves when {@link get} has every change that was acknowledged before the call. @throws KvError */
  load(): Promise<void> {
    return this.#record.load();
  }

  /** Adds the settings of a backup's record. One that is not empty here stays, unless `overwrite` is set. @throws KvError */
  async restore(record: Uint8Array, overwrite: boolean): Promise<Record<'restored' | 'skipped', string[]>> {
    const saved = s.parse(SCHEMA, decodeBody(record))?.settings;
    if (saved === undefined) throw definite('BAD_REQUEST', 'the record of the settings is malformed');
    await this.load();
    const taken = new Map(saved.filter(([name, value]) => overwrite || ['', value].includes(this.get(name))));
    await this.set(taken);
    return {
      restored: [...taken.keys()],
      skipped: saved.map(([name]) => name).filter((name) => !taken.has(name)),
    };
  }

  /**
   * Stores the changes atomically, and waits for the live members to apply them and to store their copies.
   * @param problemWith may refuse the changes, given the settings that they would replace.
   * @throws KvError, which may be indeterminate.
   */
  async set(changes: Settings, problemWith?: (present: Settings) => KvError | undefined): Promise<void> {
    await this.#record.update((settings) => {
      const problem = problemWith?.(settings);
      if (problem !== undefined) throw problem;
      const isSame = [...changes].every(([name, value]) => (settings.get(name) ?? '') === value);
      return isSame ? settings : new Map([...settings, ...changes]);
    });
    const stored = this.#record.storeCopy();
    await Promise.all([this.announce(), stored && within(this.#clock, RELOAD_TIMEOUT_MS, stored)]);
  }

  /** Has the live members read the settings, unless they have this node's version. It never rejects. */
  announce(): Promise<void> {
    return this.#sync.announce(this.#record);
  }
}
