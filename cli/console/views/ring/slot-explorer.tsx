/** The slots as a map or a table, with the legend, the key lookup and the details of one slot. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { OverviewMember } from '../../../../src/base/overview.ts';
import { sentenceOf } from '../../api/api-error.ts';
import { formatCount } from '../../format.ts';
import { announce } from '../../ui/announce.tsx';
import { TextField } from '../../ui/field.tsx';
import {
  type Colouring,
  captionOf,
  classify,
  legendTitleOf,
  MEMBER_COLOURS,
  type SlotClass,
} from './colouring.ts';
import { SlotCanvas } from './slot-canvas.tsx';
import { SlotDetails } from './slot-details.tsx';
import type { SlotIndex } from './slot-index.ts';
import { SlotTable } from './slot-table.tsx';
import { SwatchSample } from './swatch.tsx';
import { useKeySlot } from './use-key-slot.ts';

interface SlotExplorerProps {
  readonly index: SlotIndex;
  readonly members: readonly OverviewMember[];
  readonly colouring: Colouring;
  readonly isTable: boolean;
  /** The member whose slots are highlighted. */
  readonly member: string | undefined;
  /** The key that a link to this view names. */
  readonly linkedKey: string;
}

export function SlotExplorer({ index, members, colouring, isTable, member, linkedKey }: SlotExplorerProps) {
  const [keyText, setKeyText] = useState(linkedKey);
  useEffect(() => setKeyText(linkedKey), [linkedKey]);
  const [hovered, setHovered] = useState<number>();
  const [selected, setSelected] = useState<number>();
  const [classLabel, setClassLabel] = useState<string>();
  const { data: keySlot, error: keyError } = useKeySlot(keyText);
  const select = (slot: number | undefined): void => {
    setSelected(slot);
    if (slot !== undefined) announce(index.describe(slot));
  };
  useEffect(() => select(keySlot), [keySlot]);
  useEffect(() => setClassLabel(undefined), [colouring]);

  const classes = useMemo(() => classify(index, colouring), [index, colouring]);
  const shownClasses = useMemo(() => {
    if (member === undefined) return classes;
    return classes.map((each) => ({
      ...each,
      slots: each.slots.filter((slot) => index.involves(slot, member)),
    }));
  }, [classes, member]);
  const litSlots = useMemo(() => {
    const lit = shownClasses.filter(({ label }) => label === classLabel);
    return (lit.length > 0 ? lit : shownClasses).flatMap(({ slots }) => slots).sort((a, b) => a - b);
  }, [shownClasses, classLabel]);
  const inspected = (isTable ? undefined : hovered) ?? selected;
  // Repeated colours explain nothing, and the shares list every member.
  const hasLegend = colouring !== 'owner' || classes.length <= MEMBER_COLOURS;

  return (
    <div class="slot-explorer">
      <div class="slot-key">
        <TextField
          label="Find a key"
          class="mono"
          placeholder="user:42"
          value={keyText}
          onValue={setKeyText}
          error={keyError === undefined ? undefined : sentenceOf(keyError)}
        />
      </div>
      <div class="slot-main stack">
        {isTable ? (
          <SlotTable
            key={`${selected} ${classLabel} ${member}`}
            index={index}
            slots={litSlots}
            selected={selected}
          />
        ) : (
          <SlotCanvas
            classes={classes}
            lit={litSlots}
            cursor={inspected}
            marked={keySlot}
            onHover={setHovered}
            onSelect={select}
          />
        )}
        <p class="muted small">{captionOf(index, colouring)}</p>
      </div>
      <div class="slot-side stack">
        <SlotDetails index={index} slot={inspected} hasKey={inspected === keySlot} members={members} />
        {hasLegend && (
          <Legend
            title={legendTitleOf(index, colouring)}
            classes={shownClasses}
            selected={classLabel}
            onSelect={setClassLabel}
          />
        )}
      </div>
    </div>
  );
}

interface LegendProps {
  readonly title: string;
  readonly classes: readonly SlotClass[];
  readonly selected: string | undefined;
  readonly onSelect: (label: string | undefined) => void;
}

function Legend({ title, classes, selected, onSelect }: LegendProps) {
  return (
    <div>
      <h3 class="slot-legend-title muted small">{title}</h3>
      <ul class="ring-list" aria-label="Legend. Select an entry to show only its slots.">
        {classes.map(({ label, paint, shape, slots }) => (
          <li key={label}>
            <button
              type="button"
              aria-pressed={label === selected}
              onClick={() => onSelect(label === selected ? undefined : label)}
            >
              <SwatchSample paint={paint} shape={shape} />
              <span class="ring-name">{label}</span> <span class="muted">{formatCount(slots.length)}</span>
            </button>
          </li>
        ))}
      </ul>
    </div>
  );
}
