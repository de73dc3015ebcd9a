/** A scripted node for `kvcli backup --follow`, whose store is a map. It interrupts kvcli when its script has ended. */
import { latin1Bytes } from '../../../src/base/bytes.ts';
import type { BackupCut, IncrementOutcome, IncrementRequest } from '../../../src/client/backup.ts';
import { type Collection, isPaged, type Value } from '../../../src/collections/collection.ts';
import { PAGE_BYTES_DEFAULT, type PageSource } from '../../../src/collections/tree/page-source.ts';
import { pageName } from '../../../src/collections/tree/refs.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { flatValueOf } from '../../../src/service/reads/whole-values.ts';
import { packRecords } from '../../../src/wire/backup-records.ts';
import { AutoClock } from '../auto-clock.ts';
import { FakeClient } from '../fake-client.ts';
import { kvcli } from '../kvcli-run.ts';
import { ORIGIN } from './backup-files.ts';

/** Runs before each due increment. It may throw the node's error. */
export type Step = () => unknown;

const hasher = await loadKeyHasher();

export class FollowedNode extends FakeClient {
  /** Keys are in Latin-1. */
  readonly values = new Map<string, Value>();
  /** `full`, `increment`, and the `end true` or `end false` of each. */
  readonly requests: string[] = [];
  clusterId = ORIGIN.clusterId;
  isFollowed = true;
  /** The time of the next cut, which is 10 s after the previous one unless a step changes it. */
  atMs = ORIGIN.takenAtMs;
  fetchedPages = 0;
  /** Thrown by the last page of the next increments. */
  failures: Error[] = [];
  /** Sees the moment that an `end` names. */
  onEnd: (moment: string | undefined) => void = () => {};
  readonly #pages = new Map<string, Uint8Array>();
  #changed = new Set<string>();
  #moment: string | undefined;
  #script: Step[] = [];
  #interrupt = new AbortController();

  constructor() {
    super(new AutoClock());
  }

  follow(directory: string, script: readonly Step[], ...flags: string[]) {
    this.#script = [...script];
    this.#interrupt = new AbortController();
    return kvcli(['backup', '--follow', directory, ...flags], {
      client: this,
      signal: this.#interrupt.signal,
    });
  }

  /** Undefined deletes the key. A large collection becomes a tree. */
  write(key: string, value: string | Collection | undefined): void {
    this.#changed.add(key);
    if (value === undefined) return void this.values.delete(key);
    const stored = typeof value === 'string' ? Buffer.from(value) : value.store(this.#source(key));
    if (isPaged(stored)) for (const { name, bytes } of stored.freshPages) this.#pages.set(name, bytes);
    this.values.set(key, stored);
  }

  /** The next increment is refused as a gap. */
  loseNotes(): void {
    this.#moment = undefined;
  }

  override beginBackup = async () => {
    this.requests.push('full');
    const records = packRecords([...this.values].map(([key, value]) => this.#record(key, value)));
    return {
      ...this.#cut(),
      isFollowed: this.isFollowed,
      page: async () => ({ records, cursor: undefined, progress: 1 }),
    };
  };

  override async beginIncrement({ since, isDue }: IncrementRequest): Promise<IncrementOutcome> {
    if (!isDue) return { outcome: 'waiting' };
    if (this.#script.length === 0) this.#interrupt.abort();
    await this.#script.shift()?.();
    if (since !== this.#moment) return { outcome: 'gap', reason: 'the notes are lost' };
    if (this.#changed.size === 0) return { outcome: 'unchanged', atMs: this.atMs };
    this.requests.push('increment');
    const keys = [...this.#changed];
    const increment = {
      ...this.#cut(),
      changes: async () => {
        const key = keys.shift();
        const failure = key === undefined ? this.failures.shift() : undefined;
        if (failure !== undefined) throw failure;
        return { ...this.#changeOf(key), isLast: key === undefined };
      },
      treePages: async (_key: Uint8Array, refs: readonly { name: string }[]) => {
        this.fetchedPages += refs.length;
        return refs.map(({ name }) => this.#pages.get(name)!);
      },
    };
    return { outcome: 'begun', increment };
  }

  #changeOf(id: string | undefined) {
    const none = { records: packRecords([]), deleted: [], trees: [] };
    if (id === undefined) return none;
    const [key, value] = [latin1Bytes(id), this.values.get(id)];
    if (value === undefined) return { ...none, deleted: [key] };
    if (isPaged(value)) return { ...none, trees: [{ key, expiryMs: 0, root: value.recordValue() }] };
    return { ...none, records: packRecords([this.#record(id, value)]) };
  }

  #record(key: string, value: Value) {
    return { key: latin1Bytes(key), expiryMs: 0, value: isPaged(value) ? flatValueOf(value, true) : value };
  }

  #cut() {
    const { clusterId, atMs: takenAtMs } = this;
    const cut: BackupCut = { ...ORIGIN, clusterId, takenAtMs, pauseMs: 1, fieldOrder: true };
    this.atMs += 10_000;
    const end = async (isComplete: boolean, moment?: string) => {
      this.requests.push(`end ${isComplete}`);
      this.onEnd(moment);
      if (isComplete) [this.#moment, this.#changed] = [moment, new Set()];
    };
    return { cut, end, keep: async () => {} };
  }

  #source(key: string): PageSource {
    let serial = this.#pages.size;
    return {
      keyId: key,
      pageBytes: PAGE_BYTES_DEFAULT,
      get: ({ name }) => this.#pages.get(name),
      nameOf(bytes) {
        hasher.hash(latin1Bytes(key));
        return pageName(0, ++serial, bytes, hasher.lo);
      },
    };
  }
}
