/** Loads the events of the period that the charts cover. */
import { useRef } from 'preact/hooks';
import { type ClusterEvent, EVENTS_MAX, type EventsReport } from '../../../../src/base/cluster-event.ts';
import { sentenceOf } from '../../api/api-error.ts';
import { requestJson } from '../../api/client.ts';
import { useResource } from '../../api/use-resource.ts';
import { escapeText, formatCount, plural } from '../../format.ts';
import { useDenial } from '../../session/session.ts';

const EVERY_MS = 10_000;

export interface ChartEvents {
  readonly events: readonly ClusterEvent[];
  /** Says why marks may be missing, so that a chart without marks is not taken for a quiet period. */
  readonly omission: string | undefined;
}

export function useChartEvents(fromMs: number): ChartEvents {
  const denial = useDenial('events');
  // As an input, the moving start would discard the marks at each step.
  const since = useRef(fromMs);
  since.current = fromMs;
  const load = async (signal: AbortSignal) =>
    denial === undefined
      ? requestJson<EventsReport>(`v1/events?since=${since.current}&limit=${EVENTS_MAX}`, { signal })
      : undefined;
  const { data, error } = useResource(load, [denial], EVERY_MS);
  const failure = error === undefined ? undefined : `Could not load the events. ${sentenceOf(error)}`;
  return { events: data?.events ?? [], omission: denial ?? failure ?? (data && omissionOf(data)) };
}

function omissionOf({ events, hasMore, missing }: EventsReport): string | undefined {
  if (hasMore) return `Only the latest ${formatCount(events.length)} events are marked.`;
  if (missing.length === 0) return undefined;
  const members = missing.length === 1 ? escapeText(missing[0]!.name) : plural(missing.length, 'member');
  return `The marks lack the events that only ${members} recorded.`;
}
