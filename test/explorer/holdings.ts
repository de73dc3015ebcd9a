/**
 * What the disks hold of each key, and what they must hold: whatever was acknowledged, or returned by a read of a majority,
 * is on the disks of a majority of the key's replicas, or something higher is; and a version's bytes are one. Replicas that have
 * no vote, because they have lost their disks, count for neither side: no majority of the others may be without it. Nor does a damaged
 * record: until something else is in its place, what it was counts as held.
 */
import { equalBytes } from '../../src/base/bytes.ts';
import { majority } from '../../src/membership/config/cluster-config.ts';
import { type Slot, slotOf } from '../../src/ring/slot.ts';
import { engineKey } from '../../src/storage/keyspace.ts';
import { checkRecord, isProvisional } from '../../src/version/record.ts';
import { compareVersions, NO_VERSION, type Version } from '../../src/version/version.ts';
import { decodeRecord } from '../support/decoded-record.ts';
import type { Answer } from '../support/frame-client.ts';
import { hasher } from './formation.ts';
import { Ownership } from './ownership.ts';
import type { Effect } from './requests.ts';
import type { Site } from './site.ts';

interface Held {
  readonly bytes: Uint8Array;
  readonly version: Version;
}

interface KeyHoldings {
  readonly key: string;
  readonly slot: Slot;
  /** Its place on the disks. */
  readonly place: Uint8Array;
  /** By node. */
  readonly held: Map<string, Held>;
  /** The highest version that a client has seen, and its value. */
  told: Version;
  toldValue: string;
  /** The highest tombstone that was collected: all replicas have agreed on it, so a replica that has nothing is as good as holding it. */
  collected: Version;
  /** The bytes of each version that has been on a disk. */
  readonly bytesOf: Map<string, Uint8Array>;
}

export class Holdings {
  readonly #sites: ReadonlyMap<string, Site>;
  readonly #keys: readonly KeyHoldings[];
  readonly #problems: string[] = [];
  readonly ownership: Ownership;

  constructor(sites: ReadonlyMap<string, Site>, keys: readonly string[]) {
    this.#sites = sites;
    this.ownership = new Ownership(sites);
    this.#keys = keys.map((key) => ({
      key,
      slot: keySlot(key),
      place: placeOf(key),
      held: new Map(),
      told: NO_VERSION,
      toldValue: '',
      collected: NO_VERSION,
      bytesOf: new Map(),
    }));
  }

  owners(key: string): readonly string[] {
    return this.ownership.owners(keySlot(key));
  }

  /** Whether no node has anything of a key. */
  isGone(key: string): boolean {
    return this.#keys.find((each) => each.key === key)!.held.size === 0;
  }

  /** How many nodes have an intent on a key. */
  intents(key: string): number {
    const { held } = this.#keys.find((each) => each.key === key)!;
    return [...held.values()].filter(({ bytes }) => isProvisional(bytes, 0)).length;
  }

  /** What every node holds of a key, for people. */
  text(key: string): string {
    const { held } = this.#keys.find((each) => each.key === key)!;
    return this.owners(key)
      .map((name) => `${name} ${contentOf(held.get(name))}`)
      .join(', ');
  }

  /** A client was told something of a key. */
  onAnswered(key: string, answer: Answer, effect: Effect): void {
    const version = versionOf(answer);
    const holdings = this.#keys.find((each) => each.key === key)!;
    const { told } = holdings;
    if (version === undefined || compareVersions(version.time, version.node, told.time, told.node) <= 0)
      return;
    holdings.told = version;
    holdings.toldValue = effect.kind === 'append' ? `${effect.before ?? ''}${effect.value}` : effect.value;
    // A disk that keeps up may have taken it within this very step.
    for (const name of this.owners(key)) this.#read(name);
    this.#check(holdings);
  }

  /** The disks of these nodes may have changed; or a node has got a vote, or other slots. */
  look(names: Iterable<string>): void {
    for (const name of names) this.#read(name);
    for (const holdings of this.#keys) this.#check(holdings);
  }

  #read(name: string): void {
    const { disk } = this.#sites.get(name)!;
    this.ownership.look(name);
    for (const holdings of this.#keys) {
      const bytes = disk.get(holdings.place);
      const before = holdings.held.get(name);
      if (bytes === before?.bytes || isSame(bytes, before?.bytes) || isDamaged(holdings, bytes)) continue;
      if (bytes === undefined) this.#onGone(holdings, name, before);
      else holdings.held.set(name, { bytes, version: decodeRecord(bytes).version });
      this.#compare(holdings, name);
    }
  }

  #onGone(holdings: KeyHoldings, name: string, before: Held | undefined): void {
    const { held, slot, collected } = holdings;
    held.delete(name);
    const isOwner = this.ownership.voters(slot).includes(name);
    if (!isOwner || before === undefined || !mayBeCollected(before)) return;
    const { time, node } = before.version;
    if (compareVersions(time, node, collected.time, collected.node) > 0) holdings.collected = before.version;
  }

  /** Whether some node has a record that it cannot read. */
  get hasDamage(): boolean {
    const disks = [...this.#sites.values()].map(({ disk }) => disk);
    return this.#keys.some((holdings) => disks.some((disk) => isDamaged(holdings, disk.get(holdings.place))));
  }

  /** Whether another replica that has its vote has whatever was answered of each key. */
  isSafeWithout(name: string): boolean {
    if (this.hasDamage) return false;
    return this.#keys.every((holdings) => {
      const voters = this.ownership.voters(holdings.slot);
      return voters.some((voter) => voter !== name && hasTold(holdings, voter));
    });
  }

  /** Adds a problem that another check has found. */
  blame(problem: string): void {
    this.#problems.push(problem);
  }

  /** What was found wrong. */
  get problems(): readonly string[] {
    return this.#problems;
  }

  #compare({ key, held, bytesOf }: KeyHoldings, name: string): void {
    const now = held.get(name);
    if (now === undefined) return;
    const id = `${now.version.time}.${now.version.node}`;
    const known = bytesOf.get(id);
    if (known === undefined) bytesOf.set(id, now.bytes);
    else if (!equalBytes(known, now.bytes))
      this.#problems.push(
        `one version of ${key} has two contents: ${contentOf({ bytes: known })} and ${contentOf(now)}`,
      );
  }

  #check(holdings: KeyHoldings): void {
    const { key, slot, told, toldValue } = holdings;
    if (told.time === 0) return;
    const owners = this.ownership.owners(slot);
    // While a slot has fewer owners than before, and they have still to hear each other, it is enough that no majority is without it.
    const needed = majority(owners.length);
    const most = this.ownership.isHearing(slot) ? needed - 1 : owners.length - needed;
    const lacking = owners.filter((name) => !hasTold(holdings, name));
    if (lacking.length <= most) return;
    if (lacking.filter((name) => this.ownership.votesOn(name, slot)).length <= most) return;
    const what = toldValue === '' ? 'the deletion' : toldValue;
    this.#problems.push(`${what} of ${key} was answered, and a majority is without it: ${this.text(key)}`);
  }
}

/** What a client was told to be there now. */
function versionOf(answer: Answer): Version | undefined {
  if (answer.kind === 'value' || answer.kind === 'done') return answer.version;
  const [time, node] = answer.kind === 'result' ? (answer.body.version as [number, number]) : [0, 0];
  return time === 0 ? undefined : { time, node };
}

function isSame(x: Uint8Array | undefined, y: Uint8Array | undefined): boolean {
  return x !== undefined && y !== undefined && equalBytes(x, y);
}

/** Whether a node has whatever was answered of a key, or something higher. */
function hasTold({ held, told, collected }: KeyHoldings, name: string): boolean {
  const isEnough = ({ time, node }: Version): boolean =>
    compareVersions(time, node, told.time, told.node) >= 0;
  const own = held.get(name);
  if (own !== undefined && isEnough(own.version)) return true;
  // Repair may bring an older tombstone back after a collection, which says the same as having nothing.
  return isEnough(collected) && (own === undefined || decodeRecord(own.bytes).tombstone);
}

function contentOf(held: { readonly bytes: Uint8Array } | undefined): string {
  if (held === undefined) return 'nothing';
  if (isProvisional(held.bytes, 0)) return 'an intent';
  const { tombstone, value } = decodeRecord(held.bytes);
  return tombstone ? 'a tombstone' : new TextDecoder().decode(value);
}

/** What has expired may become a tombstone and be collected within one step. */
function mayBeCollected({ bytes }: Held): boolean {
  const { tombstone, expiryMs } = decodeRecord(bytes);
  return tombstone || expiryMs > 0;
}

function isDamaged({ key }: KeyHoldings, bytes: Uint8Array | undefined): boolean {
  if (bytes === undefined) return false;
  hasher.hash(new TextEncoder().encode(key));
  return !checkRecord(bytes, hasher.lo);
}

export function placeOf(key: string): Uint8Array {
  return engineKey(keySlot(key), new TextEncoder().encode(key));
}

export function keySlot(key: string): Slot {
  hasher.hash(new TextEncoder().encode(key));
  return slotOf(hasher.hi);
}
