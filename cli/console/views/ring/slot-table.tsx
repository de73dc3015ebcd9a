/** The slot map as a table, one page at a time. */
import { useState } from 'preact/hooks';
import { formatCount } from '../../format.ts';
import { Button } from '../../ui/button.tsx';
import { Empty } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import type { SlotIndex } from './slot-index.ts';

const PAGE_SLOTS = 16;

interface SlotTableProps {
  readonly index: SlotIndex;
  readonly slots: readonly number[];
  /** The table opens on this slot's page. */
  readonly selected: number | undefined;
}

export function SlotTable({ index, slots, selected }: SlotTableProps) {
  const pageOf = (position: number) => Math.floor(Math.max(0, position) / PAGE_SLOTS);
  const [wanted, setPage] = useState(() => pageOf(slots.indexOf(selected ?? -1)));
  if (slots.length === 0) return <Empty title="No slot matches" />;
  const last = pageOf(slots.length - 1);
  const page = Math.min(wanted, last);
  const start = page * PAGE_SLOTS;
  const rows = slots.slice(start, start + PAGE_SLOTS);
  const columns: Column<number>[] = [
    { header: 'Slot', cell: String },
    { header: 'Replicas', cell: (slot) => index.replicas(slot).join(', ') },
    { header: `On ${index.map.node}`, cell: (slot) => index.describeState(slot) },
    { header: 'Movement', cell: (slot) => index.describeMove(slot) },
  ];
  return (
    <div class="stack">
      <Table
        label="Slots"
        columns={columns}
        rows={rows}
        rowKey={String}
        isSelected={(slot) => slot === selected}
      />
      <div class="row">
        <Button
          isSmall
          disabledReason={page === 0 ? 'This is the first page.' : undefined}
          onClick={() => setPage(page - 1)}
        >
          Previous
        </Button>
        <Button
          isSmall
          disabledReason={page === last ? 'This is the last page.' : undefined}
          onClick={() => setPage(page + 1)}
        >
          Next
        </Button>
        <span class="muted small" role="status">
          {formatCount(start + 1)} to {formatCount(start + rows.length)} of {formatCount(slots.length)}
        </span>
      </div>
    </div>
  );
}
