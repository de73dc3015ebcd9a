/** The value of `kvd dev --latency`: the round trip between two nodes. */
import { durationMs } from '../../src/base/duration.ts';
import { UsageError } from '../usage-error.ts';

/** The longest round trip that the tests cover. */
export const LATENCY_MS_MAX = 300;

/** Accepts `80`, `80ms`, `80 ms`, `0.08s` and `0`. @throws UsageError */
export function parseLatencyMs(text: string): number {
  const compact = text
    .trim()
    .toLowerCase()
    .replace(/\s+(?=m?s$)/, '')
    .replace(/^\./, '0.');
  const latencyMs = /^0+(\.0+)?(m?s)?$/.test(compact) ? 0 : durationMs(compact, 'ms');
  if (latencyMs !== undefined && latencyMs <= LATENCY_MS_MAX) return latencyMs;
  throw new UsageError(
    `--latency is ${JSON.stringify(text)}, but must be a round trip of 1ms to ${LATENCY_MS_MAX}ms, such as 80ms, or 0`,
  );
}
