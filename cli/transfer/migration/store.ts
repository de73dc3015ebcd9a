/** The two sides of a migration, as the copier sees them. Redis and the cluster can each be either. */
import type { OnBytes } from '../../output/large-values.ts';
import { UsageError } from '../../usage-error.ts';
import type { AnyValue } from '../large/spooled-collection.ts';

export interface StoreKey {
  /** Its number in Redis, which `--db` may map to another in the cluster. */
  readonly database: number;
  /** One character per byte (Latin-1). */
  readonly name: string;
}

/** A state that a key had at one instant. */
export interface KeyState {
  readonly value: AnyValue;
  /** When the key expires, on kvcli's monotonic clock; infinite if it does not. */
  readonly endsAtMs: number;
}

/** The keys that a migration covers. A store lists and reports no others. */
export interface Scope {
  /** Undefined for all. */
  readonly database: number | undefined;
  /** In Latin-1. */
  readonly prefix: string;
}

/** A method throws KeyProblem if only its key is affected. Any other error means that the store has failed. */
export interface Store {
  /** For messages, such as `the source`. */
  readonly name: string;
  /** About how many keys it had when it was opened, if it tells. */
  readonly keyCount: number | undefined;
  /** Yields every key that exists from start to end, perhaps twice. */
  pages(): AsyncIterable<readonly StoreKey[]>;
  has(key: StoreKey): Promise<boolean>;
  /** Passes the key's state to `use`, which must not keep it. Resolves with false if the key is absent. */
  read(key: StoreKey, use: (state: KeyState) => Promise<void>, onBytes?: OnBytes): Promise<boolean>;
  /** Checks the store's condition, if that is due or `isForced`. */
  check(isForced?: boolean): Promise<void>;
  /** @throws FeedRefused */
  openFeed(): Promise<ChangeFeed>;
}

/** A source that never changes, and cannot look up a key. It reads only the keys that its own pages have yielded. */
export interface Snapshot extends Omit<Store, 'has' | 'openFeed'> {
  /** Those of the keys that it does not have. */
  lacking(pages: AsyncIterable<readonly StoreKey[]>): AsyncIterable<readonly StoreKey[]>;
}

/** Decides whether a key may be changed. The store makes the change only if the key stays as it was when this was called. */
export type Guard = () => Promise<boolean>;

export interface Target extends Store {
  /** Whether a write may replace any value. If not, it needs the consent of its guard. */
  readonly replaces: boolean;
  /** @throws KeyProblem */
  requireStorable(key: StoreKey, state: KeyState): Promise<void>;
  /** Replaces the key atomically. Sends the key's remaining TTL, so that no two clocks have to agree. */
  write(key: StoreKey, state: KeyState, guard: Guard, onBytes?: OnBytes): Promise<'written' | 'refused'>;
  delete(key: StoreKey, guard: Guard): Promise<'written' | 'refused'>;
}

/** One connection to each side. */
export interface Sides<Source extends Store | Snapshot = Store> {
  readonly source: Source;
  readonly target: Target;
  readonly precision: Precision;
  /** The wall clock of each side that tells it, or else of kvcli. The deadlines of fields count on these. */
  clocksMs(): readonly number[];
  close(): void;
}

/** The details of a stream that the target keeps, and that a comparison therefore covers. */
export interface Precision {
  readonly hasStreamCounters: boolean;
  readonly hasDeliveryTimes: boolean;
}

/** Reports the keys that change in a store. */
export interface ChangeFeed {
  /** Resolves with the changes since the last call. They include every write that had completed before this call. */
  next(): Promise<Changes>;
  /** Set if the feed omits changes to consumer groups. Reads a stream without its entries; undefined if that fails. */
  readonly readGroups?: (key: StoreKey) => Promise<AnyValue | undefined>;
  close(): void;
}

export interface Changes {
  /** Some may be unchanged. */
  readonly keys: readonly StoreKey[];
  /** Why any other key may have changed too. */
  readonly gap: string | undefined;
  /** Whether commands have run that the feed omits. */
  readonly mayOmitGroups: boolean;
}

/** The store will not report its changes, however often it is asked. */
export class FeedRefused extends UsageError {}

export function idOf({ database, name }: StoreKey): string {
  return `${database}:${name}`;
}

export function covers(scope: Scope, { database, name }: StoreKey): boolean {
  return (scope.database ?? database) === database && name.startsWith(scope.prefix);
}
