/**
 * The optimistic loop behind `update`: read, run the callback, compare-and-set, and back off and retry on a conflict.
 *
 * A client's updates of one key do not compete with each other. Those of one wave (`transport/wave.ts`) form one batch:
 * each callback receives the previous callback's result, and a single write stores the final value.
 */
import { copyBytes, toBytes } from '../../base/bytes.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { Version } from '../../version/version.ts';
import { inCallersContext, outsideCallers } from '../context.ts';
import { type CallOrder, newTurn, type Turn } from '../order/call-order.ts';
import { valueBytes } from '../requests/operations.ts';
import type { Entry } from '../requests/replies.ts';
import { AbortWatch } from '../timing/abort-watch.ts';
import type { Pauses } from '../timing/pauses.ts';
import type { Wave } from '../transport/wave.ts';
import { type NewExpiry, PendingUpdate, type UpdateCall, type Updated } from './pending-update.ts';

const PAUSE_MS_FIRST = 2;
const PAUSE_MS_MAX = 128;
const NO_EXPIRY: NewExpiry = {};

export interface UpdatePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly pauses: Pauses;
  readonly order: CallOrder;
  readonly read: (key: Uint8Array, timeoutMs: number) => Promise<Entry | null>;
  /**
   * Stores a value (null deletes) if the key still has `version` (null: is absent). Resolves with false on a conflict.
   */
  readonly store: (
    key: Uint8Array,
    version: Version | null,
    next: { readonly value: Uint8Array | null; readonly expiry: NewExpiry },
    timeoutMs: number,
  ) => Promise<boolean>;
}

export class Updates {
  readonly #ports: UpdatePorts;
  /** The queued updates of each wave whose loop is running. */
  readonly #waiting = new Map<Wave, PendingUpdate[]>();
  readonly #timers = new Map<PendingUpdate, Timer>();
  readonly #aborts = new AbortWatch<PendingUpdate>((update) => update.onAbort());

  constructor(ports: UpdatePorts) {
    this.#ports = ports;
  }

  /** Resolves with the last result of the call's callback. */
  run(key: Uint8Array, call: UpdateCall): Promise<Updated> {
    return new Promise((resolve, reject) => {
      const { clock, order } = this.#ports;
      const deadlineMs = clock.monotonicMs() + call.timeoutMs;
      const turn: Turn = newTurn(() => this.#onTurn(update, turn), deadlineMs);
      const change = inCallersContext((value: Uint8Array | null) =>
        order.within(turn, () => call.change(value)),
      );
      const onEnd = (ended: PendingUpdate): void => {
        this.#onEnd(ended);
        turn.heldUntilMs = Number.POSITIVE_INFINITY;
        order.leave(turn);
      };
      const update = new PendingUpdate({ ...call, change }, deadlineMs, {
        resolve,
        reject,
        onEnd,
      });
      if (call.signal?.aborted) return update.onAbort();
      this.#timers.set(
        update,
        clock.setTimer(call.timeoutMs, () => update.onDeadline()),
      );
      if (call.signal !== undefined) this.#aborts.add(call.signal, update);
      order.enterUpdate(turn, copyBytes(key));
    });
  }

  #onTurn(update: PendingUpdate, { wave }: Turn): void {
    if (wave === undefined) return;
    const waiting = this.#waiting.get(wave);
    if (waiting !== undefined) return void waiting.push(update);
    this.#waiting.set(wave, [update]);
    void outsideCallers(() => this.#processQueue(wave));
  }

  #onEnd(update: PendingUpdate): void {
    const { signal } = update.call;
    const timer = this.#timers.get(update);
    if (timer !== undefined) this.#ports.clock.clearTimer(timer);
    this.#timers.delete(update);
    if (signal !== undefined) this.#aborts.remove(signal, update);
  }

  /** Processes a wave's queue until it is empty. */
  async #processQueue(wave: Wave): Promise<void> {
    const { key } = wave;
    const waiting = this.#waiting.get(wave)!;
    let batch: PendingUpdate[] = [];
    // Yield once, so that updates issued in the same tick join the batch.
    await Promise.resolve();
    for (let attempt = 1; ; attempt++) {
      batch = [...batch, ...waiting.splice(0)].filter(({ isComplete }) => !isComplete);
      if (batch.length === 0) break;
      try {
        if (await this.#attempt(key, batch)) {
          for (const update of batch) update.succeed();
          attempt = 0;
          continue;
        }
      } catch (error) {
        for (const update of batch) update.fail(error);
        continue;
      }
      const { random, pauses } = this.#ports;
      await pauses.wait(Math.min(PAUSE_MS_MAX, PAUSE_MS_FIRST * 2 ** Math.min(attempt, 10)) * random.next());
    }
    this.#waiting.delete(wave);
  }

  /** Returns true if all updates that are still pending took effect. */
  async #attempt(key: Uint8Array, batch: readonly PendingUpdate[]): Promise<boolean> {
    const entry = await this.#ports.read(key, this.#leftMs(batch));
    let next = { value: entry?.value ?? null, expiry: entry === null ? NO_EXPIRY : ('keep' as NewExpiry) };
    const applied: PendingUpdate[] = [];
    for (const update of batch) {
      if (update.isComplete) continue;
      // Copy, so that a callback that mutates its argument cannot affect the next one.
      const value = next.value === null || batch.length === 1 ? next.value : copyBytes(next.value);
      const result = await update.run(value, (computed) => checkResult(computed, key));
      if (update.isComplete) continue;
      applied.push(update);
      if (result === undefined) continue;
      const { expiry } = update.call;
      next = {
        value: result === null ? null : toBytes(result),
        expiry: result === null ? NO_EXPIRY : expiry === 'keep' ? next.expiry : expiry,
      };
    }
    // An update that has already failed with a definite error must not contribute to the write.
    if (applied.some(({ isComplete }) => isComplete)) return false;
    if (applied.every(({ result }) => result === undefined)) return true;
    if (next.value === null && entry === null) return true;
    return this.#store(key, entry?.version ?? null, next, applied);
  }

  async #store(
    key: Uint8Array,
    version: Version | null,
    next: { readonly value: Uint8Array | null; readonly expiry: NewExpiry },
    applied: readonly PendingUpdate[],
  ): Promise<boolean> {
    for (const update of applied) update.isStoring = true;
    const isDone = await this.#ports.store(key, version, next, this.#leftMs(applied));
    if (isDone) return true;
    for (const update of applied) {
      update.isStoring = false;
      update.conflicts++;
      update.call.onConflict?.(update.conflicts);
    }
    return false;
  }

  /** The time until the latest deadline among the updates. */
  #leftMs(updates: readonly PendingUpdate[]): number {
    const nowMs = this.#ports.clock.monotonicMs();
    return updates.reduce((longest, { deadlineMs }) => Math.max(longest, deadlineMs - nowMs), 1);
  }
}

function checkResult(result: Updated, key: Uint8Array): void {
  if (result !== null && result !== undefined) valueBytes(result, key);
}
