/** `kvcli backup list DIR` and `kvcli backup verify DIR`. Neither contacts a node, and both may run beside the follower. */
import { formatBytes, formatCount, plural } from '../../src/base/quantity.ts';
import { Chain, type ChainFile, type LinkedHeader, type Span, timeText } from '../backup/chain/chain.ts';
import { unlessDamaged } from '../backup/chain/tip.ts';
import { readKeyFile } from '../backup/encryption.ts';
import { DamagedBackup } from '../backup/reader.ts';
import { viewError, writeError } from '../output/error-view.ts';
import { writeJson, writeLine } from '../output/output.ts';
import { startSteps } from '../output/progress.ts';
import { renderTable, styleOf } from '../output/table.ts';
import { writeWarning } from '../output/warning.ts';
import { DONE, type ExitCode, FAILED, type Session } from '../session.ts';
import { systemCode } from '../system-error.ts';
import { UsageError } from '../usage-error.ts';
import type { BackupOptions } from './backup.ts';

const COLUMNS = [
  { title: 'FROM' },
  { title: 'TO' },
  { title: 'MOMENTS', align: 'right' },
  { title: 'SIZE', align: 'right' },
  { title: 'FULL BACKUP', dropOrder: 1 },
] as const;

/** Prints a row for each full backup with its increments. It reads only names, and so needs no key. */
export async function listBackups(session: Session, path: string): Promise<ExitCode> {
  const { output, settings } = session;
  const chain = await Chain.open(path, undefined);
  const rows = [];
  for (const span of chain.spans) rows.push(await rowOf(chain, span));
  if (settings.json) for (const row of rows) await writeJson(output, row);
  else {
    const cells = rows.map((row) => [
      row.from,
      row.to,
      formatCount(row.moments),
      formatBytes(row.bytes),
      row.full,
    ]);
    await output.write(renderTable(COLUMNS, cells, styleOf(output)));
  }
  for (const { message } of chain.problems) writeWarning(session, message);
  return DONE;
}

async function rowOf(chain: Chain, { full, moments }: Span) {
  let bytes = 0;
  for (const { files } of moments) for (const file of files) bytes += await chain.bytesOf(file);
  return {
    from: timeText(full.atMs),
    to: timeText(moments.at(-1)!.atMs),
    moments: moments.length,
    bytes,
    full: full.name,
  };
}

/** Reads every file, and reports every problem. */
export async function verifyDirectory(
  session: Session,
  path: string,
  options: BackupOptions,
): Promise<ExitCode> {
  const { output, settings } = session;
  const chain = await Chain.open(path, await readKeyFile(options.keyFile));
  const { problems, header, bytes } = await verifyFiles(session, chain, options);
  for (const problem of problems)
    writeError(output, viewError(problem, 'reads'), {
      program: 'kvcli',
      effect: 'reads',
      json: settings.json && !settings.csv,
    });
  if (problems.length > 0) return FAILED;
  if (header === undefined) throw chain.missing(chain.firstKept);
  const moments = chain.moments.filter(({ sequence }) => sequence >= chain.firstKept);
  const [from, to] = [timeText(moments[0]!.atMs), timeText(moments.at(-1)!.atMs)];
  const { clusterId, isEncrypted: encrypted } = header;
  if (settings.json)
    await writeJson(output, { clusterId, from, to, moments: moments.length, encrypted, bytes });
  else {
    const size = `${formatBytes(bytes)}, ${encrypted ? 'encrypted' : 'not encrypted'}`;
    await writeLine(
      output,
      `verified ${plural(moments.length, 'moment')} of cluster ${clusterId} from ${from} to ${to}, ${size}`,
    );
  }
  return DONE;
}

/** `header` is that of the last sound file. */
async function verifyFiles({ output, clock, signal }: Session, chain: Chain, { quiet }: BackupOptions) {
  const { problems } = chain;
  const files = chain.files.filter(({ kind, sequence }) => kind !== 'first' && sequence >= chain.firstKept);
  const progress = startSteps({ output, clock, label: 'verify', quiet });
  const onBlock = () => {
    if (signal.aborted) throw new UsageError('verification interrupted');
  };
  let header: LinkedHeader | undefined;
  let bytes = 0;
  const verify = async (file: ChainFile): Promise<void> => {
    const [earlier, verified] = [header, await chain.verifyFile(file, onBlock)];
    header = verified.header;
    bytes += verified.bytes;
    if (earlier !== undefined && earlier.chain.sequence >= file.sequence - 1)
      chain.requireLinked(earlier, header);
  };
  try {
    for (const [i, file] of files.entries()) {
      progress.update(i, files.length, `${formatCount(i)} of ${plural(files.length, 'file')}`);
      const problem = await unlessDamaged(verify(file)).catch((error: unknown) =>
        unlessExpired(chain, file, error),
      );
      if (problem instanceof DamagedBackup) problems.push(problem);
    }
  } finally {
    progress.stop();
  }
  return { problems, header, bytes };
}

/** Retention may have deleted the file since the listing. */
async function unlessExpired(chain: Chain, { sequence, kind }: ChainFile, error: unknown): Promise<void> {
  if (systemCode(error) !== 'ENOENT') throw error;
  const { firstKept } = await chain.relist();
  if (sequence > firstKept || (sequence === firstKept && kind === 'full')) throw error;
}
