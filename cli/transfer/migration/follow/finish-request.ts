/** The operator's word that the writers have stopped: the line `finish` on standard input, or a file that appears. */
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Session } from '../../../session.ts';
import { UsageError } from '../../../usage-error.ts';
import { readLines } from '../../line-reader.ts';

const LINE_BYTES_MAX = 256;
const FILE_ADVICE = 'pass --finish-file FILE, and create that file when the writers have stopped';

export class FinishRequest {
  /** What the operator has to do. */
  readonly instruction: string;
  readonly #session: Session;
  readonly #path: string | undefined;
  #atMs: number | undefined;
  #hasInputEnded = false;

  private constructor(session: Session, path: string | undefined) {
    this.instruction = path === undefined ? 'type "finish"' : `create the file ${path}`;
    this.#session = session;
    this.#path = path;
  }

  /** @throws UsageError if no request could arrive, or one seems to have already. */
  static async open(session: Session, path: string | undefined): Promise<FinishRequest> {
    const request = new FinishRequest(session, path);
    if (path === undefined) {
      if (session.input === undefined)
        throw new UsageError('--follow cannot read standard input at the prompt', { advice: FILE_ADVICE });
      void request.#readInput(session.input);
    } else if (await exists(path))
      throw new UsageError(`${path} exists already, so the run would finish at once`, {
        advice: 'delete it',
      });
    else if (!(await exists(dirname(path)))) throw new UsageError(`the directory of ${path} does not exist`);
    return request;
  }

  /** When the request arrived, on the monotonic clock. @throws UsageError if none can arrive any more. */
  async poll(): Promise<number | undefined> {
    if (this.#atMs === undefined && this.#path !== undefined && (await exists(this.#path))) this.#arrive();
    if (this.#atMs === undefined && this.#hasInputEnded)
      throw new UsageError('standard input has ended without the line "finish"', { advice: FILE_ADVICE });
    return this.#atMs;
  }

  async #readInput(input: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      for await (const { bytes } of readLines(input, LINE_BYTES_MAX)) {
        // PowerShell may send UTF-16, with a byte order mark.
        const letters = Buffer.from(bytes ?? [])
          .toString('latin1')
          .replace(/[^a-z]/gi, '');
        if (letters.toLowerCase() === 'finish') return this.#arrive();
        this.#session.output.note('kvcli: type "finish" when the writers have stopped, or Ctrl-C to give up');
      }
    } catch {
      // An input that fails has ended too.
    }
    this.#hasInputEnded = true;
  }

  #arrive(): void {
    this.#atMs = this.#session.clock.monotonicMs();
  }
}

function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  );
}
