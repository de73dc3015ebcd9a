/**
 * Keeps V8's garbage within the shares of the memory plan. V8 sizes its heap without knowing the node's limit, and a running process
 * cannot change those sizes. It can only steer their growth, so it checks them often.
 */
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { MemoryPlan } from '../base/memory-plan.ts';
import { mappedBytes } from '../base/returnable-memory.ts';

/** V8 itself collects buffers once they have grown by this much. A larger share needs no frequent checks. */
const V8_BUFFER_GROWTH_BYTES = 64 * 1024 * 1024;
const CHECK_MS = 25;

type Shares = Pick<MemoryPlan, 'youngGenerationBytes' | 'oldGarbageBytes' | 'bufferGarbageBytes'>;

export interface Heap {
  /** Each includes garbage. The buffers are those from malloc. */
  sizes(): { youngBytes: number; usedBytes: number; bufferBytes: number };
  setFlag(flag: string): void;
  collect(generation: 'young' | 'all'): void;
}

export class GarbageLimits {
  readonly #heap: Heap;
  #shares: Shares | undefined;
  #onCheck: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isYoungCapped = false;
  #growthPercent = 0;
  /** The lowest size of the buffers since the last full collection. */
  #lowestBufferBytes = Infinity;
  #hasCollectedYoung = false;

  constructor(heap: Heap = processHeap()) {
    this.#heap = heap;
  }

  /** Must be called regularly. @param onCheck called after each of the frequent checks. */
  follow(shares: Shares, onCheck?: () => void): void {
    this.#shares = shares;
    this.#onCheck = onCheck;
    if (shares.bufferGarbageBytes < V8_BUFFER_GROWTH_BYTES)
      this.#timer ??= setInterval(() => {
        this.check();
        this.#onCheck?.();
      }, CHECK_MS).unref();
    else this.check();
  }

  check(): void {
    const shares = this.#shares!;
    const { youngBytes, usedBytes, bufferBytes } = this.#heap.sizes();
    this.#capYoung(youngBytes * 2 > shares.youngGenerationBytes);
    this.#capGrowth(shares.oldGarbageBytes / usedBytes);
    this.#collectBuffers(bufferBytes, shares.bufferGarbageBytes);
  }

  /** V8 reads the factor whenever the young generation could grow. */
  #capYoung(isAtCap: boolean): void {
    if (isAtCap === this.#isYoungCapped) return;
    this.#isYoungCapped = isAtCap;
    this.#heap.setFlag(`--semi-space-growth-factor=${isAtCap ? 1 : 2}`);
  }

  /** V8 would let a heap grow to four times its live size. It reads the flag after each full collection, in all threads. */
  #capGrowth(share: number): void {
    const percent = share >= 1 ? 0 : Math.max(1, Math.floor(share * 10)) * 10;
    if (percent === this.#growthPercent) return;
    this.#growthPercent = percent;
    this.#heap.setFlag(`--heap-growing-percent=${percent}`);
  }

  /** V8 frees buffers in the background, so only the next check shows what a collection has achieved. */
  #collectBuffers(bytes: number, growthBytes: number): void {
    this.#lowestBufferBytes = Math.min(this.#lowestBufferBytes, bytes);
    const isOver = growthBytes < V8_BUFFER_GROWTH_BYTES && bytes - this.#lowestBufferBytes >= growthBytes;
    if (isOver && this.#hasCollectedYoung) {
      this.#heap.collect('all');
      this.#lowestBufferBytes = Infinity;
    } else if (isOver) this.#heap.collect('young');
    this.#hasCollectedYoung = isOver && !this.#hasCollectedYoung;
  }
}

let gc: NodeJS.GCFunction | undefined;

/** V8's function that runs a garbage collection at once. */
export function exposedGc(): NodeJS.GCFunction {
  if (gc === undefined) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc') as NodeJS.GCFunction;
  }
  return gc;
}

function processHeap(): Heap {
  return {
    sizes() {
      const { used_heap_size, external_memory } = getHeapStatistics();
      const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
      return {
        youngBytes: young?.space_size ?? 0,
        usedBytes: used_heap_size,
        bufferBytes: external_memory - mappedBytes(),
      };
    },
    setFlag: setFlagsFromString,
    collect: (generation) => (generation === 'young' ? exposedGc()({ type: 'minor' }) : exposedGc()()),
  };
}
