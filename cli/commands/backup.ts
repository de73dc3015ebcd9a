/**
 * `kvcli backup FILE|-`: writes a point-in-time backup of the cluster. The file appears only once it is complete and
 * durable, and only then does the node count the backup as successful.
 */

import { formatDuration } from '../../src/base/duration.ts';
import { type ErrorCode, KvError } from '../../src/base/errors.ts';
import { readKeyFile } from '../backup/encryption.ts';
import { NodeBackup } from '../backup/node-backup.ts';
import { requireReplaceable } from '../backup/replacement.ts';
import { summaryFields, summaryText } from '../backup/summary.ts';
import { BackupWriter } from '../backup/writer.ts';
import { errorLine, viewError, writeError } from '../output/error-view.ts';
import { OutputClosed, writeLine } from '../output/output.ts';
import { type Progress, startProgress } from '../output/progress.ts';
import { writeWarning } from '../output/warning.ts';
import { DONE, type ExitCode, FAILED, type Session } from '../session.ts';
import { showJson } from '../text/byte-encoding.ts';
import { AtomicFile, isSameFile } from '../transfer/files.ts';
import { UsageError } from '../usage-error.ts';

export interface BackupOptions {
  readonly keyFile: string | undefined;
  readonly quiet: boolean;
  /** Replaces a file that has far more keys. */
  readonly force?: boolean;
}

type Destination = Pick<AtomicFile, 'write' | 'commit' | 'discard'>;

interface Taken {
  readonly file: BackupWriter;
  readonly pauseMs: number;
  /** Whether the node confirmed that it counted the backup. */
  readonly isRecorded: boolean;
}

/** The size of the backup is unknown, so the bar counts parts of the whole. */
const PROGRESS_PARTS = 10_000;

/** The usual advice names options that a backup does not have. */
const ADVICE: Partial<Record<ErrorCode, string>> = {
  BAD_REQUEST: 'take the backup again',
  QUORUM_UNAVAILABLE: 'check the nodes with "kvcli status", then take the backup again',
  QUORUM_TIMEOUT: 'check the nodes with "kvcli status", then take the backup again',
  TIMEOUT: 'check the nodes with "kvcli status", then take the backup again',
  BUSY: 'take the backup again later',
};

export async function takeBackup(session: Session, path: string, options: BackupOptions): Promise<ExitCode> {
  const { output, clock, settings, signal } = session;
  const startedMs = clock.monotonicMs();
  const key = await readKeyFile(options.keyFile);
  if (options.keyFile !== undefined && (await isSameFile(path, options.keyFile)))
    throw new UsageError(`${path} is the key file: choose another file for the backup`);
  // Opened first, so that a wrong path does not pause the cluster's writes.
  const destination = path === '-' ? standardOutput(session) : await AtomicFile.create(path);
  let taken: Taken;
  try {
    const replaced = path === '-' || options.force ? undefined : path;
    taken = await writeBackup(session, destination, { key, quiet: options.quiet, replaced });
  } catch (error) {
    if (signal.aborted) output.note('kvcli: backup interrupted');
    else reportFailure(session, error);
    return FAILED;
  } finally {
    await destination.discard();
  }
  if (!taken.isRecorded)
    writeWarning(
      session,
      'the backup is complete, but the node did not confirm it, so its metric may show an earlier one',
    );
  const line = summaryLine(taken, clock.monotonicMs() - startedMs, settings.json);
  // Standard output carries the backup when there is no file.
  if (path === '-') output.note(line);
  else await writeLine(output, line);
  return DONE;
}

/** `replaced` is the path of a file that must stay if it has far more keys. */
async function writeBackup(
  session: Session,
  destination: Destination,
  { key, quiet, replaced }: { key: string | undefined; quiet: boolean; replaced: string | undefined },
): Promise<Taken> {
  const { output, clock, settings, signal } = session;
  const client = await session.client();
  const progress = startProgress({ output, clock, label: 'backup', totalBytes: PROGRESS_PARTS, quiet });
  let backup: NodeBackup | undefined;
  try {
    const onRetry = quiet || settings.json ? () => {} : (error: KvError) => noteRetry(progress, error);
    backup = await NodeBackup.begin(client, { clock, signal, onRetry });
    const file = await BackupWriter.start((bytes) => destination.write(bytes), backup.cut, key);
    for await (const page of backup.pages()) {
      await file.add(page.records);
      progress.update(Math.floor(page.progress * PROGRESS_PARTS), file.totals.keys);
    }
    signal.throwIfAborted();
    await file.finish();
    if (replaced !== undefined) await requireReplaceable(replaced, key, file);
    await destination.commit();
    return { file, pauseMs: backup.cut.pauseMs, isRecorded: await backup.end(true) };
  } finally {
    progress.stop();
    await backup?.end(false);
  }
}

function standardOutput({ output, settings, isPiped }: Session): Destination {
  if (output.isTerminal) throw new UsageError('a backup is binary: give a file, or redirect standard output');
  if (settings.csv) throw new UsageError('--output csv cannot be used with a backup to standard output');
  if (isPiped) throw new UsageError('standard output carries the results of piped commands: give a file');
  return {
    write: (bytes) => output.write(bytes),
    commit: async () => await output.drain?.(),
    discard: async () => {},
  };
}

function noteRetry(progress: Progress, error: KvError): void {
  progress.note(`kvcli: retrying after ${errorLine(viewError(error, 'reads'), 'reads')}`);
}

function reportFailure({ output, settings, hosts }: Session, error: unknown): void {
  // Other commands succeed when their reader stops early, but part of a backup is useless.
  const failure =
    error instanceof OutputClosed
      ? new UsageError('the reader of standard output closed it before the backup was complete')
      : error;
  const view = viewError(failure, 'reads', hosts);
  const advice = (error instanceof KvError ? ADVICE[error.code] : undefined) ?? view.advice;
  writeError(
    output,
    { ...view, advice },
    { program: 'kvcli', effect: 'reads', json: settings.json && !settings.csv },
  );
}

function summaryLine({ file, pauseMs }: Taken, elapsedMs: number, isJson: boolean): string {
  if (isJson)
    return showJson({
      ...summaryFields(file),
      pauseMs: Math.round(pauseMs),
      elapsedMs: Math.round(elapsedMs),
    });
  return `backed up ${summaryText(file)}, in ${formatDuration(elapsedMs)}; writes paused for ${formatDuration(pauseMs)}`;
}
