/** The columns of the Load view's tables. */
import type { Attribution, Dimension, HolderRow, LoadRow } from '../../../../src/base/load-report.ts';
import { formatCount } from '../../../../src/base/quantity.ts';
import {
  clientText,
  connectionText,
  millisecondsText,
  plainText,
  rateText,
  requestText,
  scriptText,
} from '../../../text/attribution.ts';
import { formatShare, plural } from '../../format.ts';
import type { Column } from '../../ui/table.tsx';
import { KeyLink } from '../keys/key-name.tsx';
import { keyOf } from '../keys/key-requests.ts';
import type { GroupedRow } from './key-groups.ts';

const FIGURES: readonly Column<LoadRow>[] = [
  figure('Requests/s', (row) => row.requestsPerSecond, rateText),
  { ...figure('Share', (row) => row.share, formatShare), isOptional: true },
  { ...figure('Time', (row) => row.timeShare, formatShare), isOptional: true },
  figure('Mean', (row) => row.meanMs, millisecondsText),
  { ...figure('Max', (row) => row.maxMs, millisecondsText), isOptional: true },
];

export const LOAD_COLUMNS: Readonly<Record<Dimension, readonly Column<GroupedRow>[]>> = {
  key: columnsOf('Key', keyCell),
  command: columnsOf('Command', (row) => line(requestText(row))),
  script: columnsOf('Script', scriptCell),
  client: columnsOf('Client', (row) => line(clientText(row))),
};

export const HOLDER_COLUMNS: readonly Column<HolderRow>[] = [
  {
    header: 'Key and holder',
    cell: (row) => (
      <>
        {keyCell(row)}
        {scriptCell(row)}
        {line(connectionText(row), true)}
      </>
    ),
  },
  { header: 'Waiters', isNumeric: true, cell: (row) => formatCount(row.waiters) },
  { header: 'Held', isNumeric: true, cell: (row) => millisecondsText(row.heldMs) },
  { header: 'Keys', isNumeric: true, isOptional: true, cell: (row) => formatCount(row.keyCount) },
];

export function rowKeyOf({
  db,
  key,
  keyBase64,
  command,
  script,
  client,
  clientName,
  user,
}: Attribution): string {
  return JSON.stringify([db, key, keyBase64, command, script, client, clientName, user]);
}

function columnsOf(header: string, subject: Column<LoadRow>['cell']): Column<GroupedRow>[] {
  const cell = (row: GroupedRow) => (
    <>
      {subject(row)}
      {row.example &&
        line(
          `e.g. ${requestText(row.example)} ${plainText(row.example.key)} from ${connectionText(row.example)}`,
          true,
        )}
      {otherKeys(row)}
    </>
  );
  return [{ header, cell }, ...FIGURES];
}

function figure(
  header: string,
  sortBy: (row: LoadRow) => number,
  format: (value: number) => string,
): Column<LoadRow> {
  return { header, isNumeric: true, sortBy, cell: (row) => format(sortBy(row)) };
}

function keyCell(row: Attribution) {
  const bytes = keyOf(row);
  return bytes.length === 0 ? (
    line('a key that you may not read', true)
  ) : (
    <KeyLink bytes={bytes} db={row.db ?? 0} />
  );
}

function otherKeys({ example, others = [] }: GroupedRow) {
  if (others.length === 0) return null;
  const isOneScript = others.every((row) => row.example?.script === example?.script);
  return (
    <details class="load-group">
      <summary class="small">
        {plural(others.length, 'more key')} of {isOneScript ? 'this script' : 'related scripts'}
      </summary>
      <ul>
        {others.map((row) => (
          <li key={rowKeyOf(row)}>
            {keyCell(row)} <span class="muted">{rateText(row.requestsPerSecond)}/s</span>
          </li>
        ))}
      </ul>
    </details>
  );
}

function scriptCell(row: Attribution) {
  return row.script !== undefined && line(`${scriptText(row)} ${plainText(row.source)}`);
}

/** @param text already escaped. */
function line(text: string, isNote = false) {
  return (
    <bdi dir="ltr" class={`load-line ${isNote ? 'muted small' : 'mono'}`}>
      {text}
    </bdi>
  );
}
