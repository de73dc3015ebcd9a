/** `kvcli lock NAME -- COMMAND`: runs a command under a self-renewing lock, and stops it if the lock is lost. */
import { once } from 'node:events';
import { asKvError, messageOf } from '../../src/base/errors.ts';
import type { RenewingLock } from '../../src/client/index.ts';
import { MARGIN_SHARE } from '../../src/client/leases/tenure.ts';
import { LEASE_TTL_MS_DEFAULT } from '../../src/client/options/lease-options.ts';
import { isRefusal } from '../../src/client/transport/retry.ts';
import { closeLostTerminalsAtExit, ignoreHangUps } from '../lock/hang-up.ts';
import type { StopOutcome } from '../lock/process-session.ts';
import { SupervisedCommand } from '../lock/supervised-command.ts';
import { writeError } from '../output/error-view.ts';
import { writeWarning } from '../output/warning.ts';
import { ABSENT, type ExitCode, FAILED, type Session } from '../session.ts';
import { systemCode } from '../system-error.ts';
import { keyOf } from './arguments.ts';

const GRACE_MS_MAX = 10_000;
/** As in a shell. */
const NOT_EXECUTABLE = 126;
const NOT_FOUND = 127;

export interface LockCommandOptions {
  readonly ttl?: number;
  /** False for --no-wait. */
  readonly wait?: number | false;
  readonly nohup?: true;
}

export async function runLocked(
  session: Session,
  [name, ...command]: readonly string[],
  { ttl: ttlMs = LEASE_TTL_MS_DEFAULT, wait = Number.MAX_SAFE_INTEGER, nohup }: LockCommandOptions,
): Promise<ExitCode> {
  const { settings, env, clock } = session;
  closeLostTerminalsAtExit();
  if (nohup) ignoreHangUps();
  const lock = await acquire(session, keyOf(name!, settings), ttlMs, wait || 0);
  if (lock === null) {
    report(session, 'CONFLICT', 'the lock is held, so the command was not run');
    return ABSENT;
  }
  const variables = { ...env, QUORAL_LOCK_TOKEN: String(lock.token) };
  const child = new SupervisedCommand(command, variables, { forwardsHangUp: !nohup });
  await Promise.race([Promise.allSettled([child.exited]), once(lock.signal, 'abort')]);
  const isLost = lock.signal.aborted;
  // Half the margin, so that the command is gone before the lock can expire.
  const outcome = await child.stop(clock, Math.min(GRACE_MS_MAX, (ttlMs * MARGIN_SHARE) / 2));
  if (isLost) {
    const { code, message } = asKvError(lock.signal.reason);
    report(session, code, `the lock is lost, ${outcomeText(outcome)}: ${message}`);
    return FAILED;
  }
  if (outcome.survivors?.length) writeWarning(session, stillRunning(outcome.survivors));
  await release(session, lock);
  return child.exited.catch((error: unknown) => {
    report(session, 'USAGE', `cannot run the command: ${messageOf(error)}`);
    return systemCode(error) === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  });
}

/** Tries once, and then says why it waits. */
async function acquire(
  session: Session,
  key: Uint8Array,
  ttlMs: number,
  waitMs: number,
): Promise<RenewingLock | null> {
  const { output, settings, signal, clock } = session;
  const client = await session.client();
  const options = { renew: true, ttlMs, signal } as const;
  const startMs = clock.monotonicMs();
  const leftMs = () => Math.max(0, waitMs - Math.ceil(clock.monotonicMs() - startMs));
  let note = 'the lock is held; waiting for it';
  try {
    const lock = await client.lock(key, options);
    if (lock !== null || leftMs() === 0) return lock;
  } catch (error) {
    const failure = asKvError(error);
    if (leftMs() === 0 || (isRefusal(failure) && failure.code !== 'TIMEOUT')) throw error;
    note = `the lock is unavailable; waiting for it: ${failure.message}`;
  }
  output.note(settings.json ? JSON.stringify({ note }) : `kvcli: ${note}`);
  return client.lock(key, { ...options, waitMs: leftMs() });
}

function outcomeText({ wasRunning, survivors }: StopOutcome): string {
  if (survivors === undefined)
    return 'so the command was signalled, but its processes cannot be listed and may still be running';
  if (survivors.length > 0) return `but ${stillRunning(survivors)}`;
  return wasRunning ? 'so the command was stopped' : 'and the command had already ended';
}

function stillRunning(pids: readonly number[]): string {
  const [noun, verb] = pids.length === 1 ? ['process', 'is'] : ['processes', 'are'];
  return `${noun} ${pids.join(', ')} of the command ${verb} still running`;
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
