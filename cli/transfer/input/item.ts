/** One record of an import file, in any format. */
import type { MalformedLine } from '../malformed-line.js';
import type { RecordLine } from '../record-line.js';

export interface Item {
  /** The 1-based line or record number. */
  readonly number: number;
  /** The record, or the parse error. */
  readonly record: RecordLine | MalformedLine;
  /** The text to write to `--rejects`, without a newline. Undefined if it was too long. */
  readonly raw: () => Uint8Array | undefined;
  /** The header row that the rejects file needs in order to be imported. */
  readonly header?: string;
}
