/**
 * Remembers the scripts that declare many keys and have never written one. Clients rarely send them as read-only, and a snapshot costs
 * far less than an attempt. This is only a prediction: a run that writes on its snapshot does not count.
 */
import { CLAIMED_KEYS_MAX } from '../base/limits.ts';
import { RecencyMap } from '../base/recency-map.ts';
import type { Job } from './job.ts';
import type { JobStep } from './next-run.ts';
import { isWideScript } from './sharing/speculation.ts';

const SCRIPTS_MAX = 4096;

export class ReadingScripts {
  /** By script: whether all its calls with many keys were small, and only read declared keys. */
  readonly #hasOnlyRead = new RecencyMap<string, boolean>();

  /** Whether the job should first run on a snapshot. */
  suits(job: Job<unknown>): boolean {
    if (!isCandidate(job) || this.#hasOnlyRead.get(job.script!) !== true) return false;
    // On more keys, a snapshot could not hold writers back.
    if (job.keys.size > Math.min(CLAIMED_KEYS_MAX, job.limits.keysMax)) return false;
    return job.attemptKind === 'shared' && job.mayPredict && job.watched.size === 0 && !job.hasUndeclaredKeys;
  }

  /** @param step follows the job's time as a small one. */
  note(job: Job<unknown>, step: JobStep): void {
    if (!isCandidate(job) || (step.kind !== 'reply' && step.kind !== 'become large')) return;
    this.#set(job, step.kind === 'reply' && step.run.writes.size === 0 && !job.hasUndeclaredKeys);
  }

  /** The job's snapshot was wasted. */
  exclude(job: Job<unknown>): void {
    this.#set(job, false);
  }

  #set({ script }: Job<unknown>, hasOnlyRead: boolean): void {
    const scripts = this.#hasOnlyRead;
    scripts.set(script!, hasOnlyRead && scripts.get(script!) !== false);
    if (scripts.size > SCRIPTS_MAX) scripts.delete(scripts.oldest!.key);
  }
}

/** A pipeline's batch has the name of its first script, but the keys and writes of all. */
function isCandidate(job: Job<unknown>): boolean {
  return isWideScript(job) && !job.isReadOnly && !job.isPipelined;
}
