/** What the clients of queues share, and how they report a reply. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { type Reply, show } from '../../clients/resp-reply.ts';
import { brief } from '../../support/frame-client.ts';
import type { Failure } from '../transactions/port.ts';
import type { WorkloadContext } from '../workload.ts';
import { DoubtWatch } from './doubt-watch.ts';
import { Jobs, withoutPadding } from './jobs.ts';
import type { Call } from './records.ts';
import { WireTap } from './wire-tap.ts';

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
