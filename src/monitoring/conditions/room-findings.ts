/** The conditions of a node's disk, memory and eviction. */
import type { ReportedStatus } from '../../base/node-status.ts';
import { keysUse, memoryUse } from '../memory-status.ts';
import { bytes, isNumber, numberOf } from '../status-fields.ts';
import { type Finding, finding } from './kinds.ts';
import { backlogFindings, roomAdvice } from './room-advice.ts';

export function roomFindings(status: ReportedStatus): Finding[] {
  return [
    ...diskFindings(status),
    ...memoryFindings(status),
    ...evictionFindings(status),
    ...backlogFindings(status),
  ];
}

function diskFindings(status: ReportedStatus): Finding[] {
  const { state, freeBytes, reserveBytes, files } = status.disk ?? {};
  if (state !== 'full' && state !== 'low') return [];
  const name = `disk-${state}` as const;
  if (isNumber(files?.open)) {
    const counts = `${files.open} of at most ${numberOf(files.max)} data files`;
    const advice = roomAdvice(status, 'disk', 'raise the open file limit (ulimit -n) if it is below 70000');
    return [
      finding(
        name,
        `${counts}; ${state === 'full' ? 'refusing new data' : 'new data will soon be refused'}`,
        advice,
      ),
    ];
  }
  const free = `${bytes(numberOf(freeBytes))} free`;
  const problem =
    state === 'full'
      ? `disk full (${free}); refusing new data`
      : `disk almost full (${free}); new data is refused below ${bytes(numberOf(reserveBytes))}`;
  return [finding(name, problem, roomAdvice(status, 'disk', 'enlarge the disk'))];
}

function memoryFindings(status: ReportedStatus): Finding[] {
  const { memory = {} } = status;
  const { state, isHeapLow, heapBytes, heapLimitBytes } = memory;
  if (state !== 'low' && state !== 'full') return [];
  const [use, limit] =
    isHeapLow === true
      ? [
          `JavaScript heap: ${bytes(heapBytes)} of ${bytes(heapLimitBytes)}`,
          '--max-old-space-size in NODE_OPTIONS',
        ]
      : [
          [keysUse(memory) ?? [], memoryUse(memory)].flat().join(', '),
          "--max-memory or the container's limit",
        ];
  const problem =
    state === 'full' ? `out of memory (${use}), so new keys are refused` : `low on memory (${use})`;
  return [finding(`memory-${state}`, problem, roomAdvice(status, 'memory', `raise ${limit}`))];
}

/** A full cache is normal. It needs attention only if eviction cannot hold its size. */
function evictionFindings(status: ReportedStatus): Finding[] {
  const { state, resource, outlook } = status.eviction ?? {};
  if (state === 'paused')
    return [
      finding(
        'eviction-paused',
        'eviction is paused, because deletes free no memory until the absent replica is back, removed or excused',
        'bring that replica back',
      ),
    ];
  if (state !== 'behind') return [];
  const limit = `at the ${resource} limit`;
  const behind = (problem: string, advice: string) => [finding('eviction-behind', problem, advice)];
  if (outlook === 'working')
    return behind(`writes outrun eviction ${limit}, so cache writes are slowed`, 'write less to the cache');
  if (outlook !== 'exhausted')
    return behind(
      `eviction frees too little ${limit}`,
      'check that all members respond, and that the cache has keys',
    );
  return behind(
    `nothing is left to evict ${limit}`,
    resource === 'size'
      ? 'delete keys that cannot be evicted, or raise the size in cache-keys'
      : roomAdvice(status, resource === 'disk' ? 'disk' : 'memory', 'raise the limit'),
  );
}
