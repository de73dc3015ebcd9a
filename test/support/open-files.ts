import { existsSync, readdirSync, readlinkSync } from 'node:fs';

/** The targets of this process's file descriptors; none without `/proc`. */
export function openTargets(): string[] {
  if (!existsSync('/proc/self/fd')) return [];
  return readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      return [readlinkSync(`/proc/self/fd/${fd}`)];
    } catch (error) {
      // The thread pool can close a descriptor at any moment.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  });
}
