/** Collects the rejections that decide how a write or a proposal retries, or which error it reports. */

import type { ErrorCode } from '../../base/errors.ts';
import { FLOAT_ZERO } from '../../base/float-zero.ts';
import type { Reply } from '../reply.ts';

/** The conflicts and errors that replicas have reported to a request, over all its rounds. */
export class Objections {
  /** The highest time that a replica holds or has promised. The next attempt must go above it. */
  highestTime = FLOAT_ZERO;
  /** The last error that a replica answered with. */
  refusal: { readonly code: ErrorCode; readonly message: string } | undefined;

  reset(): void {
    this.highestTime = 0;
    this.refusal = undefined;
  }

  /** Raises {@link highestTime} to the time of a reply or a ballot. */
  raise({ time }: Pick<Reply, 'time'>): void {
    if (time > this.highestTime) this.highestTime = time;
  }

  refuse(code: ErrorCode, message: string): void {
    this.refusal = { code, message };
  }
}
