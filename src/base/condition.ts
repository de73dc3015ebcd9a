/** What is wrong with a cluster, as `kvcli status`, `kvcli health`, `/v1/overview` and the web console show it. */
import { formatDuration } from './duration.ts';

/** `critical`: requests fail, or will without action. `notice`: it ends by itself, or may be intended. The worst comes first. */
export const CONDITION_SEVERITIES = ['critical', 'warning', 'notice'] as const;
export type ConditionSeverity = (typeof CONDITION_SEVERITIES)[number];

export interface Condition {
  /** One of `monitoring/conditions/kinds.ts`. Later releases may add names. */
  readonly name: string;
  readonly severity: ConditionSeverity;
  /** The members that it is about; none if it is about the whole cluster. */
  readonly members: readonly string[];
  /** The problem and the advice, in one line. */
  readonly text: string;
  /** What it means for requests. */
  readonly effect: string;
  readonly failsRequests: boolean;
  readonly advice: string;
  /** How long it has held at least; absent if no member knows. */
  readonly forMs?: number;
}

/** Such as `critical for 2m 5s: requests fail`. */
export function conditionDetail({ severity, forMs = 0, effect }: Condition): string {
  return `${severity}${forMs < 1000 ? '' : ` for ${formatDuration(forMs)}`}: ${effect}`;
}
