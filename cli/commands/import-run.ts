/**
 * One import run. Each record becomes a write with an absolute expiry time. After an indeterminate outcome, the
 * write is revoked and then repeated; only a concurrent writer of the same key could observe the repeat.
 *
 * Records are stored concurrently, but those with the same key in file order. A record that fails is reported with its
 * number and does not stop the import. The parts of a large collection count as one record, which is stored alone.
 */

import { formatDuration } from '../../src/base/duration.ts';
import { messageOf } from '../../src/base/errors.ts';
import { formatCount, plural } from '../../src/base/quantity.ts';
import type { CliClient } from '../client.ts';
import { errorLine, viewError } from '../output/error-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { type Progress, startProgress } from '../output/progress.ts';
import { DONE, type ExitCode, FAILED, nextTurn, type Session } from '../session.ts';
import { fileError } from '../system-error.ts';
import { jsonBytes, shortKey } from '../text/byte-encoding.ts';
import { clientKey, withAttempts } from '../transfer/cluster-keys.ts';
import { ClusterWriter } from '../transfer/cluster-writer.ts';
import type { AtomicFile } from '../transfer/files.ts';
import { InFlight } from '../transfer/in-flight.ts';
import type { Item } from '../transfer/input/item.ts';
import type { Items } from '../transfer/input/read-items.ts';
import { isPart, type PartRecord, SplitRecord } from '../transfer/input/split-record.ts';
import { lastDeadlineOf } from '../transfer/large/timed-hash.ts';
import { type LeasedCounts, type LeasePolicy, leasedSummary, leaseObjection } from '../transfer/leases.ts';
import { MalformedLine } from '../transfer/malformed-line.ts';
import type { WholeRecord } from '../transfer/record-line.ts';
import { CONSECUTIVE_FAILURES_MAX } from '../transfer/retry.ts';
import { UsageError } from '../usage-error.ts';

export interface RunOptions {
  /** The maximum number of records in flight. */
  readonly concurrency: number;
  /** The maximum number of attempts per record. */
  readonly attempts: number;
  /** Stop at the first failure. */
  readonly strict: boolean;
  readonly quiet: boolean;
  /** Without it, a key that has a lease fails. */
  readonly leases?: LeasePolicy | undefined;
}

/** The records to import, and the read position. */
export interface ImportInput extends Items {
  /** Undefined if the size is unknown, as for a pipe. */
  readonly totalBytes: number | undefined;
  readonly doneBytes: () => number;
}

/** Limits the key and value bytes in flight, which lowers the concurrency for large values. */
const BYTES_IN_FLIGHT_MAX = 32 * 1024 * 1024;
/** Reading pauses while more than this many bytes of rejected lines wait to be written. */
const REJECTED_BYTES_MAX = 16 * 1024 * 1024;
/** Failures beyond this number are counted but not listed. */
const FAILURES_LISTED_MAX = 100;

type WholeItem = Omit<Item, 'record'> & { readonly record: WholeRecord | MalformedLine };

interface Failure {
  readonly line: number;
  readonly key?: string;
  readonly keyBase64?: string;
  readonly reason: string;
}

export class ImportRun {
  readonly #session: Session;
  readonly #writer: ClusterWriter;
  readonly #options: RunOptions;
  readonly #input: ImportInput;
  readonly #rejects: AtomicFile | undefined;
  readonly #progress: Progress;
  readonly #inFlight: InFlight;
  readonly #startedMs: number;
  readonly #failures: Failure[] = [];
  readonly #leased: LeasedCounts = { stored: 0, skipped: 0, failed: 0 };
  #lines = 0;
  #stored = 0;
  #expired = 0;
  #failed = 0;
  #resent = 0;
  #consecutiveFailures = 0;
  /** Why reading stopped before the end of the file. */
  #stopReason: string | undefined;
  /** Whether the first record for the selected database named it. */
  #namesDatabase: boolean | undefined;
  #rejected: Promise<void> = Promise.resolve();
  #rejectedBytes = 0;
  /** Whether the header row has been written to the rejects file. */
  #hasHeader = false;
  /** The collection whose parts are being read. */
  #split: SplitRecord | undefined;

  constructor(options: {
    session: Session;
    client: CliClient;
    options: RunOptions;
    input: ImportInput;
    rejects: AtomicFile | undefined;
  }) {
    this.#session = options.session;
    this.#writer = new ClusterWriter(options.session, options.client);
    this.#options = options.options;
    this.#input = options.input;
    this.#rejects = options.rejects;
    const { output, clock } = options.session;
    const { totalBytes } = options.input;
    this.#startedMs = clock.monotonicMs();
    this.#progress = startProgress({
      output,
      clock,
      label: 'import',
      totalBytes,
      quiet: this.#options.quiet,
    });
    this.#inFlight = new InFlight({ tasksMax: this.#options.concurrency, bytesMax: BYTES_IN_FLIGHT_MAX });
  }

  async run(path: string): Promise<ExitCode> {
    try {
      await this.#readAll();
    } catch (error) {
      this.#stopReason = this.#session.signal.aborted
        ? 'interrupted'
        : (error instanceof UsageError ? error : fileError('read', path, error)).message;
    }
    this.#split?.close();
    await this.#inFlight.idle();
    this.#progress.stop();
    await this.#rejected;
    await this.#summarize();
    return this.#failed > 0 || this.#stopReason !== undefined ? FAILED : DONE;
  }

  async #readAll(): Promise<void> {
    for await (const item of this.#input.items) {
      if (this.#session.signal.aborted) this.#stopReason = `interrupted before ${this.#position(item)}`;
      const { record } = item;
      if (this.#split?.isContinuedBy(record) === false) await this.#storeSplit();
      if (this.#stopReason !== undefined) return;
      this.#lines = item.number;
      if (isPart(record)) this.#onPart(item, record);
      else await this.#onItem(item);
      if (this.#rejectedBytes > REJECTED_BYTES_MAX) await this.#rejected;
    }
    await this.#storeSplit();
  }

  #onPart(item: Item, record: PartRecord): void {
    this.#split ??= new SplitRecord(item.number, record);
    this.#split.add(record, this.#position(item));
    if (this.#rejects !== undefined) this.#split.lines.add(item.raw()!);
    this.#progress.update(this.#input.doneBytes(), this.#stored);
  }

  async #storeSplit(): Promise<void> {
    const split = this.#split;
    if (split === undefined) return;
    await this.#inFlight.idle();
    if (this.#stopReason !== undefined) return;
    const value = await split.join(() => nextTurn(this.#session));
    const record = value instanceof MalformedLine ? value : { ...split.first, value };
    const item = { number: split.number, record, raw: () => undefined };
    const failedBefore = this.#failed;
    await this.#onItem(item);
    await this.#inFlight.idle();
    for (const line of this.#failed > failedBefore ? split.lines.blocks() : []) {
      this.#reject({ ...item, raw: () => line });
      await this.#rejected;
    }
    split.close();
    this.#split = undefined;
  }

  async #onItem(item: WholeItem): Promise<void> {
    const { record } = item;
    if (record instanceof MalformedLine) return this.#onFailure(item, record.message);
    const { leases } = this.#options;
    if (item.lease !== undefined && leases === undefined)
      return this.#onFailure(item, leaseObjection(item.lease));
    if (item.lease !== undefined && leases === 'skip') {
      this.#leased.skipped += 1;
      return;
    }
    const endMs = Math.min(record.expiresAtMs ?? Number.POSITIVE_INFINITY, lastDeadlineOf(record.value));
    if (endMs <= this.#session.clock.wallMs()) {
      this.#expired += 1;
      return;
    }
    const { db: selected } = this.#session;
    const database = record.db ?? selected ?? 0;
    if (selected !== undefined && database !== selected)
      return this.#onFailure(
        item,
        `the record is of database ${database}, but database ${selected} is selected; remove "db" to store it there`,
      );
    this.#namesDatabase ??= record.db !== undefined;
    // In an export of several databases, the records without `db` are of database 0, and would overwrite the others.
    if (selected !== undefined && selected !== 0 && this.#namesDatabase !== (record.db !== undefined)) {
      this.#stopReason = `stopped at ${this.#position(item)}: the input has records of databases 0 and ${selected}; import it without selecting a database`;
      return;
    }
    const key = clientKey(this.#session, database, record.key);
    const bytes = key.length + record.value.length;
    await this.#inFlight.room(bytes);
    this.#inFlight.start(key, bytes, () => this.#store(item, key, record));
  }

  /** The item's position for messages, such as `line 3`. */
  #position({ number }: Pick<Item, 'number'>): string {
    return `${this.#input.unit} ${number}`;
  }

  async #store(item: WholeItem, key: Uint8Array, record: WholeRecord): Promise<void> {
    const error = await this.#send(key, item.lease === undefined ? record : this.#withLeaseTtl(record));
    if (error === undefined) {
      this.#stored += 1;
      if (item.lease !== undefined) this.#leased.stored += 1;
      this.#consecutiveFailures = 0;
    } else {
      this.#consecutiveFailures += 1;
      this.#onFailure(item, errorLine(viewError(error, 'writes'), 'writes'));
      if (this.#consecutiveFailures === CONSECUTIVE_FAILURES_MAX) {
        this.#stopReason = `aborted after ${formatCount(CONSECUTIVE_FAILURES_MAX)} consecutive failures`;
      }
    }
    this.#progress.update(this.#input.doneBytes(), this.#stored);
  }

  #withLeaseTtl(record: WholeRecord): WholeRecord {
    const { leases } = this.#options;
    if (typeof leases !== 'object') return record;
    return { ...record, expiresAtMs: Math.ceil(this.#session.clock.wallMs()) + leases.ttlMs };
  }

  /** Writes the record, with retries. Returns the last error, or undefined on success. */
  #send(key: Uint8Array, { value, expiresAtMs }: WholeRecord): Promise<unknown> {
    const expiry = () => (expiresAtMs === null ? {} : { expiresAtMs });
    const retries = { attempts: this.#options.attempts, onRetry: () => this.#resent++ };
    const store = () =>
      this.#progress.largeValues.track(1, (onBytes) => this.#writer.store({ key, value }, expiry, onBytes));
    return withAttempts(this.#session, retries, store).then(
      () => undefined,
      (error: unknown) => error,
    );
  }

  #onFailure(item: WholeItem, reason: string): void {
    this.#failed += 1;
    if (item.lease !== undefined) this.#leased.failed += 1;
    this.#reject(item);
    if (this.#options.strict) this.#stopReason ??= `stopped at ${this.#position(item)} (--strict)`;
    if (this.#failures.length >= FAILURES_LISTED_MAX) return;
    const { number, key } = item;
    this.#failures.push({ line: number, ...(key && jsonBytes('key', key)), reason });
    const named = key === undefined ? '' : `, key ${shortKey(key)}`;
    if (!this.#session.settings.json) this.#progress.note(`${this.#position(item)}${named}: ${reason}`);
  }

  #reject(item: WholeItem): void {
    const bytes = this.#rejects === undefined ? undefined : item.raw();
    if (this.#rejects === undefined || bytes === undefined) return;
    const rejects = this.#rejects;
    const header = this.#hasHeader || item.header === undefined ? '' : `${item.header}\n`;
    this.#hasHeader = true;
    // Copying the line releases the input chunk behind it, which may be large.
    const text = Buffer.concat([Buffer.from(header), bytes, Buffer.from('\n')]);
    this.#rejectedBytes += text.length;
    this.#rejected = this.#rejected
      .then(() => rejects.write(text))
      .catch((error) => {
        this.#stopReason ??= `stopped at ${this.#position(item)}: ${messageOf(error)}`;
      })
      .finally(() => {
        this.#rejectedBytes -= text.length;
      });
  }

  async #summarize(): Promise<void> {
    const { output, settings, clock } = this.#session;
    const elapsedMs = clock.monotonicMs() - this.#startedMs;
    const counts = { lines: this.#lines, stored: this.#stored, expired: this.#expired, failed: this.#failed };
    const { leases } = this.#options;
    if (settings.json) {
      const stopped = this.#stopReason ?? null;
      const failures = this.#failures;
      return writeJson(output, {
        ...counts,
        ...((leases !== undefined || this.#leased.failed > 0) && { leased: this.#leased }),
        resent: this.#resent,
        elapsedMs: Math.round(elapsedMs),
        stopped,
        failures,
      });
    }
    const unlisted = this.#failed - this.#failures.length;
    if (unlisted > 0)
      output.note(`and ${plural(unlisted, 'more failure')}; use --rejects FILE to save all failed lines`);
    if (this.#stopReason !== undefined) output.note(`kvcli: import ${this.#stopReason}`);
    const rate = elapsedMs > 0 ? `, ${formatCount((this.#stored * 1000) / elapsedMs)}/s` : '';
    const parts = [`stored ${plural(this.#stored, 'record')} in ${formatDuration(elapsedMs)}${rate}`];
    if (this.#expired > 0) parts.push(`${formatCount(this.#expired)} already expired`);
    parts.push(...leasedSummary(this.#leased, leases));
    if (this.#resent > 0) parts.push(`${formatCount(this.#resent)} retried`);
    parts.push(this.#failed > 0 ? output.colour.red(`${formatCount(this.#failed)} failed`) : 'none failed');
    return writeLine(output, parts.join('; '));
  }
}
