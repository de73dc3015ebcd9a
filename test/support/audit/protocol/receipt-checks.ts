/** Checks that the result of an atomic operation still covers each request that its base covers (`src/docs/atomic-operations.md`). */
import { wholeOf } from '../../../../src/base/bytes.ts';
import {
  type ClientEntry,
  decodeReceipts,
  type Receipts,
} from '../../../../src/replication/atomic/receipts/receipt-codec.ts';
import { receiptsStart, valueStart } from '../../../../src/version/record.ts';
import { formatVersion } from '../../../../src/version/version.ts';
import { type AuditedKey, keyText } from '../audited-keys.ts';
import type { Blame } from '../audited-node.ts';
import type { KnownRecord } from './ledger.ts';

export function checkReceipts(key: AuditedKey, record: KnownRecord, base: KnownRecord, blame: Blame): void {
  const after = receiptsIn(record);
  if (after === undefined) return;
  const { time } = base.version;
  const before = receiptsIn(base) ?? { retryHorizon: time, firstHorizon: time, entries: [] };
  const report = (problem: string): void =>
    blame('retry', `${formatVersion(record.version)} of ${keyText(key)} ${problem}`);
  if (after.retryHorizon < before.retryHorizon || after.firstHorizon < before.firstHorizon)
    report(`has a lower horizon than its base ${formatVersion(base.version)}`);
  else if (!before.entries.every((entry) => covers(after, entry)))
    report(`forgets a request of its base ${formatVersion(base.version)}`);
  else if (after.entries.some(({ stamp }) => stamp > record.version.time))
    report('is below the stamp of one of its requests');
}

function receiptsIn({ bytes }: KnownRecord): Receipts | undefined {
  const from = receiptsStart(bytes);
  return from < 0 ? undefined : decodeReceipts(wholeOf(bytes), from, valueStart(bytes));
}

function covers({ retryHorizon, entries }: Receipts, old: ClientEntry): boolean {
  if (old.stamp <= retryHorizon) return true;
  const entry = entries.find(({ client }) => client === old.client);
  if (entry === undefined || entry.acknowledged < old.acknowledged) return false;
  const kept = new Set(entry.receipts.map(({ sequence }) => sequence));
  return old.receipts.every(({ sequence }) => sequence < entry.acknowledged || kept.has(sequence));
}
