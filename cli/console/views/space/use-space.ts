/** Loads the space report of a prefix. Each later one has the growth since the first. A report costs every member work, so nothing polls. */
import { useMemo, useState } from 'preact/hooks';
import type { SpaceReport } from '../../../../src/wire/requests/space.ts';
import { type GrowthReport, withGrowth } from '../../../text/space-text.ts';
import { requestJson } from '../../api/client.ts';
import { useResource } from '../../api/use-resource.ts';
import { percentEncode } from '../keys/key-requests.ts';

const ROWS = 50;

interface Measurement {
  readonly report: GrowthReport;
  readonly growthMs?: number;
}

/** @param db undefined for all databases. */
export function useSpace(prefix: Uint8Array, db: number | undefined) {
  const path = `v1/space?prefix=${percentEncode(prefix)}`;
  const baseline = useMemo<{ first?: { report: SpaceReport; atMs: number } }>(() => ({}), [path, db]);
  const [running, setRunning] = useState(0);
  const measure = async (signal: AbortSignal): Promise<Measurement> => {
    setRunning((count) => count + 1);
    try {
      const report = await requestJson<SpaceReport>(path, { query: { db, limit: ROWS }, signal });
      const [{ first }, atMs] = [baseline, Date.now()];
      if (first !== undefined)
        return { report: withGrowth(report, first.report), growthMs: atMs - first.atMs };
      baseline.first = { report, atMs };
      return { report };
    } finally {
      setRunning((count) => count - 1);
    }
  };
  return { ...useResource(measure, [baseline]), isMeasuring: running > 0 };
}
