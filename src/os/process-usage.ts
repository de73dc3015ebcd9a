import { machine, release, totalmem, type } from 'node:os';
import type { ProcessFacts, Usage } from '../ports/usage.js';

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
    rssBytes: process.memoryUsage.rss(),
    peakRssBytes: maxRSS * 1024,
    startedMs: performance.timeOrigin,
    runtime: process.version,
    machineBytes: totalmem(),
    process: FACTS,
  };
}
