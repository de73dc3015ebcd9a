/** A small text file that a node reads once, and then replaces as a whole. */

export interface TextFile {
  /** Empty if the file does not exist. */
  read(): Promise<string>;
  /** Atomic and durable. Calls must not overlap. */
  replace(text: string): Promise<void>;
}
