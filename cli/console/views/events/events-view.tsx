/** The Events view: a timeline of what has happened in the cluster, from the histories of the members that answer. */
import { useState } from 'preact/hooks';
import {
  type ClusterEvent,
  EVENTS_DEFAULT,
  EVENTS_MAX,
  type EventsReport,
} from '../../../../src/base/cluster-event.ts';
import { formatCount } from '../../format.ts';
import { LiveReport, MissingMembers } from '../../live/live-report.tsx';
import { Button } from '../../ui/button.tsx';
import { Empty } from '../../ui/states.tsx';
import { EventList } from './event-list.tsx';

/** Each request reaches every member. */
const EVERY_MS = 5000;

export function EventsView() {
  const [limit, setLimit] = useState(EVENTS_DEFAULT);
  const [hidesRepairs, setHidesRepairs] = useState(false);
  const isExpanded = limit === EVENTS_MAX;
  return (
    <LiveReport<EventsReport>
      title="Timeline"
      note={`Newest first, in the time zone ${Intl.DateTimeFormat().resolvedOptions().timeZone}`}
      needs="events"
      path={`v1/events?limit=${hidesRepairs ? EVENTS_MAX : limit}`}
      everyMs={EVERY_MS}
    >
      {(report) => {
        const matching = report.events.filter((event) => !(hidesRepairs && isRoutineRepair(event)));
        const events = matching.slice(-limit);
        const hasMore = report.hasMore || matching.length > limit;
        return (
          <>
            <MissingMembers missing={report.missing} />
            <label class="report-strip row small">
              <input
                type="checkbox"
                checked={hidesRepairs}
                onChange={(event) => setHidesRepairs(event.currentTarget.checked)}
              />
              Hide routine repairs
            </label>
            {events.length === 0 ? <Empty title="No events" /> : <EventList label="Events" events={events} />}
            {(hasMore || isExpanded) && (
              <p class="report-strip report-foot row muted small">
                <Button isSmall onClick={() => setLimit(isExpanded ? EVENTS_DEFAULT : EVENTS_MAX)}>
                  {isExpanded ? 'Show fewer events' : 'Show earlier events'}
                </Button>
                {hasMore && `These are the latest ${formatCount(events.length)} events.`}
              </p>
            )}
          </>
        );
      }}
    </LiveReport>
  );
}

function isRoutineRepair({ kind, severity }: ClusterEvent): boolean {
  return kind === 'repair' && severity === 'info';
}
