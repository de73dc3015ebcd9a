/**
 * `kvcli export [FILE|-]`: writes every record as a JSON line or a table row, in any order. An export is a scan, not a
 * snapshot: it may or may not include concurrent writes. The file appears only once it is complete, and
 * the export fails if the user's rules could hide keys from it.
 */
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { formatDuration } from '../../src/base/duration.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { formatBytes, plural } from '../../src/base/quantity.ts';
import { isCollection } from '../../src/collections/collection.ts';
import type { ScanEntry } from '../client.ts';
import { errorLine, viewError } from '../output/error-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { type Progress, startProgress } from '../output/progress.ts';
import { writeWarning } from '../output/warning.ts';
import { DONE, type ExitCode, FAILED, nextTurn, readOptions, type Session } from '../session.ts';
import { decodeArgument, shortKey } from '../text/byte-encoding.ts';
import { clientKey, type Retries, scanCluster, withAttempts } from '../transfer/cluster-keys.ts';
import { readWhole, valueIn, type WholeEntry } from '../transfer/cluster-values.ts';
import { FILTERED, hiddenKeys, hiddenKeysWarning, incompleteCopy } from '../transfer/cluster-view.ts';
import {
  type ExportFormat,
  formatOfPath,
  isGzipPath,
  type RecordWriter,
  WRITERS,
} from '../transfer/export-format.ts';
import { AtomicFile } from '../transfer/files.ts';
import { closeValue } from '../transfer/large/spooled-collection.ts';
import { type RecordLine, splitRecord } from '../transfer/record-line.ts';
import { UsageError } from '../usage-error.ts';

export interface ExportOptions {
  /** Exports only the keys with this prefix, which is encoded like a key. Undefined exports all keys. */
  readonly prefix: string | undefined;
  readonly quiet: boolean;
  /** Undefined to choose the format from the file name. */
  readonly format: ExportFormat | undefined;
  /** The maximum number of attempts per page of the scan, and per large collection. */
  readonly attempts: number;
}

/** Output is buffered up to this many characters. */
const BATCH_CHARACTERS = 64 * 1024;

interface Exported {
  records: number;
  bytes: number;
}

export async function exportRecords(
  session: Session,
  path: string,
  options: ExportOptions,
): Promise<ExitCode> {
  const { output, clock } = session;
  const startedMs = clock.monotonicMs();
  const isToFile = path !== '-';
  const writer = writerOf(session, path, options);
  const prefix = decodeArgument(options.prefix ?? '', session.settings.keys, 'prefix');
  let filtered = false;
  const checkView = async (): Promise<void> => {
    const hidden = await hiddenKeys(session, { database: session.db, prefix, attempts: options.attempts });
    if (hidden?.failsCopy) throw incompleteCopy(hidden);
    if (hidden !== undefined && !filtered) writeWarning(session, hiddenKeysWarning(hidden));
    filtered ||= hidden !== undefined;
  };
  await checkView();
  // A progress bar would be mixed with the data on the terminal.
  const quiet = options.quiet || (!isToFile && output.isTerminal);
  const progress = startProgress({ output, clock, label: 'export', totalBytes: undefined, quiet });
  const exported = { records: 0, bytes: 0 };
  try {
    const records = scanRecords(session, prefix, options, progress);
    const batches = followedBy(batchesOf(records, writer, exported), checkView);
    if (isToFile) await writeFile(session, path, batches, { exported, progress });
    else await writeAll(batches, (data) => output.write(data), { exported, progress });
  } finally {
    progress.stop();
  }
  if (session.signal.aborted) {
    output.note(`kvcli: export interrupted after ${plural(exported.records, 'record')}`);
    return FAILED;
  }
  await summarize(session, { ...exported, elapsedMs: clock.monotonicMs() - startedMs, isToFile, filtered });
  return DONE;
}

/** A failure of `check` fails the batches, so that their file is not committed. */
async function* followedBy(
  batches: AsyncIterable<string>,
  check: () => Promise<void>,
): AsyncGenerator<string> {
  yield* batches;
  await check();
}

interface Counting {
  readonly exported: Exported;
  readonly progress: Progress;
}

function writerOf({ settings, db }: Session, path: string, { format }: ExportOptions): RecordWriter {
  const isConverted = path === '-' && settings.csv;
  if (isConverted && format === 'tsv')
    throw new UsageError('--format tsv conflicts with --output csv; give only one of them');
  // With `--output csv`, standard output itself converts JSON lines to CSV.
  const chosen = isConverted ? 'jsonl' : (format ?? formatOfPath(path));
  return chosen === 'jsonl' && !isConverted ? WRITERS.jsonl : forTable(WRITERS[chosen], db ?? 0);
}

/** A table has no columns for a type or a database, so it holds only the strings of one database. */
function forTable({ head, line }: RecordWriter, database: number): RecordWriter {
  const checkedLine = ({ db = 0, ...record }: RecordLine): string => {
    const key = shortKey(record.key);
    if (db !== database)
      throw new UsageError(`a table holds only one database, but ${key} is in database ${db}`, {
        advice: 'export as JSON lines, or choose a database with --db',
      });
    if (isCollection(record.value))
      throw new UsageError(`a table holds only strings, but ${key} is a ${record.value.type}`, {
        advice: 'export as JSON lines, or choose keys with --prefix',
      });
    return line(record);
  };
  return { head, line: checkedLine };
}

async function* scanRecords(
  session: Session,
  prefix: Uint8Array,
  options: ExportOptions,
  progress: Progress,
): AsyncGenerator<RecordLine> {
  const { settings } = session;
  const range = prefix.length === 0 ? {} : { prefix };
  const onRetry = (error: unknown) => {
    if (!options.quiet && !settings.json)
      progress.note(`kvcli: retrying after ${errorLine(viewError(error, 'reads'), 'reads')}`);
  };
  const retries = { attempts: options.attempts, onRetry };
  for await (const entry of scanCluster(session, retries, { ...range, values: true })) {
    const { db = 0, key, expiresAtMs } = entry;
    if (entry.isTooLarge) yield* largeRecords(session, { retries, progress }, entry);
    else yield { key, db, value: valueIn(entry), expiresAtMs };
  }
}

/** Like the scan, it ends quietly at an interrupt. */
async function* largeRecords(
  session: Session,
  { retries, progress }: { retries: Retries; progress: Progress },
  { db = 0, key }: ScanEntry,
): AsyncGenerator<RecordLine> {
  const { settings, signal } = session;
  const client = await session.client();
  const options = { timeoutMs: REQUEST_TIMEOUT_MS_MAX, ...readOptions(settings, signal) };
  let entry: WholeEntry | null = null;
  try {
    entry = await withAttempts(session, retries, () =>
      progress.largeValues.track(1, (onBytes) =>
        readWhole(client, clientKey(session, db, key), options, onBytes),
      ),
    );
    if (entry === null) return;
    for (const record of splitRecord({ key, db, ...entry })) {
      yield record;
      await nextTurn(session);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    closeValue(entry?.value);
  }
}

async function* batchesOf(
  records: AsyncIterable<RecordLine>,
  { head, line }: RecordWriter,
  exported: Exported,
): AsyncGenerator<string> {
  let batch = head;
  for await (const record of records) {
    batch += line(record);
    if (!record.part?.offset) exported.records += 1;
    if (batch.length < BATCH_CHARACTERS) continue;
    yield batch;
    batch = '';
  }
  if (batch !== '') yield batch;
}

async function writeFile(
  { signal }: Session,
  path: string,
  batches: AsyncIterable<string>,
  counting: Counting,
): Promise<void> {
  const file = await AtomicFile.create(path);
  const save = (chunks: AsyncIterable<string | Uint8Array>) =>
    writeAll(chunks, (data) => file.write(data), counting);
  try {
    await (isGzipPath(path) ? pipeline(batches, createGzip(), save) : save(batches));
    if (!signal.aborted) await file.commit();
  } finally {
    await file.discard();
  }
}

async function writeAll(
  chunks: AsyncIterable<string | Uint8Array>,
  write: (data: string | Uint8Array) => Promise<void>,
  { exported, progress }: Counting,
): Promise<void> {
  for await (const chunk of chunks) {
    await write(chunk);
    exported.bytes += Buffer.byteLength(chunk);
    progress.update(exported.bytes, exported.records);
  }
}

function summarize(
  { output, settings }: Session,
  {
    records,
    bytes,
    elapsedMs,
    isToFile,
    filtered,
  }: Exported & { filtered: boolean; elapsedMs: number; isToFile: boolean },
): Promise<void> | void {
  const text = `exported ${plural(records, 'record')}, ${formatBytes(bytes)}, in ${formatDuration(elapsedMs)}`;
  const line = settings.json
    ? JSON.stringify({ records, bytes, elapsedMs: Math.round(elapsedMs), filtered })
    : text + (filtered ? `; ${FILTERED}` : '');
  // Standard output carries the data when there is no file.
  if (!isToFile) return output.note(line);
  return settings.json ? writeJson(output, JSON.parse(line)) : writeLine(output, line);
}
