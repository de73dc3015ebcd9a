/** The two passes of a transaction over a range. Each takes the pages of a {@link Lister}, and reads the keys that they leave unsettled. */

import { latin1Bytes } from '../../base/bytes.ts';
import { definite, requireKvError } from '../../base/errors.ts';
import { allOf } from '../../base/key-window.ts';
import { isTimedHash, typeOf } from '../../collections/collection.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import type { Clock } from '../../ports/clock.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import type { Version } from '../../version/version.ts';
import type { Contention } from '../contention/contention.ts';
import type { Deadline } from '../deadline.ts';
import type { Registers } from '../protocol/registers.ts';
import { type Holder, holderOf } from '../protocol/steps.ts';
import type { Resolver } from '../resolver.ts';
import { type KnownRecord, ListedRange, type OwnKeys } from './listed-range.ts';
import type { Lister, ListingQuery, MatchPage, Pass, Source } from './listing.ts';
import type { SettledRecord } from './record-page.ts';

export interface PassParts {
  readonly clock: Clock;
  readonly work: WorkBudget;
  readonly registers: Registers;
  readonly resolver: Resolver;
  readonly contention: Contention;
}

export interface PassOwner {
  readonly keys: OwnKeys;
  readonly deadline: Deadline;
  readonly terms: RequestTerms;
}

export class RangePasses {
  readonly #job: PassOwner;
  readonly #lister: Lister;
  readonly #parts: PassParts;

  constructor(job: PassOwner, lister: Lister, parts: PassParts) {
    this.#job = job;
    this.#lister = lister;
    this.#parts = parts;
  }

  /**
   * It waits for locked keys, so the transaction must hold none.
   * @param onPage receives the memory that the range takes so far, and may throw a KvError.
   */
  async first<T>(
    query: ListingQuery,
    read: (pass: Pass) => Promise<T>,
    onPage: (bytes: number) => void,
  ): Promise<[ListedRange, T]> {
    let range = new ListedRange(query);
    const result = await read({
      restart() {
        range = new ListedRange(query);
      },
      add: async (page) => {
        range.addStamps(page);
        const settled = await this.#readUnsettled(page.matches, (name) => this.#readReleased(name));
        for (const { name, position, record } of page.matches) {
          const known = record === 'unsettled' ? settled.get(name)! : record;
          if (known !== 'none') range.add(name, position, known);
        }
        onPage(range.bytes);
        return true;
      },
    });
    if (query.kind === 'part') await range.sort(this.#parts.work);
    return [range, result];
  }

  /**
   * Whether the range is unchanged, apart from the transaction's own keys. It waits for no other transaction.
   * @param onPage may throw a KvError.
   */
  async second(range: ListedRange, source: Source, onPage: () => void): Promise<boolean> {
    const own = this.#job.keys;
    const comparison = range.compare(own);
    let isSame = true;
    const add = async (page: MatchPage): Promise<boolean> => {
      onPage();
      isSame &&= range.addStamps(page);
      if (!isSame) return false;
      const matches = page.matches.filter(({ name }) => !own.has(name));
      const settled = await this.#readUnsettled(matches, (name) => this.#read(name));
      isSame = matches.every(({ name, record }) => {
        const known = record === 'unsettled' ? settled.get(name)! : record;
        return known === 'none' || (!isHolder(known) && comparison.accepts(name, known));
      });
      return isSame;
    };
    // It does no harm to compare a key twice.
    await source.readAgain({ restart() {}, add });
    return isSame && comparison.isComplete(this.#parts.clock.wallMs());
  }

  async #readUnsettled<T>(
    matches: MatchPage['matches'],
    read: (name: string) => Promise<T>,
  ): Promise<Map<string, T>> {
    const names = matches.filter(({ record }) => record === 'unsettled').map(({ name }) => name);
    const results = await allOf(names, read);
    return new Map(names.map((name, i) => [name, results[i]!]));
  }

  async #readReleased(name: string): Promise<SettledRecord | 'none'> {
    const { contention, resolver } = this.#parts;
    const { deadline, terms } = this.#job;
    for (;;) {
      const found = await this.#read(name);
      if (!isHolder(found)) return found;
      const key = latin1Bytes(name);
      await contention.waits.behind(resolver.clear(key, found), deadline, terms, key);
      deadline.check();
    }
  }

  /** Commits the key's state, and any expiry that is due. */
  #read(name: string): Promise<SettledRecord | Holder | 'none'> {
    return this.#parts.registers.read(latin1Bytes(name), recordOf).catch((error: unknown) => {
      const { code, message } = requireKvError(error);
      // A count covers keys that the caller may not see, and the message may name the key.
      throw definite(code, `cannot list keys: ${this.#lister.maySee(name) ? message : 'one is unavailable'}`);
    });
  }
}

function recordOf(found: FoundKey, version: Version): SettledRecord | Holder | 'none' {
  const { value, expiryMs, keptVersion } = found;
  if (version.time === 0) return 'none';
  return (
    holderOf(found) ?? {
      version,
      keptVersion,
      type: value && typeOf(value),
      expiryMs,
      hasFieldTtls: isTimedHash(value),
    }
  );
}

function isHolder(found: KnownRecord | Holder | 'none'): found is Holder {
  return typeof found === 'object' && 'coordinator' in found;
}
