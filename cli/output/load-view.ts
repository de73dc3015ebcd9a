/** Renders `kvcli top --by`. */
import type { Attribution, Dimension, HolderRow, LoadRow, TopReport } from '../../src/base/load-report.ts';
import { formatCount, formatShare } from '../../src/base/quantity.ts';
import {
  clientText,
  connectionText,
  emptyText,
  millisecondsText,
  missingTexts,
  plainText,
  rateText,
  requestText,
  scriptText,
  summaryText,
} from '../text/attribution.ts';
import { escapeBytes, fromBase64 } from '../text/byte-encoding.ts';
import type { Output } from './output.ts';
import { type Column, renderTable } from './table.ts';

const CELL_LENGTH_MAX = 80;

interface Field<Row> extends Column {
  readonly cell: (row: Row) => string;
}

const FIGURES: readonly Field<LoadRow>[] = [
  { title: 'REQ/S', align: 'right', cell: (row) => rateText(row.requestsPerSecond) },
  { title: 'SHARE', align: 'right', dropOrder: 5, cell: (row) => formatShare(row.share) },
  { title: 'TIME', align: 'right', dropOrder: 2, cell: (row) => formatShare(row.timeShare) },
  { title: 'MEAN', align: 'right', cell: (row) => millisecondsText(row.meanMs) },
  { title: 'MAX', align: 'right', dropOrder: 6, cell: (row) => millisecondsText(row.maxMs) },
];
const REQUEST = example('COMMAND', 3, requestText);
const KEY = example('KEY', 4, keyText);
const CLIENT = example('CLIENT', 1, connectionText);

const FIELDS: Readonly<Record<Dimension, readonly Field<LoadRow>[]>> = {
  key: [{ title: 'KEY', cell: keyText }, ...FIGURES, REQUEST, CLIENT],
  command: [{ title: 'COMMAND', cell: requestText }, ...FIGURES, KEY, CLIENT],
  script: [{ title: 'SCRIPT', cell: scriptText }, ...FIGURES, KEY, CLIENT],
  client: [{ title: 'CLIENT', cell: clientText }, ...FIGURES, REQUEST, KEY],
};

const HOLDER_FIELDS: readonly Field<HolderRow>[] = [
  { title: 'KEY', cell: keyText },
  { title: 'WAITERS', align: 'right', cell: (row) => formatCount(row.waiters) },
  { title: 'HELD', align: 'right', cell: (row) => millisecondsText(row.heldMs) },
  { title: 'KEYS', align: 'right', dropOrder: 1, cell: (row) => formatCount(row.keyCount) },
  { title: 'SCRIPT', isOptional: true, cell: scriptText },
  { title: 'CLIENT', cell: connectionText },
];

export function renderLoad(report: TopReport, output: Output): string {
  const warnings = missingTexts(report)
    .map((text) => `${output.colour.yellow(`! ${text}`)}\n`)
    .join('');
  if (report.rows.length === 0)
    return `${report.by === 'transaction' ? '' : `${summaryText(report)}\n`}${emptyText(report)}.\n${warnings}`;
  const table =
    report.by === 'transaction'
      ? tableOf(HOLDER_FIELDS, report.rows, output)
      : tableOf(FIELDS[report.by], report.rows, output);
  const sources = report.rows
    .filter(({ source }) => source !== undefined)
    .map((row) => `${cut(`${scriptText(row)}  ${plainText(row.source)}`, widthOf(output))}\n`);
  return [`${summaryText(report)}\n`, table, [...new Set(sources)].join(''), warnings]
    .filter(Boolean)
    .join('\n');
}

function tableOf<Row>(fields: readonly Field<Row>[], rows: readonly Row[], output: Output): string {
  const cells = rows.map((row) => fields.map(({ cell }) => cut(cell(row), CELL_LENGTH_MAX)));
  return renderTable(fields, cells, { colour: output.colour, width: widthOf(output) });
}

function widthOf({ isTerminal, columns }: Output): number {
  return isTerminal ? columns : Number.POSITIVE_INFINITY;
}

function example(title: string, dropOrder: number, textOf: (example: Attribution) => string): Field<LoadRow> {
  return {
    title: `EXAMPLE ${title}`,
    dropOrder,
    isOptional: true,
    cell: (row) => (row.example ? textOf(row.example) : ''),
  };
}

function keyText({ db, key, keyBase64 }: Attribution): string {
  const bytes = keyBase64 === undefined ? undefined : fromBase64(keyBase64);
  return `${bytes === undefined ? plainText(key) : escapeBytes(bytes)}${db ? ` (db ${db})` : ''}`;
}

function cut(text: string, lengthMax: number): string {
  const characters = [...text];
  return characters.length <= lengthMax ? text : `${characters.slice(0, lengthMax - 1).join('')}…`;
}
