/** The Load view: the cluster's busiest keys, commands, scripts and clients, the transactions that others wait for, and the slow log. */
import './load.css';
import { useRef } from 'preact/hooks';
import {
  type HolderReport,
  type LoadReport,
  TOP_ROWS_MAX,
  type TopReport,
  type TopView,
} from '../../../../src/base/load-report.ts';
import { emptyText, summaryText } from '../../../text/attribution.ts';
import { LiveReport, MissingMembers } from '../../live/live-report.tsx';
import { navigate, useRoute } from '../../route.ts';
import { Empty } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { type GroupedRow, groupKeys } from './key-groups.ts';
import { HOLDER_COLUMNS, LOAD_COLUMNS, rowKeyOf } from './load-columns.tsx';
import { SlowLog } from './slow-log.tsx';

const REPORTS: readonly { id: TopView; label: string; title: string }[] = [
  { id: 'key', label: 'Hot keys', title: 'Keys with the most requests' },
  { id: 'command', label: 'Commands', title: 'Commands that take the most time' },
  { id: 'script', label: 'Scripts', title: 'Scripts that take the most time' },
  { id: 'client', label: 'Clients', title: 'Clients that take the most time' },
  { id: 'transaction', label: 'Waits', title: 'Transactions that others wait for' },
];
const TABS = [...REPORTS, { id: 'slow', label: 'Slow log' } as const];
const ROWS = 25;
/** Not a round number, so that the snapshots do not keep missing a periodic job. */
const WAITS_EVERY_MS = 700;

export function LoadView() {
  const by = useRoute().params.get('by');
  const tab = TABS.find(({ id }) => id === by) ?? TABS[0]!;
  return (
    <Tabs label="Load by" tabs={TABS} selected={tab.id} onSelect={(next) => navigate('load', { by: next })}>
      {tab.id === 'slow' ? <SlowLog /> : <ClusterReport key={tab.id} id={tab.id} title={tab.title} />}
    </Tabs>
  );
}

function ClusterReport({ id, title }: { id: TopView; title: string }) {
  return (
    <LiveReport<TopReport>
      title={title}
      note="All members"
      needs={id === 'key' || id === 'command' ? 'status' : 'clients'}
      path={`v1/top?by=${id}&limit=${id === 'key' ? TOP_ROWS_MAX : ROWS}`}
      everyMs={id === 'transaction' ? WAITS_EVERY_MS : undefined}
    >
      {(report) => (
        <div class="load">
          <MissingMembers missing={report.missing} />
          {report.by === 'transaction' ? <Holders report={report} /> : <Rows title={title} report={report} />}
        </div>
      )}
    </LiveReport>
  );
}

function Rows({ title, report }: { title: string; report: LoadReport }) {
  const rows: readonly GroupedRow[] =
    report.by === 'key' ? groupKeys(report.rows).slice(0, ROWS) : report.rows;
  return (
    <>
      <Table
        label={`Table: ${title}`}
        columns={LOAD_COLUMNS[report.by]}
        rows={rows}
        rowKey={(row) => row.groupId ?? rowKeyOf(row)}
        empty={<Empty title={emptyText(report)} />}
      />
      <p class="report-strip report-foot muted small">
        {summaryText(report)}. Time is the share of all requests' durations, including their waits for other
        requests.
      </p>
    </>
  );
}

/** Keeps the last waits on the screen, because most end before they can be read. */
function Holders({ report }: { report: HolderReport }) {
  const seen = useRef({ rows: report.rows, at: new Date() });
  if (report.rows.length > 0 && report.rows !== seen.current.rows)
    seen.current = { rows: report.rows, at: new Date() };
  const { rows, at } = seen.current;
  return (
    <>
      <Table
        label="Awaited transactions"
        columns={HOLDER_COLUMNS}
        rows={rows}
        rowKey={rowKeyOf}
        empty={<Empty title={emptyText(report)} />}
      />
      {rows.length > 0 && (
        <p class="report-strip report-foot muted small">
          Seen at {at.toLocaleTimeString()}. {report.rows.length === 0 && `${emptyText(report)} now.`}
        </p>
      )}
    </>
  );
}
