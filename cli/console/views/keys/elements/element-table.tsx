/** A page of elements as a table, with the actions on each. */
import type { ComponentChildren } from 'preact';
import { pairsOf } from '../../../api/redis.ts';
import { formatCount } from '../../../format.ts';
import { Button } from '../../../ui/button.tsx';
import { Icon } from '../../../ui/icon.tsx';
import { type Column, Table } from '../../../ui/table.tsx';
import { TimeLeft } from '../expiry.tsx';
import type { Element } from './element.ts';
import { Excerpt, excerptOf, titleOf } from './excerpt.tsx';
import { timeOfId } from './inputs.ts';
import type { Kind } from './kinds.ts';

export type Action = 'view' | 'edit' | 'expire' | 'delete';

interface ElementTableProps {
  readonly kind: Kind;
  readonly elements: readonly Element[];
  /** Those that the user may make. */
  readonly changes: readonly Exclude<Action, 'view'>[];
  readonly onAction: (action: Action, element: Element) => void;
}

const BUTTONS = {
  edit: { label: 'Edit', icon: 'edit' },
  expire: { label: 'Expire', icon: 'clock' },
  delete: { label: 'Delete', icon: 'trash' },
} as const;
const SHOWN_FIELDS_MAX = 6;

export function ElementTable({ kind, elements, changes, onAction }: ElementTableProps) {
  const { labels, noun, hasScores = false } = kind;
  const opener = (element: Element, bytes: Uint8Array) => (
    <button
      type="button"
      class="element-open"
      aria-haspopup="dialog"
      onClick={() => onAction('view', element)}
    >
      <Excerpt bytes={bytes} />
    </button>
  );
  const buttons = (element: Element) =>
    changes.map((change) => (
      <Button
        key={change}
        variant="quiet"
        isSmall
        class={`element-${change}`}
        title={BUTTONS[change].label}
        aria-label={`${BUTTONS[change].label} ${noun} ${titleOf(element)}`}
        onClick={() => onAction(change, element)}
      >
        <Icon name={BUTTONS[change].icon} />
      </Button>
    ));
  const columns = [
    ...column(
      labels.rank,
      ({ rank }) => <span class="muted">{rank === undefined ? '–' : formatCount(rank)}</span>,
      true,
    ),
    ...column(labels.name, (element) => (
      <>
        {opener(element, element.name!)}
        {element.fields && <span class="muted small">{timeOfId(titleOf(element))}</span>}
      </>
    )),
    ...column(
      labels.value,
      (element) =>
        element.name === undefined ? opener(element, element.value!) : <Excerpt bytes={element.value!} />,
      hasScores,
    ),
    ...column(
      elements.some(({ expiresAtMs }) => expiresAtMs !== undefined) ? 'Expires' : undefined,
      ({ expiresAtMs }) =>
        expiresAtMs === undefined ? <span class="muted">–</span> : <TimeLeft expiresAtMs={expiresAtMs} />,
      true,
    ),
    ...column(labels.fields, ({ fields }) => <EntryFields fields={fields!} />),
    ...column(changes.length > 0 ? 'Actions' : undefined, buttons, true),
  ];
  return <Table label="Elements" columns={columns} rows={elements} rowKey={(row) => elements.indexOf(row)} />;
}

/** No column without a header. */
function column(
  header: string | undefined,
  cell: (element: Element) => ComponentChildren,
  isNumeric = false,
): Column<Element>[] {
  return header === undefined ? [] : [{ header, cell, isNumeric }];
}

function EntryFields({ fields }: { fields: readonly Uint8Array[] }) {
  const hidden = fields.length / 2 - SHOWN_FIELDS_MAX;
  return (
    <div class="entry-fields">
      {pairsOf(fields.slice(0, 2 * SHOWN_FIELDS_MAX)).map(([name, value], i) => (
        <span key={i} class="entry-field mono">
          <bdi dir="ltr" class="muted">
            {excerptOf(name)}
          </bdi>{' '}
          <bdi dir="ltr">{excerptOf(value)}</bdi>
        </span>
      ))}
      {hidden > 0 && <span class="muted small">and {formatCount(hidden)} more</span>}
    </div>
  );
}
