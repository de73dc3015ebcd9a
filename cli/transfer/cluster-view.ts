/** What the user's access rules hide from a scan of the cluster, which omits such keys silently. */
import { storedKey } from '../../src/base/databases.js';
import { KvError } from '../../src/base/errors.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.js';
import type { CountOptions } from '../../src/client/index.js';
import { readOptions, type Session } from '../session.js';

/** For the last line of a run whose view was filtered. */
export const FILTERED = 'only the keys that the user may read';

/** Undefined for the default user, who has every permission. */
export async function userWithRules(session: Session): Promise<string | undefined> {
  const { username } = await session.access();
  return username === 'default' ? undefined : username;
}

/**
 * A warning, unless the user may read every key with the prefix. Rules can change, so ask before and after a scan.
 * @param database undefined for all.
 */
export async function viewWarning(
  session: Session,
  database: number | undefined,
  prefix: Uint8Array,
): Promise<string | undefined> {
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
      for await (const _ of client.list({ ...options, ...range })) break;
      return false;
    } catch (error) {
      if (error instanceof KvError && error.code === 'PERMISSION_DENIED') return true;
      // The feature level is too low, which the node checks after the rules.
      if (error instanceof KvError && error.code === 'BAD_REQUEST') return false;
      throw error;
    }
  };
  const hidden: string[] = [];
  try {
    if (await isDenied({ prefix })) hidden.push('keys outside its key patterns');
    const bound = storedKey(1, Uint8Array.of(0));
    if (!session.db && database !== 0 && (await isDenied({ from: bound, to: bound })))
      hidden.push('databases other than 0');
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    if (error.code === 'ABORTED') return undefined;
    return `cannot check whether the cluster hides keys from the user ${user} (${error.code})`;
  }
  if (hidden.length === 0) return undefined;
  return `the cluster's user ${user} may not read ${hidden.join(' or ')}, so any such keys are left out; to include them, give it the rules %R~* +select`;
}
