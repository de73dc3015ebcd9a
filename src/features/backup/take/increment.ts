/** Turns the changed keys of one cut into the pages that the follower gets, and serves the pages of their trees. */

import { latin1 } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { isPaged } from '../../../collections/collection.ts';
import type { PageRef } from '../../../collections/tree/page-source.ts';
import type { KeyState } from '../../../ops/key-view.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import type { PinnedCollection } from '../../../service/reads/pinned-collection.ts';
import { isProvisional, recordExpiryMs, typedValue } from '../../../version/record.ts';
import { type BackupRecord, packRecords } from '../../../wire/backup-records.ts';
import { type BACKUP_RPC, TREE_PAGES_BYTES_MAX } from '../../../wire/requests/backup.ts';
import type { StepReply } from '../../../wire/requests/client-rpc.ts';
import { corruptKeyError } from '../../listing/ranges/errors.ts';
import type { BackupIntents } from './backup-intents.ts';
import type { BackupTrees } from './backup-trees.ts';
import type { ChangedKey, ChangedKeys } from './changed-keys.ts';

/** A page has at least one key, and otherwise at most this many bytes. */
const PAGE_BYTES_MAX = 1024 * 1024;

export class Increment {
  readonly #keys: ChangedKeys;
  readonly #intents: BackupIntents;
  readonly #trees: BackupTrees;
  /** The keys that have been found, but are in no page yet. */
  #queue: ChangedKey[] = [];
  /** The trees of the latest page, by key in Latin-1. */
  readonly #pinned = new Map<string, PinnedCollection>();
  /** A page is being built, or has failed. Its keys would be missing from the following ones. */
  #isBusy = false;

  constructor(keys: ChangedKeys, intents: BackupIntents, trees: BackupTrees) {
    this.#keys = keys;
    this.#intents = intents;
    this.#trees = trees;
  }

  get hasServedAll(): boolean {
    return !this.#isBusy && this.#keys.isDone && this.#queue.length === 0;
  }

  /** @throws KvError, after which the increment is useless. */
  async nextPage(payer: Payer): Promise<StepReply<typeof BACKUP_RPC, 'changes'>> {
    if (this.#isBusy) throw definite('BAD_REQUEST', 'an earlier page of this increment has not succeeded');
    this.#isBusy = true;
    if (this.#queue.length === 0 && !this.#keys.isDone) this.#queue = await this.#keys.next();
    const [deleted, flat, paged]: [Uint8Array[], BackupRecord[], BackupRecord[]] = [[], [], []];
    for (const [key, { value, expiryMs }] of await this.#takeStates()) {
      if (value === undefined) deleted.push(key);
      else (isPaged(value) ? paged : flat).push({ key, value, expiryMs });
    }
    this.#pinned.clear();
    const trees = paged.map((record) => {
      const pinned = this.#trees.pinned(record);
      this.#pinned.set(latin1(record.key), pinned);
      return { key: record.key, expiryMs: record.expiryMs, root: pinned.collection.recordValue() };
    });
    const records = packRecords(await this.#trees.flatten(flat, payer));
    this.#isBusy = false;
    return { records, deleted, trees, isLast: this.hasServedAll };
  }

  /** @throws KvError */
  async treePages(key: Uint8Array, refs: readonly PageRef[]): Promise<Uint8Array[]> {
    const pinned = this.#pinned.get(latin1(key));
    if (pinned === undefined)
      throw definite('BAD_REQUEST', 'the latest page of the increment has no tree with this key');
    if (refs.length > 1 && refs.reduce((sum, { length }) => sum + length, 0) > TREE_PAGES_BYTES_MAX)
      throw definite('TOO_LARGE', `a request may name at most ${TREE_PAGES_BYTES_MAX} bytes of pages`);
    return await pinned.pages(refs);
  }

  /** Takes the first keys from the queue, as many as fit in a page. */
  async #takeStates(): Promise<[Uint8Array, Pick<KeyState, 'value' | 'expiryMs'>][]> {
    const records = await this.#fetch();
    const states: [Uint8Array, Pick<KeyState, 'value' | 'expiryMs'>][] = [];
    const left: ChangedKey[] = [];
    let bytes = 0;
    for (const changed of this.#queue) {
      const record = records.get(changed);
      const isReady = bytes <= PAGE_BYTES_MAX && (changed.source === undefined || record !== undefined);
      const state = isReady ? await this.#stateOf(changed.key, record) : undefined;
      if (state !== undefined) bytes += changed.key.length + sentBytesOf(state);
      if (state === undefined || (bytes > PAGE_BYTES_MAX && states.length > 0)) left.push(changed);
      else states.push([changed.key, state]);
    }
    this.#queue = left;
    return states;
  }

  /** Reads the records of about a page. The sizes are estimates, so a source may return fewer. */
  async #fetch(): Promise<Map<ChangedKey, Uint8Array>> {
    let bytes = 0;
    const end = this.#queue.findIndex((changed) => {
      bytes += changed.bytes;
      return bytes > PAGE_BYTES_MAX;
    });
    const wanted = end < 0 ? this.#queue : this.#queue.slice(0, Math.max(1, end));
    const found = new Map<ChangedKey, Uint8Array>();
    const read = async ([source, keys]: [string | undefined, ChangedKey[]]): Promise<void> => {
      if (source === undefined) return;
      const { records } = await this.#keys.read(
        source,
        keys.map(({ key }) => key),
        true,
      );
      for (const [i, record] of records.entries()) {
        if (record === null || record.length === 0) throw corruptKeyError(keys[i]!.key, false);
        found.set(keys[i]!, record);
      }
    };
    await Promise.all([...Map.groupBy(wanted, ({ source }) => source)].map(read));
    return found;
  }

  async #stateOf(
    key: Uint8Array,
    record: Uint8Array | undefined,
  ): Promise<Pick<KeyState, 'value' | 'expiryMs'>> {
    if (record === undefined) return { value: undefined, expiryMs: 0 };
    if (isProvisional(record)) return this.#intents.resolve(key, record);
    return { value: typedValue(record, 0, record.length), expiryMs: recordExpiryMs(record) };
  }
}

function sentBytesOf({ value }: Pick<KeyState, 'value'>): number {
  return isPaged(value) ? value.recordValue().length : (value?.length ?? 0);
}
