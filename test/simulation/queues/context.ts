/** What the clients of queues share, and how they report a reply. */
import { SeededRandom } from '../../../src/base/seeded-random.js';
import { type Reply, show } from '../../clients/resp-reply.js';
import { brief } from '../../support/frame-client.js';
import type { Failure } from '../transactions/port.js';
import type { WorkloadContext } from '../workload.js';
import { DoubtWatch } from './doubt-watch.js';
import { Jobs, withoutPadding } from './jobs.js';
import type { Call } from './records.js';
import { WireTap } from './wire-tap.js';

export interface QueueContext extends WorkloadContext {
  readonly random: SeededRandom;
  readonly jobs: Jobs;
  readonly tap: WireTap;
  readonly doubtWatch: DoubtWatch;
}

export function queueContextOf(context: WorkloadContext): QueueContext {
  const { options, cluster } = context;
  return {
    ...context,
    random: new SeededRandom(options.seed + 37),
    jobs: new Jobs(),
    tap: new WireTap(cluster.network),
    doubtWatch: new DoubtWatch(cluster),
  };
}

export type Words = readonly string[];

/** Counts a command's outcome, and adds it to the transcript. */
export function report(
  { history, transcript }: QueueContext,
  call: Call,
  words: Words,
  result: Reply | Failure,
): void {
  history.count(words[0]!, 'code' in result ? result : { kind: 'absent' }, call.returnedAt);
  const outcome = 'code' in result ? `${brief(result)} ${result.message}` : show(result);
  const tookMs = (call.returnedAt - call.calledAt).toFixed(1);
  transcript.tell(call.by, withoutPadding(`${words.join(' ')} → ${outcome} (${tookMs} ms)`));
}
