/** What the imports and the export share: access to keys of any type in any database, and its retries. */
import { storedKey } from '../../src/base/databases.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import type { ScanOptions } from '../../src/client/index.ts';
import type { ScanEntry } from '../client.ts';
import { pause, readOptions, type Session } from '../session.ts';
import { backoffMs, isTransient } from './retry.ts';

export interface Retries {
  /** The maximum number of attempts. */
  readonly attempts: number;
  readonly onRetry: (error: unknown) => void;
}

/** The key to give to the session's client. If the user has named a database, `database` must be that one. */
export function clientKey({ db }: Session, database: number, key: Uint8Array): Uint8Array {
  return db ? key : storedKey(database, key);
}

/** Repeats a request that is safe to repeat after a transient error. */
export async function withAttempts<T>(
  { clock, signal }: Session,
  { attempts, onRetry }: Retries,
  request: () => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await request();
    } catch (error) {
      if (!isTransient(error) || attempt >= attempts || signal.aborted) throw error;
      onRetry(error);
      await pause(clock, backoffMs(attempt));
    }
  }
}

/**
 * Scans the database that the user named, or else all, until the end or an interrupt. A page that fails is requested again
 * from the same cursor.
 */
export async function* scanCluster(
  session: Session,
  { attempts, onRetry }: Retries,
  options: Pick<ScanOptions, 'prefix' | 'values'>,
): AsyncGenerator<ScanEntry> {
  const { settings, signal, clock, db } = session;
  const client = await session.client();
  const retryPage = async (error: unknown, attempt: number) => {
    if (!isTransient(error) || attempt >= attempts) return false;
    onRetry(error);
    await pause(clock, backoffMs(attempt), signal);
    return !signal.aborted;
  };
  // A page waits for the slowest member. On a busy cluster, every attempt could exceed the default timeout.
  const read = { timeoutMs: REQUEST_TIMEOUT_MS_MAX, ...readOptions(settings), retryPage };
  try {
    for await (const entry of client.scan({
      ...read,
      ...options,
      anyType: true,
      allDatabases: db === undefined,
    })) {
      if (signal.aborted) return;
      yield entry;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}
