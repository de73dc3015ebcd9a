/** Records a finished command in the statistics, the slow log and the latency monitor. */
import { storedKey } from '../../../base/databases.js';
import type { Command } from '../catalog/command.js';
import type { CommandContext } from '../execution/command-context.js';

export function recordCommand(context: CommandContext, { flags }: Command, failed: boolean): void {
  const { session } = context;
  const { clock, statistics, service, latency } = session.host;
  const { slowLog } = service;
  const nowMs = clock.monotonicMs();
  const elapsedMs = nowMs - context.startMs;
  statistics.onCommand(context.commandName, elapsedMs, failed ? 'failed' : 'done');
  if (slowLog.wants(elapsedMs) && slowLog.hasRoom(nowMs)) {
    const key = context.slowLogKey;
    slowLog.add({
      command: context.commandName,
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
