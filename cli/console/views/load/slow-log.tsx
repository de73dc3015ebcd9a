/** The serving node's slow log. */
import { storedKey } from '../../../../src/base/databases.ts';
import { SLOW_KEY_BYTES_MAX } from '../../../../src/features/load/slow-log.ts';
import { LiveReport } from '../../live/live-report.tsx';
import { useIdentity } from '../../session/session.ts';
import { BytesText } from '../../ui/bytes-text.tsx';
import { Moment } from '../../ui/moment.tsx';
import { Empty } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { escapeKey } from '../keys/escapes.ts';
import { KeyLink } from '../keys/key-name.tsx';
import { type KeyFields, keyOf } from '../keys/key-requests.ts';
import { hrefTo, usePlace } from '../keys/place.ts';

interface SlowEntry extends KeyFields {
  readonly id: number;
  readonly command: string;
  readonly elapsedMs: number;
  readonly at: number;
  readonly client: string;
  readonly user: string;
  readonly operation?: string;
  readonly script?: string;
}

const SLOW_COLUMNS: readonly Column<SlowEntry>[] = [
  { header: 'Key', cell: (entry) => <SlowKey bytes={keyOf(entry)} db={entry.db ?? 0} /> },
  {
    header: 'Request',
    isOptional: true,
    cell: ({ command, operation = command, script = '' }) => (
      <BytesText value={`${operation} ${script}`.trim()} isTruncated />
    ),
  },
  {
    header: 'Client',
    isOptional: true,
    cell: ({ client, user }) => <BytesText value={`${user}@${client}`} isTruncated />,
  },
  {
    header: 'Took',
    isNumeric: true,
    sortBy: ({ elapsedMs }) => elapsedMs,
    cell: ({ elapsedMs }) => `${elapsedMs.toFixed(1)} ms`,
  },
  { header: 'Ended', isNumeric: true, sortBy: ({ at }) => at, cell: ({ at }) => <Moment atMs={at} /> },
];

export function SlowLog() {
  const { node, allKeys } = useIdentity();
  return (
    <LiveReport<{ entries: SlowEntry[] }>
      title={`Slow requests on ${node}`}
      note="The latest 100"
      needs="slowLog"
      path="v1/slowlog"
    >
      {({ entries }) => (
        <>
          <div class="keys-table">
            <Table
              label="Slow requests"
              columns={SLOW_COLUMNS}
              rows={entries}
              rowKey={({ id }) => id}
              empty={
                <Empty title="No slow requests">
                  By default, {node} logs requests that take 10 ms or more.
                </Empty>
              }
            />
          </div>
          <p class="report-strip report-foot muted small">
            Covers only the requests that {node} handled{!allKeys.read && ', and only keys that you may read'}
            .
          </p>
        </>
      )}
    </LiveReport>
  );
}

/** A key that may have been cut short links to a search for its start. */
function SlowKey({ bytes, db }: { bytes: Uint8Array; db: number }) {
  const place = usePlace();
  if (bytes.length === 0) return <span class="muted">no key</span>;
  if (storedKey(db, bytes).length < SLOW_KEY_BYTES_MAX) return <KeyLink bytes={bytes} db={db} />;
  const prefix = escapeKey(bytes);
  return (
    <a
      class="key-link mono"
      href={hrefTo({ ...place, db, prefix })}
      title="Find the keys that start like this"
    >
      <bdi dir="ltr">{prefix}…</bdi>
    </a>
  );
}
