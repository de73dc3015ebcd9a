/** The memory of this process, from the kernel and V8. */

import { Session } from 'node:inspector';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { mappedBytes } from '../base/returnable-memory.js';
import { dropSpareMemory } from '../base/spare-memory.js';
import type { ProcessMemory } from '../ports/usage.js';
import { readText } from './text-file.js';

const MIB = 1024 * 1024;

let session: Session | undefined;
let isYoungCapped = false;
let growthPercent = 0;
let lastBufferBytes = 0;

export function processMemory(): ProcessMemory {
  // V8's own figure includes the young generation, which can be larger than a small old generation.
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ');
  const oldSpaceMib = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1] ?? 0);
  const heapLimitBytes = oldSpaceMib > 0 ? oldSpaceMib * MIB : getHeapStatistics().heap_size_limit;
  return {
    read: () => ({ usedBytes: usedBytes(), heapBytes: getHeapStatistics().used_heap_size, heapLimitBytes }),
    bufferBytes,
    shrinkHeap,
    capYoungGeneration,
    capHeapGrowth,
  };
}

/** For a process that belongs to another program: measures it, but leaves its garbage collector alone. */
export function observedMemory(): ProcessMemory {
  return {
    ...processMemory(),
    shrinkHeap: () => Promise.resolve(),
    capYoungGeneration() {},
    capHeapGrowth() {},
  };
}

/** The resident size also counts the executable, and the table files that LevelDB maps, which can be gigabytes. */
function usedBytes(): number {
  const [, kib] = /^RssAnon:\s+(\d+) kB/m.exec(readText('/proc/self/status') ?? '') ?? [];
  return kib === undefined ? process.memoryUsage.rss() : Number(kib) * 1024;
}

function bufferBytes(): number {
  try {
    lastBufferBytes = process.memoryUsage().arrayBuffers - mappedBytes();
  } catch {
    // The call opens a file, so it fails while the process has no descriptor left.
  }
  return lastBufferBytes;
}

/**
 * `gc()` leaves the heap at its size, and Node.js 20 has no other call that shrinks it. The session is within the
 * process, and opens no port.
 */
function shrinkHeap(): Promise<void> {
  dropSpareMemory();
  return new Promise<void>((resolve) => {
    if (session === undefined) {
      session = new Session();
      session.connect();
    }
    session.post('HeapProfiler.collectGarbage', () => resolve());
    // The permission model denies the inspector. V8's own collections then have to do.
  }).catch(() => {});
}

/** V8 fixes the maximum at startup, without knowing the node's limit, but reads the growth factor each time. */
function capYoungGeneration(bytes: number): void {
  const size = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')?.space_size ?? 0;
  const isAtCap = size * 2 > bytes;
  if (isAtCap === isYoungCapped) return;
  isYoungCapped = isAtCap;
  setFlagsFromString(`--semi-space-growth-factor=${isYoungCapped ? 1 : 2}`);
}

/** V8 would let a heap grow to four times its live size. It reads the flag after each full collection, in all threads. */
function capHeapGrowth(bytes: number): void {
  const share = bytes / getHeapStatistics().used_heap_size;
  const percent = share >= 1 ? 0 : Math.max(1, Math.floor(share * 10)) * 10;
  if (percent === growthPercent) return;
  growthPercent = percent;
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}
