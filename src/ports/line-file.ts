/** A text file that a node appends to, and that an operator reads and deletes, also while the node runs. */

export interface LineFile {
  readonly path: string;
  /** Creates the file if needed, and resolves once the lines are durable. Calls must not overlap. */
  append(lines: readonly string[]): Promise<void>;
  /** Never rejects. */
  exists(): Promise<boolean>;
}
