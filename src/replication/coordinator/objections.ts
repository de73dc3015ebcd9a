import type { ErrorCode } from '../../base/errors.js';
import type { Reply } from '../reply.js';

/** What replicas have objected to a request, over all its rounds. */
export class Objections {
  /** The highest time that a replica holds or has promised. The next attempt must go above it. */
  highestTime = 0;
  /** The last error that a replica answered with. */
  refusal: { readonly code: ErrorCode; readonly message: string } | undefined;

  reset(): void {
    this.highestTime = 0;
    this.refusal = undefined;
  }

  /** Notes the version that a reply or a ballot names. */
  raise({ time }: Pick<Reply, 'time'>): void {
    if (time > this.highestTime) this.highestTime = time;
  }

  refuse(code: ErrorCode, message: string): void {
    this.refusal = { code, message };
  }
}
