/** Sampled space reports for tests of their presentation. Each key has 1 KiB, and no TTL. */
import type { SpaceReport, SpaceUsage } from '../../src/wire/requests/space.ts';

export function reportWith(bytesByPrefix: Record<string, number>): SpaceReport {
  const rows = Object.entries(bytesByPrefix);
  return {
    total: usageOf(rows.reduce((sum, [, bytes]) => sum + bytes, 0)),
    prefixes: rows.map(([prefix, bytes]) => ({ db: 0, prefix, isFolder: prefix !== '', ...usageOf(bytes) })),
    rest: usageOf(0),
    largest: [],
    measuredKeys: 2,
    sampleId: 1,
    missingSlots: 0,
    warnings: [],
  };
}

function usageOf(bytes: number): SpaceUsage {
  const keys = Math.round(bytes / 1024);
  return {
    keys,
    bytes,
    keysWithoutTtl: keys,
    bytesWithoutTtl: bytes,
    isExact: false,
    marginBytes: 10 * keys,
  };
}
