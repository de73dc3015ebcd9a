/** `events`: prints what happened in the cluster, the oldest event first. */

import { renderEvents } from '../output/events-view.js';
import { writeJson } from '../output/output.js';
import { DONE, type ExitCode, type Session } from '../session.js';
import { queryReport } from './nodes.js';

export interface EventsOptions {
  /** A duration before now. */
  readonly since?: number;
  readonly limit?: number;
}

export async function events(session: Session, { since: agoMs, limit }: EventsOptions): Promise<ExitCode> {
  const { output, settings, clock } = session;
  const since = agoMs === undefined ? undefined : Math.max(0, Math.round(clock.wallMs() - agoMs));
  const report = await queryReport(session, 'events', (client, host, options) =>
    client.events(host, { since, limit }, options),
  );
  if (settings.json) await writeJson(output, report);
  else await output.write(renderEvents(report, output));
  return DONE;
}
