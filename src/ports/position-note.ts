/**
 * A note that a machine keeps for one data directory, outside it. The node writes its log position there, so that it notices if the
 * directory is replaced by an earlier copy. The note outlives the process, and may disappear at any time.
 */
export interface PositionNote {
  read(): Uint8Array | undefined;
  /** Takes effect synchronously, or not at all. Never throws. */
  write(position: Uint8Array): void;
}
