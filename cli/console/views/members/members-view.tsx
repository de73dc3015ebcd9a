/** The Members view: a table of all members, and the links between them. */
import './members.css';
import type { Overview } from '../../../../src/base/overview.ts';
import { describeMember } from '../../../../src/monitoring/member-words.ts';
import { plural } from '../../format.ts';
import { COLUMNS, optional, withoutEmptyColumns } from '../../live/member-columns.tsx';
import { WithOverview } from '../../live/with-overview.tsx';
import { navigate, useRoute } from '../../route.ts';
import { Card } from '../../ui/card.tsx';
import { Empty } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import { LinksCard } from './links-card.tsx';

const MEMBER_COLUMNS = [
  COLUMNS.name,
  COLUMNS.state,
  ...optional(COLUMNS.address),
  COLUMNS.zone,
  COLUMNS.version,
  COLUMNS.share,
  COLUMNS.hints,
  COLUMNS.requests,
  COLUMNS.p99,
  COLUMNS.memory,
  COLUMNS.capacity,
  COLUMNS.disk,
  ...optional(COLUMNS.uptime),
];

export function MembersView() {
  return <WithOverview>{(overview) => <Members overview={overview} />}</WithOverview>;
}

function Members({ overview: { members, traffic } }: { overview: Overview }) {
  const filter = useRoute().params.get('filter') ?? '';
  const words = filter.toLowerCase().split(/\s+/);
  const shown = members.filter((member) => {
    const { name, address, zone, version = '' } = member;
    const text = [name, describeMember(member).word, address, zone, version].join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  });
  const all = plural(members.length, 'member');
  return (
    <div class="stack">
      <Card
        title={shown.length < members.length ? `${shown.length} of ${all}` : all}
        note={`Requests and p99 over the last ${traffic.stepMs / 1000} s`}
        class="members"
        isFlush
        actions={
          <input
            type="search"
            aria-label="Filter members"
            placeholder="Name, state, zone or version"
            value={filter}
            onInput={(event) => navigate('members', { filter: event.currentTarget.value }, { replace: true })}
          />
        }
      >
        <Table
          label="Members"
          columns={withoutEmptyColumns(MEMBER_COLUMNS, members)}
          rows={shown}
          rowKey={({ name }) => name}
          empty={<Empty title="No member matches">Change the filter, or clear it.</Empty>}
        />
      </Card>
      {members.length > 1 && shown.length > 0 && <LinksCard from={shown.map(({ name }) => name)} />}
    </div>
  );
}
