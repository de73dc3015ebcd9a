/** `kvcli backup verify FILE|-`: reads and checks a whole backup file, without contacting a node. */
import { readKeyFile } from '../backup/encryption.ts';
import { type BackupInput, openBackup } from '../backup/reader.ts';
import { summaryFields, summaryText } from '../backup/summary.ts';
import { writeLine } from '../output/output.ts';
import { startProgress } from '../output/progress.ts';
import { DONE, type ExitCode, FAILED, type Session } from '../session.ts';
import { showJson } from '../text/byte-encoding.ts';
import { UsageError } from '../usage-error.ts';
import type { BackupOptions } from './backup.ts';

export async function verifyBackupFile(
  session: Session,
  path: string,
  { keyFile, quiet }: BackupOptions,
): Promise<ExitCode> {
  const { output, clock, settings, signal } = session;
  const backup = await openBackup(inputOf(session, path), await readKeyFile(keyFile));
  const progress = startProgress({ output, clock, label: 'verify', totalBytes: backup.totalBytes, quiet });
  try {
    for await (const _block of backup.contents()) {
      if (signal.aborted) break;
      progress.update(backup.doneBytes, backup.totals.keys);
    }
  } finally {
    progress.stop();
    backup.close();
  }
  if (signal.aborted) {
    output.note('kvcli: verification interrupted');
    return FAILED;
  }
  const file = { header: backup.header, totals: backup.totals, fileBytes: backup.doneBytes };
  await writeLine(output, settings.json ? showJson(summaryFields(file)) : `verified ${summaryText(file)}`);
  return DONE;
}

function inputOf({ input }: Session, path: string): BackupInput {
  if (path !== '-') return path;
  if (input === undefined) throw new UsageError('cannot verify standard input at the prompt; specify a file');
  return { name: 'standard input', chunks: input };
}
