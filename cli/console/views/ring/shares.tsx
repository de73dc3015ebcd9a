/** Each member's share of the data, as a donut and a list. Selecting a member highlights its slots. */
import { useState } from 'preact/hooks';
import type { Overview, OverviewMember } from '../../../../src/base/overview.ts';
import { formatCount, formatShare, plural } from '../../format.ts';
import { MemberStateBadge } from '../../live/member-columns.tsx';
import { Card } from '../../ui/card.tsx';
import { MEMBER_COLOURS, memberPaint } from './colouring.ts';
import { SwatchSample } from './swatch.tsx';

/** The gap between two arcs, as a fraction of the circle. */
const GAP = 0.004;

interface SharesProps {
  readonly overview: Overview;
  readonly selected: string | undefined;
  readonly onSelect: (name: string | undefined) => void;
}

export function Shares({ overview: { members, cluster }, selected, onSelect }: SharesProps) {
  const [hovered, setHovered] = useState<string>();
  let end = 0;
  const rows = members.map((member) => {
    const index = cluster.members.findIndex(({ name }) => name === member.name);
    const start = end;
    end += member.share;
    return { ...member, start, paint: memberPaint(index), slots: cluster.members[index]?.slots ?? 0 };
  });
  const shown = rows.find(({ name }) => name === (hovered ?? selected));
  const pointerOn = (name: string) => ({
    onPointerEnter: () => setHovered(name),
    onPointerLeave: () => setHovered(undefined),
    onClick: () => onSelect(name === selected ? undefined : name),
  });
  return (
    <Card title="Shares" note="of all slot replicas">
      <div class="stack">
        <div class="donut" aria-hidden="true">
          <svg viewBox="0 0 100 100" aria-hidden="true">
            {rows.map(({ name, share, start, paint }) => (
              <circle
                key={name}
                cx="50"
                cy="50"
                r="43"
                pathLength="1"
                stroke-dasharray={`${share - Math.min(GAP, share / 4)} 2`}
                stroke-dashoffset={-start}
                opacity={shown === undefined || shown.name === name ? 1 : 0.25}
                style={{ stroke: paint }}
                {...pointerOn(name)}
              />
            ))}
          </svg>
          <p>
            <strong>{shown === undefined ? formatCount(rows.length) : formatShare(shown.share)}</strong>
            <span class="ring-name muted small">
              {shown?.name ?? (rows.length === 1 ? 'member' : 'members')}
            </span>
          </p>
        </div>
        {rows.length > MEMBER_COLOURS && <ShareRange members={members} />}
        <ul class="ring-list share-list" aria-label="Members. Select one to highlight its slots.">
          {rows.map(({ name, share, slots, paint, state, absence, outage, change }) => (
            <li key={name}>
              <button type="button" aria-pressed={name === selected} {...pointerOn(name)}>
                <SwatchSample paint={paint} shape="square" />
                <span class="ring-name" title={`${name} ${change ?? ''}`}>
                  {name} {change && <span class="muted small">{change}</span>}
                </span>{' '}
                {state !== 'serving' && <MemberStateBadge member={{ name, state, absence, outage }} />}{' '}
                {state === 'serving' && !change && <span class="muted small">{plural(slots, 'slot')}</span>}{' '}
                <span class="share-value">{formatShare(share)}</span>
              </button>
            </li>
          ))}
        </ul>
      </div>
    </Card>
  );
}

/** In a large cluster, neither the thin arcs nor the scrolling list show how even the shares are. */
function ShareRange({ members }: { members: readonly OverviewMember[] }) {
  const sorted = members.toSorted((a, b) => a.share - b.share);
  const [least, most] = [sorted[0]!, sorted.at(-1)!].map(
    ({ name, share }) => `${formatShare(share)} (${name})`,
  );
  return (
    <p class="share-range muted small">
      From {least} to {most}
    </p>
  );
}
