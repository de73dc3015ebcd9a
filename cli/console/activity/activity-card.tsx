/** The progress of the cluster's background work. */
import './activity.css';
import { useMemo, useState } from 'preact/hooks';
import type { Overview } from '../../../src/base/overview.ts';
import { Badge } from '../ui/badge.tsx';
import { Card } from '../ui/card.tsx';
import { Progress } from '../ui/progress.tsx';
import { Notice } from '../ui/states.tsx';
import { activitiesOf } from './activities.ts';
import { Pace } from './pace.ts';

export function ActivityCard({ overview }: { overview: Overview }) {
  const [pace] = useState(() => new Pace());
  const activities = useMemo(() => activitiesOf(overview, pace), [overview]);
  return (
    <Card title="Background work">
      <div class="stack">
        {activities.length === 0 && (
          <p class="muted">No rebalance, recovery or repair is running, and no hints are waiting.</p>
        )}
        {activities.map(({ title, hold, done, detail, notes = [], problems = [] }) => (
          <div key={title} class="activity">
            <div class="row">
              <h3>{title}</h3>
              {hold && <Badge tone="warn">{hold}</Badge>}
            </div>
            <Progress label={title} value={done} detail={detail} tone={hold ? 'neutral' : 'info'} />
            {notes.map((note) => (
              <p key={note} class="small">
                {note}
              </p>
            ))}
            {problems.map((problem) => (
              <Notice key={problem} tone="warn">
                {problem}
              </Notice>
            ))}
          </div>
        ))}
      </div>
    </Card>
  );
}
