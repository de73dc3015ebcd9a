/** Runs typed or piped lines as commands. It continues after errors, and stops at `exit` or `quit`. */
import { DONE, type ExitCode, FAILED } from '../session.ts';
import { tokenize } from './tokenizer.ts';

export interface LineRunnerOptions {
  /** Runs one command, and prints its errors. */
  readonly run: (words: readonly string[], signal: AbortSignal) => Promise<ExitCode>;
  /** Reports a syntax error in a line. */
  readonly note: (line: string) => void;
  /** Asked before each command. */
  readonly mustStop?: () => boolean;
  /** Clears the screen, if there is one. */
  readonly clear: () => void;
}

const EXIT_COMMANDS = new Set(['exit', 'quit']);

export class LineRunner {
  /** The worst exit code so far. A missing key does not count. */
  worst: ExitCode = DONE;
  readonly #options: LineRunnerOptions;
  #running: AbortController | undefined;

  constructor(options: LineRunnerOptions) {
    this.#options = options;
  }

  /** Returns true if no further line may run. */
  async onLine(line: string): Promise<boolean> {
    if (line.trimStart().startsWith('#')) return false;
    const { words, unclosed } = tokenize(line);
    if (unclosed !== undefined) {
      this.fail(unclosed === '\\' ? 'trailing backslash' : `unclosed quote ${unclosed}`);
      return false;
    }
    const first = words[0]?.text.toLowerCase();
    if (first === undefined) return false;
    if (words.length === 1 && EXIT_COMMANDS.has(first)) return true;
    if (words.length === 1 && first === 'clear') this.#options.clear();
    else if (this.#options.mustStop?.()) return true;
    else await this.#execute(words.map((word) => word.text));
    return false;
  }

  /** Reports an invalid line. */
  fail(problem: string): void {
    this.worst = FAILED;
    this.#options.note(problem);
  }

  /** Returns whether a command was running. */
  interrupt(): boolean {
    this.#running?.abort();
    return this.#running !== undefined;
  }

  async #execute(words: readonly string[]): Promise<void> {
    this.#running = new AbortController();
    const exitCode = await this.#options.run(words, this.#running.signal);
    this.#running = undefined;
    if (exitCode === FAILED) this.worst = FAILED;
  }
}
