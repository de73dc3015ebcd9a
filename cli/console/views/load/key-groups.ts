/** Groups the hot keys that a script uses together. A call counts for each key that it declares, so one queue would fill the table. */
import type { LoadRow } from '../../../../src/base/load-report.ts';

/** The row of a group's busiest key. A sum would count each call once per key. */
export interface GroupedRow extends LoadRow {
  /** Stays the same when another key becomes the busiest. */
  readonly groupId?: string;
  readonly others?: readonly LoadRow[];
}

/**
 * Keys belong together if their example requests are script calls with the same first key. The script's name would not do: all
 * queues share their scripts, and the keys of one queue alternate between several.
 * @param rows the busiest first, as is the result.
 */
export function groupKeys(rows: readonly LoadRow[]): GroupedRow[] {
  const grouped: GroupedRow[] = [];
  const othersById = new Map<string, LoadRow[]>();
  for (const row of rows) {
    const groupId = groupIdOf(row);
    if (groupId === undefined) grouped.push(row);
    else if (othersById.has(groupId)) othersById.get(groupId)!.push(row);
    else {
      const others: LoadRow[] = [];
      othersById.set(groupId, others);
      grouped.push({ ...row, groupId, others });
    }
  }
  return grouped;
}

function groupIdOf({ example: { script, db, key, keyBase64 } = {} }: LoadRow): string | undefined {
  if (script === undefined || (key ?? keyBase64) === undefined) return undefined;
  return JSON.stringify([db, key, keyBase64]);
}
