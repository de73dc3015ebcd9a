/**
 * The pages of a long run, on the worker. The worker asks for a page that is not in the cache together with the next pages of the
 * command's plan (`collections/tree/read-plan.ts`), and then with its nearest siblings. Those are a guess. Each page that the run uses
 * pays for two of them, so a scan or a loop of commands soon gets all siblings at once, and random access wastes little.
 */
import { assert } from '../../base/errors.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import type { PageName, PageRef, PageSource, UpcomingPages } from '../../collections/tree/page-source.ts';
import { childRefs, pageName } from '../../collections/tree/refs.ts';
import { bytesOfPages } from '../../replication/pages/batches.ts';
import type { ViewPages } from '../view.ts';
import type { GrowingAllowance } from './allowance.ts';
import { BoundedCache } from './bounded-cache.ts';
import type { Questions, RunTask } from './messages.ts';

export const PAGE_CACHE_BYTES = 8 * 1024 * 1024;
const CACHE_ENTRY_BYTES = 300;
const AHEAD_PER_USE = 2;
const AHEAD_BYTES_MAX = 512 * 1024;
const FAMILY_ENTRIES_MAX = 32_768;

type PageQuestions = Pick<Questions, 'pages' | 'hash'>;

export class BlockingPages implements ViewPages {
  readonly missingCount = 0;
  readonly #questions: PageQuestions;
  readonly #allowance: Pick<GrowingAllowance, 'onLeaf'>;
  readonly #paging: RunTask['paging'];
  readonly #sources = new Map<string, PageSource>();
  /** These three are by the number of a page's source, and its name. */
  readonly #cache = new BoundedCache<string, Uint8Array>(PAGE_CACHE_BYTES);
  readonly #families = new RecencyMap<string, readonly PageRef[]>();
  readonly #used = new Set<string>();
  #ahead = 0;
  #named = 0;

  constructor(
    questions: PageQuestions,
    allowance: Pick<GrowingAllowance, 'onLeaf'>,
    paging: RunTask['paging'],
  ) {
    this.#questions = questions;
    this.#allowance = allowance;
    this.#paging = paging;
  }

  sourceOf(key: string): PageSource {
    return this.#sources.getOrInsertComputed(key, () => this.#newSource(key, `${this.#sources.size}:`));
  }

  get plainStringBytesMax(): number {
    return this.#paging.plainStringBytesMax;
  }

  onMissing(): void {
    assert(false, 'a long run lacks no page');
  }

  #newSource(key: string, prefix: string): PageSource {
    const { pageBytes, serial } = this.#paging;
    let hashLo: number | undefined;
    const source = {
      keyId: key,
      pageBytes,
      wouldBlock: (ref: PageRef) => !this.#cache.has(prefix + ref.name),
      get: (ref: PageRef, plan?: UpcomingPages) => this.#get(key, prefix, ref, plan),
      nameOf: (bytes: Uint8Array) => {
        hashLo ??= this.#questions.hash(key);
        return pageName(serial[0], (serial[1] + ++this.#named) >>> 0, bytes, hashLo);
      },
    };
    return source;
  }

  #get(key: string, prefix: string, ref: PageRef, plan: UpcomingPages | undefined): Uint8Array {
    const id = prefix + ref.name;
    const cached = this.#cache.get(id);
    const page = cached ?? this.#load(key, prefix, ref, plan?.after(ref, AHEAD_BYTES_MAX) ?? []);
    const isNew = !this.#used.has(id);
    if (ref.height > 0 && (isNew || cached === undefined)) this.#noteFamily(prefix, childRefs(page));
    if (isNew || cached === undefined) this.#ahead += AHEAD_PER_USE;
    if (!isNew) return page;
    this.#used.add(id);

    if (ref.height === 0) this.#allowance.onLeaf(page);
    return page;
  }

  #noteFamily(prefix: string, children: readonly PageRef[]): void {
    for (const { name } of children) this.#families.set(prefix + name, children);
    while (this.#families.size > FAMILY_ENTRIES_MAX) this.#families.delete(this.#families.oldest!.key);
  }

  #load(key: string, prefix: string, ref: PageRef, planned: readonly PageRef[]): Uint8Array {
    const ahead = new Map<PageName, PageRef>();
    // The lookup also renews a cached page, which this load could otherwise evict just before its use.
    for (const each of planned)
      if (each.name !== ref.name && this.#cache.get(prefix + each.name) === undefined)
        ahead.set(each.name, each);
    this.#addSiblings(prefix, ref, ahead);
    const refs = [...ahead.values(), ref];
    // A view would keep the whole answer in memory.
    const pages = this.#questions.pages(key, refs).map((page) => page.slice());
    for (const [i, page] of pages.entries())
      this.#cache.add(prefix + refs[i]!.name, page, page.length + CACHE_ENTRY_BYTES);
    return pages.at(-1)!;
  }

  /** Adds the nearest that are not cached, on both sides. */
  #addSiblings(prefix: string, { name }: PageRef, ahead: Map<PageName, PageRef>): void {
    const family = this.#families.get(prefix + name) ?? [];
    const at = family.findIndex((each) => each.name === name);
    let bytes = bytesOfPages([...ahead.values()]);
    for (let distance = 1; distance < family.length; distance++)
      for (const sibling of [family[at + distance], family[at - distance]]) {
        if (sibling === undefined || ahead.has(sibling.name) || this.#cache.has(prefix + sibling.name))
          continue;
        bytes += sibling.length;
        if (this.#ahead === 0 || bytes > AHEAD_BYTES_MAX) return;
        ahead.set(sibling.name, sibling);
        this.#ahead--;
      }
  }
}
