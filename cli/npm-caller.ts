/**
 * Detects that the calling `npm start` has exited. npm runs its script through a shell, and a signal to npm reaches at
 * most that shell, which would leave the program running as an orphan.
 */
import { readText } from '../src/os/text-file.ts';

const POLL_MS = 500;

/** Calls `onGone` once when the `npm start` that launched this process exits. Does nothing outside `npm start`. */
export function watchNpm(onGone: () => void): void {
  if (process.env.npm_lifecycle_event !== 'start') return;
  const parent = process.ppid;
  const npm = [parent, parentOf(parent)].find((pid) => readText(`/proc/${pid}/comm`)?.startsWith('npm'));
  // Without /proc, npm cannot be identified, so only the parent shell is watched. It exits with npm unless npm is
  // killed.
  if (npm === undefined && process.platform === 'linux') return;
  const timer = setInterval(() => {
    if (process.ppid === parent && (npm === undefined || isRunning(npm))) return;
    clearInterval(timer);
    onGone();
  }, POLL_MS);
  timer.unref();
}

/**
 * The fields of /proc/PID/stat after the parenthesized name, which may contain any character. State and parent come
 * first.
 */
function stateOf(pid: number): string[] {
  const stat = readText(`/proc/${pid}/stat`) ?? '';
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

function parentOf(pid: number): number {
  return Number(stateOf(pid)[1]);
}

/** A process that has exited but has not been reaped is a zombie (Z). */
function isRunning(pid: number): boolean {
  return /^[^ZX]$/.test(stateOf(pid)[0] ?? '');
}
