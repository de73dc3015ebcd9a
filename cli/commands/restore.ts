/** `kvcli restore FILE|-`: verifies the whole backup, runs a {@link RestoreRun} on it, and reports the outcome. */

import { randomUUID } from 'node:crypto';
import { storedKey } from '../../src/base/databases.ts';
import { formatDuration } from '../../src/base/duration.ts';
import { KvError } from '../../src/base/errors.ts';
import { formatCount, plural } from '../../src/base/quantity.ts';
import { REDIS_BEHAVIOR_CHECKS } from '../../src/base/redis-version.ts';
import { FIELD_ORDER_LEVEL, LOADING_LEVEL } from '../../src/membership/config/feature-level.ts';
import { atOption } from '../backup/chain/chain.ts';
import { readKeyFile } from '../backup/encryption.ts';
import type { BackupHeader, RecordBlock } from '../backup/layout.ts';
import { openBackup, verifyBackup } from '../backup/reader.ts';
import { errorLine, viewError } from '../output/error-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { type Progress, startProgress } from '../output/progress.ts';
import { abandonRestore } from '../restore/abandon.ts';
import type { BackupSource } from '../restore/backup-source.ts';
import { ABANDON } from '../restore/begin.ts';
import { DryRun } from '../restore/dry-run.ts';
import { openFileOrMoment } from '../restore/moment-source.ts';
import { RestoreRun, type RunOptions, SYSTEM_PARTS } from '../restore/restore-run.ts';
import { isWhole, type Selection, SelectionSurvey } from '../restore/selection.ts';
import { StepSender } from '../restore/step-sender.ts';
import { DONE, type ExitCode, FAILED, type Session } from '../session.ts';
import { decodeArgument } from '../text/byte-encoding.ts';
import { isDirectory } from '../transfer/files.ts';
import type { GivenTime } from '../transfer/given-time.ts';
import { UsageError } from '../usage-error.ts';

export interface RestoreOptions {
  /** Encoded like a key. */
  readonly prefix?: string;
  /** Encoded like a key. */
  readonly into?: string;
  readonly missingOnly?: true;
  readonly dryRun?: true;
  readonly abandon?: true;
  readonly keyFile?: string;
  readonly at?: GivenTime;
  readonly overwrite?: true;
  readonly users: boolean;
  readonly functions: boolean;
  readonly settings: boolean;
  readonly minToken?: number;
  readonly resetTokens?: true;
  readonly concurrency: number;
  /** In milliseconds. */
  readonly retryFor: number;
  readonly quiet?: true;
}

export async function restoreBackup(
  session: Session,
  path: string,
  options: RestoreOptions,
): Promise<ExitCode> {
  const selection = selectionOf(session, options);
  const key = await readKeyFile(options.keyFile);
  const source = await openFileOrMoment(session, path, { ...options, key, prefix: selection.prefix });
  try {
    const survey = new SelectionSurvey(selection);
    const header = await verify(session, source, { key, survey }, options);
    survey.requireMatch();
    const client = await session.client();
    if (survey.needsFieldOrder && (await client.storeLimits()).fieldOrder !== true)
      throw new UsageError(
        `the backup has hashes in the order of insertion, which need cluster feature level ${FIELD_ORDER_LEVEL}`,
        { advice: 'upgrade all nodes; "kvcli status" shows which nodes hold the level back' },
      );
    if (header.redisBehavior === undefined)
      session.output.note(
        `kvcli: the backup was taken under redis-behavior 7.0, and this release follows 7.4; ${REDIS_BEHAVIOR_CHECKS}`,
      );
    const blocks = new VerifiedBlocks(source, key, header.id);
    const { clock, signal } = session;
    let progress: Progress | undefined;
    const plan = {
      client,
      clock,
      signal,
      header,
      ...selection,
      databases: [...survey.databases],
      run: randomUUID(),
      overwrite: options.overwrite === true,
      withUsers: options.users,
      omitted: SYSTEM_PARTS.filter((part) => !options[part]),
      versionTime: Math.max(options.resetTokens ? 0 : header.versionTime, options.minToken ?? 0),
      concurrency: options.concurrency,
      retryForMs: options.retryFor,
    };
    if (options.dryRun)
      return await dryRun(session, plan, { blocks, progress: progressOf(session, 'check', source, options) });
    const run: RestoreRun = new RestoreRun({
      ...plan,
      onProgress: () => progress?.update(blocks.doneBytes, run.stored),
    });
    const startedMs = clock.monotonicMs();
    const { earlier, unreached, isLoading, isUnguarded } = await run.begin();
    if (isUnguarded && !options.overwrite)
      session.output.note(
        `kvcli: below cluster feature level ${LOADING_LEVEL}, a restore can overwrite concurrent writes; keep applications away until it has finished`,
      );
    progress = progressOf(session, 'restore', source, options);
    const stopped = await run.restore(blocks).then(
      () => undefined,
      async (error: unknown) =>
        stopReason(error, options, (await isDirectory(path)) ? header.takenAtMs : undefined) +
        (isLoading ? `; clients get LOADING until it finishes, or until you ${ABANDON}` : ''),
    );
    progress.stop();
    const elapsedMs = Math.round(clock.monotonicMs() - startedMs);
    await report(session, run, {
      backup: header.id,
      resumed: earlier === 'same',
      unreached,
      elapsedMs,
      stopped,
    });
    return stopped === undefined ? DONE : FAILED;
  } finally {
    await source.close();
  }
}

/** `kvcli restore --abandon`. Like `rm -f`, it also succeeds if there is nothing to do. */
export async function abandon(session: Session, { retryFor }: RestoreOptions): Promise<ExitCode> {
  const { output, clock, signal, settings } = session;
  const sender = new StepSender({ client: await session.client(), clock, signal, retryForMs: retryFor });
  const abandoned = await abandonRestore(sender, randomUUID());
  if (settings.json) await writeJson(output, { abandoned });
  else
    await writeLine(
      output,
      abandoned ? 'abandoned the restore; the keys that it wrote stay' : 'no restore is unfinished',
    );
  return DONE;
}

async function dryRun(
  { output, settings }: Session,
  plan: Omit<RunOptions, 'onProgress'>,
  { blocks, progress }: { blocks: VerifiedBlocks; progress: Progress },
): Promise<ExitCode> {
  const run: DryRun = new DryRun({ ...plan, onProgress: () => progress.update(blocks.doneBytes, run.keys) });
  await run.run(blocks).finally(() => progress.stop());
  if (settings.json) {
    await writeJson(output, { backup: plan.header.id, dryRun: true, ...run.counts, loading: run.loads });
    return DONE;
  }
  const parts = [
    ...(plan.withUsers ? ['users'] : []),
    ...SYSTEM_PARTS.filter((part) => !plan.omitted?.includes(part)),
  ];
  const lines = run.lines();
  if (isWhole(plan) && parts.length > 0)
    lines.push(`would also restore any ${parts.join(', ')} of the backup`);
  if (run.loads) lines.push('other clients would get LOADING meanwhile');
  for (const line of [...lines, 'nothing was changed']) await writeLine(output, line);
  return DONE;
}

/** The blocks of the file that was verified. Each iteration starts at the first. */
class VerifiedBlocks {
  doneBytes = 0;
  readonly #source: BackupSource;
  readonly #key: string | undefined;
  readonly #id: string;

  constructor(source: BackupSource, key: string | undefined, id: string) {
    this.#source = source;
    this.#key = key;
    this.#id = id;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<RecordBlock> {
    const backup = await openBackup(this.#source, this.#key);
    if (backup.header.id !== this.#id)
      throw new UsageError(`${this.#source.name} changed while it was read; try again`);
    for await (const block of backup.blocks()) {
      this.doneBytes = Math.max(this.doneBytes, backup.doneBytes);
      yield block;
    }
  }
}

function selectionOf(session: Session, options: RestoreOptions): Selection {
  const { into, missingOnly } = options;
  if (into === '') throw new UsageError('--into is empty; omit it to restore the keys under their own names');
  return {
    prefix: storedPrefix(session, options),
    into: into === undefined ? undefined : decodeArgument(into, session.settings.keys, 'prefix'),
    isMissingOnly: missingOnly,
  };
}

/** Empty for the whole backup. */
function storedPrefix({ settings, db }: Session, { prefix }: RestoreOptions): Uint8Array {
  // An unset shell variable must not turn a partial restore into a full one.
  if (prefix === '') throw new UsageError('--prefix is empty; omit it to restore all keys');
  if (prefix === undefined && db !== undefined)
    throw new UsageError(`database ${db} is selected, but a restore without --prefix covers all databases`, {
      advice: 'select none, or add --prefix to restore some keys of that database',
    });
  return storedKey(db ?? 0, decodeArgument(prefix ?? '', settings.keys, 'prefix'));
}

async function verify(
  session: Session,
  source: BackupSource,
  { key, survey }: { key: string | undefined; survey: SelectionSurvey },
  options: RestoreOptions,
): Promise<BackupHeader> {
  const progress = progressOf(session, 'verify', source, options);
  try {
    const { header } = await verifyBackup(source, key, ({ doneBytes, totals }, { records }) => {
      if (session.signal.aborted) throw new UsageError('interrupted before anything was restored');
      survey.add(records);
      progress.update(doneBytes, totals.keys);
    });
    return header;
  } finally {
    progress.stop();
  }
}

function progressOf(
  { output, clock }: Session,
  label: string,
  { totalBytes }: BackupSource,
  { quiet }: RestoreOptions,
): Progress {
  return startProgress({ output, clock, label, totalBytes, quiet: quiet === true });
}

/** The cause and the next step. The usual advice for a failed write does not apply, because a rerun is always safe. */
function stopReason(error: unknown, { overwrite }: RestoreOptions, momentMs: number | undefined): string {
  const at = momentMs === undefined ? '' : ` with ${atOption(momentMs)}`;
  const resume = `run the same command again${at}${overwrite ? ', without --overwrite,' : ''} to resume`;
  const code = error instanceof KvError ? error.code : undefined;
  if (code === 'ABORTED') return `interrupted; ${resume}`;
  const cause = errorLine(viewError(error, 'reads'), 'reads');
  if (code === 'NO_SPACE') return `${cause}; add disk space, memory or nodes, then ${resume}`;
  if (code === 'PERMISSION_DENIED') return `${cause}; ${resume}, as a user with that permission`;
  if (code === undefined || code === 'BAD_REQUEST') return cause;
  return `${cause}; check "kvcli status", then ${resume}`;
}

interface Outcome {
  readonly backup: string;
  readonly resumed: boolean;
  readonly unreached: readonly string[];
  readonly elapsedMs: number;
  readonly stopped: string | undefined;
}

function report({ output, settings }: Session, run: RestoreRun, outcome: Outcome): Promise<void> {
  const { stored, expired, present, alreadyRestored, resent, users, addedUsers } = run;
  const { unreached, elapsedMs, stopped } = outcome;
  if (settings.json)
    return writeJson(output, {
      ...outcome,
      stored,
      expired,
      skipped: present,
      alreadyRestored,
      resent,
      users,
      ...run.parts,
      addedUsers: addedUsers ?? null,
      stopped: stopped ?? null,
    });
  if (unreached.length > 0)
    output.note(`kvcli: down during the restore, and will catch up on return: ${unreached.join(', ')}`);
  const added = addedUsers ?? users.restored;
  if (added.length > 0) {
    const how = `with the backup's passwords and permissions${addedUsers ? '' : ', unless they existed'}`;
    output.note(`kvcli: these users were added, ${how}: ${added.join(', ')}`);
  }
  if (users.kept.length > 0)
    output.note(`kvcli: these users already exist and were left unchanged: ${users.kept.join(', ')}`);
  if (users.skipped.length > 0) {
    const cause = 'because the nodes run without --cluster-secret-file';
    output.note(`kvcli: these users were not restored, ${cause}: ${users.skipped.join(', ')}`);
  }
  for (const [part, { restored, skipped }] of Object.entries(run.parts)) {
    const these = `kvcli: these ${part === 'functions' ? 'function libraries' : part} were`;
    if (restored.length > 0) output.note(`${these} restored: ${restored.join(', ')}`);
    if (skipped.length > 0)
      output.note(`${these} not restored, because they conflict with the cluster's: ${skipped.join(', ')}`);
  }
  if (stopped !== undefined) output.note(`kvcli: the restore is unfinished: ${stopped}`);
  const withUsers = users.restored.length > 0 ? ` and ${plural(users.restored.length, 'user')}` : '';
  const rate = elapsedMs > 0 ? `, ${formatCount((stored * 1000) / elapsedMs)}/s` : '';
  const parts = [`restored ${plural(stored, 'key')}${withUsers} in ${formatDuration(elapsedMs)}${rate}`];
  if (outcome.resumed) parts.push(`resumed after ${plural(alreadyRestored, 'key')}`);
  if (present > 0) parts.push(`skipped ${plural(present, 'key')} that the cluster has`);
  if (expired > 0) parts.push(`${formatCount(expired)} already expired`);
  if (resent > 0) parts.push(`${plural(resent, 'request')} retried`);
  return writeLine(output, parts.join('; '));
}
