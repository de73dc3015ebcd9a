/**
 * Where commands write. Data goes to standard output, everything about it (errors, progress, counts) to standard error,
 * so that `kvcli export | gzip` and `kvcli get key > file` carry nothing but data.
 */
import { ErrorOutput } from '../../src/os/error-output.js';
import { fileError, systemCode } from '../system-error.js';
import { type Colour, colour, wantsColour } from './colour.js';

export interface Output {
  /** Whether standard output is a terminal: a person reads it. */
  readonly isTerminal: boolean;
  /** Whether standard error is a terminal: progress can be drawn there. */
  readonly isErrorTerminal: boolean;
  /** Width of the terminal in columns. */
  readonly columns: number;
  /** For standard output. */
  readonly colour: Colour;
  /** For standard error. */
  readonly errorColour: Colour;
  /** Standard error itself, for a progress bar; undefined where there is none. */
  readonly errorStream: NodeJS.WritableStream | undefined;
  /**
   * Resolves when more can be written: whoever awaits it keeps memory bounded.
   * @throws OutputClosed when nobody reads any more, as in `kvcli scan | head`.
   */
  write(data: string | Uint8Array): Promise<void>;
  /** One line to standard error. It is left out where very many have not been read. */
  note(line: string): void;
}

/** Nobody reads the output any more. Not a failure: the reader has what it wanted. */
export class OutputClosed extends Error {
  constructor(cause: unknown) {
    super('the reader of the output is gone', { cause });
    this.name = 'OutputClosed';
  }
}

const FAILED = 2;

function failureOf(error: unknown): Error {
  return systemCode(error) === 'EPIPE'
    ? new OutputClosed(error)
    : fileError('write', 'standard output', error);
}

/** Writes one line of text. */
export function writeLine(output: Output, line: string): Promise<void> {
  return output.write(`${line}\n`);
}

/** Writes one JSON value on one line. */
export function writeJson(output: Output, value: unknown): Promise<void> {
  return output.write(`${JSON.stringify(value)}\n`);
}

interface TerminalStream extends NodeJS.WritableStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

/** The output of a process. */
export class StreamOutput implements Output {
  readonly colour: Colour;
  readonly errorColour: Colour;
  readonly errorStream: TerminalStream;
  readonly #stream: TerminalStream;
  readonly #notes: ErrorOutput;
  /** Why nothing can be written any more: nobody reads, or the disk is full. */
  #failure: Error | undefined;

  constructor(
    stream: TerminalStream,
    errorStream: TerminalStream,
    env: Readonly<Record<string, string | undefined>>,
  ) {
    this.#stream = stream;
    this.errorStream = errorStream;
    this.colour = colour(wantsColour(stream.isTTY === true, env));
    this.errorColour = colour(wantsColour(errorStream.isTTY === true, env));
    // Without a listener, a closed pipe would end the process with a stack trace.
    stream.on('error', (error) => {
      this.#failure ??= failureOf(error);
    });
    this.#notes = new ErrorOutput(
      errorStream,
      (count) => `${count} lines were left out: nobody has read them\n`,
    );
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  get isErrorTerminal(): boolean {
    return this.errorStream.isTTY === true;
  }

  get columns(): number {
    // A terminal that was told no size has 0.
    return this.#stream.columns || 80;
  }

  async write(data: string | Uint8Array): Promise<void> {
    if (this.#failure === undefined && this.#stream.write(data)) return;
    if (this.#failure !== undefined) throw this.#failure;
    await this.#drained();
  }

  note(line: string): void {
    this.#notes.write(`${line}\n`);
  }

  /** Resolves when everything has left the process, or never will. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#failure !== undefined) return resolve();
      this.#stream.write('', () => this.errorStream.write('', () => resolve()));
    });
  }

  /**
   * {@link flush}, and the exit code of a program that had this one before: when its output could not be written, it says so and has failed.
   */
  async end(exitCode: number): Promise<number> {
    await this.flush();
    // The system may say only now what has become of the last write.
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
