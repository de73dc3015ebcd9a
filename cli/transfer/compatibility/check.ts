import type { Session } from '../../session.ts';
import { UsageError } from '../../usage-error.ts';
import { Cluster } from './cluster.ts';
import { checkCommands } from './commands.ts';
import type { Compatibility, Finding } from './compatibility.ts';
import { checkFunctions, checkModules } from './extensions.ts';
import { checkDurability, checkEviction, checkNotifications } from './settings.ts';
import { type Ask, Source } from './source.ts';
import { checkClusterMode, checkDatabases, checkSentinel } from './topology.ts';
import { checkUsers } from './users.ts';

const CHECKS: readonly ((source: Source, cluster: Cluster) => Promise<Finding[]>)[] = [
  checkCommands,
  checkModules,
  checkFunctions,
  checkEviction,
  checkNotifications,
  checkDurability,
  checkDatabases,
  checkClusterMode,
  checkSentinel,
  checkUsers,
];

/**
 * Whatever either side refuses goes into `unchecked`, as does a UsageError from `ask`. Some proxies close the connection at a command
 * that they do not know, so call this after the other uses of that connection.
 */
export async function checkCompatibility(ask: Ask, session: Session): Promise<Compatibility> {
  const cluster = new Cluster(session);
  const findings: Finding[] = [];
  try {
    const source = await Source.open(ask);
    for (const check of CHECKS) findings.push(...(await check(source, cluster)));
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    findings.push({ topic: 'source', message: `the rest of the source's setup (${error.message})` });
  } finally {
    cluster.close();
  }
  return {
    differences: findings.filter((finding) => 'remedy' in finding),
    unchecked: [...findings.filter((finding) => !('remedy' in finding)), ...cluster.unchecked()],
  };
}
