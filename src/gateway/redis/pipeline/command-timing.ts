/** Records a finished command in the Redis statistics, the latency monitor and the node's load. */
import { FROM_REDIS } from '../../../base/origin.ts';
import { RequestTrace } from '../../../features/load/request-trace.ts';
import type { Session } from '../execution/command-context.ts';
import type { PipelineEntry } from './pipeline-entry.ts';

export function recordCommand(session: Session, entry: PipelineEntry, failed: boolean): void {
  const { flags, fullName, kind } = entry.command!;
  const { clock, statistics, latency } = session.host;
  const load = session.host.load.clients;
  const elapsedMs = clock.monotonicMs() - entry.startMs;
  statistics.onCommand(fullName, elapsedMs, failed ? 'failed' : 'done');
  const totals = load.totals[entry.trace?.kind ?? kind];
  totals.count(FROM_REDIS, failed);
  if (load.time(totals, elapsedMs))
    load.attribute(entry.trace ?? lateTrace(session, entry), session.store, elapsedMs);
  entry.trace = undefined;
  if (latency.wants(elapsedMs)) {
    latency.add(flags.includes('fast') ? 'fast-command' : 'command', elapsedMs, clock.wallMs());
  }
}

function lateTrace({ store }: Session, entry: PipelineEntry): RequestTrace {
  const trace = new RequestTrace(entry.command!.fullName, entry.command!.kind);
  return entry.hasKey ? trace.setKey(store.database, entry.copiedKey) : trace;
}
