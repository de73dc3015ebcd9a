/** A server in memory, and a connection to it that implements `store.ts` with random delays and failures. */

import { pause } from '../../../../cli/session.ts';
import type { AnyValue } from '../../../../cli/transfer/large/spooled-collection.ts';
import { KeyBusy, KeyProblem } from '../../../../cli/transfer/migration/findings.ts';
import {
  type ChangeFeed,
  FeedRefused,
  type Guard,
  idOf,
  type KeyState,
  type StoreKey,
  type Target,
} from '../../../../cli/transfer/migration/store.ts';
import { builderOf } from '../../../../cli/transfer/redis/stream-replies.ts';
import { UsageError } from '../../../../cli/usage-error.ts';
import type { SeededRandom } from '../../../../src/base/seeded-random.ts';
import { timedValue } from '../../../../src/collections/hash/layout.ts';
import { collectionOfEntries } from '../../../../src/collections/slice.ts';
import type { VirtualClock } from '../../../support/virtual-clock.ts';

export interface Content {
  readonly text: string;
  /** A stream has one consumer group of this name. */
  readonly group?: string;
  /** A large string takes long to read, and the read fails if the key changes meanwhile. */
  readonly isLarge?: boolean;
  /** A hash has a field with the text for each of these deadlines, where 0 means none. */
  readonly deadlines?: readonly number[];
  /** The target cannot store it. */
  readonly isUnfit?: boolean;
}

export interface Cell {
  readonly key: StoreKey;
  readonly content: Content;
  readonly endsAtMs: number;
  /** The follower wrote it. */
  readonly isCopy: boolean;
}

interface Notices {
  readonly keys: Map<string, StoreKey>;
  gap: string | undefined;
  mayOmitGroups: boolean;
}

export const DATABASES = [0, 1, 2];
const [LARGE_BYTES, LARGE_READ_MS] = [70_000, 150];
const PAGE_KEYS = 4;
const CONTENTS = new WeakMap<AnyValue, Content>();

export class MemoryServer {
  readonly role: 'source' | 'target';
  readonly clock: VirtualClock;
  readonly random: SeededRandom;
  readonly cells = new Map<string, Cell>();
  readonly expiredAtMs = new Map<string, number>();
  readonly listeners = new Set<Notices>();
  /** What the follower did and must not do. */
  readonly violations: string[] = [];
  /** The follower cannot tell these from its own values, even if the write failed. */
  readonly attempted = new Set<Content>();
  replaces = true;
  refusesFeed = false;
  /** Like Redis, its feed names no database and omits the changes of groups. */
  isRedis = true;
  delayMsMax = 2;
  /** The share of the requests on keys that fail. */
  failureRate = 0;
  /** Runs before each request on a key, and may throw. */
  onRequest: (request: 'has' | 'read' | 'write' | 'delete', key: StoreKey) => void = () => {};
  /** A connection breaks when this changes. */
  epoch = 0;
  /** How far its clock is ahead. */
  skewMs = 0;

  constructor(role: MemoryServer['role'], clock: VirtualClock, random: SeededRandom) {
    this.role = role;
    this.clock = clock;
    this.random = random;
  }

  get nowMs(): number {
    return this.clock.monotonicMs() + this.skewMs;
  }

  get(key: StoreKey): Cell | undefined {
    return this.cells.get(idOf(key));
  }

  set(key: StoreKey, content: Content, { endsAtMs = Number.POSITIVE_INFINITY, isCopy = false } = {}): void {
    const cell = { key, content, endsAtMs, isCopy };
    this.cells.set(idOf(key), cell);
    this.#notify(key);
    const nextMs = Math.min(...(content.deadlines ?? []).filter(Boolean));
    if (Number.isFinite(nextMs))
      this.clock.setTimer(Math.max(0, nextMs - this.nowMs), () => this.#expireField(cell, nextMs));
    if (Number.isFinite(endsAtMs))
      this.clock.setTimer(endsAtMs - this.clock.monotonicMs(), () => {
        if (this.get(key)?.endsAtMs !== endsAtMs) return;
        this.expiredAtMs.set(idOf(key), endsAtMs);
        this.delete(key);
      });
  }

  delete(key: StoreKey): void {
    if (this.cells.delete(idOf(key))) this.#notify(key);
  }

  /** Ignores a key that is not a stream. */
  setGroup(key: StoreKey, group: string): void {
    const cell = this.get(key);
    if (cell?.content.group === undefined) return;
    this.cells.set(idOf(key), { ...cell, content: { ...cell.content, group }, isCopy: false });
    if (!this.isRedis) this.#notify(key);
    else for (const notices of this.listeners) notices.mayOmitGroups = true;
  }

  /** Replaces all keys, and reports only a gap. */
  reset(cells: readonly Cell[]): void {
    const listeners = [...this.listeners];
    this.listeners.clear();
    this.cells.clear();
    for (const cell of cells) this.set(cell.key, cell.content, cell);
    for (const notices of listeners) this.listeners.add(Object.assign(notices, { gap: 'a reset' }));
  }

  swap(): void {
    const swapped = ({ database, name }: StoreKey) => ({ database: [1, 0, 2][database]!, name });
    this.reset([...this.cells.values()].map((cell) => ({ ...cell, key: swapped(cell.key) })));
  }

  #expireField(cell: Cell, deadlineMs: number): void {
    if (this.get(cell.key) !== cell) return;
    const deadlines = cell.content.deadlines!.filter((each) => each !== deadlineMs);
    if (deadlines.length === 0) this.delete(cell.key);
    else this.set(cell.key, { ...cell.content, deadlines }, cell);
  }

  #notify(key: StoreKey): void {
    const keys = this.isRedis ? DATABASES.map((database) => ({ database, name: key.name })) : [key];
    for (const notices of this.listeners) for (const each of keys) notices.keys.set(idOf(each), each);
  }
}

export class MemoryStore implements Target {
  readonly name: string;
  readonly keyCount: number;
  readonly replaces: boolean;
  readonly #server: MemoryServer;
  #epoch: number;

  constructor(server: MemoryServer) {
    this.name = `the ${server.role}`;
    this.keyCount = server.cells.size;
    this.replaces = server.replaces;
    this.#server = server;
    this.#epoch = server.epoch;
  }

  close(): void {
    this.#epoch = -1;
  }

  async *pages(): AsyncGenerator<StoreKey[]> {
    await this.#travel();
    const keys = [...this.#server.cells.values()].map(({ key }) => key);
    while (keys.length > 0) {
      const page = keys.splice(0, PAGE_KEYS).filter((key) => this.#server.get(key) !== undefined);
      await this.#travel();
      yield this.#server.random.below(8) === 0 ? [...page, ...page] : page;
    }
  }

  async has(key: StoreKey): Promise<boolean> {
    await this.#send('has', key);
    const cell = this.#server.get(key);
    await this.#travel();
    return cell !== undefined;
  }

  async read(key: StoreKey, use: (state: KeyState) => Promise<void>): Promise<boolean> {
    await this.#send('read', key);
    const { clock, role } = this.#server;
    const cell = this.#server.get(key);
    if (cell?.content.isLarge && role === 'source') {
      await pause(clock, LARGE_READ_MS);
      if (this.#server.get(key) !== cell) throw new KeyBusy(1, { type: 'string', bytes: LARGE_BYTES });
    }
    const ttlMs = (cell?.endsAtMs ?? 0) - clock.monotonicMs();
    await this.#travel();
    if (cell !== undefined)
      await use({ value: valueWith(cell.content), endsAtMs: clock.monotonicMs() + ttlMs });
    return cell !== undefined;
  }

  check(): Promise<void> {
    return Promise.resolve();
  }

  async openFeed(): Promise<ChangeFeed> {
    const server = this.#server;
    await this.#travel();
    if (server.refusesFeed) throw new FeedRefused(`${this.name} refused to report changes`);
    const notices: Notices = { keys: new Map(), gap: undefined, mayOmitGroups: false };
    server.listeners.add(notices);
    const next = async () => {
      await this.#travel();
      const changes = { ...notices, keys: [...notices.keys.values()] };
      notices.keys.clear();
      [notices.gap, notices.mayOmitGroups] = [undefined, false];
      await this.#travel();
      return changes;
    };
    const readGroups = async (key: StoreKey) => {
      await this.#travel();
      const group = server.get(key)?.content.group;
      return group === undefined ? undefined : streamOf(group, []);
    };
    return { next, close: () => server.listeners.delete(notices), ...(server.isRedis && { readGroups }) };
  }

  async requireStorable(_key: StoreKey, { value }: KeyState): Promise<void> {
    if (CONTENTS.get(value)!.isUnfit) throw new KeyProblem('size', 'it is too large');
  }

  write(key: StoreKey, { value, endsAtMs }: KeyState, guard: Guard): Promise<'written' | 'refused'> {
    const [server, content] = [this.#server, CONTENTS.get(value)!];
    server.attempted.add(content);
    return this.#change('write', key, this.replaces ? undefined : guard, () =>
      server.set(key, content, {
        endsAtMs: Math.max(endsAtMs, server.clock.monotonicMs()) + 1,
        isCopy: true,
      }),
    );
  }

  delete(key: StoreKey, guard: Guard): Promise<'written' | 'refused'> {
    return this.#change('delete', key, guard, () => this.#server.delete(key));
  }

  async #change(
    request: 'write' | 'delete',
    key: StoreKey,
    guard: Guard | undefined,
    apply: () => void,
  ): Promise<'written' | 'refused'> {
    const server = this.#server;
    let cell: Cell | undefined;
    do {
      cell = server.get(key);
      if (guard !== undefined && !(await guard())) return 'refused';
      await this.#send(request, key);
    } while (guard !== undefined && server.get(key) !== cell);
    if (guard !== undefined && cell?.isCopy === false && !server.attempted.has(cell.content))
      server.violations.push(`a ${request} destroyed another client's value of ${idOf(key)}`);
    apply();
    // A failure from here on leaves the outcome indeterminate.
    await this.#travel();
    this.#mayFail();
    return 'written';
  }

  async #send(request: Parameters<MemoryServer['onRequest']>[0], key: StoreKey): Promise<void> {
    await this.#travel();
    this.#server.onRequest(request, key);
    this.#mayFail();
  }

  #mayFail(): void {
    const { random, failureRate, role } = this.#server;
    if (random.next() < failureRate) throw new KeyProblem(role, 'the request failed');
  }

  async #travel(): Promise<void> {
    const { clock, random, delayMsMax } = this.#server;
    await pause(clock, random.next() * delayMsMax);
    if (this.#epoch !== this.#server.epoch) throw new UsageError(`the connection to ${this.name} broke`);
  }
}

function valueWith(content: Content): AnyValue {
  const { text, group, isLarge, deadlines } = content;
  const value =
    deadlines !== undefined
      ? hashOf(text, deadlines)
      : group === undefined
        ? Buffer.alloc(isLarge ? LARGE_BYTES : 32, `${text};`)
        : streamOf(group, [text]);
  CONTENTS.set(value, content);
  return value;
}

function hashOf(text: string, deadlines: readonly number[]): AnyValue {
  return collectionOfEntries(
    'hash',
    deadlines.flatMap((ms) => [`${ms}`, timedValue(text, ms)]),
    0,
    true,
  );
}

function streamOf(name: string, texts: readonly string[]): AnyValue {
  const [zero, id] = ['\0'.repeat(16), `${'\0'.repeat(15)}\x01`];
  return builderOf({
    state: { lastId: id, maxDeletedId: zero, entriesAdded: 1 },
    groups: [{ name, lastId: zero, consumerCount: 0, entriesRead: 0 }],
    entries: texts.map((text) => ({ id, fields: ['text', text] })),
  }).complete()!;
}
