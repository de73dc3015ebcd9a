/** The memory of this process, from the kernel and V8. */

import { freemem, totalmem } from 'node:os';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { dropSpareMemory, limitSpareMemory } from '../base/spare-memory.ts';
import type { ProcessMemory } from '../ports/usage.ts';
import { exposedGc, GarbageLimits } from './garbage-limits.ts';
import { residentBytes } from './process-usage.ts';
import { readText } from './text-file.ts';

const MIB = 1024 * 1024;

let lastUsedBytes = 0;
const garbage = new GarbageLimits();

export function processMemory(): ProcessMemory {
  // V8's own figure includes the young generation, which can be larger than a small old generation.
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ');
  const oldSpaceMib = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1] ?? 0);
  const heapLimitBytes = oldSpaceMib > 0 ? oldSpaceMib * MIB : getHeapStatistics().heap_size_limit;
  return {
    read: () => ({ usedBytes: usedBytes(), heapBytes: getHeapStatistics().used_heap_size, heapLimitBytes }),
    shrinkHeap,
    machine: () => ({ availableBytes: availableBytes(), totalBytes: totalmem() }),
    follow(plan, onCheck) {
      garbage.follow(plan, onCheck);
      limitSpareMemory(plan.spareBufferBytes);
    },
  };
}

/** For a process that belongs to another program: measures it, but leaves its garbage collector alone. */
export function observedMemory(): ProcessMemory {
  return {
    ...processMemory(),
    shrinkHeap: () => Promise.resolve(),
    follow() {},
  };
}

/**
 * What the machine can give without swapping. On macOS, `freemem` omits inactive pages, which are most of that. On Linux,
 * `availableMemory` counts a container's page cache as used.
 */
export function availableBytes(self: Pick<NodeJS.Process, 'platform' | 'availableMemory'> = process): number {
  return self.platform === 'darwin' ? self.availableMemory() : freemem();
}

/** The resident size also counts mapped files, such as the executable. */
function usedBytes(): number {
  lastUsedBytes = usedBytesIn(readText('/proc/self/status') ?? '') ?? residentBytes() ?? lastUsedBytes;
  return lastUsedBytes;
}

/** Swapped memory counts, because the node needs it back. @param status the text of `/proc/self/status`. */
export function usedBytesIn(status: string): number | undefined {
  const [resident, swapped = '0'] = [/^RssAnon:\s+(\d+) kB/m, /^VmSwap:\s+(\d+) kB/m].map(
    (line) => line.exec(status)?.[1],
  );
  return resident === undefined ? undefined : (Number(resident) + Number(swapped)) * 1024;
}

/** An ordinary collection leaves the heap at its size. */
async function shrinkHeap(): Promise<void> {
  // A cache that has just replaced its arena has used the weak reference to the old one, which keeps that alive until the turn ends.
  await nextTurn();
  dropSpareMemory();
  exposedGc()({ type: 'major', flavor: 'last-resort' });
}
