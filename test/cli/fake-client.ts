/**
 * A cluster in memory behind the client's interface. As in the real one, keys and values are copied, expired values are
 * not seen, scans come in an order that is not that of the keys, and a write that fails may have been applied.
 */

import type {
  AnyEntry,
  ChangePlan,
  CliClient,
  ClusterChange,
  RequestOptions,
  RingInfo,
  RunningBackup,
  ScanEntry,
  TypedValue,
} from '../../cli/client.ts';
import type { EventsReport } from '../../src/base/cluster-event.ts';
import { definite, type KvError, wrongType } from '../../src/base/errors.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import type { TopReport } from '../../src/base/load-report.ts';
import type { Entry, ScanOptions, SetOptions } from '../../src/client/index.ts';
import type { OwnersView, RepairView, StatusView } from '../../src/client/requests/views.ts';
import {
  type Collection,
  encodeValue,
  isCollection,
  type Value,
  type ValueType,
} from '../../src/collections/collection.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Version } from '../../src/version/version.ts';

/** What the next attempt to write meets: nothing, or an error, after it was applied or not. */
export type Fault = { readonly error: KvError; readonly isApplied: boolean } | undefined;

interface Stored {
  readonly key: Uint8Array;
  /** A string, or the encoding of `collection`. */
  readonly value: Uint8Array;
  readonly collection?: Collection;
  readonly expiresAtMs: number | null;
}

export class FakeClient implements CliClient {
  readonly timeoutMs = 2000;
  readonly clock: Clock;
  /** Options of every call, in order. */
  readonly calls: { name: string; key?: string; options: RequestOptions & SetOptions & ScanOptions }[] = [];
  /** Asked before each write. */
  writeFault: (key: string, attempt: number) => Fault = () => undefined;
  /** Thrown by each read. */
  readError: KvError | undefined;
  ringInfo: RingInfo | undefined;
  readonly statusOf = new Map<string, StatusView>();
  /** What `repair` of a node ends with. */
  readonly repairOf = new Map<string, RepairView | KvError>();
  /** Log levels by node; those that are not here do not answer. */
  readonly levelOf = new Map<string, string>();
  /** Slots that repairs were asked for, with the node. */
  readonly repairs: { node: string; slot: number | undefined }[] = [];
  /** What the cluster was asked to change. */
  readonly changes: ClusterChange[] = [];
  /** Called before each answer to `status`. */
  onStatus: (address: string) => void = () => {};
  /** Tests of backups replace it. */
  beginIncrement(
    _request: Parameters<CliClient['beginIncrement']>[0],
  ): ReturnType<CliClient['beginIncrement']> {
    return Promise.reject(new Error('not in this test'));
  }

  beginBackup = (): Promise<RunningBackup> => Promise.reject(definite('UNKNOWN_TYPE', 'unknown type 0x1b'));
  storeLimits = async () => ({ collectionBytesMax: undefined, nowMs: undefined });
  getHeader = async (key: Uint8Array) => this.#entryOf(key);
  /** No write of this client takes effect after its error. */
  revoke = async () => true;
  compareAndExpire = needsRealNodes;
  readParts = needsRealNodes;
  space: CliClient['space'] = needsRealNodes;
  writeParts = needsRealNodes;
  pinTo = needsRealNodes;
  inFlight = 0;
  inFlightPeak = 0;
  isClosed = false;
  readonly #records = new Map<string, Stored>();
  readonly #versions = new Map<string, Version>();
  #time = 0;
  readonly #attempts = new Map<string, number>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get size(): number {
    return [...this.#records.values()].filter((record) => this.#isVisible(record)).length;
  }

  /** Puts a record in place without any of the faults. */
  put(key: string | Uint8Array, value: string | Value, expiresAtMs: number | null = null): void {
    const stored = {
      key: Buffer.from(key as string),
      value: typeof value === 'string' ? Buffer.from(value) : Buffer.from(encodeValue(value)),
      ...(typeof value !== 'string' && isCollection(value) && { collection: value }),
      expiresAtMs,
    };
    this.#versions.set(nameOf(stored.key), { time: ++this.#time, node: 2 });
    this.#records.set(nameOf(stored.key), stored);
  }

  peek(key: string | Uint8Array): Stored | null {
    const record = this.#records.get(nameOf(Buffer.from(key as string)));
    return record !== undefined && this.#isVisible(record) ? record : null;
  }

  async getAny(key: Uint8Array, options: RequestOptions = {}): Promise<AnyEntry | null> {
    await this.#read('getAny', key, options);
    return this.#entryOf(key);
  }

  usesMajorities = () => true;
  getTogether: CliClient['getTogether'] = (keys, _earlier, options) =>
    Promise.all(keys.map((key) => this.getAny(key, options)));
  existTogether: CliClient['existTogether'] = (keys, options) =>
    Promise.all(keys.map((key) => this.exists(key, options)));
  /** Not atomic. `many-keys.test.ts` has real nodes. */
  setTogether: CliClient['setTogether'] = (pairs, options) =>
    Promise.all(pairs.map(({ key, value }) => this.set(key, value, options)));

  async type(key: Uint8Array, options: RequestOptions = {}): Promise<ValueType | null> {
    await this.#read('type', key, options);
    return this.#entryOf(key)?.type ?? null;
  }

  setCollection(
    key: Uint8Array,
    collection: Collection,
    options: Parameters<CliClient['setCollection']>[2] = {},
  ): Promise<Version | null> {
    return this.#change('setCollection', key, options, (entry) => {
      const { if: condition, ttlMs, expiresAtMs = null } = options;
      if (condition === (entry === null ? 'present' : 'absent')) return null;
      if (typeof condition === 'object' && entry?.version.time !== condition.time) return null;
      this.put(key, collection, ttlMs === undefined ? expiresAtMs : this.clock.wallMs() + ttlMs);
      return this.#versions.get(nameOf(key))!;
    });
  }

  setBounded: CliClient['setBounded'] = (key, value, options, trace) => {
    trace.timeMax = 1;
    return this.set(key, value, options);
  };

  writeRevocably: CliClient['writeRevocably'] = async (key, value, options, trace) => {
    trace.id = { client: 1, sequence: 1, acknowledged: 1, stamp: 1, isRetry: false };
    if (value === null) return needsRealNodes();
    if (isCollection(value)) return (await this.setCollection(key, value, options)) !== null;
    await this.set(key, value, options);
    return true;
  };

  async ttl(key: Uint8Array, options: RequestOptions = {}): Promise<number | null> {
    await this.#read('ttl', key, options);
    const entry = this.peek(key);
    if (entry === null) return null;
    return entry.expiresAtMs === null ? Number.POSITIVE_INFINITY : entry.expiresAtMs - this.clock.wallMs();
  }

  async exists(key: Uint8Array, options: RequestOptions = {}): Promise<boolean> {
    await this.#read('exists', key, options);
    return this.peek(key) !== null;
  }

  async set(key: Uint8Array, value: Uint8Array, options: SetOptions = {}): Promise<unknown> {
    if (value.length > VALUE_BYTES_MAX) throw definite('TOO_LARGE', 'the value is too large');
    const { ttlMs, expiresAtMs } = options;
    const copy = Uint8Array.from(value);
    const expiry = ttlMs === undefined ? (expiresAtMs ?? null) : this.clock.wallMs() + ttlMs;
    await this.#write('set', key, options, () => this.put(key, copy, expiry));
    return undefined;
  }

  async delete(key: Uint8Array, options: RequestOptions = {}): Promise<boolean> {
    const wasThere = this.peek(key) !== null;
    await this.#write('delete', key, options, () => this.#records.delete(nameOf(key)));
    return wasThere;
  }

  increment(key: Uint8Array, by: bigint, options: RequestOptions = {}): Promise<bigint> {
    return this.#change('increment', key, options, (entry) => {
      const before = entry === null ? '0' : String(stringEntry(entry)!.value);
      if (!/^-?\d+$/.test(before)) throw definite('BAD_REQUEST', 'value is not an integer or out of range');
      const sum = BigInt(before) + by;
      this.put(key, String(sum), entry?.expiresAtMs);
      return sum;
    });
  }

  append(key: Uint8Array, value: Uint8Array, options: RequestOptions = {}): Promise<number> {
    return this.#change('append', key, options, (entry) => {
      const joined = Buffer.concat([stringEntry(entry)?.value ?? Buffer.alloc(0), value]);
      this.put(key, joined, entry?.expiresAtMs);
      return joined.length;
    });
  }

  compareAndSet(
    key: Uint8Array,
    version: Version | null,
    value: Uint8Array,
    options: SetOptions = {},
  ): Promise<Version | null> {
    return this.#change('compareAndSet', key, options, (entry) => {
      if (entry?.version.time !== version?.time) return null;
      const { ttlMs } = options;
      this.put(key, value, ttlMs === undefined ? null : this.clock.wallMs() + ttlMs);
      return this.#entryOf(key)!.version;
    });
  }

  compareAndDelete(key: Uint8Array, version: Version, options: RequestOptions = {}): Promise<boolean> {
    return this.#change('compareAndDelete', key, options, (entry) => {
      return entry?.version.time === version.time && this.#records.delete(nameOf(key));
    });
  }

  getAndDeleteBuffer(key: Uint8Array, options: RequestOptions = {}): Promise<Uint8Array | null> {
    return this.#change('getAndDelete', key, options, (entry) => {
      const value = stringEntry(entry)?.value ?? null;
      this.#records.delete(nameOf(key));
      return value;
    });
  }

  expire(key: Uint8Array, options: SetOptions): Promise<boolean> {
    return this.#change('expire', key, options, (entry) => {
      if (entry !== null)
        this.put(key, entry.collection ?? entry.value!, this.clock.wallMs() + options.ttlMs!);
      return entry !== null;
    });
  }

  /** Always held, because a lock would start a real command. */
  async lock(): Promise<null> {
    return null;
  }

  persist(key: Uint8Array, options: RequestOptions = {}): Promise<boolean> {
    return this.#change('persist', key, options, (entry) => {
      if (entry !== null) this.put(key, entry.collection ?? entry.value!);
      return entry !== null && entry.expiresAtMs !== null;
    });
  }

  watch(): never {
    throw definite('UNKNOWN_TYPE', 'the fake client has no watches');
  }

  async *scan(options: ScanOptions = {}): AsyncGenerator<ScanEntry> {
    this.calls.push({ name: 'scan', options });
    const prefix = Buffer.from(options.prefix ?? []);
    const records = [...this.#records.values()].sort((a, b) => scramble(a.key) - scramble(b.key));
    for (const record of records) {
      await turn();
      if (this.readError !== undefined) throw this.readError;
      const { key, expiresAtMs } = record;
      if (!this.#isVisible(record) || !Buffer.from(key.subarray(0, prefix.length)).equals(prefix)) continue;
      const typed = typedValue(record);
      if (options.values && !options.anyType && typed.type !== 'string') throw wrongType();
      yield options.values ? { key, ...typed, expiresAtMs } : { key, type: typed.type, expiresAtMs };
    }
  }

  /** Of the bounds, it applies only the prefix. */
  async *list(options: ScanOptions = {}): AsyncGenerator<ScanEntry> {
    const entries: ScanEntry[] = [];
    for await (const entry of this.scan(options)) entries.push(entry);
    yield* entries.sort((a, b) => Buffer.compare(a.key, b.key));
  }

  async count(options: ScanOptions = {}): Promise<number> {
    let count = 0;
    for await (const _ of this.list(options)) count++;
    return count;
  }

  async ring(): Promise<RingInfo> {
    if (this.ringInfo === undefined) throw definite('CONNECT_FAILED', 'no node');
    return this.ringInfo;
  }

  /** The last one repeats. */
  topReports: TopReport[] = [];

  async events(): Promise<EventsReport> {
    return { events: [], hasMore: false, missing: [] };
  }

  async top(): Promise<TopReport> {
    return this.topReports.length > 1 ? this.topReports.shift()! : this.topReports[0]!;
  }

  async status(address?: string): Promise<StatusView> {
    this.onStatus(address ?? '');
    const status = this.statusOf.get(address ?? '');
    if (status === undefined)
      throw definite('CONNECT_FAILED', `cannot connect to ${address}: connection refused`);
    return status;
  }

  async repair(node: string, options: { slot?: number; signal?: AbortSignal } = {}): Promise<RepairView> {
    this.repairs.push({ node, slot: options.slot });
    const end = this.repairOf.get(node) ?? definite('CONNECT_FAILED', `cannot connect to ${node}`);
    for (let i = 0; i < 20; i++) await turn();
    if (end instanceof Error) throw end;
    return end;
  }

  restoreStep(_body: Readonly<Record<string, unknown>>): ReturnType<CliClient['restoreStep']> {
    return Promise.reject(new Error('a test of restores must replace this method'));
  }

  async logLevel(node: string, options: { level?: string } = {}): Promise<string> {
    const level = this.levelOf.get(node);
    if (level === undefined)
      throw definite('CONNECT_FAILED', `cannot connect to ${node}: connection refused`);
    this.levelOf.set(node, options.level ?? level);
    return options.level ?? level;
  }

  async changeCluster(change: ClusterChange): Promise<number> {
    this.changes.push(change);
    return (this.ringInfo?.epoch ?? 0) + 1;
  }

  async planChange(): Promise<ChangePlan> {
    return { replicas: 3, replicasAfter: 3, slots: 0, bytes: null, members: [] };
  }

  async owners(): Promise<OwnersView> {
    const owners = [
      { name: 'n2', address: '127.0.0.1:7401', live: true },
      { name: 'n1', address: '127.0.0.1:7400', live: false },
    ];
    return { slot: 1234, hash: '4d2f00ff00ff00ff', owners };
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  #entryOf(key: Uint8Array): AnyEntry | null {
    const stored = this.peek(key);
    if (stored === null) return null;
    return {
      ...typedValue(stored),
      version: this.#versions.get(nameOf(key))!,
      expiresAtMs: stored.expiresAtMs,
    };
  }

  /** A write that looks at what is there first. */
  async #change<T>(
    name: string,
    key: Uint8Array,
    options: SetOptions,
    apply: (entry: AnyEntry | null) => T,
  ): Promise<T> {
    let result: T | undefined;
    await this.#write(name, key, options, () => {
      result = apply(this.#entryOf(key));
    });
    return result as T;
  }

  async #read(name: string, key: Uint8Array, options: RequestOptions): Promise<void> {
    this.#check(name, key, options);
    await turn();
    if (this.readError !== undefined) throw this.readError;
  }

  async #write(name: string, key: Uint8Array, options: SetOptions, apply: () => void): Promise<void> {
    this.#check(name, key, options);
    const text = nameOf(key);
    const attempt = (this.#attempts.get(text) ?? 0) + 1;
    this.#attempts.set(text, attempt);
    this.inFlight += 1;
    this.inFlightPeak = Math.max(this.inFlightPeak, this.inFlight);
    // Later writes may overtake: each takes another number of turns.
    for (let i = 0; i <= scramble(Buffer.from(`${text}${attempt}${this.calls.length}`)) % 4; i += 1)
      await turn();
    this.inFlight -= 1;
    const fault = this.writeFault(text, attempt);
    if (fault === undefined || fault.isApplied) apply();
    if (fault !== undefined) throw fault.error;
  }

  #check(name: string, key: Uint8Array, options: RequestOptions): void {
    if (this.isClosed) throw definite('CLOSED', 'the client is closed');
    if (key.length === 0 || key.length > KEY_BYTES_MAX) throw definite('BAD_REQUEST', 'a bad key');
    this.calls.push({ name, key: nameOf(key), options });
  }

  #isVisible({ expiresAtMs }: Stored): boolean {
    return expiresAtMs === null || expiresAtMs > this.clock.wallMs();
  }
}

function typedValue({ value, collection }: Stored): TypedValue {
  return collection === undefined ? { type: 'string', value } : { type: collection.type, collection };
}

function stringEntry(entry: AnyEntry | null): Entry | null {
  if (entry === null) return null;
  const { value, version, expiresAtMs } = entry;
  if (value === undefined) throw wrongType();
  return { value, version, expiresAtMs };
}

function nameOf(key: Uint8Array): string {
  return Buffer.from(key).toString('latin1');
}

/** Any order but that of the keys. */
function scramble(key: Uint8Array): number {
  let hash = 2166136261;
  for (const byte of key) hash = Math.imul(hash ^ byte, 16777619) >>> 0;
  return hash;
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function needsRealNodes(): never {
  throw new Error('the fake client lacks this method; use a virtual cluster');
}
