/** Describes a complete backup file, as text and as the fields of `--json`. */
import { formatBytes, plural } from '../../src/base/quantity.ts';
import { INCREMENT_VERSION } from './layout.ts';
import type { VerifiedBackup } from './reader.ts';

/** For example `1,200 keys of cluster 7f3a as of 2030-01-01T00:00:00.000Z, 84.1 KiB, encrypted`. */
export function summaryText({ header, totals, fileBytes }: VerifiedBackup): string {
  const takenAt = new Date(header.takenAtMs).toISOString();
  const encryption = header.isEncrypted ? 'encrypted' : 'not encrypted';
  const content = header.formatVersion === INCREMENT_VERSION ? 'an increment' : plural(totals.keys, 'key');
  return `${content} of cluster ${header.clusterId} as of ${takenAt}, ${formatBytes(fileBytes)}, ${encryption}`;
}

export function summaryFields({ header, totals, fileBytes }: VerifiedBackup): Record<string, unknown> {
  const { id, clusterId, takenAtMs, isEncrypted: encrypted } = header;
  return { id, clusterId, takenAtMs, encrypted, keys: totals.keys, bytes: fileBytes };
}
