/** Validates a stream that comes from outside the cluster, in one pass. */
import { malformed } from '../strings.ts';
import { ID_MIN } from './id.ts';
import {
  decodeAll,
  decodeConsumer,
  decodeEntry,
  decodeGroup,
  decodePending,
  decodeState,
  ownedKey,
  prefixOf,
  SECTION,
  type StreamState,
} from './layout.ts';

/** A sum for each string. */
export interface Balances {
  add(text: string, amount: number): void;
  readonly areZero: boolean;
}

export class StreamCheck {
  /** A group announces its consumers, a consumer its pending entries, and a pending entry its key in the index. */
  readonly #expected: Balances;
  #entryCount = 0;
  #highestId = ID_MIN;
  #state: StreamState | undefined;

  /** @param balances by default exact, with memory for each pending entry. */
  constructor(balances: Balances = new ExactBalances()) {
    this.#expected = balances;
  }

  /**
   * It decodes first, so it can be repeated after the work meter is exhausted.
   * @param strings the next entries of the section. The caller checks their order.
   * @throws KvError
   */
  add(section: number, strings: readonly string[]): void {
    if (section === SECTION.entries) {
      if (strings[0] === ID_MIN) throw malformed('a stream has an entry with the id 0-0');
      this.#highestId =
        decodeAll(strings, (id, value) => decodeEntry(id, value).id).at(-1) ?? this.#highestId;
      this.#entryCount += strings.length / 2;
    } else if (section === SECTION.state) {
      this.#state = decodeAll(strings, decodeState)[0] ?? this.#state;
    } else if (section === SECTION.groups) {
      for (const { name, consumerCount } of decodeAll(strings, decodeGroup))
        this.#expect(SECTION.consumers, name, consumerCount);
    } else if (section === SECTION.consumers) {
      for (const { group, name, activeMs, pendingCount } of decodeAll(strings, decodeConsumer)) {
        if (activeMs !== undefined) throw malformed('a stream has an invalid consumer');
        this.#expect(section, group, -1);
        this.#expect(SECTION.pending, prefixOf(group) + name, pendingCount);
      }
    } else if (section === SECTION.pending) {
      for (const pending of decodeAll(strings, decodePending)) {
        this.#expect(section, prefixOf(pending.group) + pending.consumer, -1);
        this.#expect(SECTION.owned, ownedKey(pending), 1);
      }
    } else for (const key of strings) this.#expect(section, key, -1);
  }

  /** @throws KvError `BAD_REQUEST` */
  finish(): void {
    if (this.#state === undefined) throw malformed('a stream lacks its state');
    if (this.#highestId > this.#state.lastId) throw malformed('a stream has an entry above its last id');
    if (this.#entryCount > this.#state.entriesAdded)
      throw malformed('a stream has more entries than were added');
    if (!this.#expected.areZero)
      throw malformed('the groups, consumers and pending entries of a stream do not match');
  }

  #expect(section: number, name: string, count: number): void {
    this.#expected.add(`${section}${name}`, count);
  }
}

class ExactBalances implements Balances {
  readonly #sums = new Map<string, number>();

  get areZero(): boolean {
    return this.#sums.size === 0;
  }

  add(text: string, amount: number): void {
    const sum = (this.#sums.get(text) ?? 0) + amount;
    if (sum === 0) this.#sums.delete(text);
    else this.#sums.set(text, sum);
  }
}
