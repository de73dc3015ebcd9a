/** Bounds the memory of concurrent tasks that learn their size only after they have started. */

export class ByteBudget {
  #bytesMax: number;
  readonly #waiting: { readonly bytes: number; readonly start: () => void }[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Runs `task` once `bytes` fit, in arrival order. A task larger than the budget runs alone. Calls must not nest. */
  async spend<T>(bytes: number, task: () => Promise<T>): Promise<T> {
    if (this.#waiting.length === 0 && this.#fits(bytes)) this.#bytes += bytes;
    else await new Promise<void>((start) => this.#waiting.push({ bytes, start }));
    try {
      return await task();
    } finally {
      this.#bytes -= bytes;
      this.#admit();
    }
  }

  /** Running tasks keep their bytes. */
  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#admit();
  }

  #admit(): void {
    while (this.#waiting.length > 0 && this.#fits(this.#waiting[0]!.bytes)) {
      const { bytes, start } = this.#waiting.shift()!;
      this.#bytes += bytes;
      start();
    }
  }

  #fits(bytes: number): boolean {
    return this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax;
  }
}
