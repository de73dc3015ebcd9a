/** The columns of the member tables in the views Overview and Members. Unknown values sort below all others. */
import type { OverviewMember, SpaceState } from '../../../src/base/overview.ts';
import { formatCountOf } from '../../../src/base/quantity.ts';
import { describeMember, type MemberCondition } from '../../../src/monitoring/member-words.ts';
import { escapeText, formatBytes, formatCount, formatDuration, formatShare } from '../format.ts';
import { Badge } from '../ui/badge.tsx';
import type { Column } from '../ui/table.tsx';
import { formatLatency, formatRate, NO_VALUE } from './figures.ts';

type MemberColumn = Column<OverviewMember>;

export function MemberStateBadge({ member }: { member: MemberCondition }) {
  const { phrase, tone } = describeMember(member);
  return <Badge tone={tone}>{escapeText(phrase.charAt(0).toUpperCase() + phrase.slice(1))}</Badge>;
}

function StateCell({ member }: { member: OverviewMember }) {
  const { change, evicting } = member;
  return (
    <span class="row">
      <MemberStateBadge member={member} />
      {describeMember(member).isExcused && <span class="muted small">excused</span>}
      {evicting && <span class="muted small">evicting</span>}
      {change && <span class="muted small">{escapeText(change)}</span>}
    </span>
  );
}

function Space({ state, text }: { state: SpaceState; text: string }) {
  if (state === 'ok') return <>{text}</>;
  return (
    <Badge tone={state === 'full' ? 'bad' : 'warn'}>{`${state === 'full' ? 'Full' : 'Low'}: ${text}`}</Badge>
  );
}

function textColumn(header: string, of: (member: OverviewMember) => string | undefined): MemberColumn {
  return {
    header,
    cell: (member) => escapeText(of(member) || NO_VALUE),
    sortBy: (member) => of(member) ?? '',
  };
}

function numberColumn(
  header: string,
  of: (member: OverviewMember) => number | null | undefined,
  format: (value: number) => string,
): MemberColumn {
  const cell = (member: OverviewMember): string => {
    const value = of(member) ?? undefined;
    return value === undefined ? NO_VALUE : format(value);
  };
  return { header, isNumeric: true, cell, sortBy: (member) => of(member) ?? -1 };
}

export const COLUMNS = {
  name: { ...textColumn('Name', ({ name }) => name), cell: ({ name }) => <strong>{name}</strong> },
  state: {
    header: 'State',
    cell: (member) => <StateCell member={member} />,
    sortBy: (member) => describeMember(member).word,
  },
  address: textColumn('Address', ({ address }) => address),
  zone: textColumn('Zone', ({ zone }) => zone),
  version: textColumn('Version', ({ version }) => version),
  share: numberColumn('Share', ({ share }) => share, formatShare),
  hints: numberColumn('Hints', ({ hints }) => hints?.hints, formatCount),
  requests: numberColumn('Requests/s', ({ load }) => load?.requestsPerSecond, formatRate),
  p99: numberColumn('p99', ({ load }) => load?.p99Ms, formatLatency),
  data: numberColumn('Data', ({ dataBytes }) => dataBytes, formatBytes),
  uptime: numberColumn('Uptime', ({ uptimeMs }) => uptimeMs, formatDuration),
  disk: {
    ...numberColumn('Disk free', ({ disk }) => disk?.freeBytes, formatBytes),
    cell: ({ disk }) => (disk ? <Space state={disk.state} text={formatBytes(disk.freeBytes)} /> : NO_VALUE),
  },
  memory: {
    ...numberColumn('Memory', ({ memory }) => memory?.usedBytes, formatBytes),
    cell: ({ memory }) =>
      memory ? (
        <span title={memory.limitBytes > 0 ? `The limit is ${formatBytes(memory.limitBytes)}` : undefined}>
          <Space state={memory.state} text={formatBytes(memory.usedBytes)} />
        </span>
      ) : (
        NO_VALUE
      ),
  },
  capacity: {
    ...numberColumn('Capacity', ({ memory }) => memory?.keys, formatCount),
    cell: ({ memory }) =>
      memory?.capacityKeys === undefined
        ? NO_VALUE
        : `${formatCountOf(memory.keys ?? 0, memory.capacityKeys)} keys`,
  },
} satisfies Record<string, MemberColumn>;

/** The same columns, left out on a phone. */
export function optional(...columns: readonly MemberColumn[]): MemberColumn[] {
  return columns.map((column) => ({ ...column, isOptional: true }));
}

/** A cluster without zones, or without memory limits, needs no column for them. */
export function withoutEmptyColumns(
  columns: readonly MemberColumn[],
  members: readonly OverviewMember[],
): readonly MemberColumn[] {
  const isEmpty = {
    [COLUMNS.zone.header]: members.every(({ zone }) => zone === ''),
    [COLUMNS.capacity.header]: members.every(({ memory }) => memory?.capacityKeys === undefined),
  };
  return columns.filter(({ header }) => isEmpty[header] !== true);
}
