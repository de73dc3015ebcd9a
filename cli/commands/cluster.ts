/** `ring` and `owners`: the commands that show data placement. */

import { databaseField, showStoredKey, storedKey } from '../../src/base/databases.ts';
import { formatCount, formatShare } from '../../src/base/quantity.ts';
import { describePendingChange } from '../../src/membership/changes/move-progress.ts';
import { byName, UNKNOWN } from '../../src/monitoring/status-fields.ts';
import type { RingInfo } from '../client.ts';
import { writeJson } from '../output/output.ts';
import { type Column, renderFacts, renderTable, styleOf } from '../output/table.ts';
import { DONE, type ExitCode, type Session } from '../session.ts';
import { decodeArgument, jsonBytes, shortKey } from '../text/byte-encoding.ts';

/** The number of hash slots; see `src/ring/`. */
const SLOT_COUNT = 4096;

/** `ring`: prints the cluster configuration and each member's share. */
export async function ring(session: Session): Promise<ExitCode> {
  const { output, settings } = session;
  const client = await session.client();
  const info = await client.ring();
  const shares = await session.shares(info.members, info.replicas);
  const rows = info.members.map((member, i) => ({
    ...member,
    live: info.live.includes(member.name),
    slots: Math.round((shares[i] ?? 0) * SLOT_COUNT * effectiveReplicas(info)),
    share: shares[i] ?? 0,
  }));
  if (settings.json) {
    await writeJson(output, { ...info, members: rows });
    return DONE;
  }
  const { colour } = output;
  await output.write(renderFacts(ringFacts(info), colour));
  const cells = byName(rows).map((row) => [
    row.name,
    row.address,
    liveCell(row.live, session),
    row.zone === '' ? UNKNOWN : row.zone,
    String(row.weight),
    formatCount(row.slots),
    formatShare(row.share),
    describePendingChange({ ...row }),
  ]);
  await output.write(`\n${renderTable(RING_COLUMNS, cells, styleOf(output))}`);
  return DONE;
}

const RING_COLUMNS: readonly Column[] = [
  { title: 'NAME' },
  { title: 'ADDRESS' },
  { title: 'LIVE' },
  { title: 'ZONE', dropOrder: 2 },
  { title: 'WEIGHT', align: 'right', dropOrder: 1 },
  { title: 'SLOTS', align: 'right' },
  { title: 'SHARE', align: 'right' },
  { title: 'BECOMES', isOptional: true },
];

/** `owners KEY`: prints the key's replicas in preference order. */
export async function owners(session: Session, keyText: string): Promise<ExitCode> {
  const { output, settings } = session;
  const key = decodeArgument(keyText, settings.keys, 'key');
  const client = await session.client();
  const { slot, hash, owners: list } = await client.owners(key);
  const stored = storedKey(session.db ?? 0, key);
  if (settings.json) {
    await writeJson(output, {
      ...databaseField(stored),
      ...jsonBytes('key', key),
      slot,
      hash: String(hash),
      owners: list,
    });
    return DONE;
  }
  const facts = [
    ['key', showStoredKey(stored, shortKey)],
    ['slot', `${slot} of ${SLOT_COUNT}`],
    ['hash', String(hash)],
  ] as const;
  await output.write(renderFacts(facts, output.colour));
  const rows = list.map(({ name, address, live }) => [name, address, liveCell(live, session)]);
  await output.write(`\n${renderTable(RING_COLUMNS.slice(0, 3), rows, output)}`);
  return DONE;
}

/** The effective N: at most the number of members that store data. */
function effectiveReplicas(info: RingInfo): number {
  return Math.min(info.replicas, info.members.filter((member) => member.weight > 0).length);
}

function ringFacts(info: RingInfo): [string, string][] {
  const quorum = (configured: number) => (configured === 0 ? 'a majority' : String(configured));
  return [
    ['cluster', info.clusterId],
    ['epoch', String(info.epoch)],
    [
      'replicas',
      `${info.replicas}; ${quorum(info.readQuorum)} to read, ${quorum(info.writeQuorum)} to write`,
    ],
    ['answered by', info.self],
  ];
}

function liveCell(live: boolean, { output }: Session): string {
  return live ? output.colour.green('yes') : output.colour.red('no');
}
