/** The Overview view: the cluster's health, its traffic and its members on one screen. */
import './overview.css';
import type { Overview } from '../../../../src/base/overview.ts';
import { COLUMNS, optional, withoutEmptyColumns } from '../../live/member-columns.tsx';
import { WithOverview } from '../../live/with-overview.tsx';
import { hrefOf } from '../../route.ts';
import { Card } from '../../ui/card.tsx';
import { Table } from '../../ui/table.tsx';
import { Health } from './health.tsx';
import { keyFigures, notableMembers } from './summary.ts';
import { TrafficCard } from './traffic-card.tsx';

const MEMBERS_SHOWN = 10;

const MEMBER_COLUMNS = [
  COLUMNS.name,
  COLUMNS.state,
  ...optional(COLUMNS.zone, COLUMNS.version),
  COLUMNS.share,
  ...optional(COLUMNS.requests, COLUMNS.data, COLUMNS.disk),
];

export function OverviewView() {
  return (
    <WithOverview>
      {(overview) => (
        <div class="stack">
          <Health overview={overview} />
          <KeyFigures overview={overview} />
          <TrafficCard overview={overview} />
          <Members overview={overview} />
        </div>
      )}
    </WithOverview>
  );
}

function KeyFigures({ overview }: { overview: Overview }) {
  return (
    <dl class="figures">
      {keyFigures(overview).map(({ label, value, note }) => (
        <div key={label}>
          <dt class="muted small">{label}</dt>
          <dd class="figure-value">{value}</dd>
          <dd class="muted small">{note}</dd>
        </div>
      ))}
    </dl>
  );
}

function Members({ overview: { members, traffic } }: { overview: Overview }) {
  const shown = notableMembers(members, MEMBERS_SHOWN);
  const part =
    shown.length < members.length ? `${shown.length} of ${members.length}, those with problems first. ` : '';
  return (
    <Card
      title="Members"
      note={`${part}Requests over the last ${traffic.stepMs / 1000} s`}
      actions={<a href={hrefOf('members')}>All details</a>}
      isFlush
    >
      <Table
        label="Members"
        columns={withoutEmptyColumns(MEMBER_COLUMNS, members)}
        rows={shown}
        rowKey={({ name }) => name}
      />
    </Card>
  );
}
