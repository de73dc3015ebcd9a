/** What the user's access rules hide from a scan of the cluster, which omits such keys silently. */
import { storedKey } from '../../src/base/databases.ts';
import { KvError } from '../../src/base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import type { CountOptions } from '../../src/client/index.ts';
import { readOptions, type Session } from '../session.ts';
import { UsageError } from '../usage-error.ts';
import { withAttempts } from './cluster-keys.ts';

/** For the last line of a run whose view was filtered. */
export const FILTERED = 'only the keys that the user may read';

/** Undefined for the default user, who has every permission. */
export async function userWithRules(session: Session): Promise<string | undefined> {
  const { username } = await session.access();
  return username === 'default' ? undefined : username;
}

/** Access rules may hide keys from a scan. */
export interface HiddenKeys {
  readonly problem: string;
  readonly advice: string;
  /** Whether a copy would be incomplete. It is not if the user asked for a prefix, and may read all of it in the only database that it may use. */
  readonly failsCopy: boolean;
}

export interface View {
  /** Undefined for all. */
  readonly database: number | undefined;
  readonly prefix: Uint8Array;
  readonly attempts: number;
}

/** Undefined if the user may read every key of the view. Rules can change, so ask before and after a scan. */
export async function hiddenKeys(
  session: Session,
  { database, prefix, attempts }: View,
): Promise<HiddenKeys | undefined> {
  const user = await userWithRules(session);
  if (user === undefined) return undefined;
  const client = await session.client();
  const options = {
    timeoutMs: REQUEST_TIMEOUT_MS_MAX,
    ...readOptions(session.settings, session.signal),
    limit: 1,
    anyType: true,
  };
  // Unlike a scan, an ordered listing is refused unless the user may read its whole range.
  const isDenied = async (range: CountOptions): Promise<boolean> => {
    try {
      await withAttempts(session, { attempts, onRetry() {} }, async () => {
        for await (const _ of client.list({ ...options, ...range })) break;
      });
      return false;
    } catch (error) {
      if (error instanceof KvError && error.code === 'PERMISSION_DENIED') return true;
      throw error;
    }
  };
  try {
    if (await isDenied({ prefix }))
      return {
        problem: `the cluster's user ${user} may not read keys outside its key patterns`,
        advice: 'choose keys that it may read with --prefix, or give it the rules %R~* +select',
        failsCopy: true,
      };
    const bound = storedKey(1, Uint8Array.of(0));
    if (session.db || database === 0 || !(await isDenied({ from: bound, to: bound }))) return undefined;
    return {
      problem: `the cluster's user ${user} may not read databases other than 0`,
      advice: 'choose database 0 with --db 0, or give it the rule +select',
      failsCopy: prefix.length === 0,
    };
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    if (error.code === 'ABORTED') return undefined;
    const problem = `cannot check whether the cluster hides keys from the user ${user} (${error.code})`;
    return { problem, advice: 'try again', failsCopy: true };
  }
}

export function incompleteCopy({ problem, advice }: HiddenKeys): UsageError {
  return new UsageError(`the copy could omit keys: ${problem}`, { advice });
}

export function hiddenKeysWarning({ problem, advice }: HiddenKeys): string {
  return `keys may be left out: ${problem}; ${advice}`;
}
