/** Lists the machine's processes: from `/proc` on Linux, and from `ps` elsewhere. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The pid of the session's leader. `ps` shows it only for the leader itself. */
  readonly session: number | undefined;
  /** With the pid, it identifies the process even after the pid is reused. */
  readonly started: string;
  /** False for a zombie. */
  readonly isRunning: boolean;
}

/** Undefined if the processes cannot be listed. */
export type ProcessTable = () => ProcessEntry[] | undefined;

const PS_MS_MAX = 2000;
const PS_BYTES_MAX = 64 * 1024 * 1024;

export const systemTable: ProcessTable = () => {
  if (process.platform === 'win32') return undefined;
  return process.platform === 'linux' ? procTable() : psTable();
};

export const procTable: ProcessTable = () => {
  try {
    // The /proc of another PID namespace would name the wrong processes.
    if (Number(readlinkSync('/proc/self')) !== process.pid) return undefined;
    return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? procEntry(name) : []));
  } catch {
    return undefined;
  }
};

function procEntry(pid: string): ProcessEntry[] {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return []; // It has ended.
  }
  // The name, in parentheses, may contain any character.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, parent, group, session] = fields;
  const [threads, started] = [fields[17], fields[19]!];
  // A process shows as a zombie once its main thread has ended.
  const isRunning = (state !== 'Z' && state !== 'X') || Number(threads) > 1;
  return [
    {
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      session: Number(session),
      started,
      isRunning,
    },
  ];
}

export const psTable: ProcessTable = () => {
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  let text: string;
  try {
    text = execFileSync('/bin/ps', ['-A', ...columns], {
      encoding: 'latin1',
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: PS_MS_MAX,
      maxBuffer: PS_BYTES_MAX,
    });
  } catch {
    return undefined;
  }
  return [...text.matchAll(/^ *(\d+) +(\d+) +(\d+) +(\S+) +(.*)$/gm)].map(
    ([, pid, parent, group, state, started]) => ({
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      session: state!.includes('s') ? Number(pid) : undefined,
      started: started!,
      isRunning: !state!.startsWith('Z'),
    }),
  );
};
