/** The options of `list` and `count`. */
import type { BytesLike } from '../../base/bytes.ts';
import type { OperationOptions, ScanOptions } from './options.ts';

/** A range of keys in byte order. A key must satisfy all bounds. `timeoutMs` applies to each page. */
export interface CountOptions extends OperationOptions {
  /** Only keys with this prefix. */
  readonly prefix?: BytesLike | undefined;
  /** The lower bound, inclusive, in either direction. */
  readonly from?: BytesLike | undefined;
  /** The upper bound, exclusive, in either direction. */
  readonly to?: BytesLike | undefined;
}

export interface ListOptions
  extends CountOptions,
    Pick<ScanOptions, 'values' | 'anyType' | 'pageSize' | 'retryPage'> {
  /** Start just past this key, in the listing's direction. Pass the last key of a listing to continue it. */
  readonly after?: BytesLike | undefined;
  /** List in descending order. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The most entries to return, at least 1. Default: all. */
  readonly limit?: number | undefined;
}
