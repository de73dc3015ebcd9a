/** Places events on a chart's time axis. Events that are too close for marks of their own share one. */
import { type ClusterEvent, SEVERITIES } from '../../../../src/base/cluster-event.ts';

/** In pixels: the size of a mark, which a finger must be able to hit. */
export const MARK_SIZE = 24;

export interface Mark {
  /** In pixels from the start of the axis. */
  readonly x: number;
  /** The first of the most severe events. It gives the mark its place and its icon. */
  readonly lead: ClusterEvent;
  /** The oldest first. */
  readonly events: readonly ClusterEvent[];
}

export interface TimeAxis {
  readonly fromMs: number;
  readonly toMs: number;
  /** In pixels. */
  readonly width: number;
}

/**
 * The marks from left to right. The axis ends with the last complete step, so later events are placed at its end.
 * @param events the oldest first.
 */
export function marksOf(events: readonly ClusterEvent[], { fromMs, toMs, width }: TimeAxis): Mark[] {
  const xOf = ({ at }: ClusterEvent): number => Math.min(1, (at - fromMs) / (toMs - fromMs)) * width;
  const rank = ({ severity }: ClusterEvent): number => SEVERITIES.indexOf(severity);
  const shown = events.filter(({ at }) => at >= fromMs);
  const marks: (Mark & { events: ClusterEvent[] })[] = [];
  const markNear = (event: ClusterEvent) => marks.find(({ x }) => Math.abs(x - xOf(event)) < MARK_SIZE);
  for (const lead of shown.toSorted((a, b) => rank(b) - rank(a)))
    if (markNear(lead) === undefined) marks.push({ x: xOf(lead), lead, events: [] });
  for (const event of shown) markNear(event)!.events.push(event);
  return marks.sort((a, b) => a.x - b.x);
}
