/** What the deployment files of a continuous backup have in common: its command, and its credentials. */
import type { Step } from './file-text.ts';

export interface BackupOptions {
  /** How long moments are kept, as `kvcli backup --keep` reads it. */
  readonly keep: string;
  readonly tls?: boolean;
}

export const KEY_FILE = 'backup.key';

/** The cluster's credentials that a client needs. The cluster secret and the nodes' private key are not among them. */
export function clientFiles({ tls }: BackupOptions): string[] {
  return tls === true ? ['password', 'ca.pem'] : ['password'];
}

/** The arguments of kvcli, in groups that belong together. @param credentials the directory of the key and the client's files. */
export function backupArguments(
  { keep, tls }: BackupOptions,
  { hosts, credentials, directory }: { hosts: readonly string[]; credentials: string; directory: string },
): string[][] {
  return [
    ['backup', '--follow', directory, '--keep', keep],
    ['--host', hosts.join(',')],
    ['--password-file', `${credentials}/password`],
    ...(tls === true ? [['--tls-ca', `${credentials}/ca.pem`]] : []),
    ['--key-file', `${credentials}/${KEY_FILE}`],
  ];
}

/** Its command stops if the directory exists, so a second run cannot replace the key of existing backups. */
export function createKey(directory: string, ...more: string[]): Step {
  return [
    `Create the key, once. No backup opens without it, so keep a copy of ${directory}/${KEY_FILE} elsewhere:`,
    `mkdir -m 700 ${directory} &&`,
    ...[`kvcli secret new > ${directory}/${KEY_FILE}`, ...more].map(
      (command, i) => `  ${command}${i < more.length ? ' &&' : ''}`,
    ),
  ];
}
