/** Tells whether a process is alive. */
import { existsSync, readFileSync } from 'node:fs';

/** A zombie, which has exited but is not reaped yet, counts as not running. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
  } catch {
    return false;
  }
  const path = `/proc/${pid}/stat`;
  if (!existsSync('/proc/self/stat')) return true;
  try {
    // The state follows the name, which is in brackets.
    return !/\) [ZX] /.test(readFileSync(path, 'latin1'));
  } catch {
    return false;
  }
}
