/** One record of an import file, in any format. */
import type { MalformedLine } from '../malformed-line.ts';
import type { RecordLine } from '../record-line.ts';

export interface Item {
  /** The 1-based line or record number. */
  readonly number: number;
  /** The record, or the parse error. */
  readonly record: RecordLine | MalformedLine;
  /** The text to write to `--rejects`, without a newline. Undefined if it was too long. */
  readonly raw: () => Uint8Array | undefined;
  /** The header row that the rejects file needs in order to be imported. */
  readonly header?: string;
  /** The key that a failure names, in a format in which the user cannot find the record by its number. */
  readonly key?: Uint8Array | undefined;
  /** The record expires in its source, at an unknown time. */
  readonly lease?: Lease | undefined;
}

export interface Lease {
  /** In hexadecimal, as `etcdctl lease` takes it. Undefined if the input may have a rounded id. */
  readonly id: string | undefined;
}
