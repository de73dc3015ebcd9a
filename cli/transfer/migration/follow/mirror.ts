/**
 * Brings one key of the target up to date, and keeps its entry in the ledger. It deletes only a value that it wrote, and keeps
 * what another client has written unless the source has changed since. Every method throws KeyProblem if the sides still differ.
 */

import type { Clock } from '../../../../src/ports/clock.ts';
import type { Copier, Original } from '../copier.ts';
import { isSameExpiry } from '../difference.ts';
import { KeyProblem } from '../findings.ts';
import type { StoreKey } from '../store.ts';
import type { Summary } from '../summary.ts';
import { type Contents, goneAtMs, isSameContents, type Lifetime } from '../timed-fields.ts';
import type { Ledger, LedgerEntry } from './ledger.ts';

export interface MirrorParts {
  readonly copier: Copier;
  readonly ledger: Ledger;
  readonly clock: Clock;
  readonly isShard: boolean;
  readonly ttlToleranceMs: number;
  /** Throws if the keys that were just found absent have been lost, not deleted. */
  readonly requireNoLoss: () => Promise<void>;
}

export interface Update {
  /** The state on both sides; undefined if the key is absent. */
  readonly state: Summary | undefined;
  /** The source had changed since the last update, other than by expiry. */
  readonly isChange: boolean;
  /** The target was written, and has to be read back. */
  readonly needsConfirmation: boolean;
}

/** Two readings of one expiry differ by their time in transit. */
const TRANSIT_MS = 1000;

export class Mirror {
  readonly #parts: MirrorParts;
  readonly #copier: Copier;
  readonly #ledger: Ledger;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
    this.#copier = parts.copier;
    this.#ledger = parts.ledger;
  }

  /** For a key that has probably changed in the source. Does not read the target if the outcome cannot depend on it. */
  copy(key: StoreKey): Promise<Update> {
    return this.#copier.withOriginal(key, async (original) => {
      const entry = this.#ledger.get(key);
      if (!entry?.isOwn && !(original && this.#copier.sides.target.replaces))
        return this.#reconcile(key, original);
      if (original === undefined) return this.#delete(key, entry);
      const state = await this.#copier.summaryOf(original);
      // The copy's fields expire by themselves.
      const hasOnlyLapsed = entry?.timed !== undefined && this.#isSame(entry, state, TRANSIT_MS);
      return hasOnlyLapsed ? this.#reconcile(key, original, state) : this.#write(key, original, state, entry);
    });
  }

  /** For a key that may differ for any reason. */
  reconcile(key: StoreKey): Promise<Update> {
    return this.#copier.withOriginal(key, (original) => this.#reconcile(key, original));
  }

  /** For a key that has been written in the target. Resolves with undefined if it is as the ledger says. */
  async confirm(key: StoreKey): Promise<Update | undefined> {
    if (this.#isOfOtherShard(key)) return undefined;
    const [entry, copy] = [this.#ledger.get(key), await this.#copier.inTarget(key)];
    return this.#isSame(entry, copy, this.#parts.ttlToleranceMs) ? undefined : this.reconcile(key);
  }

  /** For a key that the target lists. Resolves with undefined if the source has it too. */
  async checkTargetKey(key: StoreKey): Promise<Update | undefined> {
    // The source had it during this pass, so the feed reports any delete.
    return this.#ledger.keep(key) || this.#isOfOtherShard(key) ? undefined : this.checkRemoved(key);
  }

  /** For a key that may have left the source. Resolves with undefined if it has not. */
  async checkRemoved(key: StoreKey): Promise<Update | undefined> {
    return (await this.#copier.sides.source.has(key)) ? undefined : this.reconcile(key);
  }

  /** @param summary of the original, if the caller has it. */
  async #reconcile(key: StoreKey, original: Original | undefined, summary?: Summary): Promise<Update> {
    const [entry, copy] = [this.#ledger.get(key), await this.#copier.inTarget(key)];
    const isForeign = copy !== undefined && !this.#ledger.owns(key, copy, this.#copier.lapsedUntilMs);
    if (original === undefined) {
      if (copy !== undefined && !isForeign) return this.#delete(key, entry);
      this.#ledger.delete(key);
      this.#requireNoExtra(copy);
      return { state: undefined, isChange: this.#isChange(entry, undefined), needsConfirmation: false };
    }
    const [state, { replaces }] = [
      summary ?? (await this.#copier.summaryOf(original)),
      this.#copier.sides.target,
    ];
    if (copy === undefined) return this.#write(key, original, state, entry);
    const difference = this.#copier.differenceOf(state, copy);
    // An equal value of another client is written again if that is allowed, so that its delete can carry over.
    if (difference === undefined && !(isForeign && replaces)) {
      this.#ledger.set(key, entryOf(state, !isForeign));
      return { state, isChange: this.#isChange(entry, state), needsConfirmation: false };
    }
    if (isForeign && difference !== undefined && entry !== undefined && this.#isSameContents(entry, state))
      throw new KeyProblem(difference.reason, `${difference.message}; another client has changed the copy`);
    if (isForeign && difference !== undefined && !replaces)
      throw this.#copier.existsProblem(difference.message);
    return this.#write(key, original, state, entry);
  }

  async #write(
    key: StoreKey,
    original: Original,
    state: Summary,
    entry: LedgerEntry | undefined,
  ): Promise<Update> {
    let isWritten: boolean;
    try {
      isWritten = await this.#copier.write(key, original, () => this.#isOwnOrAbsent(key));
    } catch (error) {
      if (!(error instanceof KeyProblem && error.reason === 'exists')) this.#ledger.doubt(key, state);
      throw error;
    }
    if (!isWritten) return this.#reconcile(key, undefined);
    this.#ledger.set(key, entryOf(state, true));
    return { state, isChange: this.#isChange(entry, state), needsConfirmation: this.#lasts(state) };
  }

  async #delete(key: StoreKey, entry: LedgerEntry | undefined): Promise<Update> {
    if (entry === undefined || this.#lasts(entry)) await this.#parts.requireNoLoss();
    const outcome = await this.#copier.sides.target.delete(key, () => this.#isOwnOrAbsent(key));
    if (outcome === 'refused') this.#requireNoExtra(await this.#copier.inTarget(key));
    this.#ledger.delete(key);
    return {
      state: undefined,
      isChange: this.#isChange(entry, undefined),
      needsConfirmation: this.#lasts(entry),
    };
  }

  #requireNoExtra(copy: Summary | undefined): void {
    const difference = this.#parts.isShard ? undefined : this.#copier.differenceOf(undefined, copy);
    if (difference !== undefined)
      throw new KeyProblem('extra', `${difference.message}, and kept because this run did not write it`);
  }

  async #isOwnOrAbsent(key: StoreKey): Promise<boolean> {
    const copy = await this.#copier.inTarget(key);
    return copy === undefined || this.#ledger.owns(key, copy, this.#copier.lapsedUntilMs);
  }

  #isOfOtherShard(key: StoreKey): boolean {
    return this.#parts.isShard && !this.#ledger.knows(key);
  }

  #isChange(before: LedgerEntry | undefined, after: Summary | undefined): boolean {
    return (this.#lasts(before) || this.#lasts(after)) && !this.#isSame(before, after, TRANSIT_MS);
  }

  #isSame(entry: LedgerEntry | undefined, state: Summary | undefined, toleranceMs: number): boolean {
    if (entry === undefined || state === undefined) return entry === state;
    const { cappedFromMs } = this.#copier;
    return this.#isSameContents(entry, state) && isSameExpiry(entry, state, { toleranceMs, cappedFromMs });
  }

  #isSameContents(a: Contents, b: Contents): boolean {
    return isSameContents(a, b, this.#copier.lapsedUntilMs);
  }

  #lasts(state: Lifetime | undefined): boolean {
    return state !== undefined && goneAtMs(state) - this.#parts.clock.monotonicMs() > TRANSIT_MS;
  }
}

function entryOf({ type, digest, timed, endsAtMs }: Summary, isOwn: boolean): LedgerEntry {
  return { type: type!, digest, timed, endsAtMs, isOwn };
}
