/** A data table that sorts by the columns that allow it. If it does not fit, it scrolls sideways, or on a phone wraps its rows. */
import './table.css';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Icon } from './icon.tsx';

export interface Column<Row> {
  /** Unique in the table. */
  readonly header: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Aligns the column to the right. */
  readonly isNumeric?: boolean;
  /** Leaves the column out on a phone. */
  readonly isOptional?: boolean;
  readonly sortBy?: (row: Row) => string | number;
}

interface TableProps<Row> {
  /** The table's name for screen readers. */
  readonly label: string;
  /** The first column names its row. */
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly rowKey: (row: Row) => string | number;
  readonly isSelected?: (row: Row) => boolean;
  /** Replaces a table without rows. */
  readonly empty?: ComponentChildren;
}

interface Order {
  readonly header: string;
  readonly isDescending: boolean;
}

/** As in `table.css`. */
const PHONE = '(max-width: 640px)';

/** Puts n2 before n10. */
const collator = new Intl.Collator('en', { numeric: true });

export function Table<Row>({ label, columns, rows, rowKey, isSelected, empty }: TableProps<Row>) {
  const [order, setOrder] = useState<Order>();
  const isEmpty = rows.length === 0 && empty !== undefined;
  const { table, isWrapped } = useWrapping(isEmpty);
  if (isEmpty) return <>{empty}</>;
  const sortBy = columns.find(({ header }) => header === order?.header)?.sortBy;
  const sign = order?.isDescending ? -1 : 1;
  const sorted = sortBy === undefined ? rows : rows.toSorted((a, b) => sign * compare(sortBy(a), sortBy(b)));
  return (
    // biome-ignore lint/a11y: keyboard users must be able to scroll it, and it is no landmark or form group.
    <div class="table-scroll" role="group" aria-label={label} tabIndex={0}>
      <table ref={table} class={isWrapped ? 'table table-wrapped' : 'table'} aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Header key={column.header} column={column} order={order} onOrder={setOrder} />
            ))}
          </tr>
        </thead>
        <tbody>
          {sorted.map((row) => (
            <tr key={rowKey(row)} aria-current={isSelected?.(row) || undefined}>
              {columns.map((column, i) =>
                i === 0 ? (
                  <th key={column.header} scope="row" class={classOf(column)}>
                    {column.cell(row)}
                  </th>
                ) : (
                  <td key={column.header} data-label={column.header} class={classOf(column)}>
                    {column.cell(row)}
                  </td>
                ),
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/**
 * A phone shows no scroll bar, so a number that the table's edge cuts reads as a smaller one. A table that has once been too wide
 * stays wrapped until the window's width changes, so that live figures do not switch its layout back and forth.
 */
function useWrapping(isEmpty: boolean) {
  const table = useRef<HTMLTableElement>(null);
  const [isWrapped, setWrapped] = useState(false);
  useLayoutEffect(() => {
    if (!isWrapped) return;
    const width = innerWidth;
    const onResize = () => setWrapped(innerWidth === width);
    addEventListener('resize', onResize);
    return () => removeEventListener('resize', onResize);
  }, [isWrapped]);
  useLayoutEffect(() => {
    if (isEmpty || isWrapped) return;
    const box = table.current!.parentElement!;
    const observer = new ResizeObserver(() => {
      if (!matchMedia(PHONE).matches || box.scrollWidth <= box.clientWidth) return;
      observer.disconnect();
      setWrapped(true);
    });
    observer.observe(box);
    observer.observe(table.current!);
    return () => observer.disconnect();
  }, [isEmpty, isWrapped]);
  return { table, isWrapped };
}

function Header<Row>(props: {
  column: Column<Row>;
  order: Order | undefined;
  onOrder: (order: Order) => void;
}) {
  const { column, order, onOrder } = props;
  const { header, sortBy, isNumeric = false } = column;
  const own = order?.header === header ? order : undefined;
  // Numbers start with the largest, which is usually the one of interest.
  const next = { header, isDescending: own === undefined ? isNumeric : !own.isDescending };
  return (
    <th
      scope="col"
      class={classOf(column)}
      aria-sort={own && (own.isDescending ? 'descending' : 'ascending')}
    >
      {sortBy === undefined ? (
        header
      ) : (
        <button type="button" class="table-sort" onClick={() => onOrder(next)}>
          {header}
          {own && <Icon name={own.isDescending ? 'down' : 'up'} />}
        </button>
      )}
    </th>
  );
}

function classOf<Row>({ isNumeric, isOptional }: Column<Row>): string {
  return `${isNumeric ? 'table-numeric' : ''} ${isOptional ? 'table-optional' : ''}`;
}

function compare(a: string | number, b: string | number): number {
  return typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b));
}
