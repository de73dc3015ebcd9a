/** What one node's emulated disk has seen while it was slow. */
export interface DiskCounts {
  /** Reads that missed the page cache. */
  reads: number;
  /** Those of them that held the main thread. */
  blocking: number;
  concurrentMax: number;
}
