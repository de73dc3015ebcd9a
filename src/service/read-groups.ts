import { latin1, latin1Bytes } from '../base/bytes.js';
import type { Origin } from '../base/origin.js';
import { type FoundKey, foundByRead } from '../ops/key-view.js';
import type { Responder } from '../replication/peer.js';
import { PromiseResponder } from '../replication/promise-responder.js';
import type { Payer } from '../scheduling/memory/account.js';

const GROUP_READS_MAX = 128;
/** A client sends its remaining time, so the timeouts in a group may differ by this much. */
const TIMEOUT_STEP_MS = 50;

export interface GroupedRead extends Partial<Payer> {
  readonly origin: Origin;
  /** 0 for the default. */
  readonly r: number;
  /** 0 for the default. */
  readonly timeoutMs: number;
  /** Must not throw, or keep the value. */
  onFound(found: FoundKey): void;
  onError(error: unknown): void;
}

export type QuorumRead = (key: Uint8Array, r: number, timeoutMs: number, responder: Responder) => void;

export class ReadGroups {
  readonly #read: QuorumRead;
  /** The reads that have not begun, by key in Latin-1. Emptied in a microtask. */
  readonly #groups = new Map<string, GroupedRead[]>();

  constructor(read: QuorumRead) {
    this.#read = read;
  }

  /** The key is copied. */
  add(key: Uint8Array, read: GroupedRead): void {
    const name = latin1(key);
    const group = this.#groups.get(name);
    if (group === undefined) {
      if (this.#groups.size === 0) void Promise.resolve().then(() => this.#startAll());
      this.#groups.set(name, []);
      return this.#start(key, [read]);
    }
    if (!mayJoin(group, read)) this.#start(latin1Bytes(name), group.splice(0));
    group.push(read);
  }

  #startAll(): void {
    const groups = [...this.#groups];
    this.#groups.clear();
    for (const [name, group] of groups) if (group.length > 0) this.#start(latin1Bytes(name), group);
  }

  #start(key: Uint8Array, group: readonly GroupedRead[]): void {
    const { origin, r, timeoutMs } = group[0]!;
    const responder = new PromiseResponder(
      origin,
      (error) => {
        for (const read of group) read.onError(error);
      },
      group[0],
    );
    responder.onRead = (_token, bytes, start, length) => {
      const found = foundByRead(bytes, start, length);
      for (const read of group) read.onFound(found);
    };
    this.#read(key, r, timeoutMs, responder);
  }
}

function mayJoin(group: readonly GroupedRead[], read: GroupedRead): boolean {
  const [first = read] = group;
  const isAlike = first.r === read.r && first.origin === read.origin && first.account === read.account;
  return (
    isAlike &&
    group.length < GROUP_READS_MAX &&
    (first.timeoutMs === 0) === (read.timeoutMs === 0) &&
    Math.abs(first.timeoutMs - read.timeoutMs) <= TIMEOUT_STEP_MS
  );
}
