/** The memory readings of a virtual process, which a test sets. */
import type { MemoryUse, ProcessMemory } from '../../src/ports/usage.ts';

const MACHINE_BYTES = 16 * 2 ** 30;

export class VirtualMemory implements ProcessMemory {
  liveBytes = 0;
  /** Counts as used until the next collection. */
  garbageBytes = 0;
  /** Replaces the node's option, as a container's changed limit does. */
  limitBytes: number | undefined;
  heapBytes = 0;
  heapLimitBytes = 2 ** 32;
  collections = 0;
  /** What the machine has left. */
  availableBytes = MACHINE_BYTES;

  read(): MemoryUse {
    const { heapBytes, heapLimitBytes } = this;
    return {
      usedBytes: this.liveBytes + this.garbageBytes,
      heapBytes,
      heapLimitBytes,
    };
  }

  machine() {
    return { availableBytes: this.availableBytes, totalBytes: MACHINE_BYTES };
  }

  follow(): void {}

  async shrinkHeap(): Promise<void> {
    this.garbageBytes = 0;
    this.collections++;
  }
}
