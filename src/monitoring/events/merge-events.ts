/**
 * Merges the members' histories into one. Several members record the same event, such as a stop or a join, and it appears once, at
 * its earliest time. Their texts agree up to the first colon; the cause and the duration after it may differ.
 */
import {
  type ClusterEvent,
  EVENTS_DEFAULT,
  EVENTS_MAX,
  type EventKind,
  type EventsReport,
  type EventsRequest,
} from '../../base/cluster-event.ts';
import { formatCount } from '../../base/quantity.ts';
import type { RecordedEvent } from './event-history.ts';

/** Members see these as they happen. They learn of the others from the configuration, and so possibly only when they return. */
const OBSERVED: ReadonlySet<string> = new Set<EventKind>(['stop', 'down', 'up']);
const OBSERVED_WITHIN_MS = 30_000;

/** @param histories by the name of their member. */
export function mergeEvents(histories: ReadonlyMap<string, readonly RecordedEvent[]>): ClusterEvent[] {
  const all = [...histories].flatMap(([node, events]) => events.map((event) => ({ node, event })));
  const merged: ClusterEvent[] = [];
  const latest = new Map<string, { readonly at: number; readonly seenBy: string[] }>();
  for (const { node, event } of all.sort((a, b) => a.event.at - b.event.at)) {
    const { count, text, ...rest } = event;
    const headline = event.kind === 'admin' ? text : text.split(': ', 1)[0]!;
    const earlier = latest.get(headline);
    const isTooLate =
      earlier !== undefined && OBSERVED.has(event.kind) && event.at - earlier.at > OBSERVED_WITHIN_MS;
    if (earlier !== undefined && !isTooLate && !earlier.seenBy.includes(node)) {
      earlier.seenBy.push(node);
      continue;
    }
    const shown = {
      ...rest,
      text: count === undefined ? text : `${text} (${formatCount(count)} times)`,
      seenBy: [node],
    };
    latest.set(headline, shown);
    merged.push(shown);
  }
  return merged;
}

export function selectEvents(
  events: readonly ClusterEvent[],
  { since = 0, limit = EVENTS_DEFAULT }: EventsRequest,
): Omit<EventsReport, 'missing'> {
  const recent = events.filter(({ at }) => at >= since);
  const omitted = Math.max(0, recent.length - Math.min(limit, EVENTS_MAX));
  return { events: recent.slice(omitted), hasMore: omitted > 0 };
}
