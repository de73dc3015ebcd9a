/**
 * The one renewal mechanism of leases, elections and self-renewing locks (`src/docs/leases.md`). A tenure renews its keys
 * until it ends, and its signal aborts when it does. It never resumes.
 *
 * A node starts a TTL no earlier than the request was sent. So a key is safe for a TTL from the *sending* of its last
 * successful write or renewal, and the tenure ends a margin before that, whatever is still in flight.
 */
import type { BytesLike } from '../../base/bytes.ts';
import { definite, KvError } from '../../base/errors.ts';
import type { Version } from '../../version/version.ts';
import { inCallersContext, outsideCallers } from '../context.ts';
import type { LeaseSettings } from '../options/lease-options.ts';
import type { OperationOptions } from '../options/options.ts';
import type { Condition } from '../requests/atomic-requests.ts';
import { Alarm } from '../timing/alarm.ts';
import { showKey } from '../transport/errors.ts';
import type { LeasePorts } from './ports.ts';

/** The share of the TTL that is left when the signal aborts. It covers late timers, clock skew and the holder's reaction. */
export const MARGIN_SHARE = 1 / 5;
const RENEWALS_PER_TTL = 3;

export interface OwnedKey {
  readonly key: Uint8Array;
  /** The owner id. */
  readonly version: Version;
}

interface RenewalState {
  /** When the last successful request was sent (monotonic). */
  sentMs: number;
  /** The error of the last renewal, if it failed. */
  error: KvError | undefined;
  readonly stop: AbortController;
}

export class Tenure {
  readonly #ended = new AbortController();
  readonly signal: AbortSignal = this.#ended.signal;
  /** The signal's listeners run in the context of the holder, whatever ends the tenure. */
  readonly #abort = inCallersContext((reason: KvError) => this.#ended.abort(reason));
  readonly #settings: LeaseSettings;
  readonly diagnostics: LeasePorts['diagnostics'];
  readonly #ports: LeasePorts;
  readonly #onReplaced: (owned: OwnedKey) => void;
  readonly #keys = new Map<OwnedKey, RenewalState>();
  readonly #alarm: Alarm;
  readonly #onClientClosed = () => this.end(definite('CLOSED', 'the client is closed'));

  /** @param onReplaced a key has another version. Its deadline stands until it is dropped. By default, the tenure ends. */
  constructor(settings: LeaseSettings, ports: LeasePorts, onReplaced?: (owned: OwnedKey) => void) {
    this.#settings = settings;
    this.#ports = ports;
    this.diagnostics = ports.diagnostics;
    this.#onReplaced =
      onReplaced ??
      (({ key }) => this.end(definite('CONFLICT', `another writer has replaced ${showKey(key)}`)));
    this.#alarm = new Alarm(ports.clock, () => {
      for (const [owned, state] of this.#keys) this.#checkDeadline(owned, state);
    });
    ports.closeListeners.add(this.#onClientClosed);
    if (ports.isClosed()) this.#onClientClosed();
  }

  /**
   * Writes a key and starts to renew it. The tenure may have ended by then, so check the signal.
   * @returns null if the condition is not met.
   */
  async take(
    key: Uint8Array,
    value: BytesLike,
    condition: Condition,
    options: OperationOptions = {},
  ): Promise<OwnedKey | null> {
    const sentMs = this.#ports.clock.monotonicMs();
    const version = await this.#ports.setLeased(key, value, condition, this.#requestOptions(options));
    if (version === null) return null;
    const owned = { key, version };
    if (this.signal.aborted) return owned;
    const state = { sentMs, error: undefined, stop: new AbortController() };
    this.#keys.set(owned, state);
    this.#checkDeadline(owned, state);
    void outsideCallers(() => this.#keepRenewing(owned, state));
    return owned;
  }

  /** Stops renewing a key. */
  drop(owned: OwnedKey): void {
    this.#keys.get(owned)?.stop.abort();
    this.#keys.delete(owned);
  }

  /** Drops a key, and deletes it unless another writer has replaced it. */
  delete(owned: OwnedKey, options: OperationOptions = {}): Promise<boolean> {
    this.drop(owned);
    return this.#ports.client.compareAndDelete(owned.key, owned.version, this.#requestOptions(options));
  }

  /** Leaves the keys to expire, so that the holder has the margin to stop. The first reason stands. */
  end(reason: KvError): void {
    for (const owned of this.#keys.keys()) this.drop(owned);
    this.#alarm.cancel();
    this.#ports.closeListeners.delete(this.#onClientClosed);
    this.#abort(reason);
  }

  async #keepRenewing(owned: OwnedKey, state: RenewalState): Promise<void> {
    const { clock, dispatcher, pauses, renewals } = this.#ports;
    const { signal } = state.stop;
    const onError = (error: KvError): void => {
      state.error = error;
      // Another cluster does not know this holder. After any other refusal the key is still held, until its deadline.
      const { replacedError } = dispatcher;
      if (replacedError !== undefined) this.end(replacedError);
    };
    while (!signal.aborted) {
      const dueInMs = state.sentMs + this.#settings.ttlMs / RENEWALS_PER_TTL - clock.monotonicMs();
      await pauses.wait(Math.max(0, dueInMs), signal);
      const deadlineMs = this.#deadlineOf(state);
      const reply = await renewals.run({ ...owned, settings: this.#settings, deadlineMs, signal, onError });
      if (signal.aborted) return;
      if (reply === undefined) return this.#checkDeadline(owned, state);
      if (reply.outcome === 'replaced') return this.#onReplaced(owned);
      if (reply.outcome === 'absent')
        return this.end(definite('CONFLICT', `${showKey(owned.key)} was deleted or has expired`));
      [state.sentMs, state.error] = [reply.sentMs, undefined];
    }
  }

  #deadlineOf({ sentMs }: RenewalState): number {
    return sentMs + this.#settings.ttlMs * (1 - MARGIN_SHARE);
  }

  #checkDeadline({ key }: OwnedKey, state: RenewalState): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const deadlineMs = this.#deadlineOf(state);
    if (nowMs < deadlineMs) return this.#alarm.fireBy(deadlineMs, nowMs);
    const { error } = state;
    const cause = error === undefined ? '' : `: ${error.message}`;
    this.end(definite('TIMEOUT', `${showKey(key)} was not renewed in time${cause}`, error));
  }

  #requestOptions({ timeoutMs = this.#settings.timeoutMs, signal }: OperationOptions) {
    return { ttlMs: this.#settings.ttlMs, timeoutMs, signal };
  }
}

/** Waits for a delete whose failure does not matter, because the key then expires. */
export async function orExpire(deleting: Promise<unknown>): Promise<void> {
  try {
    await deleting;
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
  }
}
