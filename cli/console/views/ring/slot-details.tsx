/** One slot: its replicas with their state, its state on the serving node, and its movement. */
import type { OverviewMember } from '../../../../src/base/overview.ts';
import { MemberStateBadge } from '../../live/member-columns.tsx';
import { memberPaint } from './colouring.ts';
import type { SlotIndex } from './slot-index.ts';
import { SwatchSample } from './swatch.tsx';

interface SlotDetailsProps {
  readonly index: SlotIndex;
  readonly slot: number | undefined;
  /** The slot is that of the key that was looked up. */
  readonly hasKey: boolean;
  readonly members: readonly OverviewMember[];
}

export function SlotDetails({ index, slot, hasKey, members }: SlotDetailsProps) {
  return (
    <section class="slot-details" aria-label="Inspected slot">
      {slot === undefined ? (
        <p class="muted">Point at a slot, use the arrow keys on the map, or type a key.</p>
      ) : (
        <>
          <h3>
            Slot {slot} {hasKey && <span class="muted small">of this key</span>}
          </h3>
          <ol class="slot-replicas" aria-label="Replicas">
            {index.replicas(slot).map((name) => {
              const member = members.find((each) => each.name === name);
              return (
                <li key={name}>
                  <SwatchSample paint={memberPaint(index.map.members.indexOf(name))} shape="square" />
                  <span class="ring-name" title={name}>
                    {name}
                  </span>
                  {member && <MemberStateBadge member={member} />}
                </li>
              );
            })}
          </ol>
          <dl>
            <dt>State on {index.map.node}</dt>
            <dd>{index.describeState(slot)}</dd>
            <dt>Movement</dt>
            <dd>{index.describeMove(slot)}</dd>
          </dl>
        </>
      )}
    </section>
  );
}
