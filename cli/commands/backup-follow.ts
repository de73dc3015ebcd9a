/** `kvcli backup --follow DIR`: runs a {@link Follower} until it is interrupted, and reports what an operator should know. */
import { spellDuration } from '../../src/base/duration.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { timeText } from '../backup/chain/chain.ts';
import { Follower, type FollowerEvent } from '../backup/chain/follower.ts';
import { claimDirectory } from '../backup/chain/tip.ts';
import { readKeyFile } from '../backup/encryption.ts';
import { summaryText } from '../backup/summary.ts';
import { errorLine, viewError } from '../output/error-view.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import type { BackupOptions } from './backup.ts';

export interface FollowOptions extends BackupOptions {
  readonly everyMs: number;
  readonly keepMs: number;
}

export async function followBackup(
  session: Session,
  path: string,
  options: FollowOptions,
): Promise<ExitCode> {
  const { client, clock, signal } = session;
  const { everyMs, keepMs } = options;
  if (path === '-') throw new UsageError('--follow needs a directory, and cannot write standard output');
  const key = await readKeyFile(options.keyFile);
  const hasher = await loadKeyHasher();
  const lock = await claimDirectory(path);
  try {
    await Follower.run({
      path,
      key,
      hasher,
      client,
      clock,
      signal,
      everyMs,
      keepMs,
      onEvent: reporter(session, options),
    });
    return DONE;
  } finally {
    lock.close();
  }
}

/** An outage repeats its messages, so each is printed once until the next success. */
function reporter(session: Session, options: FollowOptions): (event: FollowerEvent) => void {
  const { output, settings } = session;
  const printed = new Set<string>();
  return (event) => {
    const isSuccess = event.kind === 'full' || event.kind === 'current';
    if (isSuccess) printed.clear();
    const text = eventText(event, session, options);
    if (printed.has(text) || (isSuccess && options.quiet)) return;
    if (event.kind !== 'upkeep-failed') printed.add(text);
    output.note(settings.json ? JSON.stringify({ note: text }) : `kvcli: ${text}`);
  };
}

function eventText(event: FollowerEvent, { hosts }: Session, { keepMs }: FollowOptions): string {
  const following = `following the changes, and keeping ${spellDuration(keepMs)}`;
  const lineOf = (error: unknown) => errorLine(viewError(error, 'reads', hosts), 'reads');
  switch (event.kind) {
    case 'full-needed':
      return `taking a full backup: ${event.reason}`;
    case 'full':
      return `backed up ${summaryText(event.file)}; ${following}`;
    case 'current':
      return `up to date as of ${timeText(event.atMs)}; ${following}`;
    case 'retrying':
      return `retrying after ${lineOf(event.error)}`;
    case 'upkeep-failed':
      return `cannot merge or delete old files, and will try again: ${lineOf(event.error)}`;
  }
}
