/**
 * Standard error for a long-running program. A stalled reader or a full disk never blocks or crashes the program: lines
 * are dropped and counted instead. A pipe with free space accepts a line synchronously, so the last line before a crash
 * is not lost.
 */
import { makeNonBlocking } from './terminal.ts';

const UNREAD_BYTES_MAX = 1024 * 1024;

export class ErrorOutput {
  readonly #stream: NodeJS.WritableStream;
  readonly #droppedNotice: (count: number) => string;
  #dropped = 0;

  /** @param droppedNotice formats the line that reports how many lines were dropped. */
  constructor(stream: NodeJS.WritableStream, droppedNotice: (count: number) => string) {
    this.#stream = stream;
    this.#droppedNotice = droppedNotice;
    makeNonBlocking(stream);
    // Without a listener, a closed pipe or a disk error would crash the process.
    stream.on('error', () => {});
  }

  write(line: string): void {
    const { writableLength = 0 } = this.#stream as { writableLength?: number };
    if (writableLength > UNREAD_BYTES_MAX) {
      this.#dropped++;
      return;
    }
    const text = this.#dropped === 0 ? line : this.#droppedNotice(this.#dropped) + line;
    try {
      this.#stream.write(text);
      this.#dropped = 0;
    } catch {
      this.#dropped++; // Files are written synchronously, and the disk may be full.
    }
  }
}
