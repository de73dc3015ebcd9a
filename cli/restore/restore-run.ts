/**
 * One run of a restore. It sends the blocks of a backup in batches, several at a time, and records in the restore marker
 * how many blocks from the start are complete. A later run repeats only the blocks after those.
 *
 * Nodes refuse writes for a block that the marker counts as complete, and writes of an earlier run. A run that may have
 * such a write in flight moves the clocks past that write's bound before it finishes, so that it loses to every later write.
 */

import { setMaxListeners } from 'node:events';
import { copyBytes, equalBytes } from '../../src/base/bytes.ts';
import { definite, KvError } from '../../src/base/errors.ts';
import { REDIS_BEHAVIOR_SETTING } from '../../src/base/redis-version.ts';
import { FUNCTIONS_KEY, SETTINGS_KEY, USERS_KEY } from '../../src/base/system-keys.ts';
import { encodeValue } from '../../src/collections/collection.ts';
import { type BackupRecord, packRecords } from '../../src/wire/backup-records.ts';
import { InFlight } from '../transfer/in-flight.ts';
import { type Batch, batchesOf } from './batches.ts';
import { type Begun, beginRestore, type RestorePlan } from './begin.ts';
import { BlockCursor, type Blocks } from './block-cursor.ts';
import { isWhole, selectRecords } from './selection.ts';
import { type Fence, malformedReply, type SenderOptions, StepSender } from './step-sender.ts';

/** The system records besides the users. The settings come last, because they may start eviction or notifications. */
export const SYSTEM_PARTS = ['functions', 'settings'] as const;
type SystemPart = (typeof SYSTEM_PARTS)[number];
const PART_KEYS = { functions: FUNCTIONS_KEY, settings: SETTINGS_KEY };

export interface RunOptions extends SenderOptions, RestorePlan {
  readonly withUsers: boolean;
  /** By default none. */
  readonly omitted?: readonly SystemPart[];
  /** The maximum number of requests in flight. */
  readonly concurrency: number;
  /** Called when the counts have changed. */
  readonly onProgress: () => void;
}

/** The names of the backup's users, by what became of them. */
export type UserOutcomes = Readonly<Record<'restored' | 'kept' | 'skipped', readonly string[]>>;

const BYTES_IN_FLIGHT_MAX = 32 * 1024 * 1024;

export class RestoreRun {
  stored = 0;
  expired = 0;
  /** The records that were left out, because their keys exist. A request that is sent again may count its own earlier writes. */
  present = 0;
  /** The records that an earlier run has restored. */
  alreadyRestored = 0;
  users: UserOutcomes = { restored: [], kept: [], skipped: [] };
  /** Those of the restored users that did not exist. Undefined if that is unknown. */
  addedUsers: readonly string[] | undefined = [];
  /** The names of the backup's libraries and settings, by what became of them. */
  readonly parts: Partial<Record<SystemPart, Omit<UserOutcomes, 'kept'>>> = {};
  readonly #partRecords = new Map<SystemPart, Uint8Array>();
  readonly #options: RunOptions;
  readonly #sender: StepSender;
  readonly #inFlight: InFlight;
  /** Ends all requests at the first failure. */
  readonly #abort = new AbortController();
  readonly #signal: AbortSignal;
  /** The number of unfinished batches of each block that has any, in the order of the blocks. */
  readonly #openBatches = new Map<number, number>();
  #batches = 0;
  /** The blocks whose batches have all been started. */
  #startedBlocks = 0;
  #savedBlocks = 0;
  #saving: Promise<void> | undefined;
  #usersRecord: Uint8Array | undefined;
  /** For the writes of an earlier run. */
  #earlierFence: Fence | undefined;
  #earlier: Begun['earlier'] = 'none';
  #ifAbsent = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#abort.signal]);
    setMaxListeners(0, this.#signal);
    this.#sender = new StepSender({ ...options, signal: this.#signal });
    this.#inFlight = new InFlight({ tasksMax: options.concurrency, bytesMax: BYTES_IN_FLIGHT_MAX });
  }

  get resent(): number {
    return this.#sender.resent;
  }

  /** See {@link beginRestore}. */
  async begin(): Promise<Begun> {
    const begun = await beginRestore(this.#sender, this.#options);
    this.#savedBlocks = begun.blocks;
    this.#earlier = begun.earlier;
    this.#ifAbsent = begun.ifAbsent;
    if (begun.earlier !== 'none') this.#earlierFence = await this.#sender.newFence();
    return begun;
  }

  /** Restores the records and then the system records, and deletes the marker. After an error, another run can resume. */
  async restore(blocks: Blocks): Promise<void> {
    const { run } = this.#options;
    // A late write from another backup must not replace a record of this one.
    if (this.#earlier === 'other') await this.#sender.pass(this.#earlierFence);
    await this.#sendAll(blocks).catch((error: unknown) => this.#fail(error));
    await this.#inFlight.idle();
    await this.#saving;
    if (this.#failure !== undefined) throw this.#failure.error;
    await this.#sender.send({ step: 'progress', run, blocks: this.#startedBlocks });
    await this.#sender.pass(this.#sender.hasDoubt ? await this.#sender.newFence() : this.#earlierFence);
    if (this.#usersRecord !== undefined) await this.#restoreUsers(this.#usersRecord);
    for (const part of SYSTEM_PARTS) await this.#restorePart(part);
    await this.#restoreBehavior();
    await this.#sender.send({ step: 'finish', run });
  }

  async #restorePart(step: SystemPart): Promise<void> {
    const { run, overwrite, omitted } = this.#options;
    const record = this.#partRecords.get(step);
    if (record === undefined || omitted?.includes(step)) return;
    this.parts[step] = await withAdvice(step, this.#sender.send({ step, run, record, overwrite }));
  }

  /** A cluster of 0.8.0 may still be on `7.0`, and would then miss the numbers that scripts have written under `7.4`. */
  async #restoreBehavior(): Promise<void> {
    const { run, header, omitted } = this.#options;
    const behavior = header.redisBehavior;
    if (behavior === undefined || !isWhole(this.#options) || omitted?.includes('settings')) return;
    const { redisBehavior: present } = await this.#sender.send({ step: 'inspect' });
    if (behavior === present) return;
    await withAdvice('settings', this.#sender.send({ step: 'behavior', run, behavior }));
    const { restored = [], skipped = [] } = this.parts.settings ?? {};
    this.parts.settings = { restored: [...restored, REDIS_BEHAVIOR_SETTING], skipped };
  }

  async #restoreUsers(record: Uint8Array): Promise<void> {
    const { resent } = this;
    this.addedUsers = undefined;
    const { added, ...outcomes } = await this.#sender.send({ step: 'users', run: this.#options.run, record });
    this.users = outcomes;
    // An earlier attempt or run may have added users and lost its reply.
    if (this.resent === resent && this.#earlier === 'none') this.addedUsers = added;
  }

  async #sendAll(blocks: Blocks): Promise<void> {
    const resumeAt = this.#savedBlocks;
    const cursor = new BlockCursor(blocks, this.#signal);
    for (;;) {
      const block = this.#startedBlocks;
      const records = await cursor.recordsAt(block);
      if (records === undefined) return;
      if (isWhole(this.#options)) this.#keepSystemRecords(records);
      const wanted = selectRecords(records, this.#options);
      if (block < resumeAt) this.alreadyRestored += wanted.length;
      else if (wanted[0]?.part !== undefined) await this.#upload(cursor, wanted[0]);
      else for (const batch of batchesOf(wanted)) await this.#start(block, batch);
      this.#startedBlocks = cursor.index + 1;
      this.#options.onProgress();
    }
  }

  /** The blocks of a collection become complete together, so no run resumes among them. */
  async #upload(cursor: BlockCursor, first: BackupRecord): Promise<void> {
    const { run, onProgress } = this.#options;
    const block = cursor.index;
    const ifAbsent = this.#ifAbsent;
    const parts = () => cursor.partsFrom(block, onProgress);
    // This only saves the upload: the write has its own check.
    const [state] = ifAbsent ? await this.#sender.preview([first]) : ['absent'];
    if (state === 'absent' && (await this.#sender.upload(first, { run, block, ifAbsent }, parts)))
      this.stored++;
    else if (ifAbsent && state !== 'expired') this.present++;
    else this.expired++;
    this.#startedBlocks = cursor.index + 1;
    this.#saveIfAdvanced();
  }

  /** Sets the users, functions and settings aside. Other system keys, such as a restore marker, describe the old cluster and are dropped. */
  #keepSystemRecords(records: readonly BackupRecord[]): void {
    for (const { key, value } of records) {
      if (this.#options.withUsers && equalBytes(key, USERS_KEY))
        this.#usersRecord = copyBytes(encodeValue(value));
      for (const name of SYSTEM_PARTS)
        if (equalBytes(key, PART_KEYS[name])) this.#partRecords.set(name, copyBytes(encodeValue(value)));
    }
  }

  async #start(block: number, { records, bytes }: Batch): Promise<void> {
    await this.#inFlight.room(bytes);
    this.#openBatches.set(block, (this.#openBatches.get(block) ?? 0) + 1);
    // Batches have no keys in common, so each gets a name of its own and none waits for another.
    this.#inFlight.start(Buffer.from(String(this.#batches++)), bytes, () =>
      this.#write(block, records).then(
        () => this.#onBatchDone(block),
        (error: unknown) => this.#fail(error),
      ),
    );
  }

  async #write(block: number, records: readonly BackupRecord[]): Promise<void> {
    const { run, onProgress } = this.#options;
    for (let rest = records; rest.length > 0;) {
      const { done, expired, present } = await this.#sender.send(
        { step: 'write', run, block, records: packRecords(rest), ifAbsent: this.#ifAbsent },
        rest,
      );
      if (done < 1 || done > rest.length || expired + present > done) throw malformedReply();
      this.stored += done - expired - present;
      this.present += present;
      this.expired += expired;
      rest = rest.slice(done);
      onProgress();
    }
  }

  #onBatchDone(block: number): void {
    const open = this.#openBatches.get(block)! - 1;
    if (open > 0) this.#openBatches.set(block, open);
    else this.#openBatches.delete(block);
    this.#saveIfAdvanced();
  }

  #saveIfAdvanced(): void {
    if (this.#saving !== undefined || this.#completeBlocks <= this.#savedBlocks) return;
    this.#saving = this.#saveProgress()
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#saving = undefined;
      });
  }

  get #completeBlocks(): number {
    return Math.min(this.#startedBlocks, ...this.#openBatches.keys());
  }

  async #saveProgress(): Promise<void> {
    for (let blocks = this.#completeBlocks; blocks > this.#savedBlocks; blocks = this.#completeBlocks) {
      await this.#sender.send({ step: 'progress', run: this.#options.run, blocks });
      this.#savedBlocks = blocks;
    }
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#abort.abort();
  }
}

async function withAdvice<T>(part: SystemPart, sending: Promise<T>): Promise<T> {
  try {
    return await sending;
  } catch (error) {
    if (!(error instanceof KvError && ['BAD_REQUEST', 'TOO_LARGE'].includes(error.code))) throw error;
    const advice = `to restore the rest, run the command again with --no-${part}`;
    throw definite('BAD_REQUEST', `the ${part} were refused: ${error.message}; ${advice}`, error);
  }
}
