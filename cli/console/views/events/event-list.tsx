/** A list of the cluster's events, newest first. It reads no event's kind, so it also shows those of later releases. */
import './events.css';
import type { ClusterEvent, Severity } from '../../../../src/base/cluster-event.ts';
import { escapeText } from '../../format.ts';
import { Badge } from '../../ui/badge.tsx';
import type { Tone } from '../../ui/icon.tsx';
import { Moment } from '../../ui/moment.tsx';

export const SEVERITY_STYLES: Readonly<Record<Severity, { readonly tone: Tone; readonly label: string }>> = {
  info: { tone: 'info', label: 'Info' },
  warn: { tone: 'warn', label: 'Warning' },
  error: { tone: 'bad', label: 'Error' },
};

const NAMES_SHOWN = 3;

/** @param events the oldest first, as in a report. */
export function EventList({ label, events }: { label: string; events: readonly ClusterEvent[] }) {
  return (
    <div class="events">
      <ol aria-label={label}>
        {events.toReversed().map((event) => (
          <Row key={`${event.at} ${event.text} ${event.seenBy[0]}`} event={event} />
        ))}
      </ol>
    </div>
  );
}

function Row({ event: { at, severity, text, seenBy } }: { event: ClusterEvent }) {
  const { tone, label } = SEVERITY_STYLES[severity];
  const more = seenBy.length > NAMES_SHOWN ? ` and ${seenBy.length - NAMES_SHOWN} more` : '';
  return (
    <li>
      <Moment atMs={at} />
      <Badge tone={tone}>{label}</Badge>
      <p>{escapeText(text)}</p>
      <p class="muted small">
        Seen by {escapeText(seenBy.slice(0, NAMES_SHOWN).join(', '))}
        {more}
      </p>
    </li>
  );
}
