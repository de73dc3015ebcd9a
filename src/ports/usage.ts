/** What a node can learn about its own process. */
import type { MemoryPlan } from '../base/memory-plan.ts';

/**
 * The resource usage of a process, for the status. CPU times are in microseconds. Optional fields are absent when
 * unknown.
 */
export interface Usage {
  readonly userUs: number;
  readonly systemUs: number;
  readonly rssBytes: number;
  readonly peakRssBytes?: number;
  /** Start time, in milliseconds since 1970. */
  readonly startedMs?: number;
  /** Runtime version, such as `v24.1.0`. */
  readonly runtime?: string;
  /** Total memory of the machine. */
  readonly machineBytes?: number;
  readonly process?: ProcessFacts;
}

export interface ProcessFacts {
  readonly id: number;
  /** The kernel's name and release, and the machine type, such as `Linux 6.1.0 x86_64`. */
  readonly os: string;
  readonly pointerBits: 32 | 64;
  /** The path of the runtime. */
  readonly executable: string;
}

/** The memory that counts against a node's limits. */
export interface MemoryUse {
  /** Resident and swapped memory, without pages of files, which the operating system can drop. Includes garbage. */
  readonly usedBytes: number;
  /** The JavaScript heap, including garbage, and the size at which the runtime ends the process. */
  readonly heapBytes: number;
  readonly heapLimitBytes: number;
}

export interface ProcessMemory {
  read(): MemoryUse;
  /** What the machine has left for all programs, including its page cache, and what it has in all. */
  machine(): { readonly availableBytes: number; readonly totalBytes: number };
  /** Collects all garbage and shrinks the heap, which pauses the process. Never rejects. */
  shrinkHeap(): Promise<void>;
  /**
   * Keeps the garbage and the spare buffers within about their shares. Must be called regularly.
   * @param onCheck called many times a second under a small limit.
   */
  follow(plan: MemoryPlan, onCheck: () => void): void;
}
