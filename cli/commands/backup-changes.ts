/**
 * `kvcli backup changes DIR --since TIME|POSITION`: prints the changed keys of each moment as JSON lines, the oldest moment first.
 *
 * A line's position names the last moment that is printed completely with it. Only the last line of a moment therefore has that moment's
 * own position, and a reader that resumes from any line misses nothing.
 */
import { stat } from 'node:fs/promises';
import { databaseField, databaseOf, hasUserPrefix, userKey } from '../../src/base/databases.ts';
import { isSystemKey } from '../../src/base/system-keys.ts';
import {
  Chain,
  fileOf,
  type LinkedHeader,
  type Moment,
  mainFileOf,
  timeText,
} from '../backup/chain/chain.ts';
import { ChangeReader, type KeyChange } from '../backup/chain/changes.ts';
import { readKeyFile } from '../backup/encryption.ts';
import { writeWarning } from '../output/warning.ts';
import { DONE, type ExitCode, FAILED, pause, type Session } from '../session.ts';
import { decodeArgument, jsonBytes, showJson } from '../text/byte-encoding.ts';
import { type GivenTime, parseTime, timeMsOf } from '../transfer/given-time.ts';
import { recordJson } from '../transfer/record-line.ts';
import { UsageError } from '../usage-error.ts';

export interface ChangesOptions {
  readonly keyFile: string | undefined;
  readonly since: GivenTime | { readonly sequence: number; readonly position: string };
  /** Encoded like a key. */
  readonly prefix?: string;
  readonly follow: boolean;
}

/** A moment's sequence number, and the start of its id. */
const POSITION = /^(\d+):[0-9a-f]{8}$/;
const POLL_MS = 500;
/** A directory's time of change is coarse, and some file systems do not keep it. */
const RELIST_MS_MAX = 10_000;
const BATCH_CHARACTERS = 64 * 1024;

/** @throws UsageError */
export function parseTimeOrPosition(text: string): ChangesOptions['since'] {
  const [position, sequence] = POSITION.exec(text.trim()) ?? [];
  return position === undefined ? parseTime(text) : { sequence: Number(sequence), position };
}

export async function printChanges(
  session: Session,
  path: string,
  options: ChangesOptions,
): Promise<ExitCode> {
  const { output, settings, signal } = session;
  if (settings.csv) throw new UsageError('changes cannot be written as CSV', { advice: 'omit --output csv' });
  const chain = await Chain.open(path, await readKeyFile(options.keyFile));
  try {
    await printFrom(session, chain, options);
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  if (!signal.aborted || options.follow) return DONE;
  output.note('kvcli: interrupted');
  return FAILED;
}

async function printFrom(session: Session, listed: Chain, options: ChangesOptions): Promise<void> {
  const { signal } = session;
  const reader = new ChangeReader({ wants: keyFilter(session, options), signal });
  const watcher = new DirectoryWatcher(session);
  let chain = listed;
  let before = await startOf(session, chain, options);
  let earlier = await chain.headerOf(mainFileOf(before));
  let awaited = 0;
  while (!signal.aborted) {
    const sequence = before.sequence + 1;
    const moment = chain.momentAt(sequence);
    if (moment !== undefined) {
      const header = await chain.headerOf(fileOf(moment, 'increment') ?? mainFileOf(moment));
      chain.requireLinked(earlier, header);
      await printMoment(session, reader.changes(chain, before, moment), earlier, header);
      [before, earlier] = [moment, header];
      continue;
    }
    if (sequence < chain.firstKept) throw expired(chain, positionOf(earlier));
    const hasHole = chain.moments.some((later) => later.sequence > sequence);
    if (!options.follow && hasHole) throw chain.missing(sequence);
    if (!options.follow) return;
    // A copy of the directory gets its files in any order.
    if (hasHole && awaited !== sequence)
      writeWarning(session, `${chain.missing(sequence).message}; waiting for it`);
    if (hasHole) awaited = sequence;
    chain = await watcher.next(chain);
  }
}

/** As in an export, a prefix applies to every database unless one is selected. */
function keyFilter({ settings, db }: Session, options: ChangesOptions): (key: Uint8Array) => boolean {
  const prefix = decodeArgument(options.prefix ?? '', settings.keys, 'prefix');
  return (key) =>
    !isSystemKey(key) && hasUserPrefix(key, prefix) && (db === undefined || databaseOf(key) === db);
}

/** The moment after which the changes are wanted. */
async function startOf(session: Session, chain: Chain, { since }: ChangesOptions): Promise<Moment> {
  const oldest = chain.momentAt(chain.firstKept) ?? chain.moments[0]!;
  if ('position' in since) {
    if (since.sequence < oldest.sequence) throw expired(chain, since.position);
    const moment = chain.momentAt(since.sequence);
    if (moment !== undefined && positionOf(await chain.headerOf(mainFileOf(moment))) === since.position)
      return moment;
    throw new UsageError(`${chain.path} has no position ${since.position}`, {
      advice: 'check that it is from this directory, and that no file is missing',
    });
  }
  const moment = chain.momentBefore(timeMsOf(since, session.clock));
  if (moment !== undefined && moment.sequence >= oldest.sequence) return moment;
  writeWarning(session, `${chain.path} has only the changes after ${timeText(oldest.atMs)}`);
  return oldest;
}

function expired(chain: Chain, position: string): UsageError {
  return new UsageError(`${chain.path} no longer has the changes after position ${position}`, {
    advice: 'start again from an export, and with its time as --since',
  });
}

function positionOf({ chain }: LinkedHeader): string {
  return `${chain.sequence}:${chain.moment.slice(0, 8)}`;
}

async function printMoment(
  { output }: Session,
  changes: AsyncIterable<KeyChange>,
  earlier: LinkedHeader,
  header: LinkedHeader,
): Promise<void> {
  const time = timeText(header.takenAtMs);
  const lineOf = (change: KeyChange, position: string) =>
    `${showJson({ time, position, ...changeJson(change) })}\n`;
  const unfinished = positionOf(earlier);
  let held: KeyChange | undefined;
  let batch = '';
  for await (const change of changes) {
    if (held !== undefined) batch += lineOf(held, unfinished);
    held = change;
    if (batch.length < BATCH_CHARACTERS) continue;
    await output.write(batch);
    batch = '';
  }
  if (held !== undefined) await output.write(batch + lineOf(held, positionOf(header)));
}

function changeJson(change: KeyChange): object {
  const key = userKey(change.key);
  if (change.kind === 'value')
    return recordJson({
      key,
      db: databaseOf(change.key),
      value: change.value,
      expiresAtMs: change.expiryMs || null,
    });
  const named = { ...jsonBytes('key', key), ...databaseField(change.key) };
  if (change.kind === 'deleted') return { ...named, deleted: true };
  return {
    ...named,
    type: change.type,
    bytes: change.bytes,
    ...(change.expiryMs > 0 && { expiresAt: change.expiryMs }),
  };
}

/** Lists a directory again only when it may have changed, because it can have a hundred thousand files. */
class DirectoryWatcher {
  readonly #session: Session;
  #changedAtMs: number | undefined;

  constructor(session: Session) {
    this.#session = session;
  }

  async next(chain: Chain): Promise<Chain> {
    const { clock, signal } = this.#session;
    for (let waitedMs = 0; waitedMs < RELIST_MS_MAX && !signal.aborted; waitedMs += POLL_MS) {
      await pause(clock, POLL_MS, signal);
      const earlierMs = this.#changedAtMs;
      this.#changedAtMs = (await stat(chain.path).catch(() => undefined))?.mtimeMs;
      if (this.#changedAtMs !== earlierMs) break;
    }
    return chain.relist();
  }
}
