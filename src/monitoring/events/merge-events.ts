/**
 * Merges the members' histories into one. Several members record the same event, such as a stop or a join, and it appears once, at
 * its earliest time. Their texts agree up to the first colon; the cause and the duration after it may differ.
 */
import {
  type ClusterEvent,
  EVENTS_DEFAULT,
  EVENTS_MAX,
  type EventKind,
  type EventsRequest,
} from '../../base/cluster-event.ts';
import { formatCount } from '../../base/quantity.ts';
import {
  BURST_KEYS_MIN,
  BURST_PAUSE_MS,
  type DeleteBurst,
  describeBurst,
  joinBursts,
} from './delete-burst.ts';
import type { RecordedEvent } from './event-history.ts';

/** Members see these as they happen. They learn of the others from the configuration, and so possibly only when they return. */
const OBSERVED: ReadonlySet<string> = new Set<EventKind>(['stop', 'down', 'up']);
const OBSERVED_WITHIN_MS = 30_000;

/** The text of an event with a `burst` depends on its reader. */
export type MergedEvent = ClusterEvent & { burst?: DeleteBurst; readonly seenBy: string[] };

/** @param histories by the name of their member. */
export function mergeEvents(histories: ReadonlyMap<string, readonly RecordedEvent[]>): MergedEvent[] {
  const all = [...histories].flatMap(([node, events]) => events.map((event) => ({ node, event })));
  const merged: MergedEvent[] = [];
  const latestBursts = new Map<string, MergedEvent>();
  const latest = new Map<string, { readonly at: number; readonly seenBy: string[] }>();
  for (const { node, event } of all.sort((a, b) => a.event.at - b.event.at)) {
    const { count, text, burst, ...rest } = event;
    if (burst !== undefined) {
      const part = { ...rest, text, burst, seenBy: [node] };
      if (!joinsEarlier(latestBursts, part)) merged.push(part);
      continue;
    }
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
  return merged.filter(({ burst }) => burst === undefined || burst.count >= BURST_KEYS_MIN);
}

/** Adds one node's part of a burst to the latest event of its user and family, unless there was a pause between them. */
function joinsEarlier(latest: Map<string, MergedEvent>, part: MergedEvent & { burst: DeleteBurst }): boolean {
  const key = `${part.burst.user} ${part.burst.family}`;
  const earlier = latest.get(key);
  if (earlier?.burst === undefined || part.at - earlier.at >= earlier.burst.forMs + BURST_PAUSE_MS) {
    latest.set(key, part);
    return false;
  }
  earlier.burst = joinBursts(earlier.burst, part.burst, part.at - earlier.at);
  earlier.seenBy.push(...part.seenBy.filter((node) => !earlier.seenBy.includes(node)));
  return true;
}

/** @param maySee whether the reader may read every stored key with this prefix. */
export function eventFor(
  { burst, ...event }: MergedEvent,
  maySee: (prefix: Uint8Array) => boolean,
): ClusterEvent {
  return burst === undefined
    ? event
    : { ...event, text: describeBurst(burst, event.seenBy.toSorted(), maySee) };
}

export function selectEvents<E extends ClusterEvent>(
  events: readonly E[],
  { since = 0, limit = EVENTS_DEFAULT }: EventsRequest,
): { events: E[]; hasMore: boolean } {
  const recent = events.filter(({ at }) => at >= since);
  const omitted = Math.max(0, recent.length - Math.min(limit, EVENTS_MAX));
  return { events: recent.slice(omitted), hasMore: omitted > 0 };
}
