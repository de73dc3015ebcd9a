/** The figures of a space report: its prefixes, and its largest keys. */
import type { LargeKey } from '../../../../src/wire/requests/space.ts';
import { type GrowthReport, growthText, keysText, shareText, sizeText } from '../../../text/space-text.ts';
import { formatBytes, formatDuration } from '../../format.ts';
import { Card } from '../../ui/card.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { TimeLeft } from '../keys/expiry.tsx';
import { PartLink } from './part-link.tsx';
import { labelOf, type Part, partOfKey, partsOf } from './parts.ts';

const PREFIX_COLUMNS: readonly Column<Part>[] = [
  { header: 'Prefix', cell: (part) => <PartLink part={part} />, sortBy: labelOf },
  { header: 'Size', isNumeric: true, cell: sizeText, sortBy: ({ bytes }) => bytes },
  { header: 'Keys', isNumeric: true, isOptional: true, cell: keysText, sortBy: ({ keys }) => keys },
  {
    header: 'No TTL',
    isNumeric: true,
    cell: ({ bytesWithoutTtl, bytes }) => shareText(bytesWithoutTtl, bytes),
    sortBy: ({ bytesWithoutTtl, bytes }) => bytesWithoutTtl / bytes,
  },
];
const GROWTH_COLUMN: Column<Part> = {
  header: 'Growth',
  isNumeric: true,
  cell: ({ kind, growth }) => kind !== 'rest' && growthText(growth),
  sortBy: ({ growth }) => growth?.bytes ?? 0,
};
const KEY_COLUMNS: readonly Column<LargeKey>[] = [
  { header: 'Key', cell: (key) => <PartLink part={partOfKey(key)} /> },
  { header: 'Size', isNumeric: true, cell: ({ bytes }) => formatBytes(bytes) },
  { header: 'Type', isOptional: true, cell: ({ type }) => type },
  {
    header: 'Expires',
    isNumeric: true,
    cell: ({ expiresAt }) => (expiresAt === undefined ? 'never' : <TimeLeft expiresAtMs={expiresAt} />),
  },
];

/** @param growthMs the time that the report's growth covers, if it has any. */
export function SpaceTables({ report, growthMs }: { report: GrowthReport; growthMs: number | undefined }) {
  const note =
    growthMs === undefined ? 'Measure again to see their growth' : `Growth in ${formatDuration(growthMs)}`;
  const columns = growthMs === undefined ? PREFIX_COLUMNS : PREFIX_COLUMNS.toSpliced(1, 0, GROWTH_COLUMN);
  return (
    <div class="space-tables">
      <Card title="Prefixes" note={note} isFlush>
        <Table label="Sizes of prefixes" columns={columns} rows={partsOf(report)} rowKey={({ id }) => id} />
      </Card>
      <Card title="Largest keys" note={!report.total.isExact && 'Among those measured'} isFlush>
        <Table
          label="Sizes of keys"
          columns={KEY_COLUMNS}
          rows={report.largest}
          rowKey={(key) => partOfKey(key).id}
        />
      </Card>
    </div>
  );
}
