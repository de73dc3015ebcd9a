/** The memory readings of a virtual process, which a test sets. */
import type { MemoryUse, ProcessMemory } from '../../src/ports/usage.js';

export class VirtualMemory implements ProcessMemory {
  liveBytes = 0;
  /** Counts as used until the next collection. */
  garbageBytes = 0;
  /** What malloc has kept of collected garbage. New garbage fills it first. */
  keptBytes = 0;
  /** Whether the garbage consists of buffers from malloc. */
  isGarbageKept = false;
  heapBytes = 0;
  heapLimitBytes = 2 ** 32;
  collections = 0;

  read(): MemoryUse {
    const { heapBytes, heapLimitBytes } = this;
    return {
      usedBytes: this.liveBytes + Math.max(this.garbageBytes, this.keptBytes),
      heapBytes,
      heapLimitBytes,
    };
  }

  bufferBytes(): number {
    return this.isGarbageKept ? this.garbageBytes : 0;
  }

  capYoungGeneration(): void {}

  capHeapGrowth(): void {}

  async shrinkHeap(): Promise<void> {
    this.keptBytes = Math.max(this.keptBytes, this.bufferBytes());
    this.garbageBytes = 0;
    this.collections++;
  }
}
