/** Refuses to start a node that other machines could use without a login, unless the operator has asked for that. */
import { definite } from '../base/errors.ts';
import type { ServerOptions } from '../options/table.ts';
import { exposedAddresses } from '../os/exposure.ts';
import { hasStore } from './open-engine.ts';

const FLAG = '--allow-no-password';

/**
 * Only reads the data directory. Call it before the node opens a port or writes a file.
 * @throws KvError `BAD_REQUEST`
 */
export async function requirePassword(options: ServerOptions): Promise<void> {
  const exposed = exposedAddresses(options);
  if (exposed.length === 0 || options.passwordFile !== '') return;
  if (options.allowNoPassword || options.authOptional) return;
  const danger = `without a password, anyone who reaches ${exposed.join(' or ')} could read and change all data`;
  const hasData = options.storage !== 'memory' && (await hasStore(options.data));
  throw definite('BAD_REQUEST', `${danger}. ${adviceFor(hasData, options.clusterSecretFile !== '')}`);
}

/** A node with data may be a member of a running cluster, which credentials on this node alone would disrupt. */
function adviceFor(hasData: boolean, hasSecret: boolean): string {
  if (!hasData) {
    const secure = hasSecret
      ? 'Create a file with "kvcli secret new", and give all nodes the same --password-file'
      : 'Create two files with "kvcli secret new", and give all nodes the same --cluster-secret-file and --password-file';
    return `${secure}. To run an open node, or to join a cluster that has no password, pass ${FLAG}`;
  }
  const credentials = hasSecret ? '--password-file' : '--cluster-secret-file, --password-file';
  const risk = hasSecret
    ? 'A password on this node alone would lock out its clients'
    : 'A secret on this node alone would cut it off from the other members';
  const steps = `restart each node with ${credentials} and --auth-optional, and then each without --auth-optional`;
  return `To run this node open, pass ${FLAG}; its data is unchanged. ${risk}, so to secure a running cluster, ${steps}`;
}
