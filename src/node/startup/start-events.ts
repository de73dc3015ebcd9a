/** Logs a node's start as an event, and before it how the last run ended, if that was not a completed shutdown. */
import { formatDuration } from '../../base/duration.ts';
import { SOFTWARE } from '../../base/software.ts';
import type { RecordedEvent } from '../../monitoring/events/event-history.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import { CLOCK_KEY, IDENTITY_KEY } from '../../storage/keyspace.ts';
import { timeToWallMs } from '../../version/version.ts';
import { readBound } from '../metadata.ts';
import { endOfLastRun, type RunPorts } from './last-run.ts';

const ENDS = {
  kill: 'this node found that it had crashed: its last process died or was killed, without a reboot',
  reboot:
    'this node found that it had crashed: its machine lost power or rebooted, or its data moved to another one',
  unfinished:
    'this node found that it had not finished its last shutdown: it was killed meanwhile, or its storage had failed',
};

/** Call it before the run writes to the engine. */
export function logStart(
  ports: RunPorts & { readonly clock: Clock; readonly log: Log },
  name: string,
  earlier: readonly RecordedEvent[],
): void {
  const { engine, clock, log } = ports;
  const end = endOfLastRun(ports);
  const last = earlier.findLast(
    ({ kind, member }) => member === name && (kind === 'start' || kind === 'stop'),
  );
  if (end !== 'shutdown') log.audit(ENDS[last?.kind === 'stop' ? 'unfinished' : end], { event: 'crash' });
  // A running node keeps this bound a few seconds ahead of its clock, and a shutdown stores the exact time.
  const bound = readBound(engine.getSync(CLOCK_KEY));
  const absentMs = bound === 0 ? 0 : clock.wallMs() - timeToWallMs(bound);
  const absence = end === 'shutdown' ? 'stopped for' : 'down for at least';
  const since = absentMs > 0 ? `, and was ${absence} ${formatDuration(absentMs)}` : '';
  const data = engine.getSync(IDENTITY_KEY) === undefined ? ', on an empty data directory' : since;
  log.info(`this node started: it runs ${SOFTWARE}${data}`, { event: 'start' });
}
