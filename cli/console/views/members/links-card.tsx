/** The round-trip times and clock offsets between members. A large cluster shows its worst links. */
import { useState } from 'preact/hooks';
import type { OverviewLinks } from '../../../../src/base/overview.ts';
import { requestJson } from '../../api/client.ts';
import { useResource } from '../../api/use-resource.ts';
import { formatLatency, NO_VALUE } from '../../live/figures.ts';
import { Badge } from '../../ui/badge.tsx';
import { Card } from '../../ui/card.tsx';
import { ErrorState, Loading } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { HIGH_MS, type Matrix, type Measure, matrixOf } from './link-matrix.ts';

const EVERY_MS = 3000;
const SIZE_MAX = 12;

const TABS = [
  { id: 'rttMs', label: 'Round trip' },
  { id: 'clockOffsetMs', label: 'Clock offset' },
] as const;

const MEANINGS: Readonly<Record<Measure, string>> = {
  rttMs: 'The round-trip time from the member in the row to the member in the column.',
  clockOffsetMs: 'How far the clock of the member in the column is ahead of that in the row.',
};

/** @param from the members that may have a row. */
export function LinksCard({ from }: { from: readonly string[] }) {
  const [measure, setMeasure] = useState<Measure>('rttMs');
  const { data, error } = useResource(
    (signal) => requestJson<OverviewLinks>('v1/overview/links', { signal }),
    [],
    EVERY_MS,
  );
  return (
    <Card title="Links" class="links">
      <Tabs label="Measure" tabs={TABS} selected={measure} onSelect={setMeasure}>
        {data !== undefined ? (
          <LinkTable links={data} measure={measure} from={from} />
        ) : error !== undefined ? (
          <ErrorState title="Could not load the links" error={error} />
        ) : (
          <Loading />
        )}
      </Tabs>
    </Card>
  );
}

function LinkTable({
  links,
  measure,
  from,
}: {
  links: OverviewLinks;
  measure: Measure;
  from: readonly string[];
}) {
  const matrix = matrixOf(links, measure, from, SIZE_MAX);
  const columns: Column<Matrix['rows'][number]>[] = [
    // The header has a space, which no member's name has.
    { header: 'From member', cell: ({ name }) => <strong>{name}</strong> },
    ...matrix.columns.map((to, j) => ({
      header: to,
      isNumeric: true,
      cell: ({ name, values }: Matrix['rows'][number]) =>
        name === to ? '' : <Value ms={values[j] ?? null} measure={measure} />,
    })),
  ];
  return (
    <div class="stack">
      <p class="muted small">
        {MEANINGS[measure]} A dash means that the link is down, or that the member did not answer.
        {links.names.length > SIZE_MAX &&
          ` Of ${links.names.length} members, those with the worst links are shown. Use the filter above to choose the rows.`}
      </p>
      <Table label="Links between members" columns={columns} rows={matrix.rows} rowKey={({ name }) => name} />
    </div>
  );
}

function Value({ ms, measure }: { ms: number | null; measure: Measure }) {
  if (ms === null) return <span class="muted">{NO_VALUE}</span>;
  const text = `${measure === 'clockOffsetMs' && ms > 0 ? '+' : ''}${formatLatency(ms)}`;
  return Math.abs(ms) >= HIGH_MS[measure] ? <Badge tone="warn">{text}</Badge> : <span>{text}</span>;
}
