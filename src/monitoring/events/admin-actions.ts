/** Describes the administrative actions that belong in the history: those that change users, settings, members or much data. */
import type { LogFields } from '../../ports/log.ts';
import { NO_BACKUP } from '../../wire/requests/backup.ts';

/** By the audit log's `action`. A user's rules stay out, because the history needs a lesser permission than ACL LIST. */
const DEEDS = new Map<unknown, (fields: LogFields) => string | undefined>([
  ['acl|setuser', ({ name }) => `created or changed the user ${name}`],
  ['acl|deluser', ({ names }) => `deleted the users ${names}`],
  [
    'config|set',
    ({ parameters, logLevel }) =>
      `set ${Array.isArray(parameters) ? parameters.join(', ') : `loglevel=${logLevel}`}`,
  ],
  ['function|load', ({ library }) => `loaded the function library ${library}`],
  ['function|delete', ({ library }) => `deleted the function library ${library}`],
  ['function|flush', () => 'deleted all function libraries'],
  ['flushall', () => 'ran FLUSHALL'],
  ['flushdb', () => 'ran FLUSHDB'],
  ['shutdown', () => 'ran SHUTDOWN'],
  [
    'quoral|repair',
    ({ acceptLoss }) => (acceptLoss === true ? 'started a repair, and accepted a loss' : 'started a repair'),
  ],
  ['quoral|backup', () => 'started a backup'],
  ['quoral|restore', restoreDeed],
  [
    'quoral|change-cluster',
    ({ change, member }) =>
      `requested the cluster change "${change}"${member === undefined ? '' : ` for ${member}`}`,
  ],
]);

/** @param fields those of a line in the audit log. */
export function describeAction(fields: LogFields, node: string): string | undefined {
  const { action, user, from, outcome } = fields;
  const deed = DEEDS.get(action)?.(fields);
  if (deed === undefined) return undefined;
  return `user ${user} at ${from} ${deed}, through ${node}${outcome === undefined ? '' : '; the outcome is unknown'}`;
}

function restoreDeed({ step, backup }: LogFields): string | undefined {
  if (step === 'finish') return backup === NO_BACKUP ? 'abandoned a restore' : 'finished a restore';
  return step === 'begin' && backup !== NO_BACKUP ? 'started a restore' : undefined;
}
