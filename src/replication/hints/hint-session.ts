/**
 * One pass over the hints for a target that has come back, in slot and key order.
 *
 * The session requests credit (HINTS_OFFER) and sends that many current records (HINT), one message per turn of the
 * scheduler and several in flight. A hint is deleted only if the target confirms that the record or a newer version is
 * in its log, and the key was not hinted again in the meantime. Any error ends the session and keeps the unconfirmed
 * hints; the drainer then starts a new session.
 */
import { assert, definite } from '../../base/errors.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import type { Scheduler, Work } from '../../scheduling/scheduler.ts';
import type { HintedKey, HintStore, HintTarget } from '../../storage/hints/hint-store.ts';
import { engineKey } from '../../storage/keyspace.ts';
import { COLD, COMMITTED, CORRUPT, MISSING, type RecordStore } from '../../storage/records/record-store.ts';
import type { Resource } from '../../storage/space/space.ts';
import { checkRecord } from '../../version/record.ts';
import type { PeerRpc, RpcPeer } from '../../wire/peer-rpc.ts';
import type { ReplicaPeer } from '../peer.ts';
import { HINT_DONE } from './hint-receiver.ts';
import { HINT, HINTS_OFFER } from './rpcs.ts';

/** Record bytes per message. A single record may exceed this; no message follows it until it is answered. */
const MESSAGE_BYTES_MAX = 256 * 1024;
/** Hints per step, and so per message. */
const STEP_HINTS = 128;
/** Enough to keep the target working while its commits and responses are under way. */
const MESSAGES_IN_FLIGHT_MAX = 16;
const NO_CREDIT_PAUSE_MS = 50;
/** Older credit is discarded, because it is about to expire at the target (`hint-credit.ts`). */
const CREDIT_VALID_MS = 2000;
const RPC_TIMEOUT_MS = 10_000;

/** The link to the target. */
export interface HintPeer extends RpcPeer {
  readonly isLive: boolean;
  /** The resource of which the target is short, if any. */
  readonly shortage?: Resource | undefined;
}

export interface HintSessionOptions {
  readonly store: HintStore;
  readonly records: RecordStore;
  /** Whether a write of the key waits in the replica's inbox. Its hint is already stored. */
  readonly isWriteWaiting: (key: KeyRef) => boolean;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly hybridTime: () => number;
  readonly epoch: () => number;
  readonly peer: (name: string) => HintPeer | undefined;
  readonly owners: (slot: Slot) => readonly ReplicaPeer[];
  /** Reports a corrupt stored record. The key is reused, so the callee must copy it to keep it. */
  readonly onCorrupt: (key: KeyRef) => void;
}

interface Replay {
  readonly key: HintedKey;
  readonly entry: readonly [position: Uint8Array, record: Uint8Array];
}

interface Message {
  readonly replays: readonly Replay[];
  readonly bytes: number;
}

export class HintSession {
  readonly target: HintTarget;
  /** Records that the target has answered without storing them. */
  refused = 0;
  readonly #name: string;
  readonly #options: HintSessionOptions;
  readonly #ref = new KeyRef();
  #credit = 0;
  #creditUntilMs = 0;
  #isEnded = false;
  /** Why a message failed. */
  #failure: { readonly error: unknown } | undefined;
  /** The messages without a response, oldest first. They never reject. */
  readonly #inFlight = new Set<Promise<void>>();
  readonly #waits = new Set<(error: Error) => void>();

  constructor(target: HintTarget, name: string, options: HintSessionOptions) {
    this.target = target;
    this.#name = name;
    this.#options = options;
  }

  /** Stops sending and interrupts all waits. */
  end(): void {
    this.#isEnded = true;
    for (const reject of this.#waits) reject(endedError());
  }

  /** Resolves when every hint stored at the start has been tried. Rejects if the target or local storage fails. */
  async run(): Promise<void> {
    const iterator = this.#options.store.iterate(this.target);
    try {
      while (this.#canContinue()) {
        const entries = await iterator.next(STEP_HINTS);
        if (entries.length === 0) break;
        const keys = entries.map(([stored]) => this.#options.store.parse(stored));
        await this.#sendAll(keys.filter((key) => key !== undefined));
      }
    } finally {
      await Promise.all(this.#inFlight);
      this.#options.store.endSending(this.target);
      await iterator.close();
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #canContinue(): boolean {
    const { store, peer } = this.#options;
    if (this.#isEnded || this.#failure !== undefined) return false;
    if (store.find(this.target.identity) !== this.target) return false;
    return this.target.hints > 0 && peer(this.#name)?.isLive === true;
  }

  /** The hints of records that are not sent stay, and `run` ends their replay. */
  async #sendAll(keys: HintedKey[]): Promise<void> {
    // A step reads each hint and its record.
    await this.#turn({ read: 2 * keys.length });
    while (keys.length > 0 && this.#canContinue()) {
      if (!(await this.#hasCredit())) continue;
      const replays = await this.#read(keys.splice(0, this.#credit));
      while (replays.length > 0 && this.#canContinue()) await this.#startMessage(takeMessage(replays));
    }
  }

  /** Resolves when another message may follow. */
  async #startMessage({ replays, bytes }: Message): Promise<void> {
    const sending: Promise<void> = this.#send(replays)
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => this.#inFlight.delete(sending));
    this.#inFlight.add(sending);
    if (bytes > MESSAGE_BYTES_MAX) await sending;
    else if (this.#inFlight.size >= MESSAGES_IN_FLIGHT_MAX) await this.#inFlight.values().next().value;
    await this.#turn({ bytes });
  }

  /** Whether hints may be sent now. Without credit, it requests more, and pauses if none is granted. */
  async #hasCredit(): Promise<boolean> {
    const { clock, epoch } = this.#options;
    if (this.#credit > 0 && clock.monotonicMs() < this.#creditUntilMs) return true;
    // The link keeps the order, so the target has charged the messages in flight to the old grant by then.
    const count = Math.max(1, this.target.hints - this.target.sending.size);
    const response = await this.#call(HINTS_OFFER, { epoch: epoch(), count });
    this.#credit = response.credit;
    this.#creditUntilMs = clock.monotonicMs() + CREDIT_VALID_MS;
    if (this.#credit === 0) await this.#pause(NO_CREDIT_PAUSE_MS);
    return this.#credit > 0;
  }

  /** Reads the current records of these keys, and deletes or postpones hints that have no record to send. */
  async #read(keys: readonly HintedKey[]): Promise<Replay[]> {
    const { store, records } = this.#options;
    const begun = keys.filter(
      (key) => store.begin(this.target, key.hashHi, key.hashLo) && this.#isStillShared(key),
    );
    const replays: Replay[] = [];
    const cold: HintedKey[] = [];
    for (const key of begun) {
      const state = records.findInMemory(key.hashHi, key.hashLo, key.bytes, key.start, key.length);
      this.#ref.set(key.bytes, key.start, key.length, key.hashHi, key.hashLo);
      if (this.#options.isWriteWaiting(this.#ref)) store.end(this.target, key, false);
      else if (state === COLD) cold.push(key);
      else this.#onFound(state, key, replays);
    }
    if (cold.length > 0) await this.#readCold(cold, replays);
    return replays;
  }

  /**
   * Bypasses the cache, which a backlog would otherwise flush. If a key is written meanwhile, the older record is sent:
   * the target either receives that write itself, or the hint is renewed.
   */
  async #readCold(keys: readonly HintedKey[], replays: Replay[]): Promise<void> {
    const { records } = this.#options;
    const positions = keys.map(({ hashHi, bytes }) => engineKey(slotOf(hashHi), bytes));
    const stored = await records.readStored(positions).catch(() => undefined);
    for (const [i, key] of keys.entries()) {
      const record = stored?.[i];
      if (record !== undefined && checkRecord(record, key.hashLo))
        replays.push({ key, entry: [positions[i]!, record] });
      else
        this.#onFound(records.find(key.hashHi, key.hashLo, key.bytes, key.start, key.length), key, replays);
    }
  }

  /**
   * Whether both nodes still replicate the key; if not, drops the hint. A former owner's record may predate a delete,
   * and sending it could resurrect the key.
   */
  #isStillShared(key: HintedKey): boolean {
    const { store, owners } = this.#options;
    const slot = slotOf(key.hashHi);
    const list = owners(slot);
    const isTarget = list.some(({ name, isSelf }) => !isSelf && name === this.#name);
    if (isTarget && list.some(({ isSelf }) => isSelf)) return true;
    if (isTarget) store.markUnsynced(this.target, slot);
    store.end(this.target, key, true);
    return false;
  }

  #onFound(state: number, key: HintedKey, replays: Replay[]): void {
    const { store, records } = this.#options;
    if (state === COMMITTED) {
      const record = records.bytes.slice(records.start, records.start + records.length);
      replays.push({ key, entry: [engineKey(slotOf(key.hashHi), key.bytes), record] });
      return;
    }
    // If the record is missing, its tombstone was collected and the hint is deleted. A corrupt or still queued record
    // keeps its hint, and is sent once it is repaired or logged.
    if (state === CORRUPT) {
      this.#ref.set(key.bytes, key.start, key.length, key.hashHi, key.hashLo);
      this.#options.onCorrupt(this.#ref);
    }
    store.end(this.target, key, state === MISSING);
  }

  async #send(replays: readonly Replay[]): Promise<void> {
    const { epoch, hybridTime } = this.#options;
    const records = replays.map(({ entry }) => entry);
    assert(records.length <= this.#credit, 'hints are sent only against credit');
    this.#credit -= records.length;
    let outcomes: Uint8Array | undefined;
    try {
      const body = { epoch: epoch(), clock: hybridTime(), records };
      outcomes = (await this.#call(HINT, body)).answers;
      this.refused += outcomes?.filter((outcome) => outcome !== HINT_DONE).length ?? 0;
    } finally {
      for (const [i, { key }] of replays.entries()) this.#onOutcome(key, outcomes?.[i] === HINT_DONE);
    }
  }

  #onOutcome(key: HintedKey, isDone: boolean): void {
    if (isDone) this.target.replayed++;
    this.#options.store.end(this.target, key, isDone);
  }

  #call<Q, R>(rpc: PeerRpc<Q, R>, request: NoInfer<Q>): Promise<R> {
    const peer = this.#options.peer(this.#name);
    if (peer === undefined) return Promise.reject(endedError());
    return this.#wait(
      (resolve, reject) => void peer.call(rpc, request, RPC_TIMEOUT_MS).then(resolve, reject),
    );
  }

  #turn(work: Work): Promise<void> {
    return this.#wait(
      (resolve, reject) => void this.#options.scheduler.turn('hints', work).then(resolve, reject),
    );
  }

  async #pause(milliseconds: number): Promise<void> {
    const { clock } = this.#options;
    let timer: Timer | undefined;
    try {
      await this.#wait<void>((resolve) => {
        timer = clock.setTimer(milliseconds, resolve);
      });
    } finally {
      if (timer !== undefined) clock.clearTimer(timer);
    }
  }

  /** Rejects early when {@link end} is called. */
  async #wait<T>(begin: (resolve: (value: T) => void, reject: (error: unknown) => void) => void): Promise<T> {
    if (this.#isEnded) throw endedError();
    let interrupt: (error: Error) => void = () => {};
    try {
      return await new Promise((resolve, reject) => {
        interrupt = reject;
        this.#waits.add(interrupt);
        begin(resolve, reject);
      });
    } finally {
      this.#waits.delete(interrupt);
    }
  }
}

/**
 * Removes and returns the records for one message. A large record is sent alone, because an oversized frame would close
 * the link.
 */
function takeMessage(replays: Replay[]): Message {
  let bytes = 0;
  let count = 0;
  for (const { entry } of replays) {
    const entryBytes = entry[0].length + entry[1].length;
    if (count > 0 && bytes + entryBytes > MESSAGE_BYTES_MAX) break;
    bytes += entryBytes;
    count++;
  }
  return { replays: replays.splice(0, count), bytes };
}

function endedError(): Error {
  return definite('CLOSED', 'the hint session has ended');
}
