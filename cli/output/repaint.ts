/** Redraws a block of text in place on a terminal. */
import { stripVTControlCharacters } from 'node:util';
import type { Output } from './output.ts';
import { ownSequence } from './terminal-filter.ts';

const ESCAPE = '\u001b[';

export class Repaint {
  readonly #output: Output;
  /** The number of terminal rows that the previous block occupies. */
  #height = 0;

  constructor(output: Output) {
    this.#output = output;
  }

  /** @param block newline-terminated lines. */
  async show(block: string): Promise<void> {
    const up = this.#height === 0 ? '' : ownSequence(`${ESCAPE}${this.#height}A\r${ESCAPE}J`);
    this.#height = heightOf(block, this.#output.columns);
    await this.#output.write(`${up}${block}`);
  }

  /** Keeps the current block on screen; the next one is drawn below it. */
  leave(): void {
    this.#height = 0;
  }
}

/** The number of terminal rows that the block occupies, including wrapped lines. */
export function heightOf(block: string, columns: number): number {
  const lines = stripVTControlCharacters(block).split('\n').slice(0, -1);
  return lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / columns)), 0);
}
