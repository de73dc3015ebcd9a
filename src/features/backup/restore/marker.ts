/**
 * The restore marker: one record in the system keyspace that exists while a restore is unfinished (`storage/FORMAT.md`).
 * It lets any client resume the restore, and lets any node recognize a request that arrives too late.
 */

import { definite } from '../../../base/errors.ts';
import { RESTORE_KEY } from '../../../base/system-keys.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import { pairOf } from '../../../ops/keys.ts';
import { slotOf } from '../../../ring/slot.ts';
import { NODE_TERMS } from '../../../scheduling/request-terms.ts';
import type { Executor } from '../../../service/execution/executor.ts';
import { VERSION_TIME_MAX, type Version } from '../../../version/version.ts';
import { decodeBody, encodeBody } from '../../../wire/body.ts';
import { MARKER, type Marker } from '../../../wire/requests/backup.ts';
import { parse } from '../../../wire/schema.ts';

export interface FoundMarker {
  readonly marker: Marker | undefined;
  /** Without a marker, the version of its tombstone, if there is one. */
  readonly version: Version;
}

const FORMAT = 1;
const EXECUTION = { terms: NODE_TERMS, timeoutMs: 0 };

/** @throws KvError if a majority of the marker's replicas cannot be read. */
export async function readMarker(executor: Executor): Promise<FoundMarker> {
  // A majority intersects the quorum of every atomic write, whatever the cluster's default R is.
  const owners = executor.coordinator.placement.owners(slotOf(executor.keyRef(RESTORE_KEY).hashHi));
  const { result, version } = await executor.read(
    RESTORE_KEY,
    { op: 'get' },
    majority(owners.length),
    EXECUTION,
  );
  if (result.entry === null) return { marker: undefined, version };
  const body = decodeBody(result.entry.value);
  const marker = body?.format === FORMAT ? parse(MARKER, body) : undefined;
  if (marker !== undefined) return { marker, version };
  throw definite('BAD_REQUEST', 'a newer version of Quoral began a restore; finish it with that version');
}

/**
 * Replaces the marker that was found, or deletes it if `next` is undefined.
 * @throws KvError `BUSY` if it has changed since, or an error of the store, which may be indeterminate.
 */
export async function replaceMarker(
  executor: Executor,
  found: FoundMarker,
  next: Marker | undefined,
): Promise<void> {
  const condition = found.marker === undefined ? 'absent' : pairOf(found.version);
  const operation =
    next === undefined
      ? ({ op: 'delete', if: condition } as const)
      : ({ op: 'set', value: encodeBody({ format: FORMAT, ...next }), if: condition } as const);
  // Any bound keeps the marker off the fast path, where its version time would not advance.
  const { result } = await executor.write(RESTORE_KEY, operation, {
    ...EXECUTION,
    timeMax: VERSION_TIME_MAX,
  });
  if (!result.done) throw definite('BUSY', 'the progress of the restore changed meanwhile; try again');
}
