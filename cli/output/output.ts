/**
 * The output of commands. Data goes to standard output; errors, progress and counts go to standard error. This keeps
 * `kvcli export | gzip` and `kvcli get key > file` free of anything but data.
 */
import { ErrorOutput } from '../../src/os/error-output.ts';
import { fileError, systemCode } from '../system-error.ts';
import { showJson } from '../text/byte-encoding.ts';
import { type Colour, colour, wantsColour } from './colour.ts';
import { filterOutput } from './terminal-filter.ts';

export interface Output {
  /** Whether standard output is a terminal. */
  readonly isTerminal: boolean;
  /** Whether standard error is a terminal, where a progress bar can be drawn. */
  readonly isErrorTerminal: boolean;
  /** Width of the terminal in columns. */
  readonly columns: number;
  /** For standard output. */
  readonly colour: Colour;
  /** For standard error. */
  readonly errorColour: Colour;
  /** The standard error stream, for progress bars. Undefined if there is none. */
  readonly errorStream: NodeJS.WritableStream | undefined;
  /**
   * Resolves when the stream can take more data. Await it for backpressure.
   * @throws OutputClosed if the reader has closed the pipe, as in `kvcli scan | head`.
   */
  write(data: string | Uint8Array): Promise<void>;
  /** Resolves when the operating system has taken all data, and throws like `write`. Absent if nothing is buffered. */
  drain?(): Promise<void>;
  /** Writes one line to standard error. Lines are dropped while too many are unread. */
  note(line: string): void;
}

/** The reader closed the pipe. This is not a failure: the reader has all it needs. */
export class OutputClosed extends Error {
  constructor(cause: unknown) {
    super('the output was closed by its reader', { cause });
    this.name = 'OutputClosed';
  }
}

const FAILED = 2;

function failureOf(error: unknown): Error {
  return systemCode(error) === 'EPIPE'
    ? new OutputClosed(error)
    : fileError('write', 'standard output', error);
}

export function writeLine(output: Output, line: string): Promise<void> {
  return output.write(`${line}\n`);
}

/** Writes one JSON value on one line. */
export function writeJson(output: Output, value: unknown): Promise<void> {
  return output.write(`${showJson(value)}\n`);
}

interface TerminalStream extends NodeJS.WritableStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** An {@link Output} on the standard streams of a process. */
export class StreamOutput implements Output {
  readonly colour: Colour;
  readonly errorColour: Colour;
  readonly errorStream: TerminalStream;
  readonly #stream: TerminalStream;
  readonly #notes: ErrorOutput;
  /** The first write error, such as a closed pipe or a full disk. */
  #failure: Error | undefined;
  #hasWritten = false;

  constructor(
    stream: TerminalStream,
    errorStream: TerminalStream,
    env: Readonly<Record<string, string | undefined>>,
  ) {
    this.#stream = stream;
    this.errorStream = errorStream;
    this.colour = colour(wantsColour(stream.isTTY === true, env));
    this.errorColour = colour(wantsColour(errorStream.isTTY === true, env));
    // Without a listener, a closed pipe would crash the process with a stack trace.
    stream.on('error', (error) => {
      this.#failure ??= failureOf(error);
    });
    this.#notes = new ErrorOutput(
      errorStream,
      (count) => `${count} lines were dropped because standard error was not being read\n`,
    );
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  get isErrorTerminal(): boolean {
    return this.errorStream.isTTY === true;
  }

  get columns(): number {
    // A terminal with no configured size reports 0.
    return this.#stream.columns || 80;
  }

  async write(data: string | Uint8Array): Promise<void> {
    this.#hasWritten = true;
    if (this.#failure === undefined && this.#stream.write(filterOutput(data, this.isTerminal))) return;
    if (this.#failure !== undefined) throw this.#failure;
    await this.#drained();
  }

  async drain(): Promise<void> {
    const error = this.#failure ?? (await new Promise<unknown>((resolve) => this.#stream.write('', resolve)));
    if (error) throw this.#failure ?? failureOf(error);
  }

  note(line: string): void {
    // Messages are not data, and redirected ones are read on a terminal later.
    this.#notes.write(filterOutput(`${line}\n`, true));
  }

  /** Resolves when all output has been written, or has failed. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#failure !== undefined) return resolve();
      const flushNotes = () => this.errorStream.write('', () => resolve());
      // Even an empty write fails on a terminal that has been hung up, although no output is lost.
      if (this.#hasWritten) this.#stream.write('', flushNotes);
      else flushNotes();
    });
  }

  /**
   * Flushes the output and returns the final exit code: `exitCode`, or 2 with a message if the output could not be
   * written.
   */
  async end(exitCode: number): Promise<number> {
    await this.flush();
    // The error event of the last write may arrive one turn later.
    await new Promise((resolve) => setImmediate(resolve));
    if (this.#failure === undefined || this.#failure instanceof OutputClosed || exitCode === FAILED)
      return exitCode;
    this.note(`kvcli: ${this.#failure.message}`);
    return FAILED;
  }

  #drained(): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#stream;
      const onDrain = () => {
        stream.removeListener('error', onError);
        resolve();
      };
      const onError = () => {
        stream.removeListener('drain', onDrain);
        reject(this.#failure);
      };
      stream.once('drain', onDrain);
      stream.once('error', onError);
    });
  }
}
