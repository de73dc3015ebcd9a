/** The memory readings of a virtual process, which a test sets. */
import type { MemoryUse, ProcessMemory } from '../../src/ports/usage.js';

export class VirtualMemory implements ProcessMemory {
  liveBytes = 0;
  /** Counts as used until the next collection. */
  garbageBytes = 0;
  /** Replaces the node's option, as a container's changed limit does. */
  limitBytes: number | undefined;
  heapBytes = 0;
  heapLimitBytes = 2 ** 32;
  collections = 0;
  /** Whether the machine is low on memory. */
  isLow = false;

  read(): MemoryUse {
    const { heapBytes, heapLimitBytes } = this;
    return {
      usedBytes: this.liveBytes + this.garbageBytes,
      heapBytes,
      heapLimitBytes,
    };
  }

  isMachineLow(): boolean {
    return this.isLow;
  }

  follow(): void {}

  async shrinkHeap(): Promise<void> {
    this.garbageBytes = 0;
    this.collections++;
  }
}
