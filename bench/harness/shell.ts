/** The load generator's ports, which tests replace. */
import type { LoginFields } from '../../src/client/transport/login.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Network } from '../../src/ports/network.ts';
import { pause } from '../../src/ports/pause.ts';

/** CPU time of this process so far, in microseconds. */
export interface CpuTime {
  readonly userUs: number;
  readonly systemUs: number;
}

export interface Shell {
  readonly clock: Clock;
  readonly network: Network;
  /** The credentials that native connections present. */
  readonly login?: LoginFields | undefined;
  ownCpu(): CpuTime;
  /** Prints progress, which is not part of the report. */
  say(line: string): void;
}

export function systemShell(): Shell {
  return {
    clock: new SystemClock(),
    network: new TcpNetwork(),
    ownCpu() {
      const { user, system } = process.cpuUsage();
      return { userUs: user, systemUs: system };
    },
    say(line) {
      process.stderr.write(`${line}\n`);
    },
  };
}

/** Calls `isDone` every `intervalMs` until it returns true. Returns false if `limitMs` passes first. */
export async function poll(
  clock: Clock,
  { intervalMs, limitMs }: { intervalMs: number; limitMs: number },
  isDone: () => boolean | Promise<boolean>,
): Promise<boolean> {
  const deadlineMs = clock.monotonicMs() + limitMs;
  while (!(await isDone())) {
    if (clock.monotonicMs() >= deadlineMs) return false;
    await pause(clock, intervalMs);
  }
  return true;
}
