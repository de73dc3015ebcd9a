/** Follows a virtual cluster with a continuous backup, through the client library, and keeps the state of its last moment. */
import { latin1 } from '../../src/base/bytes.ts';
import type { RunningIncrement } from '../../src/client/backup.ts';
import type { KvClient } from '../../src/client/index.ts';
import { encodeValue } from '../../src/collections/collection.ts';
import { childRefs, rootRefs } from '../../src/collections/tree/refs.ts';
import { unpackRecords } from '../../src/wire/backup-records.ts';

const { signal } = new AbortController();

export class Follower {
  /** Keys and values in Latin-1. A tree stands for its root. */
  state = new Map<string, string>();
  moment = '';
  /** The keys that the last increment had, and the pages of trees that it fetched. */
  changed: string[] = [];
  fetchedPages = 0;
  /** Called between the cut and its first page. */
  afterCut: () => Promise<unknown> = async () => {};
  readonly #kv: KvClient;
  readonly #name: string;
  readonly #knownPages = new Set<string>();
  #moments = 0;

  constructor(kv: KvClient, name = 'follower') {
    this.#kv = kv;
    this.#name = name;
  }

  async takeFull(): Promise<void> {
    const backup = await this.#kv.beginBackup(this.#name);
    await this.afterCut();
    const state = new Map<string, string>();
    let cursor: Uint8Array | undefined;
    do {
      const page = await backup.page(cursor, signal);
      apply(state, page.records);
      cursor = page.cursor;
    } while (cursor !== undefined);
    await backup.end(true, this.#save(state));
  }

  /** @param saves otherwise it reads the increment, and then drops it without a word, as a killed follower would. */
  async next({ isDue = true, saves = true } = {}) {
    const result = await this.#kv.beginIncrement({ follower: this.#name, since: this.moment, isDue });
    this.changed = [];
    if (result.outcome !== 'begun') return result.outcome;
    await this.afterCut();
    const state = await this.#read(result.increment);
    if (saves) await result.increment.end(true, this.#save(state));
    return result.outcome;
  }

  async #read(increment: RunningIncrement): Promise<Map<string, string>> {
    const state = new Map(this.state);
    this.fetchedPages = 0;
    for (let isLast = false; !isLast;) {
      const page = await increment.changes(signal);
      this.changed.push(...apply(state, page.records));
      for (const key of page.deleted) {
        state.delete(latin1(key));
        this.changed.push(latin1(key));
      }
      for (const { key, root } of page.trees) {
        state.set(latin1(key), latin1(root));
        this.changed.push(latin1(key));
        await this.#fetchTree(increment, key, root);
      }
      isLast = page.isLast;
    }
    return state;
  }

  async #fetchTree(increment: RunningIncrement, key: Uint8Array, root: Uint8Array): Promise<void> {
    for (let refs = rootRefs(root); refs.length > 0;) {
      const wanted = refs.filter(({ name }) => !this.#knownPages.has(name));
      for (const { name } of wanted) this.#knownPages.add(name);
      this.fetchedPages += wanted.length;
      refs = (await increment.treePages(key, wanted, signal)).flatMap(childRefs);
    }
  }

  #save(state: Map<string, string>): string {
    this.state = state;
    this.moment = `${this.#name} ${++this.#moments}`;
    return this.moment;
  }
}

function apply(state: Map<string, string>, packed: Uint8Array): string[] {
  return unpackRecords(packed).map(({ key, value }) => {
    state.set(latin1(key), latin1(encodeValue(value)));
    return latin1(key);
  });
}
