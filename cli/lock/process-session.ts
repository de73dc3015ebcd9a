/**
 * The processes of one POSIX session. No system call signals a session, and `timeout` or a shell's job control gives a
 * child another process group, so the groups are looked up in the process table.
 *
 * Where the table lacks session ids, as on macOS, members are found through their parents and groups. That misses a
 * process in another group whose parent ended before the first look.
 */
import type { Clock } from '../../src/ports/clock.ts';
import { pause } from '../session.ts';
import { systemCode } from '../system-error.ts';
import { type ProcessEntry, type ProcessTable, systemTable } from './process-table.ts';

const HAS_GROUPS = process.platform !== 'win32';
const POLL_MS = 20;
/** A process that outlasts SIGKILL this long belongs to another user, or is stuck in the kernel. */
const KILL_WAIT_MS = 5000;

export interface StopOutcome {
  /** Whether any process of the session was left to stop. */
  readonly wasRunning: boolean;
  /** The pids that still run, including children that started their own session. Undefined if that cannot be checked. */
  readonly survivors: readonly number[] | undefined;
}

interface Survey {
  /** The groups that have a running member. */
  readonly groups: readonly number[];
  readonly survivors: StopOutcome['survivors'];
}

export class ProcessSession {
  readonly #leader: number;
  readonly #table: ProcessTable;
  /** The identities of the last look, which outlast the end of a parent. */
  #members = new Set<string>();
  #escaped = new Set<string>();

  constructor(leader: number, table: ProcessTable = systemTable) {
    this.#leader = leader;
    this.#table = table;
  }

  /** Signals the leader's group, as a terminal signals its foreground job. */
  forward(signal: NodeJS.Signals): void {
    // The signal may end the parents through which the other groups are found.
    this.#look();
    signalGroup(this.#leader, signal);
  }

  /** Sends SIGTERM to every group, and SIGKILL after `graceMs`. Waits until they have ended. */
  async stop(clock: Clock, graceMs: number): Promise<StopOutcome> {
    const killAtMs = clock.monotonicMs() + graceMs;
    let survey = this.#survey();
    const wasRunning = survey.groups.length > 0;
    const send = (signal: NodeJS.Signals) => {
      for (const group of survey.groups) signalGroup(group, signal);
    };
    if (graceMs > 0) send('SIGTERM');
    let killedAtMs: number | undefined;
    while (survey.groups.length > 0) {
      const nowMs = clock.monotonicMs();
      if (nowMs >= killAtMs) {
        send('SIGKILL');
        killedAtMs ??= nowMs;
        if (nowMs - killedAtMs >= KILL_WAIT_MS) break;
      }
      await pause(clock, nowMs < killAtMs ? Math.min(POLL_MS, killAtMs - nowMs) : POLL_MS);
      survey = this.#survey();
    }
    return { wasRunning, survivors: survey.survivors };
  }

  /** The table is no snapshot: a look misses the child of a process that forks and ends meanwhile. */
  #survey(): Survey {
    const survey = this.#look();
    return survey.groups.length > 0 ? survey : this.#look();
  }

  #look(): Survey {
    const table = this.#table();
    if (table === undefined)
      return { groups: signalGroup(this.#leader, 0) ? [this.#leader] : [], survivors: undefined };
    const members = this.#membersIn(table);
    const pids = new Set(members.map(({ pid }) => pid));
    const escaped = table.filter(
      (entry) => !pids.has(entry.pid) && (pids.has(entry.parent) || this.#escaped.has(identityOf(entry))),
    );
    this.#members = new Set(members.map(identityOf));
    this.#escaped = new Set(escaped.map(identityOf));
    const running = members.filter(({ isRunning }) => isRunning);
    const groups = new Set(running.map(({ group }) => group));
    const survivors = [...running, ...escaped.filter(({ isRunning }) => isRunning)].map(({ pid }) => pid);
    // With `hidepid`, the table lacks the processes of other users.
    const isHidden = !members.some(({ group }) => group === this.#leader) && signalGroup(this.#leader, 0);
    if (isHidden) return { groups: [...groups, this.#leader], survivors: undefined };
    return { groups: [...groups], survivors };
  }

  #membersIn(table: readonly ProcessEntry[]): ProcessEntry[] {
    const [pids, groups] = [new Set<number>(), new Set([this.#leader])];
    const isMember = (entry: ProcessEntry) =>
      entry.session === undefined
        ? groups.has(entry.group) || pids.has(entry.parent) || this.#members.has(identityOf(entry))
        : entry.session === this.#leader;
    for (;;) {
      const members = table.filter(isMember);
      if (members.length === pids.size) return members;
      for (const { pid, group } of members) {
        pids.add(pid);
        groups.add(group);
      }
    }
  }
}

function identityOf({ pid, started }: ProcessEntry): string {
  return `${pid} ${started}`;
}

/** Windows has no groups, so only the leader is signalled there. @returns whether the group exists. */
function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  // `kill` takes 0 for the caller's own group, and -1 for every process.
  if (!(group > 1)) return false;
  try {
    return process.kill(HAS_GROUPS ? -group : group, signal);
  } catch (error) {
    return systemCode(error) === 'EPERM';
  }
}
