/** The systemd unit of a continuous backup. It is no template, because only one process may write the directory. */
import { type BackupOptions, backupArguments, clientFiles, createKey, KEY_FILE } from './backup-setup.ts';
import { instructions } from './file-text.ts';
import { PORT } from './node-setup.ts';
import { addressOf, DIRECTORY, SANDBOX, unitWord } from './systemd.ts';

export interface BackupSystemdOptions extends BackupOptions {
  /** Host names or IP addresses, without ports and brackets. */
  readonly hosts: readonly string[];
  /** An absolute path. Without it, systemd searches its standard directories. */
  readonly kvcli?: string;
}

const NAME = 'quoral-backup';
const OWN_DIRECTORY = `/etc/${NAME}`;

export function backupUnit(options: BackupSystemdOptions): string {
  const { hosts, kvcli = 'kvcli' } = options;
  const files = clientFiles(options);
  const header = instructions(
    [
      `A continuous backup of a Quoral cluster. Install kvcli on one machine that is no node, and save this file there as /etc/systemd/system/${NAME}.service.`,
    ],
    createKey(OWN_DIRECTORY),
    [
      `Copy ${files.join(' and ')} from ${DIRECTORY} on a node to ${OWN_DIRECTORY}, and start the backup:`,
      `systemctl enable --now ${NAME}`,
    ],
    [
      `The backups are in /var/lib/private/${NAME}/backups. "kvcli status" shows the last recoverable moment.`,
    ],
  );
  const groups = backupArguments(options, {
    hosts: hosts.map((host) => addressOf(host, PORT)),
    credentials: `\${CREDENTIALS_DIRECTORY}`,
    directory: `%S/${NAME}/backups`,
  });
  return `${header}

[Unit]
Description=Continuous backup of Quoral
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=${unitWord(kvcli)} ${groups.map((words) => words.join(' ')).join(' \\\n  ')}
${[...files, KEY_FILE].map((file) => `LoadCredential=${file}:${OWN_DIRECTORY}/${file}`).join('\n')}
StateDirectory=${NAME}
StateDirectoryMode=0700

Restart=always
RestartSec=10
SuccessExitStatus=143

# Do not add MemoryDenyWriteExecute, which stops Node.js.
${SANDBOX}

[Install]
WantedBy=multi-user.target
`;
}
