/** A session's space reports. As for a listing, the caller must be allowed to read every key with the prefix, because sums reveal keys too. */
import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { DATABASE_COUNT } from '../../../base/databases.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import { SELECT } from '../../../service/access/permission.ts';
import { SPACE_ROWS_DEFAULT, type SpaceReport, type SpaceRequest } from '../../../wire/requests/space.ts';
import { mayReadRange } from '../list/session-listing.ts';
import type { ClusterSpace } from './cluster-space.ts';
import { rangesOf } from './query.ts';

const ALL_DATABASES = Array.from({ length: DATABASE_COUNT }, (_, database) => database);
const DELIMITERS_DEFAULT = latin1Bytes('/:');
const ONLY_DATABASE_0 = 'only database 0 is included: the others need the permission select';

export async function reportSpace(
  session: { readonly access: CallerAccess; requireDatabase(database: number): void },
  space: Pick<ClusterSpace, 'report'>,
  { db, prefix, delimiters = DELIMITERS_DEFAULT, limit = SPACE_ROWS_DEFAULT }: SpaceRequest,
): Promise<SpaceReport> {
  const { access } = session;
  if (db !== undefined) session.requireDatabase(db);
  const isConfined = db === undefined && access.principal.grants?.allows(SELECT) !== true;
  const databases = db === undefined && !isConfined ? ALL_DATABASES : [db ?? 0];
  // The request's bytes may be a view of a socket's buffer.
  const query = { databases, prefix: Uint8Array.from(prefix ?? []), delimiters: Uint8Array.from(delimiters) };
  if (!rangesOf(query).every((range) => mayReadRange(access, range)))
    throw access.denyRange(latin1(query.prefix));
  const report = await space.report(query, limit);
  return isConfined ? { ...report, warnings: [...report.warnings, ONLY_DATABASE_0] } : report;
}
