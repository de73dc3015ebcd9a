/** The 64 × 64 map of slots, which the pointer and the keyboard inspect. */
import { useEffect, useRef } from 'preact/hooks';
import { useTheme } from '../../shell/theme.ts';
import type { SlotClass } from './colouring.ts';
import { drawSlots } from './draw-slots.ts';
import { cellOf, SIDE, slotAfterKey, slotAt } from './slot-grid.ts';

interface SlotCanvasProps {
  readonly classes: readonly SlotClass[];
  /** The other slots are dimmed. */
  readonly lit: readonly number[];
  /** The slot that is being inspected. */
  readonly cursor: number | undefined;
  /** The slot of the key that was looked up. */
  readonly marked: number | undefined;
  readonly onHover: (slot: number | undefined) => void;
  readonly onSelect: (slot: number) => void;
}

export function SlotCanvas({ classes, lit, cursor, marked, onHover, onSelect }: SlotCanvasProps) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const theme = useTheme();
  useEffect(() => {
    const element = canvas.current!;
    // An observer also reports the initial size.
    const observer = new ResizeObserver(() => drawSlots(element, classes, new Set(lit)));
    observer.observe(element.parentElement!);
    return () => observer.disconnect();
  }, [classes, lit, theme]);
  const slotUnder = ({ clientX, clientY }: MouseEvent): number => {
    const { left, top, width, height } = canvas.current!.getBoundingClientRect();
    return slotAt((clientX - left) / width, (clientY - top) / height);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const next = slotAfterKey(cursor ?? 0, event.key);
    if (next === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    onHover(undefined);
    onSelect(cursor === undefined ? 0 : next);
  };
  return (
    <div
      class="slot-map"
      role="application"
      aria-label="Slot map. The arrow keys inspect a slot."
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the map handles the arrow keys.
      tabIndex={0}
      onKeyDown={onKeyDown}
      onPointerMove={(event) => onHover(slotUnder(event))}
      onPointerLeave={() => onHover(undefined)}
      onClick={(event) => onSelect(slotUnder(event))}
    >
      <canvas ref={canvas} />
      {marked !== undefined && (
        <>
          <span class="slot-map-row" style={{ top: positionOf(marked).top }} />
          <span class="slot-map-column" style={{ left: positionOf(marked).left }} />
          <span class="slot-map-mark" style={positionOf(marked)} />
        </>
      )}
      {cursor !== undefined && cursor !== marked && (
        <span class="slot-map-cursor" style={positionOf(cursor)} />
      )}
    </div>
  );
}

/** The centre of the slot's cell. */
function positionOf(slot: number): { left: string; top: string } {
  const { column, row } = cellOf(slot);
  return { left: `${((column + 0.5) * 100) / SIDE}%`, top: `${((row + 0.5) * 100) / SIDE}%` };
}
