/** What the user's access rules hide from a scan of the cluster, which omits such keys silently. */
import type { Session } from '../session.js';

/** Undefined for the default user, who has every permission. */
export async function userWithRules(session: Session): Promise<string | undefined> {
  const { username } = await session.access();
  return username === 'default' ? undefined : username;
}
