/**
 * Skips the rest of an oversized request without buffering it, so that the connection can continue with the next
 * request.
 */
import { BULK_END_BYTES, type CountLineReader, isBulkLine, LINE_INCOMPLETE } from './count-line.ts';

export class OversizedRequest {
  /** Why the request is rejected. */
  readonly problem: string;
  readonly #lines: CountLineReader;
  /** Arguments not yet fully skipped. */
  #missing: number;
  /** Bytes left in the current argument, or 0 if its length has not been read. */
  #bytesLeft: number;

  /**
   * @param missing the number of remaining arguments, including the next one.
   * @param length the length of the next argument.
   */
  constructor(problem: string, lines: CountLineReader, missing: number, length: number) {
    this.problem = problem;
    this.#lines = lines;
    this.#missing = missing;
    this.#bytesLeft = length + BULK_END_BYTES;
  }

  get isComplete(): boolean {
    return this.#missing === 0;
  }

  /**
   * Skips from `from` to the end of the request, the end of the input, or an incomplete line, and returns that offset.
   * @param onInvalidLine receives the result of {@link CountLineReader.read} and the offset of the line.
   */
  skip(
    bytes: Uint8Array,
    from: number,
    end: number,
    onInvalidLine: (length: number, at: number) => void,
  ): number {
    let at = from;
    while (this.#missing > 0) {
      if (this.#bytesLeft === 0) {
        const length = this.#lines.read(bytes, at, end);
        if (length === LINE_INCOMPLETE) return at;
        if (!isBulkLine(length, bytes[at]!)) {
          onInvalidLine(length, at);
          return at;
        }
        at = this.#lines.next;
        this.#bytesLeft = length + BULK_END_BYTES;
      }
      const size = Math.min(this.#bytesLeft, end - at);
      at += size;
      this.#bytesLeft -= size;
      if (this.#bytesLeft > 0) return at;
      this.#missing--;
    }
    return at;
  }
}
