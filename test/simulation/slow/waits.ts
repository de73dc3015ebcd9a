/** The liveness check for a slow replica: a few seconds after a node has become slow, requests through other nodes do not wait for it. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../../src/base/limits.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Cluster } from '../../support/cluster.ts';
import { randomStream } from '../../support/random-stream.ts';
import { shuffled } from '../fault.ts';
import type { SimulationOptions } from '../options.ts';
import { PAIRS, type PairName, runPairs } from './pairs.ts';
import { SLOWNESS, type SlownessKind, WRITES_PER_SYNC } from './slowness.ts';

export interface SlowCase {
  readonly kind: SlownessKind;
  readonly slow: string;
  /** Default: {@link SLOW_MS}. */
  readonly slowMs?: number;
  /** Whether a replica replies only after its fsync. */
  readonly syncsAlways?: boolean;
  /** The two nodes that get the requests. */
  readonly through: readonly string[];
  readonly pairs: readonly PairName[];
  /** Pairs that the slow node gets too. Its own replies are not judged. */
  readonly rivals?: readonly PairName[];
}

const SLOW_MS = 400;
/** A request that takes this share of the slow node's delay has waited for it. The healthy nodes need far less. */
const WAIT_SHARE_MAX = 1 / 3;
/** The load begins first, so that contended work is already being forwarded. */
const HEALTHY_MS = 1000;
const DETECTION_MS = 6000;
const MEASURE_MS = 2000;
/** With longer delays, healthy transactions take longer than the limit. */
const DELAY_MS_MAX = 2;

/** @returns a sentence for each pair whose requests failed or waited. */
export async function findWaits(cluster: Cluster, slowCase: SlowCase): Promise<string[]> {
  const { kind, slow, through, pairs, rivals = [], slowMs = SLOW_MS } = slowCase;
  const timing = {
    settleMs: HEALTHY_MS + Math.max(DETECTION_MS, lastVoteMs(slowCase)),
    measureMs: MEASURE_MS,
  };
  const slowed = pause(cluster.clock, HEALTHY_MS).then(() => SLOWNESS[kind](cluster, slow, slowMs));
  const waitedMs = pause(cluster.clock, timing.settleMs).then(
    () => cluster.machine(slow).parts!.committer.longestWaitMs,
  );
  const competing = rivals.map((pair) => runPairs(cluster, { ...timing, pair, nodes: [slow] }));
  const measured = await Promise.all(
    pairs.map((pair) => runPairs(cluster, { ...timing, pair, nodes: through })),
  );
  (await slowed)();
  await Promise.all(competing);
  const problems = measured.flatMap(({ errors, latenciesMs }, i) => {
    const what = `${slow} has a slow ${kind}, and ${pairs[i]} through ${through.join(' and ')}`;
    if (errors.length > 0) return [`${what} failed ${errors.length} times: ${errors[0]}`];
    const longestMs = latenciesMs.at(-1)!;
    return longestMs > WAIT_SHARE_MAX * slowMs ? [`${what} took up to ${Math.round(longestMs)} ms`] : [];
  });
  // In any mode, the next log begins with fsyncs. If one has held up the last votes, only the later measurement is fair.
  const wasSyncing = kind === 'disk' && (await waitedMs) > WRITES_PER_SYNC * slowMs;
  if (problems.length === 0 || !wasSyncing || slowCase.syncsAlways === true) return problems;
  await pause(cluster.clock, REQUEST_TIMEOUT_MS_MAX);
  return findWaits(cluster, { ...slowCase, syncsAlways: true });
}

/**
 * A proposal from before the detection can be accepted by one healthy replica and denied by the other. Only the slow replica's vote
 * decides it, and its key's queue waits. That vote may follow several fsyncs, so only the proposal's timeout bounds the wait.
 */
function lastVoteMs({ kind, syncsAlways = false, slowMs = SLOW_MS }: SlowCase): number {
  return kind === 'disk' && syncsAlways ? slowMs + REQUEST_TIMEOUT_MS_MAX : 0;
}

/** The case that ends a run; undefined for a dense run, if its links are slow anyway, or if its keys cannot spare a replica. */
export function drawSlowCase(options: SimulationOptions, names: readonly string[]): SlowCase | undefined {
  const { seed, replicas, latencyMs, delayMs, mix } = options;
  if (mix === 'dense' || mix === 'features') return undefined;
  if (latencyMs !== undefined || delayMs[1] > DELAY_MS_MAX) return undefined;
  if (replicas < 3) return undefined;
  const random = randomStream(seed, 'slow replica');
  const [slow, ...others] = shuffled(names, random);
  const [kind] = shuffled(Object.keys(SLOWNESS) as SlownessKind[], random);
  const pairs = shuffled(Object.keys(PAIRS) as PairName[], random).filter((pair) => !pair.includes('paged'));
  return {
    kind: kind!,
    slow: slow!,
    through: others.slice(0, 2),
    pairs: pairs.slice(0, 1),
    syncsAlways: options.fsync === 'always',
  };
}
