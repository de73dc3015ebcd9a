/**
 * The pages that a command is about to read in one section, in that order. A blocking source cannot load them all at once, because
 * they may not fit in its cache. Instead, it loads the next few whenever it has to wait for one.
 *
 * A plan is only a hint: a command may read other pages, or skip some, and its result is the same.
 */
import { holdScratch, releaseScratch } from '../../base/scratch-memory.ts';
import type { PageRef, UpcomingPages } from './page-source.ts';

/** A reference, its name, and its place in an array that grows. */
const REF_BYTES = 100;

export class ReadPlan implements UpcomingPages {
  readonly #refs: PageRef[] = [];
  /** The position of the page that the command last waited for. */
  #at = 0;

  get count(): number {
    return this.#refs.length;
  }

  /** @throws KvError if there is no memory. */
  add(ref: PageRef): void {
    if (this.#refs.at(-1)?.name === ref.name) return;
    holdScratch(REF_BYTES);
    this.#refs.push(ref);
  }

  /** A page may be planned several times, so the search starts where the command was last. It wraps around for a second pass. */
  after({ name }: PageRef, bytesMax: number): PageRef[] {
    const refs = this.#refs;
    let distance = 0;
    while (distance < refs.length && refs[(this.#at + distance) % refs.length]!.name !== name) distance++;
    if (distance === refs.length) return [];
    this.#at = (this.#at + distance) % refs.length;
    let end = this.#at + 1;
    for (let left = bytesMax; end < refs.length && refs[end]!.length <= left; end++)
      left -= refs[end]!.length;
    return refs.slice(this.#at + 1, end);
  }

  /** Keeps only the first pages, and frees the memory of the others. */
  cut(count: number): void {
    releaseScratch((this.#refs.length - count) * REF_BYTES);
    this.#refs.length = count;
    if (this.#at >= count) this.#at = 0;
  }
}
