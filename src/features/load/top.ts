/** Turns gathered load into the report for one caller, who sees only the keys and clients that its permissions allow. */

import { latin1Bytes } from '../../base/bytes.ts';
import { databaseField, userKey } from '../../base/databases.ts';
import {
  type Attribution,
  type Dimension,
  type HolderRow,
  type LoadRow,
  TOP_ROWS_DEFAULT,
  TOP_ROWS_MAX,
  type TopReport,
  type TopView,
  WINDOW_MS_DEFAULT,
} from '../../base/load-report.ts';
import { jsonBytes } from '../../base/text-bytes.ts';
import type { CallerAccess } from '../../service/access/caller-access.ts';
import type { ClientLabel } from '../../service/access/client-label.ts';
import { READ } from '../../service/access/key-access.ts';
import { type Permission, SLOW_LOG, STATUS } from '../../service/access/permission.ts';
import type { ClusterLoad, GatheredHolders } from './cluster-load.ts';
import type { NodeLoad } from './load-history.ts';
import type { Example, Tally } from './load-table.ts';
import { addressOfGroup } from './sender.ts';

export interface TopRequest {
  readonly by: TopView;
  readonly windowMs?: number | undefined;
  readonly limit?: number | undefined;
  /** Only this node's clients. Not for transactions. */
  readonly isLocal?: boolean;
}

/** Scripts and clients reveal as much as the slow log does. */
export function permissionOfTop(by: TopView): Permission {
  return by === 'key' || by === 'command' ? STATUS : SLOW_LOG;
}

export async function topReport(
  cluster: ClusterLoad,
  access: CallerAccess,
  request: TopRequest,
): Promise<TopReport> {
  const { by } = request;
  const limit = Math.min(request.limit ?? TOP_ROWS_DEFAULT, TOP_ROWS_MAX);
  if (by === 'transaction') {
    const gathered = await cluster.holders();
    return { by, rows: holderRows(gathered, access).slice(0, limit), missing: gathered.missing };
  }
  const windowMs = Math.ceil((request.windowMs ?? WINDOW_MS_DEFAULT) / 1000) * 1000;
  const load = request.isLocal
    ? { ...(await cluster.ownLoad(by, windowMs)), missing: [] }
    : await cluster.load(by, windowMs);
  const rows = load.rows
    .filter((row) => isSignificant(row) && (by !== 'key' || access.maySee(latin1Bytes(row.name))))
    .sort((a, b) => (by === 'key' ? 0 : b.totalMs - a.totalMs) || b.requests - a.requests)
    .slice(0, limit)
    .map((row) => loadRow(by, row, load, access));
  const { isSampled, missing } = load;
  return { by, windowMs, requestsPerSecond: rounded(load.requests, 2), isSampled, rows, missing };
}

/** A cold key that happened to be sampled once would otherwise appear with the rate of all that were not. */
function isSignificant({ requests, variance }: Tally): boolean {
  return requests > 2 * Math.sqrt(variance);
}

function loadRow(by: Dimension, row: Tally, all: NodeLoad, access: CallerAccess): LoadRow {
  return {
    ...subjectOf(by, row, access),
    requestsPerSecond: rounded(row.requests, 2),
    share: shareOf(row.requests, all.requests),
    timeShare: shareOf(row.totalMs, all.totalMs),
    meanMs: rounded(row.totalMs / row.requests, 3),
    maxMs: rounded(row.maxMs, 3),
    ...(access.principal.grants?.allows(SLOW_LOG) === true && {
      example: exampleFields(row.example, access),
    }),
  };
}

function subjectOf(by: Dimension, { name, example, source }: Tally, access: CallerAccess): Attribution {
  if (by === 'key') return keyFields(name, access);
  if (by === 'command') return { command: name };
  if (by === 'script') return scriptFields(name, source, access);
  return clientFields({ ...example.client, address: addressOfGroup(name) });
}

/** Of several attempts on a key, the oldest has the lock. */
function holderRows({ holders, waited }: GatheredHolders, access: CallerAccess): HolderRow[] {
  const rows: HolderRow[] = [];
  let left = waited;
  for (const { keys, client, script, source, node, heldMs, keyCount } of holders.toSorted(
    (a, b) => b.heldMs - a.heldMs,
  )) {
    const most = left.find(([key]) => keys.includes(key));
    if (most === undefined) continue;
    left = left.filter(([key]) => !keys.includes(key));
    const who = { ...scriptFields(script, source, access), ...(client && clientFields(client)), node };
    rows.push({
      ...keyFields(most[0], access),
      ...who,
      heldMs: Math.round(heldMs),
      keyCount,
      waiters: most[1],
    });
  }
  return rows;
}

function exampleFields({ command, script, key, client, node }: Example, access: CallerAccess): Attribution {
  return {
    command,
    ...scriptFields(script, undefined, access),
    ...keyFields(key, access),
    ...clientFields(client),
    node,
  };
}

function keyFields(name: string | undefined, access: CallerAccess): Attribution {
  const key = name === undefined ? undefined : latin1Bytes(name);
  return key !== undefined && access.maySee(key)
    ? { ...databaseField(key), ...jsonBytes('key', userKey(key)) }
    : {};
}

/** A script's text can contain any key or value. */
function scriptFields(
  script: string | undefined,
  source: string | undefined,
  access: CallerAccess,
): Attribution {
  if (script === undefined) return {};
  return source !== undefined && access.principal.grants?.allowsAllKeys(READ)
    ? { script, source }
    : { script };
}

function clientFields({ address, name, user }: ClientLabel): Attribution {
  return { client: address, clientName: name, user };
}

function shareOf(part: number, whole: number): number {
  return whole === 0 ? 0 : rounded(Math.min(1, part / whole), 4);
}

function rounded(value: number, digits: number): number {
  return Number(value.toFixed(digits));
}
