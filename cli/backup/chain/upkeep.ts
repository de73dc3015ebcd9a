/**
 * Keeps a backup directory quick to restore and bounded in size, beside the running increments and without the nodes. A *merge* writes
 * the latest moment as a full backup. *Retention* deletes the files before a full backup, once no kept moment needs them.
 */
import { rm } from 'node:fs/promises';
import { fileError } from '../../system-error.ts';
import { AtomicFile } from '../../transfer/files.ts';
import { type Chain, type ChainFile, chainFile, type Moment, mainFileOf, type Span } from './chain.ts';
import { fullOrigin, recordsOf, writeRecords } from './moment.ts';
import { type Destination, NewFile } from './new-file.ts';

/** The newest span. */
export interface SpanSize {
  readonly fullBytes: number;
  readonly incrementBytes: number;
  readonly increments: number;
  /** The age of the full backup. */
  readonly ageMs: number;
}

/** A day's worth, at the default interval. A restore opens each of them. */
const INCREMENTS_MAX = 8640;
/** Below this, increments are not worth a merge, however small the full backup is. */
const INCREMENT_BYTES_MIN = 16 * 1024 * 1024;
/** Retention deletes whole spans, so a moment outlives its period by up to this share. */
const SPAN_SHARE_OF_KEEP = 1 / 4;

export function needsMerge(
  { fullBytes, incrementBytes, increments, ageMs }: SpanSize,
  keepMs: number,
): boolean {
  if (increments === 0) return false;
  // The increments after a full backup copy each busy paged value once more. That can weigh as much as the full backup, and must not
  // cause the next merge by itself.
  const outweighs = incrementBytes > 2 * fullBytes + INCREMENT_BYTES_MIN;
  return outweighs || increments >= INCREMENTS_MAX || ageMs >= keepMs * SPAN_SHARE_OF_KEEP;
}

/** Measures the newest span again and again, with one `stat` for each file. */
export class SpanMeter {
  #bytes = new Map<string, number>();

  async measure(chain: Chain, { full, moments }: Span, nowMs: number): Promise<SpanSize> {
    const bytes = new Map<string, number>();
    for (const file of moments.map(mainFileOf))
      bytes.set(file.name, this.#bytes.get(file.name) ?? (await chain.bytesOf(file)));
    this.#bytes = bytes;
    const fullBytes = bytes.get(full.name)!;
    const incrementBytes = bytes.values().reduce((sum, each) => sum + each) - fullBytes;
    return { fullBytes, incrementBytes, increments: moments.length - 1, ageMs: nowMs - full.atMs };
  }
}

/** No increment after `moment` may need the pages of an earlier one. @throws UsageError */
export async function merge(
  chain: Chain,
  moment: Moment,
  to: Destination & { signal: AbortSignal },
): Promise<void> {
  const file = await NewFile.create(to, fullOrigin(await chain.headerOf(mainFileOf(moment))));
  try {
    await writeRecords(file.writer, recordsOf(chain, moment, { signal: to.signal }));
    await file.commit();
  } finally {
    await file.discard();
  }
}

/** Deletes the files that the state at `oldestMs` and all later ones do not need. @throws UsageError */
export async function applyRetention(chain: Chain, oldestMs: number, signal: AbortSignal): Promise<void> {
  const oldest = chain.momentBefore(oldestMs)?.sequence ?? 0;
  const full = chain.files.findLast(({ kind, sequence }) => kind === 'full' && sequence <= oldest);
  if (full === undefined) return;
  const isExpired = ({ sequence, kind }: ChainFile) =>
    sequence < full.sequence || (sequence === full.sequence && kind === 'increment');
  const expired = chain.files.filter(isExpired);
  if (expired.length === 0) return;
  // The old files could still replace a damaged full backup.
  await chain.verifyFile(full, () => signal.throwIfAborted());
  if (chain.firstKept < full.sequence) await mark(chain, full);
  for (const file of expired) {
    signal.throwIfAborted();
    await rm(chain.pathOf(file), { force: true }).catch((error: unknown) => {
      throw fileError('write', chain.pathOf(file), error);
    });
  }
}

/** The marker tells the remains of an interrupted retention from a chain that has lost its first files. */
async function mark(chain: Chain, { sequence, atMs }: ChainFile): Promise<void> {
  const marker = await AtomicFile.create(chain.pathOf(chainFile(sequence, atMs, 'first')));
  try {
    await marker.commit();
  } finally {
    await marker.discard();
  }
}
