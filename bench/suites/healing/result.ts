/** The saved result of `healing`. Durations count from the restarted node's first response, and are null after a timeout. */

/** The idle cluster, which is the baseline for each repair. */
export interface IdleResult {
  readonly seconds: number;
  /** The cores that all nodes together keep busy; null if unknown. */
  readonly cores: number | null;
  readonly loadAverage: number;
  /** Anti-entropy rounds. */
  readonly rounds: number;
  readonly bytesPerRound: number;
  /** Per node. */
  readonly rssBytes: readonly number[];
  readonly treeBytes: readonly number[];
}

/** CPU of all nodes (or of one) during a repair. */
export interface CpuResult {
  readonly seconds: number;
  readonly grossUs: number;
  /** The idle cluster's use over the same time. */
  readonly quietUs: number;
  readonly netUs: number;
}

export interface HintsResult {
  readonly quiet: IdleResult;
  readonly hints: number;
  /** The cost of the writes while one node is down. */
  readonly writing: CpuResult | null;
  /** From the node's start to its first response. */
  readonly upAfterS: number;
  readonly drainedAfterS: number | null;
  readonly hintsLeft: number;
  readonly hintsPerSecond: number;
  readonly cpu: CpuResult | null;
  /** Keys that anti-entropy repaired before their hints arrived. */
  readonly keysByAntiEntropy: number;
}

export interface AntiEntropyResult {
  readonly quiet: IdleResult;
  readonly differing: number;
  readonly equalAfterS: number | null;
  /** Until the end of the first exchange that transferred keys. */
  readonly firstExchangeAfterS: number | null;
  readonly keysMoved: number;
  readonly bytesMoved: number;
  readonly cpu: CpuResult | null;
  /** Found by a full repair afterwards; null if it failed. */
  readonly slotsDifferingAfter: number | null;
  readonly problems: readonly string[];
}

export interface TreesResult {
  readonly quiet: IdleResult;
  /** From the node's start to its first response. */
  readonly upAfterS: number;
  /** The node's CPU time until then, including log recovery. */
  readonly upCpuUs: number | null;
  readonly builtAfterS: number | null;
  readonly recordsRead: number;
  /** Only the restarted node's. */
  readonly cpu: CpuResult | null;
  readonly treeBytes: number;
  readonly rssBytes: number;
}

export interface DeletesResult {
  readonly before: IdleResult;
  readonly deleting: CpuResult | null;
  /** Found by a full repair afterwards; null if it failed. */
  readonly slotsDifferingAfter: number | null;
  readonly problems: readonly string[];
  /** From the last delete until all tombstones were collected. */
  readonly collectedAfterS: number | null;
  /** Per node. */
  readonly tombstonesLeft: readonly number[];
  readonly after: IdleResult;
}

export interface HealingResult {
  /** Per node, before the keys are written. */
  readonly emptyRssBytes: readonly number[];
  /** The cost of writing all keys, including idle use. */
  readonly loading: CpuResult | null;
  readonly hints: HintsResult;
  readonly antiEntropy: AntiEntropyResult;
  readonly trees: TreesResult;
  readonly deletes: DeletesResult;
}

/** Subtracts the idle use from `grossUs`; null if either is unknown. */
export function cpuResult(
  grossUs: number | undefined,
  seconds: number,
  quietCores: number | null,
): CpuResult | null {
  if (grossUs === undefined || quietCores === null) return null;
  const quietUs = quietCores * seconds * 1e6;
  return { seconds, grossUs, quietUs, netUs: grossUs - quietUs };
}
