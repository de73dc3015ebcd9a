/** Finds out what a restore would meet, and changes nothing. */

import type { Executor } from '../../../service/execution/executor.ts';
import type { BackupRecord } from '../../../wire/backup-records.ts';
import { RECORD_STATES, type RecordState } from '../../../wire/requests/backup.ts';
import { RESTORE_WRITE_MS } from '../../../wire/restore-timing.ts';
import { hasExpired, RESTORE_TERMS } from './record-writer.ts';

const IN_FLIGHT_MAX = 128;
/** Shedding one read would fail the whole request. */
const EXECUTION = { terms: RESTORE_TERMS.admitted(), timeoutMs: RESTORE_WRITE_MS };

/** Resolves with an index into {@link RECORD_STATES} for each record. @throws KvError if a key cannot be read. */
export async function previewRecords(
  executor: Executor,
  records: readonly BackupRecord[],
): Promise<Uint8Array> {
  const states: RecordState[] = [];
  for (let from = 0; from < records.length; from += IN_FLIGHT_MAX) {
    const some = records.slice(from, from + IN_FLIGHT_MAX);
    states.push(...(await Promise.all(some.map((record) => stateOf(executor, record)))));
  }
  return Uint8Array.from(states, (state) => RECORD_STATES.indexOf(state));
}

async function stateOf(executor: Executor, record: BackupRecord): Promise<RecordState> {
  if (hasExpired(record, executor.clock.wallMs())) return 'expired';
  const { result } = await executor.read(record.key, { op: 'describe' }, 0, EXECUTION);
  return result.exists ? 'present' : 'absent';
}
