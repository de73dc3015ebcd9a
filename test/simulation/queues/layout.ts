/** The queues of a run, and their keys. */

export interface Layout {
  readonly name: string;
  readonly type: 'list' | 'zset' | 'stream';
  /**
   * A lane has one consumer, which waits without a timeout, and gets its next job only after the last. In a shared queue, the next push
   * or another consumer would hide a lost wake-up.
   */
  readonly isLane: boolean;
}

export const LAYOUTS: readonly Layout[] = (['list', 'zset', 'stream'] as const).flatMap((type) => [
  { name: `shared_${type}`, type, isLane: false },
  { name: `lane_${type}`, type, isLane: true },
]);

/** Consumers wait on `high` and `low`. Producers rename `staged` to one of them, and moves push to `active`. */
export function popKeysOf({ name }: Layout) {
  return { high: `${name}_high`, low: `${name}_low`, staged: `${name}_staged`, active: `${name}_active` };
}

export const JOB_KEYS: readonly string[] = LAYOUTS.flatMap((layout) =>
  layout.type === 'stream' ? [layout.name] : Object.values(popKeysOf(layout)),
);
