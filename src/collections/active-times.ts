/** The active time of a stream's consumer stays in the cluster, because clients and backup readers of earlier releases would refuse it. */
import { NUMBER_BYTES } from './number-key.ts';

export const CONSUMERS_SECTION = 3;
/** The value of a consumer, without an active time. */
export const CONSUMER_BYTES = 2 * NUMBER_BYTES;

/** @param strings a slice of the consumers' section. */
export function withoutActiveTimes(strings: readonly string[]): string[] {
  return strings.map((text, i) => (i % 2 === 0 ? text : text.slice(0, CONSUMER_BYTES)));
}
