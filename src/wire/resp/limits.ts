/**
 * Size limits for Redis requests. The argument size follows the store's value limit, and the others are modelled on
 * Redis's.
 */
import { VALUE_BYTES_MAX } from '../../base/limits.ts';

export interface RequestLimits {
  /** Arguments of one request, the command's name included. */
  readonly argumentsMax: number;
  /** Bytes of one argument. */
  readonly bulkBytesMax: number;
  /** Bytes of an inline request or a count line, excluding the line ending. */
  readonly inlineBytesMax: number;
  /** Bytes of a whole encoded request. Must be below 2^31. Bounds the receive buffer. */
  readonly requestBytesMax: number;
}

export const REQUEST_LIMITS: RequestLimits = {
  argumentsMax: 1024 * 1024,
  bulkBytesMax: VALUE_BYTES_MAX,
  inlineBytesMax: 64 * 1024,
  requestBytesMax: 64 * 1024 * 1024,
};
