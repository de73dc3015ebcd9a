/**
 * Compares the keys in differing Merkle leaves, page by page in storage order, and transfers the newer version of each
 * key.
 *
 * A local record that the peer lacks is either new to the peer, or dead: deleted, with its tombstone already collected.
 * Normally it is treated as new. A recovering replica may have lost the tombstone, so it removes such records up to
 * the peer's GC watermark, if the peer vouches for its listing (`vouching.ts`).
 *
 * A listing omits the entries that its replica cannot read. In a slot with such an entry, all other records are still
 * transferred, but the lack of a key proves nothing.
 */
import { compareBytes } from '../../base/bytes.ts';
import type { Slot } from '../../ring/slot.ts';
import { idOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.ts';
import { compareVersions } from '../../version/version.ts';
import type { ReplyOf } from '../../wire/peer-rpc.ts';
import type { ExchangeRpc } from './exchange-rpc.ts';
import { type LeafKeysPorts, LeafListing } from './leaf-keys.ts';
import type { KeyVersion, SlotLeaves } from './packed.ts';
import type { RecordApplier } from './record-applier.ts';
import type { RecordMover } from './record-mover.ts';
import { TREE_KEYS } from './rpcs.ts';

/** The direction of record transfers: from the peer, to the peer, or both. */
export type ExchangeDirection = 'pull' | 'push' | 'both';

export interface ResyncOptions {
  /** If it rejects, the records stay and the exchange ends. */
  readonly beforeDrop: (dead: readonly KeyVersion[]) => Promise<void>;
}

interface ComparisonRules {
  readonly direction: ExchangeDirection;
  readonly deadUpTo: (slot: Slot) => number;
  /** Fetch nothing. */
  readonly dropsOnly: boolean;
  readonly resync: ResyncOptions | undefined;
  readonly onListed: ((engineKey: Uint8Array) => void) | undefined;
}

export interface KeyComparisonPorts extends LeafKeysPorts {
  readonly applier: RecordApplier;
}

/** One page of the peer's listing. */
interface Page<Entry> {
  readonly entries: readonly Entry[];
  /** The exclusive end of the page; undefined for the last page. */
  readonly upTo: Uint8Array | undefined;
}

interface Keyed {
  readonly engineKey: Uint8Array;
}

export class KeyComparison {
  readonly #ports: KeyComparisonPorts;
  readonly #rpc: ExchangeRpc;
  readonly #mover: RecordMover;
  readonly #direction: ExchangeDirection;
  readonly #deadUpTo: ComparisonRules['deadUpTo'];
  readonly #dropsOnly: boolean;
  readonly #resync: ResyncOptions | undefined;
  readonly #onListed: ComparisonRules['onListed'];
  /** Runs between two pages, and throws to end the listing. */
  readonly #beforeNextPage: () => void;
  /** Slots in which the versions of some key differ. */
  readonly differing = new Set<Slot>();
  /** Slots in which either side has an entry that it cannot read. */
  readonly unreadable = { here: new Set<Slot>(), onPeer: new Set<Slot>() };

  constructor(
    ports: KeyComparisonPorts,
    rpc: ExchangeRpc,
    mover: RecordMover,
    { direction, deadUpTo, dropsOnly, resync, onListed }: ComparisonRules,
    beforeNextPage: () => void,
  ) {
    this.#ports = ports;
    this.#rpc = rpc;
    this.#mover = mover;
    this.#direction = direction;
    this.#deadUpTo = deadUpTo;
    this.#dropsOnly = dropsOnly;
    this.#resync = resync;
    this.#onListed = onListed;
    this.#beforeNextPage = beforeNextPage;
  }

  /** @param leaves in ascending slot order. */
  async run(leaves: readonly SlotLeaves[]): Promise<void> {
    const ours = new LeafListing(this.#ports, { task: this.#rpc.task, leaves });
    try {
      const pages = this.#pages(leaves, {}, ({ keys }) => keys);
      for await (const page of pages) await this.#compare(ours, page);
    } finally {
      await ours.close();
    }
  }

  /** Copies the peer's records without a comparison: it sends them instead of their keys. */
  async bulkCopy(leaves: readonly SlotLeaves[]): Promise<void> {
    for await (const { entries } of this.#pages(
      leaves,
      { records: true, unordered: true },
      ({ records }) => records,
    ))
      await this.#mover.applyFetched(entries);
  }

  async *#pages<Entry extends Keyed>(
    leaves: readonly SlotLeaves[],
    fields: { readonly records?: true; readonly unordered?: true },
    entriesOf: (response: ReplyOf<typeof TREE_KEYS>) => readonly Entry[] | undefined,
  ): AsyncGenerator<Page<Entry>> {
    let from: Uint8Array | undefined;
    let cursor = 0;
    const slots = leaves.map(({ slot }) => slot);
    do {
      if (from !== undefined) this.#beforeNextPage();
      const response: ReplyOf<typeof TREE_KEYS> = await this.#rpc.read(TREE_KEYS, slots, {
        leaves,
        ...fields,
        cursor,
        from,
        mayWait: true,
      });
      const [entries, upTo] = [entriesOf(response), response.upTo ?? undefined];
      // Only a listing that the peer keeps open can make progress without moving.
      const order = from === undefined || upTo === undefined ? -1 : compareBytes(from, upTo);
      const isOrdered = order < 0 || (order === 0 && response.cursor !== undefined);
      const end = fields.unordered === true ? undefined : upTo;
      if (entries === undefined || !isOrdered || !isWithinRequest(entries, leaves, from, end))
        throw this.#rpc.malformedResponse(TREE_KEYS);
      this.#onUnreadable('onPeer', response.corrupt);
      for (const { engineKey } of entries) this.#onListed?.(engineKey);
      yield { entries, upTo };
      from = upTo;
      cursor = response.cursor ?? 0;
    } while (from !== undefined && slotOfEngineKey(from) <= leaves.at(-1)!.slot);
  }

  async #compare(listing: LeafListing, page: Page<KeyVersion>): Promise<void> {
    const theirs = new Map(page.entries.map((each) => [idOfEngineKey(each.engineKey), each]));
    const toFetch: Uint8Array[] = [];
    for (let hasMore = true; hasMore;) {
      const ours = await listing.nextPage(page.upTo);
      this.#onUnreadable('here', ours.corrupt);
      const toPush: Uint8Array[] = [];
      const dead: KeyVersion[] = [];
      const newer: KeyVersion[] = [];
      for (const mine of ours.keys) {
        const id = idOfEngineKey(mine.engineKey);
        const other = theirs.get(id);
        const order = orderOf(mine, other);
        theirs.delete(id);
        if (other === undefined && this.#isDead(mine)) dead.push(mine);
        else if (order > 0 && this.#isDead(mine)) newer.push(mine);
        else if (order > 0) toPush.push(mine.engineKey);
        else if (order < 0) toFetch.push(mine.engineKey);
      }
      // The peer may only be late in collecting such a tombstone, and the other owners would refuse the record for ever.
      for (const mine of newer.length === 0 ? [] : await this.#mover.deletedOnPeer(newer)) {
        dead.push(mine);
        toFetch.push(mine.engineKey);
      }
      this.#markDiffering(toPush);
      if (dead.length > 0) await this.#drop(dead);
      if (this.#direction !== 'pull') await this.#mover.send(toPush);
      else if (this.#resync !== undefined) await this.#offer(toPush);
      hasMore = ours.upTo !== undefined;
    }
    for (const { engineKey } of theirs.values()) toFetch.push(engineKey); // Missing locally.
    this.#markDiffering(toFetch);
    if (this.#direction !== 'push' && !this.#dropsOnly) await this.#mover.fetch(toFetch);
  }

  async #drop(dead: readonly KeyVersion[]): Promise<void> {
    await this.#resync?.beforeDrop(dead);
    this.#markDiffering(dead.map(({ engineKey }) => engineKey));
    for (const slot of await this.#ports.applier.dropDead(dead, this.#rpc.task)) this.#mover.failed.add(slot);
  }

  #onUnreadable(side: keyof KeyComparison['unreadable'], slots: readonly Slot[]): void {
    for (const slot of slots) {
      this.unreadable[side].add(slot);
      this.#mover.failed.add(slot);
    }
  }

  /** This replica is behind, so the peer cannot read its records. But one of them may be the last copy of the peer's unreadable entry. */
  #offer(engineKeys: readonly Uint8Array[]): Promise<void> {
    return this.#mover.offer(engineKeys.filter((key) => this.unreadable.onPeer.has(slotOfEngineKey(key))));
  }

  /**
   * Whether a record that the peer lacks was deleted. Never true in a failed slot, because key lists omit corrupt
   * records.
   */
  #isDead({ engineKey, time }: KeyVersion): boolean {
    const slot = slotOfEngineKey(engineKey) as Slot;
    return time <= this.#deadUpTo(slot) && !this.#mover.failed.has(slot);
  }

  #markDiffering(engineKeys: readonly Uint8Array[]): void {
    for (const key of engineKeys) this.differing.add(slotOfEngineKey(key));
  }
}

/** Whether all keys lie within the requested slots and range. */
function isWithinRequest(
  keys: readonly Keyed[],
  leaves: readonly SlotLeaves[],
  from: Uint8Array | undefined,
  upTo: Uint8Array | undefined,
): boolean {
  const slots = new Set<number>(leaves.map(({ slot }) => slot));
  const [first, last] = [keys[0], keys.at(-1)];
  if (first === undefined || last === undefined) return true;
  if (from !== undefined && compareBytes(first.engineKey, from) < 0) return false;
  if (upTo !== undefined && compareBytes(last.engineKey, upTo) >= 0) return false;
  return keys.every(({ engineKey }) => slots.has(slotOfEngineKey(engineKey)));
}

function orderOf(mine: KeyVersion, theirs: KeyVersion | undefined): number {
  return theirs === undefined ? 1 : compareVersions(mine.time, mine.node, theirs.time, theirs.node);
}
