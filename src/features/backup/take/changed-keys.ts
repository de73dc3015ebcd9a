/**
 * Finds the keys that may differ from the follower's last moment, a few slots at a time, and the newest version of each in the cut's
 * views. It has the members note those again whose state could change without another write.
 *
 * Any failure to read a view fails the search. The follower then takes another cut, which is cheap.
 */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { definite, type KvError } from '../../../base/errors.ts';
import { majority } from '../../../membership/config/cluster-config.ts';
import type { KeyHasher } from '../../../ring/hash.ts';
import { SLOT_COUNT, slotOf } from '../../../ring/slot.ts';
import { isProvisional, isTombstone, recordVersion } from '../../../version/record.ts';
import { compareVersions, NO_VERSION } from '../../../version/version.ts';
import type { RpcMembers } from '../../../wire/peer-rpc.ts';
import { corruptKeyError } from '../../listing/ranges/errors.ts';
import { BACKUP_KEYS, BACKUP_NOTE, BACKUP_READ, BACKUP_SLOTS } from '../notes/rpcs.ts';
import { membersOf, readersOf, type SlotReaders, type Summary } from './slot-readers.ts';

export interface ChangedKeysOptions {
  readonly backup: string;
  readonly kind: 'full' | 'increment';
  /** The members whose views count. */
  readonly names: readonly string[];
  /** The owners at the cut, with this node first. */
  readonly ownersOf: (slot: number) => readonly string[];
  readonly members: RpcMembers;
  readonly hasher: KeyHasher;
}

export interface ChangedKey {
  readonly key: Uint8Array;
  /** A member that has the newest record; undefined if the key is absent. */
  readonly source: string | undefined;
  /** An estimate of that record's size. */
  readonly bytes: number;
}

/** A view's record of a key, or only its header. It is empty if the view has none, and null if it is corrupt. */
export type ViewRecord = Uint8Array | null;

interface Vote {
  readonly name: string;
  readonly header: ViewRecord;
  readonly bytes: number;
}

/** A batch of slots has about this many keys on each member. */
const BATCH_KEYS = 1024;
/** A member may wait for the scheduler, and reads up to a batch of slots. */
const CALL_TIMEOUT_MS = 20_000;
const NONE = new Uint8Array(0);

export class ChangedKeys {
  readonly #options: ChangedKeysOptions;
  readonly #readers: SlotReaders[] = [];
  /** The members that have failed to take a note, and so must not come into step. */
  readonly #failed = new Set<string>();
  /** The average number of notes and of records in a slot, on the member that has the most. */
  #perSlot = { notes: 0, records: 0 };
  #nextSlot = 0;

  constructor(options: ChangedKeysOptions) {
    this.#options = options;
  }

  get isDone(): boolean {
    return this.#nextSlot === SLOT_COUNT;
  }

  /** The slots for which a member is in step once the follower has saved the cut; undefined if there are none. */
  slotsOf(name: string): Uint8Array | undefined {
    if (this.#failed.has(name) || !this.#options.names.includes(name)) return undefined;
    return Uint8Array.from(this.#readers, (readers) => (membersOf(readers).includes(name) ? 1 : 0));
  }

  /** The keys of the next slots. A full backup needs no keys, so it gets none. @throws KvError */
  async next(): Promise<ChangedKey[]> {
    if (this.#readers.length === 0) await this.#plan();
    const slots = this.#nextBatch();
    const keys = await this.#find(slots);
    this.#nextSlot += slots.length;
    if (this.#options.kind === 'full') {
      await this.note(keys, this.isDone);
      return [];
    }
    const votes = await this.#votesOn(keys);
    await this.note(keys.filter((_, i) => !isSettled(votes[i]!)));
    return keys.map((key, i) => this.#newestOf(key, votes[i]!));
  }

  /** Has the next increment read these keys again. It never fails. @param isLast the views will not be read by key again. */
  async note(keys: readonly Uint8Array[], isLast = false): Promise<void> {
    const { backup, members, names } = this.#options;
    const byMember = this.#byMember(keys);
    const send = async (name: string) => {
      const own = byMember.get(name)?.map((index) => keys[index]!) ?? [];
      if (this.#failed.has(name) || (own.length === 0 && !isLast)) return;
      await members
        .call(name, BACKUP_NOTE, { backup, keys: own, isLast }, CALL_TIMEOUT_MS)
        .catch(() => this.#failed.add(name));
    };
    await Promise.all(names.map(send));
  }

  /** The records of the first keys, as many as fit in one reply. @throws KvError */
  async read(name: string, keys: readonly Uint8Array[], values: boolean) {
    const { backup, members } = this.#options;
    const reply = await members.call(name, BACKUP_READ, { backup, keys, values }, CALL_TIMEOUT_MS);
    const { length } = reply.records;
    if (length === 0 || length > keys.length) throw unavailable(`${name} sent a malformed reply`);
    return reply;
  }

  async #plan(): Promise<void> {
    const { backup, members, names, ownersOf, kind } = this.#options;
    const ask = async (name: string): Promise<[string, Summary]> => [
      name,
      await members.call(name, BACKUP_SLOTS, { backup }, CALL_TIMEOUT_MS),
    ];
    const summaries = new Map(await Promise.all(names.map(ask)));
    const readers = Array.from({ length: SLOT_COUNT }, (_, slot) =>
      readersOf(slot, ownersOf(slot), summaries, kind),
    );
    if (readers.includes(undefined))
      throw unavailable(`no view knows the changes of slot ${readers.indexOf(undefined)}`);
    this.#readers.push(...(readers as SlotReaders[]));
    const most = (field: 'notes' | 'records') =>
      Math.max(...[...summaries.values()].map((summary) => summary[field])) / SLOT_COUNT;
    this.#perSlot = { notes: kind === 'full' ? 0 : most('notes'), records: most('records') };
  }

  #nextBatch(): number[] {
    const { notes, records } = this.#perSlot;
    const slots: number[] = [];
    for (let slot = this.#nextSlot, keys = 0; slot < SLOT_COUNT && keys < BATCH_KEYS; slot++) {
      slots.push(slot);
      // A member that is still building its trees has not counted its records.
      keys += notes + (this.#readers[slot]!.compared.length > 0 ? Math.max(records, BATCH_KEYS / 16) : 0);
    }
    return slots;
  }

  /** The keys that a view in step has noted, and those in which a compared view differs from its reference. */
  async #find(slots: readonly number[]): Promise<Uint8Array[]> {
    const { backup, members, names, kind } = this.#options;
    const found = new Set<string>();
    const listings = new Map<string, Map<string, ViewRecord>>();
    const ask = async (name: string): Promise<void> => {
      const noted = slots.filter(
        (slot) => kind === 'increment' && this.#readers[slot]!.inStep.includes(name),
      );
      const whole = slots.filter((slot) => listedIn(this.#readers[slot]!).includes(name));
      if (noted.length + whole.length === 0) return;
      const reply = await members.call(name, BACKUP_KEYS, { backup, noted, whole }, CALL_TIMEOUT_MS);
      for (const slot of reply.unreadable) this.#dropReader(slot, name);
      for (const key of reply.noted) found.add(latin1(key));
      listings.set(name, new Map(reply.whole.map(([key, header]) => [latin1(key), header])));
    };
    await Promise.all(names.map(ask));
    for (const id of new Set([...listings.values()].flatMap((listing) => [...listing.keys()]))) {
      const headers = listedIn(this.#readersOf(latin1Bytes(id))).map((name) => listings.get(name)!.get(id));
      if (!agree(headers.map((header) => (header === undefined ? NONE : header)))) found.add(id);
    }
    return Array.from(found, (id) => latin1Bytes(id));
  }

  /** An increment can do without a compared view that cannot list a slot, if the others are a majority. */
  #dropReader(slot: number, name: string): void {
    const { kind, ownersOf } = this.#options;
    const before = this.#readers[slot]!;
    const readers = { ...before, compared: before.compared.filter((other) => other !== name) };
    const isEnough = membersOf(readers).length >= majority(ownersOf(slot).length);
    if (kind === 'full' || !before.compared.includes(name) || !isEnough)
      throw unavailable(`${name} cannot read all keys of slot ${slot}`);
    this.#readers[slot] = readers;
  }

  /** For each key, the headers in the views of its slot. A view with an equal hash is asked only if a record is corrupt or missing. */
  async #votesOn(keys: readonly Uint8Array[]): Promise<Vote[][]> {
    const votes = keys.map((): Vote[] => []);
    const ask = async ([name, indexes]: [string, number[]]): Promise<void> => {
      for (let at = 0; at < indexes.length;) {
        const wanted = indexes.slice(at, at + BATCH_KEYS).map((index) => keys[index]!);
        const { records, sizes } = await this.read(name, wanted, false);
        for (const [i, header] of records.entries())
          votes[indexes[at++]!]!.push({ name, header, bytes: sizes[i] ?? 0 });
      }
    };
    const distinct = this.#byMember(keys, ({ inStep, compared }) => [...inStep, ...compared]);
    await Promise.all([...distinct].map(ask));
    if (!votes.some(lacksRecord)) return votes;
    const substitutes = this.#byMember(keys, ({ equal }, index) => (lacksRecord(votes[index]!) ? equal : []));
    await Promise.all([...substitutes].map(ask));
    return votes;
  }

  #newestOf(key: Uint8Array, votes: readonly Vote[]): ChangedKey {
    const owners = this.#options.ownersOf(this.#slotOf(key));
    const intact = votes.filter(({ header }) => header !== null);
    if (intact.length < votes.length && intact.length < majority(owners.length))
      throw corruptKeyError(key, false);
    // Among equals, the first owner is the cheapest to ask.
    const { name, header, bytes } = intact.reduce((best, vote) => {
      const order =
        compareHeaders(vote.header!, best.header!) || owners.indexOf(best.name) - owners.indexOf(vote.name);
      return order > 0 ? vote : best;
    });
    return { key, source: holdsNothing(header!) ? undefined : name, bytes };
  }

  /** The indexes of the keys that each member is concerned with. */
  #byMember(
    keys: readonly Uint8Array[],
    concerned: (readers: SlotReaders, index: number) => readonly string[] = membersOf,
  ): Map<string, number[]> {
    const indexes = new Map<string, number[]>();
    for (const [index, key] of keys.entries())
      for (const name of concerned(this.#readersOf(key), index))
        indexes.getOrInsertComputed(name, () => []).push(index);
    return indexes;
  }

  #readersOf(key: Uint8Array): SlotReaders {
    return this.#readers[this.#slotOf(key)]!;
  }

  #slotOf(key: Uint8Array): number {
    const { hasher } = this.#options;
    hasher.hash(key);
    return slotOf(hasher.hi);
  }
}

/** The views that list all their keys of a slot. */
function listedIn({ inStep, compared }: SlotReaders): readonly string[] {
  return compared.length === 0 ? [] : [inStep[0]!, ...compared];
}

function lacksRecord(votes: readonly Vote[]): boolean {
  return votes.some(({ header }) => header === null || header.length === 0);
}

function holdsNothing(header: Uint8Array): boolean {
  return header.length === 0 || isTombstone(header);
}

function compareHeaders(a: Uint8Array, b: Uint8Array): number {
  const [x, y] = [a, b].map((header) => (header.length === 0 ? NO_VERSION : recordVersion(header)));
  return compareVersions(x!.time, x!.node, y!.time, y!.node);
}

/** Whether the views have the key in the same state. Some may have collected a tombstone that others still have. */
function agree(headers: readonly ViewRecord[]): boolean {
  const [first] = headers;
  if (first === undefined) return true;
  return headers.every(
    (header) =>
      header !== null &&
      (compareHeaders(header, first!) === 0 || (holdsNothing(header) && holdsNothing(first!))),
  );
}

/** Otherwise another majority would give another state, or the commit of a transaction would, without any write to the key. */
function isSettled(votes: readonly Vote[]): boolean {
  const headers = votes.map(({ header }) => header);
  return agree(headers) && (holdsNothing(headers[0]!) || !isProvisional(headers[0]!));
}

function unavailable(cause: string): KvError {
  return definite('QUORUM_UNAVAILABLE', `the continuous backup cannot read its cut: ${cause}`);
}
