/** Records a finished command in the statistics, the slow log and the latency monitor. */
import { storedKey } from '../../../base/databases.js';
import type { Session } from '../execution/command-context.js';
import type { PipelineEntry } from './pipeline-entry.js';

export function recordCommand(session: Session, entry: PipelineEntry, failed: boolean): void {
  const { flags, fullName } = entry.command!;
  const { clock, statistics, service, latency } = session.host;
  const { slowLog } = service;
  const nowMs = clock.monotonicMs();
  const elapsedMs = nowMs - entry.startMs;
  statistics.onCommand(fullName, elapsedMs, failed ? 'failed' : 'done');
  if (slowLog.wants(elapsedMs) && slowLog.hasRoom(nowMs)) {
    const key = entry.slowLogKey;
    slowLog.add({
      command: fullName,
      key: key && storedKey(session.store.database, key),
      elapsedMs,
      wallMs: clock.wallMs(),
      address: session.connection.remote,
      clientName: session.name,
    });
  }
  if (latency.wants(elapsedMs)) {
    latency.add(flags.includes('fast') ? 'fast-command' : 'command', elapsedMs, clock.wallMs());
  }
}
