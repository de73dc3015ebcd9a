/** Decides whether a restore may start or resume, advances the cluster's clocks, takes over the restore marker, and closes an empty cluster to clients. */

import { equalBytes } from '../../src/base/bytes.ts';
import { isUnderPrefix, showStoredKey } from '../../src/base/databases.ts';
import { KvError } from '../../src/base/errors.ts';
import { LOADING_LEVEL } from '../../src/membership/config/feature-level.ts';
import { type Marker, NO_BACKUP } from '../../src/wire/requests/backup.ts';
import { atOption } from '../backup/chain/chain.ts';
import type { BackupHeader } from '../backup/layout.ts';
import { shortKey } from '../text/byte-encoding.ts';
import { UsageError } from '../usage-error.ts';
import { type Selection, targetPrefixes } from './selection.ts';
import type { StepSender } from './step-sender.ts';

export interface RestorePlan extends Selection {
  readonly header: Pick<BackupHeader, 'id' | 'takenAtMs' | 'redisBehavior'>;
  /** Those of the selected keys. Only `into` needs them. */
  readonly databases?: readonly number[];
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
  /** The writes must leave existing keys alone, because applications may be running. */
  readonly ifAbsent: boolean;
  /** Other clients get `LOADING` until the restore has finished. */
  readonly isLoading: boolean;
  /** The cluster's feature level allows neither of these. */
  readonly isUnguarded: boolean;
}

export interface Assessment extends Pick<Begun, 'earlier' | 'blocks' | 'ifAbsent' | 'isUnguarded'> {
  /** That of the marker, or of its absence. */
  readonly version: readonly [time: number, node: number];
  /** The restore is to close the cluster. */
  readonly loads: boolean;
}

export const ABANDON = 'end it with "kvcli restore --abandon"';
const ALL_KEYS = new Uint8Array(0);

/** Changes nothing. @throws UsageError if the restore would be refused. KvError otherwise. */
export async function assessRestore(sender: StepSender, plan: RestorePlan): Promise<Assessment> {
  const { marker, version, canLoad = false } = await sender.send({ step: 'inspect' });
  const isBeside = plan.isMissingOnly === true || plan.into !== undefined;
  if (isBeside && !canLoad) throw levelError(plan.into === undefined ? '--missing-only' : '--into');
  const common = { version, isUnguarded: !canLoad };
  // Keys may have changed since an earlier run restored them, so --overwrite starts over.
  if (marker !== undefined && !plan.overwrite) {
    if (!isSameRestore(marker, plan)) throw otherRestoreError(marker);
    return {
      ...common,
      earlier: 'same',
      blocks: marker.blocks,
      ifAbsent: marker.ifAbsent === true,
      loads: false,
    };
  }
  // The run that takes a load over also ends it.
  if (marker?.load !== undefined && !coversKeys(plan, marker)) throw otherRestoreError(marker);
  const loads = canLoad && !isBeside && !(await hasKey(sender, ALL_KEYS));
  if (!loads && !plan.overwrite && plan.isMissingOnly !== true)
    for (const prefix of targetPrefixes(plan, plan.databases ?? []))
      if (await hasKey(sender, prefix)) throw notEmptyError(prefix);
  const ifAbsent = canLoad && !loads && !plan.overwrite;
  return { ...common, earlier: marker === undefined ? 'none' : 'other', blocks: 0, ifAbsent, loads };
}

/** @throws UsageError if the restore is refused, in which case no key has changed. KvError otherwise. */
export async function beginRestore(sender: StepSender, plan: RestorePlan): Promise<Begun> {
  const { header, prefix, into, isMissingOnly, run } = plan;
  for (;;) {
    const { version, loads, ...assessment } = await assessRestore(sender, plan);
    const { earlier, blocks, ifAbsent } = assessment;
    const unreached = await advanceClocks(sender, plan.versionTime);
    const next = {
      backup: header.id,
      takenAtMs: header.takenAtMs,
      prefix,
      into,
      isMissingOnly,
      ifAbsent,
      run,
      blocks,
    };
    const { begun, load } = await sender.send({ step: 'begin', ...next, version, loads });
    // The marker has changed since it was inspected.
    if (begun !== true) continue;
    const closes = load === 'checking' && (loads || earlier === 'same');
    if (closes) await closeCluster(sender, plan);
    return { ...assessment, unreached, isLoading: closes || load === 'writing' };
  }
}

/** A client may have written since the first probe, so only one after the cluster is closed proves that it is empty. */
async function closeCluster(sender: StepSender, { run, prefix, overwrite }: RestorePlan): Promise<void> {
  let isTaken: boolean;
  try {
    const { epoch } = await sender.send({ step: 'load', run });
    isTaken = !overwrite && (await hasKey(sender, prefix, epoch));
    await sender.send(isTaken ? { step: 'finish', run } : { step: 'progress', run, blocks: 0 });
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    throw new UsageError(
      `the restore stopped while it was closing the cluster to clients: ${error.message}`,
      {
        advice: `clients may get LOADING until you run it again, or ${ABANDON}`,
        cause: error,
      },
    );
  }
  if (isTaken) throw notEmptyError(prefix);
}

export function levelError(option: string): UsageError {
  return new UsageError(`${option} needs cluster feature level ${LOADING_LEVEL}`, {
    advice: 'upgrade all nodes; "kvcli status" shows which nodes hold the level back',
  });
}

function isSameRestore(
  marker: Marker,
  { header, prefix, into, isMissingOnly = false }: RestorePlan,
): boolean {
  return (
    marker.backup === header.id &&
    equalBytes(marker.prefix, prefix) &&
    equalBytes(marker.into ?? ALL_KEYS, into ?? ALL_KEYS) &&
    (marker.isMissingOnly ?? false) === isMissingOnly
  );
}

/** Whether the selection includes every key that the marker's does, under the same name. */
function coversKeys({ prefix, into }: Selection, marker: Marker): boolean {
  return into === undefined && (prefix.length === 0 || isUnderPrefix(marker.prefix, prefix));
}

function otherRestoreError({ backup, takenAtMs, prefix, into, isMissingOnly }: Marker): UsageError {
  if (backup === NO_BACKUP)
    return new UsageError('"kvcli restore --abandon" is unfinished', { advice: 'run it again' });
  const options = [
    prefix.length === 0 ? 'without --prefix' : `with --prefix ${showStoredKey(prefix, shortKey)}`,
    ...(into === undefined ? [] : [`with --into ${shortKey(into)}`]),
    ...(isMissingOnly === true ? ['with --missing-only'] : []),
  ];
  return new UsageError(
    `the restore of backup ${backup}, taken at ${new Date(takenAtMs).toJSON()}, ${options.join(', ')} is unfinished`,
    {
      advice: `run that restore again to finish it (for a directory, with ${atOption(takenAtMs)}), or ${ABANDON}, which keeps the keys that it wrote`,
    },
  );
}

async function hasKey(sender: StepSender, prefix: Uint8Array, epoch?: number): Promise<boolean> {
  let cursor: Uint8Array | undefined;
  do {
    const page = await sender.send({ step: 'probe', prefix, cursor, epoch });
    if (page.found === true) return true;
    cursor = page.cursor;
  } while (cursor !== undefined);
  return false;
}

function notEmptyError(prefix: Uint8Array): UsageError {
  const cause =
    prefix.length === 0 ? 'is not empty' : `has keys with the prefix ${showStoredKey(prefix, shortKey)}`;
  return new UsageError(`the cluster ${cause}`, {
    advice:
      '--missing-only adds only the keys that are absent, --into restores under a new prefix, and --overwrite replaces existing keys; --dry-run shows the effect of each',
  });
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
