/** The marks of events above a chart's plot. Selecting a mark lists its events below the plot. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterEvent } from '../../../../src/base/cluster-event.ts';
import { escapeText, plural } from '../../format.ts';
import { Icon } from '../../ui/icon.tsx';
import { EventList, SEVERITY_STYLES } from '../events/event-list.tsx';
import { MARK_SIZE, type Mark, marksOf, type TimeAxis } from './marks.ts';

interface EventMarksProps {
  readonly events: readonly ClusterEvent[];
  readonly axis: TimeAxis;
  /** In pixels: where the axis starts, and the height of the plot above it. */
  readonly left: number;
  readonly height: number;
  /** All charts of a card have the same marks, so the Tab key needs to visit only those of one. */
  readonly isTabStop: boolean;
  /** The plot. */
  readonly children: ComponentChildren;
}

export function EventMarks({ events, axis, left, height, isTabStop, children }: EventMarksProps) {
  // Marks regroup as the axis moves, so the selection is the time of an event.
  const [selectedMs, setSelectedMs] = useState<number>();
  const marks = marksOf(events, axis);
  const selected = marks.find((mark) => mark.events.some(({ at }) => at === selectedMs));
  return (
    <>
      <div class="chart-area" style={{ '--mark-size': `${MARK_SIZE}px`, '--plot-height': `${height}px` }}>
        {children}
        {marks.map((mark) => {
          const { tone } = SEVERITY_STYLES[mark.lead.severity];
          const label = labelOf(mark);
          return (
            <button
              key={mark.lead.at}
              type="button"
              class={`chart-mark tone-${tone}`}
              style={{ left: `${left + mark.x}px` }}
              title={label}
              aria-label={label}
              aria-expanded={mark === selected}
              tabIndex={isTabStop ? 0 : -1}
              onClick={() => setSelectedMs(mark === selected ? undefined : mark.lead.at)}
            >
              <Icon name={tone} />
            </button>
          );
        })}
      </div>
      {selected && <EventList label="Events of the selected mark" events={selected.events} />}
    </>
  );
}

function labelOf({ lead: { at, severity, text }, events }: Mark): string {
  const more = events.length > 1 ? ` (and ${plural(events.length - 1, 'more event')})` : '';
  return `${SEVERITY_STYLES[severity].label} at ${new Date(at).toLocaleTimeString()}: ${escapeText(text)}${more}`;
}
