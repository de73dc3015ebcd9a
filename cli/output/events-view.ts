/** Renders `kvcli events`: one line for each event, which is never cut, so that `grep` finds every cause. */
import type { ClusterEvent, EventsReport } from '../../src/base/cluster-event.ts';
import { missingTexts, plainText } from '../text/attribution.ts';
import type { Output } from './output.ts';

export function renderEvents(report: EventsReport, output: Output): string {
  const { events, hasMore } = report;
  return [
    hasMore ? 'There are earlier events; raise --limit to see them.\n' : '',
    events.length === 0 ? 'No events.\n' : renderEventLines(events, output),
    ...missingTexts(report).map((text) => `${output.colour.yellow(`! ${text}`)}\n`),
  ].join('');
}

export function renderEventLines(events: readonly ClusterEvent[], { colour }: Output): string {
  const paint = { info: (text: string) => text, warn: colour.yellow, error: colour.red };
  const kindWidth = Math.max(0, ...events.map(({ kind }) => kind.length));
  const lines = events.map((event) => {
    const kind = paint[event.severity](plainText(event.kind).padEnd(kindWidth));
    return `${timeText(event.at)}  ${kind}  ${plainText(event.text + witnessText(event))}\n`;
  });
  return lines.join('');
}

/** In UTC, as the logs are. */
function timeText(atMs: number): string {
  return new Date(atMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Only an outage is a matter of opinion. */
function witnessText({ kind, seenBy }: ClusterEvent): string {
  return kind === 'down' ? ` (seen by ${seenBy.toSorted().join(', ')})` : '';
}
