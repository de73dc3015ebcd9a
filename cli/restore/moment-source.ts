/** Opens what `kvcli restore` is given. Of a continuous backup, it chooses a moment, and merges that into a temporary full backup. */
import { isUnderPrefix } from '../../src/base/databases.ts';
import { atOption, Chain, type Moment, mainFileOf, timeText } from '../backup/chain/chain.ts';
import { fullOrigin, recordsOf, writeRecords } from '../backup/chain/moment.ts';
import { BackupWriter } from '../backup/writer.ts';
import { startSteps } from '../output/progress.ts';
import { writeWarning } from '../output/warning.ts';
import type { Session } from '../session.ts';
import { isDirectory } from '../transfer/files.ts';
import { type GivenTime, timeMsOf } from '../transfer/given-time.ts';
import { UsageError } from '../usage-error.ts';
import { BackupSource } from './backup-source.ts';

export interface MomentOptions {
  readonly key: string | undefined;
  /** Undefined for the latest moment. */
  readonly at?: GivenTime;
  /** Empty for all keys. */
  readonly prefix: Uint8Array;
  readonly quiet?: true;
}

/** @throws UsageError */
export async function openFileOrMoment(
  session: Session,
  path: string,
  options: MomentOptions,
): Promise<BackupSource> {
  if (path !== '-' && (await isDirectory(path))) return openMoment(session, path, options);
  const source = await BackupSource.open(session, path);
  if (options.at === undefined) return source;
  await source.close();
  throw new UsageError(
    `${source.name} has only one moment; --at needs the directory of "kvcli backup --follow"`,
  );
}

/** The backup has the id of its moment, so that an interrupted restore can resume. */
async function openMoment(session: Session, path: string, options: MomentOptions): Promise<BackupSource> {
  const { output, clock, signal } = session;
  const { key, prefix, at, quiet = false } = options;
  const chain = await Chain.open(path, key);
  const moment = chooseMoment(session, chain, at === undefined ? Infinity : timeMsOf(at, clock));
  let totalBytes = 0;
  for (const file of chain.filesOf(moment)) totalBytes += await chain.bytesOf(file);
  const header = await chain.headerOf(mainFileOf(moment));
  // The latest moment, or that of a period ago, is another one by the time that the command is repeated.
  const resume = at !== undefined && 'atMs' in at ? '' : `; to choose it again, use ${atOption(moment.atMs)}`;
  const text = `the moment ${timeText(moment.atMs)} of cluster ${header.clusterId}${resume}`;
  output.note(
    session.settings.json ? JSON.stringify({ moment: timeText(moment.atMs) }) : `kvcli: reading ${text}`,
  );
  const progress = startSteps({ output, clock, label: 'read', quiet });
  const records = recordsOf(chain, moment, {
    signal,
    wants: (stored) => prefix.length === 0 || isUnderPrefix(stored, prefix),
    onProgress: (bytes) => progress.update(bytes, totalBytes, `${Math.floor((100 * bytes) / totalBytes)}%`),
  });
  try {
    return await BackupSource.spool(path, signal, async (write) => {
      const writer = await BackupWriter.start(write, fullOrigin(header), key, header.chain.moment);
      await writeRecords(writer, records);
      await writer.finish();
    });
  } finally {
    progress.stop();
  }
}

function chooseMoment(session: Session, chain: Chain, beforeMs: number): Moment {
  const moment = chain.momentBefore(beforeMs);
  const oldest = chain.spans[0]?.moments[0];
  if (
    moment === undefined ||
    (oldest !== undefined && moment.sequence < Math.min(oldest.sequence, chain.firstKept))
  )
    throw new UsageError(`${chain.path} has no moment before ${timeText(beforeMs)}`, {
      advice: `its oldest is ${timeText((oldest ?? chain.moments[0]!).atMs)}; choose a later time`,
    });
  if (moment !== chain.moments.at(-1) && chain.momentAt(moment.sequence + 1) === undefined)
    writeWarning(
      session,
      `${chain.missing(moment.sequence + 1).message}, which may have had a later moment before that time`,
    );
  return moment;
}
