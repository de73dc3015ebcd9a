/** A stream's consumer groups, and how far each is behind. */
import { textOf } from '../../../../../src/base/text-bytes.ts';
import { pairsOf, Redis } from '../../../api/redis.ts';
import { useResource } from '../../../api/use-resource.ts';
import { formatCount } from '../../../format.ts';
import { denialOfAction } from '../../../session/abilities.ts';
import { useIdentity } from '../../../session/session.ts';
import { ErrorNotice } from '../../../ui/states.tsx';
import { type Column, Table } from '../../../ui/table.tsx';
import { escapeKey } from '../escapes.ts';
import { usePlace } from '../place.ts';
import { Excerpt } from './excerpt.tsx';

/** As XINFO GROUPS reports it. */
interface Group {
  readonly name: Uint8Array;
  readonly consumers: number;
  readonly pending: number;
  readonly 'last-delivered-id': Uint8Array;
  /** Null if the stream cannot tell, as after a deletion among the undelivered entries. */
  readonly lag: number | null;
}

const REFRESH_MS = 5000;
const SHOWN_GROUPS_MAX = 200;

const COLUMNS: readonly Column<Group>[] = [
  { header: 'Group', cell: ({ name }) => <Excerpt bytes={name} /> },
  countColumn('Lag', 'lag'),
  countColumn('Pending', 'pending'),
  { ...countColumn('Consumers', 'consumers'), isOptional: true },
  {
    header: 'Last delivered',
    isOptional: true,
    cell: (group) => <code>{textOf(group['last-delivered-id'])}</code>,
  },
];

export function StreamGroups({ bytes }: { bytes: Uint8Array }) {
  const denial = denialOfAction(useIdentity(), 'see consumer groups', ['xinfo|groups']);
  return denial === undefined ? <Groups bytes={bytes} /> : <p class="muted small">{denial}</p>;
}

function Groups({ bytes }: { bytes: Uint8Array }) {
  const { db } = usePlace();
  const { data: groups, error } = useResource(
    (signal) => readGroups(new Redis(db, signal), bytes),
    [],
    REFRESH_MS,
  );
  if (error !== undefined) return <ErrorNotice error={error} />;
  if (groups === undefined) return null;
  if (groups.length === 0) return <p class="muted small">This stream has no consumer groups.</p>;
  return (
    <div class="elements-box elements-groups">
      <Table
        label="Consumer groups"
        columns={COLUMNS}
        rows={groups.slice(0, SHOWN_GROUPS_MAX)}
        rowKey={({ name }) => escapeKey(name)}
      />
      <p class="elements-foot muted small">
        Lag: entries not yet delivered. Pending: delivered, but not acknowledged.
        {groups.length > SHOWN_GROUPS_MAX &&
          ` Of ${formatCount(groups.length)} groups, these ${SHOWN_GROUPS_MAX} are furthest behind.`}
      </p>
    </div>
  );
}

/** Those that are furthest behind come first. */
async function readGroups(redis: Redis, key: Uint8Array): Promise<Group[]> {
  const reply = await redis.run<unknown[][]>('XINFO', 'GROUPS', key);
  const behind = ({ lag, pending }: Group) => (lag ?? 0) + pending;
  return reply
    .map(
      (fields): Group =>
        Object.fromEntries(pairsOf(fields).map(([name, value]) => [textOf(name as Uint8Array), value])),
    )
    .sort((a, b) => behind(b) - behind(a));
}

function countColumn(header: string, field: 'lag' | 'pending' | 'consumers'): Column<Group> {
  return {
    header,
    isNumeric: true,
    sortBy: (group) => group[field] ?? -1,
    cell: ({ [field]: count }) =>
      typeof count === 'number' ? formatCount(count) : <span class="muted">unknown</span>,
  };
}
