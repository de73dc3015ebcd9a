/** Decides whether a restore may start or resume, advances the cluster's clocks, and takes over the restore marker. */

import { equalBytes } from '../../src/base/bytes.ts';
import { showStoredKey } from '../../src/base/databases.ts';
import { KvError } from '../../src/base/errors.ts';
import type { Marker } from '../../src/wire/requests/backup.ts';
import type { BackupHeader } from '../backup/layout.ts';
import { shortKey } from '../text/byte-encoding.ts';
import { UsageError } from '../usage-error.ts';
import type { StepSender } from './step-sender.ts';

export interface RestorePlan {
  readonly header: Pick<BackupHeader, 'id' | 'takenAtMs' | 'redisBehavior'>;
  /** Empty for all keys. */
  readonly prefix: Uint8Array;
  readonly overwrite: boolean;
  /** New versions must exceed this time; 0 for no such limit. */
  readonly versionTime: number;
  /** Unique to this run. */
  readonly run: string;
}

export interface Begun {
  /** The unfinished restore that this run took over, if any. Its last writes may still be in flight. */
  readonly earlier: 'none' | 'same' | 'other';
  /** The number of blocks that are already restored. */
  readonly blocks: number;
  /** The members whose clocks could not be advanced, because they are down. */
  readonly unreached: readonly string[];
}

/** @throws UsageError if the restore is refused, in which case no key has changed. KvError otherwise. */
export async function beginRestore(sender: StepSender, plan: RestorePlan): Promise<Begun> {
  const { header, prefix, run } = plan;
  for (;;) {
    const { marker, version } = await sender.send({ step: 'inspect' });
    // Keys may have changed since an earlier run restored them, so --overwrite starts over.
    const resumes = marker !== undefined && !plan.overwrite && isSameRestore(marker, plan);
    const earlier = marker === undefined ? 'none' : resumes ? 'same' : 'other';
    if (earlier === 'other' && !plan.overwrite) throw otherRestoreError(marker!);
    if (earlier === 'none' && !plan.overwrite) await requireEmpty(sender, prefix);
    const unreached = await advanceClocks(sender, plan.versionTime);
    const blocks = earlier === 'same' ? marker!.blocks : 0;
    const next = { backup: header.id, takenAtMs: header.takenAtMs, prefix, run, blocks };
    const { begun } = await sender.send({ step: 'begin', ...next, version });
    // Otherwise the marker has changed since it was inspected.
    if (begun === true) return { earlier, blocks, unreached };
  }
}

function isSameRestore(marker: Marker, { header, prefix }: RestorePlan): boolean {
  return marker.backup === header.id && equalBytes(marker.prefix, prefix);
}

function otherRestoreError(marker: Marker): UsageError {
  const { prefix } = marker;
  const takenAt = new Date(marker.takenAtMs).toJSON();
  const part = prefix.length === 0 ? 'without --prefix' : `with --prefix ${showStoredKey(prefix, shortKey)}`;
  return new UsageError(
    `the restore of backup ${marker.backup}, taken at ${takenAt}, ${part} is unfinished`,
    {
      advice:
        'run that restore again to finish it, or abandon it with --overwrite, which keeps the keys that it wrote',
    },
  );
}

async function requireEmpty(sender: StepSender, prefix: Uint8Array): Promise<void> {
  let cursor: Uint8Array | undefined;
  do {
    const page = await sender.send({ step: 'probe', prefix, cursor });
    if (page.found === true) {
      const cause =
        prefix.length === 0 ? 'is not empty' : `has keys with the prefix ${showStoredKey(prefix, shortKey)}`;
      throw new UsageError(`the cluster ${cause}`, {
        advice: 'with --overwrite, the keys of the backup replace existing ones, and all other keys stay',
      });
    }
    cursor = page.cursor;
  } while (cursor !== undefined);
}

async function advanceClocks(sender: StepSender, time: number): Promise<readonly string[]> {
  if (time === 0) return [];
  try {
    return (await sender.send({ step: 'clock', time })).unreached;
  } catch (error) {
    if (!(error instanceof KvError) || error.code !== 'TOO_LARGE') throw error;
    throw new UsageError(`fencing tokens cannot keep growing: ${error.message}`, {
      advice:
        "correct the nodes' clocks, or use --reset-tokens and reset every resource that checks lock tokens",
      cause: error,
    });
  }
}
