/**
 * The prompt's history, in a file that only the user can read. Each line is appended as it is entered, so that several
 * prompts can share the file, which is truncated on load. As in shells, a line that starts with a space is not saved.
 * Neither is one that may hold a password.
 */
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { messageOf } from '../../src/base/errors.ts';
import { mayHoldSecret } from '../secret-words.ts';
import { systemCode } from '../system-error.ts';
import { tokenize } from './tokenizer.ts';

export const HISTORY_LINES_MAX = 1000;
const PRIVATE = 0o600;

/** An unclosed quote makes one word of the rest of the line, so the line is also split at its spaces. */
export function isSecretLine(line: string): boolean {
  const { words, unclosed } = tokenize(line);
  if (mayHoldSecret(words.map(({ text }) => text))) return true;
  return unclosed !== undefined && mayHoldSecret(line.trim().split(/[\s'"]+/));
}

export class History {
  readonly #path: string;
  readonly #onProblem: (problem: string) => void;
  #last: string | undefined;
  #isBroken = false;

  /** `onProblem` is called once if the file is unusable. The prompt then continues without saving history. */
  constructor(path: string, onProblem: (problem: string) => void) {
    this.#path = path;
    this.#onProblem = onProblem;
  }

  /** The saved lines, oldest first. */
  async load(): Promise<string[]> {
    try {
      const lines = (await readFile(this.#path, 'utf8')).split('\n').filter((line) => line !== '');
      const kept = lines.slice(-HISTORY_LINES_MAX);
      if (kept.length < lines.length) await writeFile(this.#path, `${kept.join('\n')}\n`, { mode: PRIVATE });
      this.#last = kept.at(-1);
      return kept;
    } catch (error) {
      if (systemCode(error) !== 'ENOENT') this.#onFailure(error);
      return [];
    }
  }

  async add(line: string): Promise<void> {
    if (this.#isBroken || line.trim() === '' || line.startsWith(' ') || line === this.#last) return;
    if (isSecretLine(line)) return;
    this.#last = line;
    try {
      await appendFile(this.#path, `${line}\n`, { mode: PRIVATE });
    } catch (error) {
      this.#onFailure(error);
    }
  }

  #onFailure(error: unknown): void {
    if (!this.#isBroken) this.#onProblem(`cannot save history: ${messageOf(error)}`);
    this.#isBroken = true;
  }
}
