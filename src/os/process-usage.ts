import { machine, release, totalmem, type } from 'node:os';
import type { ProcessFacts, Usage } from '../ports/usage.ts';

const FACTS: ProcessFacts = {
  id: process.pid,
  os: `${type()} ${release()} ${machine()}`,
  pointerBits: /64|s390x/.test(process.arch) ? 64 : 32,
  executable: process.execPath,
};

/** CPU time and memory of this process. */
export function processUsage(): Usage {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  return {
    userUs: userCPUTime,
    systemUs: systemCPUTime,
    rssBytes: residentBytes() ?? maxRSS * 1024,
    peakRssBytes: maxRSS * 1024,
    startedMs: performance.timeOrigin,
    runtime: process.version,
    machineBytes: totalmem(),
    process: FACTS,
  };
}

/** Undefined if the process has no file descriptor left to read it with. */
export function residentBytes(): number | undefined {
  try {
    return process.memoryUsage.rss();
  } catch {
    return undefined;
  }
}
