/** `events [--follow]`: prints what happened in the cluster, the oldest event first. */

import {
  type ClusterEvent,
  EVENTS_DEFAULT,
  EVENTS_MAX,
  type EventsReport,
} from '../../src/base/cluster-event.ts';
import { renderEventLines, renderEvents } from '../output/events-view.ts';
import { writeJson } from '../output/output.ts';
import { DONE, type ExitCode, pause, type Session } from '../session.ts';
import { missingTexts } from '../text/attribution.ts';
import { type GivenTime, timeMsOf } from '../transfer/given-time.ts';
import { UsageError } from '../usage-error.ts';
import { isUnreachable, queryReport, shortProblem } from './nodes.ts';

export interface EventsOptions {
  readonly since?: GivenTime;
  readonly limit?: number;
  readonly follow?: boolean;
}

const POLL_MS = 1000;
/** Members record the same event within this time, unless they were away. */
const SAME_EVENT_MS = 30_000;

export async function events(
  session: Session,
  { since: given, limit, follow }: EventsOptions,
): Promise<ExitCode> {
  const { output, settings, clock } = session;
  const since = given && timeMsOf(given, clock);
  if (follow === true) return followEvents(session, since, limit ?? EVENTS_DEFAULT);
  const report = await fetchEvents(session, since, limit);
  if (!settings.json) await output.write(renderEvents(report, output));
  // Every row of a table needs every column.
  else if (settings.csv)
    await writeJson(output, {
      events: report.events.map((event) => ({ ...event, member: event.member ?? '' })),
    });
  else await writeJson(output, report);
  if (settings.csv) for (const text of missingTexts(report)) output.note(text);
  return DONE;
}

function fetchEvents(
  session: Session,
  since: number | undefined,
  limit: number | undefined,
): Promise<EventsReport> {
  return queryReport(session, (client, host, options) => client.events(host, { since, limit }, options));
}

/** Each poll takes all events, because a member that returns brings old ones. */
async function followEvents(session: Session, since: number | undefined, limit: number): Promise<ExitCode> {
  const { output, settings, clock, signal } = session;
  if (settings.csv) throw new UsageError('--follow cannot write CSV', { advice: 'use --json' });
  let known: ClusterEvent[] | undefined;
  let noted: readonly string[] = [];
  const note = (texts: readonly string[]): void => {
    for (const text of texts.filter((each) => !noted.includes(each)))
      output.note(settings.json ? JSON.stringify({ note: text }) : text);
    noted = texts;
  };
  while (!signal.aborted) {
    try {
      const report = await fetchEvents(session, since, EVENTS_MAX);
      const fresh = known === undefined ? report.events : newEvents(known, report.events);
      const shown = known === undefined ? fresh.slice(-limit) : fresh;
      known = [...(known ?? []), ...fresh].slice(-2 * EVENTS_MAX);
      if (!settings.json) await output.write(renderEventLines(shown, output));
      else for (const event of shown) await writeJson(output, event);
      note(missingTexts(report));
    } catch (error) {
      if (signal.aborted) break;
      if (known === undefined || !isUnreachable(error)) throw error;
      note([`no node is responding (${shortProblem(error)}); retrying`]);
    }
    await pause(clock, POLL_MS, signal);
  }
  return DONE;
}

/** When its first witness goes down or returns, an event reappears with the time of another. */
export function newEvents(known: readonly ClusterEvent[], current: readonly ClusterEvent[]): ClusterEvent[] {
  const headlineOf = ({ text }: ClusterEvent): string => text.replace(/: .*| \([\d,]+ times\)$/, '');
  const idOf = (event: ClusterEvent): string => `${event.at} ${headlineOf(event)}`;
  const [knownIds, currentIds] = [new Set(known.map(idOf)), new Set(current.map(idOf))];
  const vanished = known.filter((event) => !currentIds.has(idOf(event)));
  const replaces = (event: ClusterEvent, old: ClusterEvent): boolean =>
    old.seenBy[0] !== event.seenBy[0] &&
    Math.abs(old.at - event.at) <= SAME_EVENT_MS &&
    headlineOf(old) === headlineOf(event);
  return current.filter(
    (event) => !knownIds.has(idOf(event)) && !vanished.some((old) => replaces(event, old)),
  );
}
