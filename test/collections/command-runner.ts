/** Runs commands on collections without a node, with a shelf of pages for each key. */
import { latin1 } from '../../src/base/bytes.ts';
import { requireKvError } from '../../src/base/errors.ts';
import type { Collection } from '../../src/collections/collection.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import { requireArity, runCommand } from '../../src/ops/collections/operations.ts';
import { Workspace } from '../../src/ops/collections/workspace.ts';
import { loading, PageShelf } from './page-shelf.ts';

export class CommandRunner {
  nowMs = 1000;
  bytesMax = 2 ** 30;
  keepsOrder = false;
  readonly values = new Map<string, Collection | undefined>();
  readonly #shelves = new Map<string, PageShelf>();
  readonly #pageBytes: number;

  constructor(pageBytes: number) {
    this.#pageBytes = pageBytes;
  }

  shelfOf(key: string): PageShelf {
    if (!this.#shelves.has(key)) this.#shelves.set(key, new PageShelf(this.#pageBytes, key));
    return this.#shelves.get(key)!;
  }

  /** @returns the reply in RESP2, or the code and message of an error. */
  run([name, ...args]: readonly string[]): string {
    const command = COLLECTION_COMMANDS.get(name!)!;
    const load = (key: string) => ({ value: this.values.get(key), expiryMs: 0 });
    const settings = { bytesMax: this.bytesMax, seed: 1, keepsOrder: this.keepsOrder };
    try {
      requireArity(command, args.length);
      const { reply, changes } = loading(() =>
        runCommand(command, args, new Workspace(load, settings, this.nowMs), {
          protocol: 2,
        }),
      );
      for (const [key, { value }] of changes) this.values.set(key, value as Collection | undefined);
      return latin1(reply);
    } catch (error) {
      const { code, message } = requireKvError(error);
      return `${code}: ${message}`;
    }
  }

  /** The bulk strings of a reply, if they have no line breaks. */
  strings(words: readonly string[]): string[] {
    return [...this.run(words).matchAll(/\$\d+\r\n(.*)\r\n/g)].map((match) => match[1]!);
  }

  /** Writes all keys, and empties the caches. */
  flush(): void {
    for (const [key, value] of this.values) {
      this.values.set(key, value && this.shelfOf(key).write(value));
      this.shelfOf(key).cool();
    }
  }
}
