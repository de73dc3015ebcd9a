/** `kvcli lock NAME -- COMMAND`: runs a command under a self-renewing lock, and stops it if the lock is lost. */
import { once } from 'node:events';
import { asKvError, messageOf } from '../../src/base/errors.js';
import type { RenewingLock } from '../../src/client/index.js';
import { MARGIN_SHARE } from '../../src/client/leases/tenure.js';
import { LEASE_TTL_MS_DEFAULT } from '../../src/client/options/lease-options.js';
import { writeError } from '../output/error-view.js';
import { writeWarning } from '../output/warning.js';
import { ProcessGroup } from '../process-group.js';
import { ABSENT, type ExitCode, FAILED, type Session } from '../session.js';
import { systemCode } from '../system-error.js';
import { keyOf } from './arguments.js';

const GRACE_MS_MAX = 10_000;
/** As in a shell. */
const NOT_EXECUTABLE = 126;
const NOT_FOUND = 127;

export interface LockCommandOptions {
  readonly ttl?: number;
  /** False for --no-wait. */
  readonly wait?: number | false;
}

export async function runLocked(
  session: Session,
  [name, ...command]: readonly string[],
  { ttl: ttlMs = LEASE_TTL_MS_DEFAULT, wait = Number.MAX_SAFE_INTEGER }: LockCommandOptions,
): Promise<ExitCode> {
  const { settings, signal, env, clock } = session;
  const key = keyOf(name!, settings);
  const lock = await (await session.client()).lock(key, { renew: true, ttlMs, waitMs: wait || 0, signal });
  if (lock === null) {
    report(session, 'CONFLICT', 'the lock is held, so the command was not run');
    return ABSENT;
  }
  const group = new ProcessGroup(command, { ...env, QUORAL_LOCK_TOKEN: String(lock.token) });
  await Promise.race([Promise.allSettled([group.exited]), once(lock.signal, 'abort')]);
  const isLost = lock.signal.aborted;
  // Half the margin, so that the command is gone before the lock can expire.
  await group.stop(clock, Math.min(GRACE_MS_MAX, (ttlMs * MARGIN_SHARE) / 2));
  if (isLost) {
    const { code, message } = asKvError(lock.signal.reason);
    report(session, code, `the lock is lost, so the command was stopped: ${message}`);
    return FAILED;
  }
  await release(session, lock);
  return group.exited.catch((error: unknown) => {
    report(session, 'USAGE', `cannot run the command: ${messageOf(error)}`);
    return systemCode(error) === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  });
}

async function release(session: Session, lock: RenewingLock): Promise<void> {
  try {
    if (!(await lock.release())) writeWarning(session, 'the lock was lost after its last renewal');
  } catch (error) {
    writeWarning(session, `the lock may be held until it expires: ${messageOf(error)}`);
  }
}

function report({ output, settings }: Session, code: string, message: string): void {
  const format = { program: 'kvcli', effect: 'reads', json: settings.json && !settings.csv } as const;
  writeError(output, { code, message, definite: true, advice: undefined }, format);
}
