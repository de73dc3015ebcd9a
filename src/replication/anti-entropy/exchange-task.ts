/** The background task that an exchange serves. Both sides schedule their share of the work under its name. */
import type { TaskName, Work } from '../../scheduling/scheduler.ts';

export const EXCHANGE_TASKS = ['antiEntropy', 'rebuild', 'move'] as const satisfies readonly TaskName[];

export type ExchangeTask = (typeof EXCHANGE_TASKS)[number];

/** The step that has read these records by key. */
export function readWork(stored: readonly (Uint8Array | undefined)[]): Work {
  return { read: stored.length, bytes: stored.reduce((sum, record) => sum + (record?.length ?? 0), 0) };
}
