/**
 * Stores the records of one RESTORE request, a bounded number at a time. It starts no write after the
 * first failure or after its lease has ended, and reports how far it got. The client sends the rest again.
 */

import { type ErrorCode, KvError } from '../../../base/errors.ts';
import { FROM_FRAME } from '../../../base/origin.ts';
import { encodeValue, isCollection } from '../../../collections/collection.ts';
import { HashEditor } from '../../../collections/editors.ts';
import type { Responder } from '../../../replication/peer.ts';
import { RequestTerms } from '../../../scheduling/request-terms.ts';
import type { Executor } from '../../../service/execution/executor.ts';
import type { BackupRecord } from '../../../wire/backup-records.ts';
import { RESTORE_WRITE_MS } from '../../../wire/restore-timing.ts';

/** A client sends several requests at once. With more writes per request, those of a slow cluster time out in its queues. */
const IN_FLIGHT_MAX = 128;

export interface WriteLease {
  /** Until when writes may start (monotonic). */
  readonly endMs: number;
  /** The highest version time that they may take. */
  readonly timeMax: number;
}

export interface WriteTerms extends WriteLease {
  /** Each write is an atomic operation that leaves an existing key alone. */
  readonly ifAbsent: boolean;
}

export type WriteCounts = {
  /** The number of records, from the first on, that need no further write. */
  readonly done: number;
  /** The expired ones among them. */
  readonly expired: number;
  /** Those among them that were left out, because their keys exist. */
  readonly present: number;
};

/** A restore's frames pass no admission line, and its writes go on if the client leaves. */
export const RESTORE_TERMS = new RequestTerms(FROM_FRAME, undefined, 'chosen', 'new').with({
  passesLoad: true,
});

/**
 * Resolves when no write is in flight any more.
 * @throws KvError if the first record fails.
 */
export function writeRecords(
  executor: Executor,
  records: readonly BackupRecord[],
  lease: WriteTerms,
): Promise<WriteCounts> {
  return new Promise((resolve, reject) =>
    new RecordWriter(executor, records, lease, resolve, reject).proceed(),
  );
}

class RecordWriter implements Responder {
  readonly terms = RESTORE_TERMS;
  readonly #executor: Executor;
  readonly #records: readonly BackupRecord[];
  readonly #lease: WriteTerms;
  readonly #resolve: (counts: WriteCounts) => void;
  readonly #reject: (error: KvError) => void;
  readonly #expiredIndexes: number[] = [];
  readonly #presentIndexes: number[] = [];
  #next = 0;
  #inFlight = 0;
  #isStarting = false;
  #mayHaveWritten = false;
  /** The failure with the lowest index. */
  #failure: { readonly index: number; readonly code: ErrorCode; readonly message: string } | undefined;

  constructor(
    executor: Executor,
    records: readonly BackupRecord[],
    lease: WriteTerms,
    resolve: (counts: WriteCounts) => void,
    reject: (error: KvError) => void,
  ) {
    this.#executor = executor;
    this.#records = records;
    this.#lease = lease;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  proceed(): void {
    // The coordinator may respond before `put` returns.
    if (this.#isStarting || this.#inFlight > IN_FLIGHT_MAX / 2) return;
    this.#isStarting = true;
    if (this.#executor.clock.monotonicMs() < this.#lease.endMs) this.#startWrites();
    this.#isStarting = false;
    if (this.#inFlight === 0) this.#finish();
  }

  #startWrites(): void {
    const executor = this.#executor;
    const { coordinator } = executor;
    const nowMs = executor.clock.wallMs();
    while (
      this.#next < this.#records.length &&
      this.#inFlight < IN_FLIGHT_MAX &&
      this.#failure === undefined
    ) {
      // Waiting for a reply costs less than being refused as BUSY.
      if (this.#inFlight > 0 && (coordinator.isFull || coordinator.isOverloaded)) return;
      const index = this.#next++;
      const record = this.#records[index]!;
      const { key, value, expiryMs } = record;
      if (hasExpired(record, nowMs)) {
        this.#expiredIndexes.push(index);
        continue;
      }
      this.#inFlight++;
      if (isCollection(value) || this.#lease.ifAbsent) this.#writeAtomically(record, index);
      else
        coordinator.put(
          executor.keyRef(key),
          value,
          0,
          value.length,
          expiryMs,
          0,
          RESTORE_WRITE_MS,
          this,
          index,
          this.#lease.timeMax,
        );
    }
  }

  /** Only an atomic operation can write a collection, or have a condition. */
  #writeAtomically({ key, value, expiryMs }: BackupRecord, index: number): void {
    const operation = {
      op: isCollection(value) ? 'setCollection' : 'set',
      value: encodeValue(value),
      expiry: expiryMs,
      if: this.#lease.ifAbsent ? 'absent' : undefined,
    } as const;
    const execution = {
      terms: this.terms,
      timeoutMs: RESTORE_WRITE_MS,
      timeMax: this.#lease.timeMax,
    } as const;
    this.#executor.write(key, operation, execution).then(
      ({ result }) => {
        if (!result.done) this.#presentIndexes.push(index);
        this.onWritten();
      },
      (error: KvError) => this.onError(index, error.code, error.message, error.definite),
    );
  }

  #finish(): void {
    const failure = this.#failure;
    if (failure?.index === 0)
      return this.#reject(new KvError(failure.code, failure.message, { definite: !this.#mayHaveWritten }));
    const done = failure?.index ?? this.#next;
    const count = (indexes: readonly number[]) => indexes.filter((index) => index < done).length;
    this.#resolve({ done, expired: count(this.#expiredIndexes), present: count(this.#presentIndexes) });
  }

  onRead(): void {}

  onWritten(): void {
    this.#mayHaveWritten = true;
    this.#inFlight--;
    this.proceed();
  }

  onError(index: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    if (!isDefinite) this.#mayHaveWritten = true;
    if (this.#failure === undefined || index < this.#failure.index) this.#failure = { index, code, message };
    this.#inFlight--;
    this.proceed();
  }
}

/** Whether the key has expired, or all fields of its hash. */
export function hasExpired({ value, expiryMs }: BackupRecord, nowMs: number): boolean {
  if (expiryMs !== 0 && expiryMs <= nowMs) return true;
  if (!isCollection(value) || value.fieldState === undefined || value.fieldState.nextMs > nowMs) return false;
  return new HashEditor(value).rows().every(([, , deadlineMs]) => deadlineMs !== 0 && deadlineMs <= nowMs);
}
