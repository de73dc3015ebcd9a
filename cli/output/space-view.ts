/** The tables of `kvcli du`. */
import { toBytes } from '../../src/base/bytes.ts';
import { formatDuration } from '../../src/base/duration.ts';
import { formatBytes } from '../../src/base/quantity.ts';
import type { SpaceUsage } from '../../src/wire/requests/space.ts';
import { type ByteEncoding, showBytes } from '../text/byte-encoding.ts';
import {
  accuracyText,
  type Growing,
  type GrowthReport,
  growthText,
  keysText,
  shareText,
  sizeText,
} from '../text/space-text.ts';
import { type Column, renderTable, type TableStyle } from './table.ts';

/** Names come last, so that a long one does not push the figures apart. */
const PREFIX_COLUMNS: readonly Column[] = [
  { title: 'GROWTH', align: 'right', isOptional: true },
  { title: 'SIZE', align: 'right' },
  { title: 'SHARE', align: 'right', dropOrder: 1 },
  { title: 'KEYS', align: 'right' },
  { title: 'NO TTL', align: 'right' },
  { title: 'DB', align: 'right', isOptional: true },
  { title: 'PREFIX' },
];
const KEY_COLUMNS: readonly Column[] = [
  { title: 'SIZE', align: 'right' },
  { title: 'TYPE' },
  { title: 'TTL', align: 'right' },
  { title: 'DB', align: 'right', isOptional: true },
  { title: 'LARGEST KEYS' },
];

interface SpaceStyle extends TableStyle {
  readonly encoding: ByteEncoding;
  readonly nowMs: number;
  /** The time between the two measurements, if there were two. */
  readonly growthMs: number | undefined;
}

export function renderSpace(report: GrowthReport, style: SpaceStyle): string {
  const { total, prefixes, rest, largest } = report;
  if (total.keys === 0 && total.isExact && report.missingSlots === 0) return 'No keys found.\n';
  const hasDatabases = [...prefixes, ...largest].some(({ db }) => db !== 0);
  const database = (db: number) => (hasDatabases ? String(db) : '');
  const name = (text: string | undefined, base64 = '') =>
    showBytes(text === undefined ? Buffer.from(base64, 'base64') : toBytes(text), style.encoding);
  const figures = (usage: Growing<SpaceUsage>) => [
    style.growthMs !== undefined && usage !== rest ? growthText(usage.growth) : '',
    sizeText(usage),
    shareText(usage.bytes, total.bytes),
    keysText(usage),
    shareText(usage.bytesWithoutTtl, usage.bytes),
  ];
  const rows = prefixes.map((row) => [
    ...figures(row),
    database(row.db),
    row.isFolder ? name(row.prefix, row.prefixBase64) : '(no further prefix)',
  ]);
  if (rest.keys > 0) rows.push([...figures(rest), '', '(other prefixes)']);
  rows.push([...figures(total), '', '(total)']);
  const keys = largest.map(({ bytes, type, expiresAt, db, key, keyBase64 }) => [
    formatBytes(bytes),
    type,
    expiresAt === undefined ? 'none' : formatDuration(Math.max(0, expiresAt - style.nowMs)),
    database(db),
    name(key, keyBase64),
  ]);
  const keyTable = keys.length === 0 ? [] : [renderTable(KEY_COLUMNS, keys, style)];
  const interval = style.growthMs === undefined ? '' : `Growth is over ${formatDuration(style.growthMs)}. `;
  return [renderTable(PREFIX_COLUMNS, rows, style), ...keyTable, `${interval}${accuracyText(report)}\n`].join(
    '\n',
  );
}
