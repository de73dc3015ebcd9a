/**
 * The deadlines of a timed hash: two sections that index each other, and the state. It has no clock. A field is hidden exactly if
 * its deadline is not above the horizon, which only {@link Deadlines.expire} raises (`src/docs/collections.md`).
 */
import { assert } from '../../base/errors.ts';
import { piecesOf } from '../bulk.ts';
import { decodeNumber, encodeNumber, NUMBER_BYTES } from '../number-key.ts';
import type { SectionEditor } from '../section-editor.ts';
import { prefetchTogether } from '../tree/page-source.ts';
import { deadlineKey, encodeFieldState, type FieldState, HASH_SECTION, requireTimedName } from './layout.ts';

/** Bounds one purge. Unless `fields` is 0, the purge frees at least one field, however large. */
export interface PurgeAllowance {
  readonly fields: number;
  /** About the size of the leaves that it may rewrite. */
  readonly bytes: number;
}

export const PURGE_ALL: PurgeAllowance = {
  fields: Number.POSITIVE_INFINITY,
  bytes: Number.POSITIVE_INFINITY,
};

export class Deadlines {
  readonly #values: SectionEditor;
  readonly #byField: SectionEditor;
  readonly #byDeadline: SectionEditor;
  readonly #state: SectionEditor;
  #horizonMs: number;
  #hiddenCount: number;
  /** Undefined if it must be looked up, which may take a page. */
  #nextMs: number | undefined;
  #isChanged = false;

  constructor(open: (section: number) => SectionEditor, { horizonMs, hiddenCount, nextMs }: FieldState) {
    this.#values = open(HASH_SECTION.values);
    this.#byField = open(HASH_SECTION.byField);
    this.#byDeadline = open(HASH_SECTION.byDeadline);
    this.#state = open(HASH_SECTION.state);
    this.#horizonMs = horizonMs;
    this.#hiddenCount = hiddenCount;
    this.#nextMs = nextMs;
  }

  /** It includes those of hidden fields. */
  get count(): number {
    return this.#byField.count;
  }

  get hiddenCount(): number {
    return this.#hiddenCount;
  }

  get isChanged(): boolean {
    return this.#isChanged;
  }

  /** 0 if the field has none. */
  of(field: string): number {
    const text = this.#byField.get(field);
    return text === undefined ? 0 : decodeNumber(text);
  }

  /** {@link of} each of several consecutive fields; at least one. */
  ofRun(fields: readonly string[]): number[] {
    const bounds = [fields[0]!, `${fields.at(-1)}\0`];
    this.#byField.prefetch(bounds);
    const [from, to] = bounds.map((bound) => this.#byField.countBelow(bound));
    const strings = this.#byField.slice(from, to);
    let found = 0;
    return fields.map((field) =>
      strings[2 * found] === field ? decodeNumber(strings[2 * found++ + 1]!) : 0,
    );
  }

  /** It reads nothing while no field is hidden. */
  hides(field: string): boolean {
    return this.#hiddenCount > 0 && this.hasPassed(this.of(field));
  }

  hasPassed(deadlineMs: number): boolean {
    return deadlineMs > 0 && deadlineMs <= this.#horizonMs;
  }

  countHiddenBelow(field: string): number {
    let count = 0;
    for (const strings of piecesOf(this.#byField, [0, this.#byField.countBelow(field)]))
      for (let i = 1; i < strings.length; i += 2) if (this.hasPassed(decodeNumber(strings[i]!))) count++;
    return count;
  }

  /** Loads the values and the deadlines of these fields in the same rounds. */
  prefetch(fields: readonly string[]): void {
    prefetchTogether([this.#values, this.#byField], (section) => section.prefetch(fields));
  }

  /** For {@link ofRun} on the whole hash. */
  prefetchAll(): void {
    this.#byField.prefetchRange(0, this.count);
  }

  /** {@link prefetch} for a {@link set} of each field. */
  prefetchEdits(fields: readonly string[], wantedMs: number): void {
    this.prefetch(fields);
    const keys: string[] = [];
    for (const field of fields)
      for (const ms of [this.of(field), this.#visible(wantedMs)])
        if (ms > 0) keys.push(deadlineKey(ms, field));
    this.#byDeadline.prefetch(keys);
  }

  /** The field is then visible, so the caller must replace the value of a hidden one. @param wantedMs 0 for none. */
  set(field: string, wantedMs: number): void {
    const [beforeMs, deadlineMs] = [this.of(field), this.#visible(wantedMs)];
    if (deadlineMs === beforeMs) return;
    this.#isChanged = true;
    if (beforeMs > 0) {
      this.#byDeadline.delete(deadlineKey(beforeMs, field));
      if (this.hasPassed(beforeMs)) this.#onPurged(1);
      else if (beforeMs === this.#nextMs) this.#nextMs = undefined;
    }
    if (deadlineMs === 0) this.#byField.delete(field);
    else {
      requireTimedName(field);
      this.#byField.put([field, encodeNumber(deadlineMs)]);
      this.#byDeadline.put([deadlineKey(deadlineMs, field)]);
      if (this.#nextMs !== undefined) this.#nextMs = Math.min(this.#nextMs || deadlineMs, deadlineMs);
    }
  }

  /** Hides the fields with deadlines up to the cutoff, by changing only the state. @returns how many they are. */
  expire(cutoffMs: number): number {
    const nextMs = this.#findNext();
    if (nextMs === 0 || nextMs > cutoffMs) return 0;
    const before = this.#hiddenCount;
    this.#hiddenCount = this.#byDeadline.countBelow(encodeNumber(Math.floor(cutoffMs) + 1));
    // Not the cutoff, which may come from a wrong clock.
    this.#horizonMs = this.#deadlineAt(this.#hiddenCount - 1);
    this.#nextMs = undefined;
    this.#isChanged = true;
    return this.#hiddenCount - before;
  }

  /** Frees hidden fields, the oldest first. */
  purge({ fields: fieldsMax, bytes }: PurgeAllowance): void {
    const most = Math.min(fieldsMax, this.#hiddenCount);
    if (most === 0) return;
    const keys = this.#byDeadline.slice(0, this.#byDeadline.countAtEnd([0, most], bytes / 2, false));
    const fields = keys.map((key) => key.slice(NUMBER_BYTES));
    for (const section of [this.#values, this.#byField])
      fields.length = section.countKeysWithin(fields, bytes / 2);
    this.prefetch(fields);
    for (const field of fields) {
      this.#values.delete(field);
      this.#byField.delete(field);
    }
    this.#byDeadline.removeRange(0, fields.length);
    this.#onPurged(fields.length);
    this.#isChanged = true;
  }

  /** Writes the state to its section. */
  seal(): void {
    if (!this.#isChanged) return;
    const [horizonMs, hiddenCount, nextMs] = [this.#horizonMs, this.#hiddenCount, this.#findNext()];
    assert(this.count === this.#byDeadline.count, 'both sections of a timed hash have every deadline');
    assert(hiddenCount > 0 === horizonMs > 0, 'a hash has a horizon only while it hides fields');
    assert(
      hiddenCount < this.count ? nextMs > horizonMs : nextMs === 0,
      'visible deadlines are above the horizon',
    );
    const entry = [encodeFieldState({ horizonMs, hiddenCount, nextMs })];
    if (this.#state.count === 0) this.#state.insertAt(0, entry);
    else this.#state.replaceAt(0, entry);
    this.#isChanged = false;
  }

  /** A clock that is ahead of the writer's may have set the horizon. The field then expires just after it, with its own event. */
  #visible(deadlineMs: number): number {
    return this.hasPassed(deadlineMs) ? this.#horizonMs + 1 : deadlineMs;
  }

  #findNext(): number {
    this.#nextMs ??= this.#hiddenCount < this.count ? this.#deadlineAt(this.#hiddenCount) : 0;
    return this.#nextMs;
  }

  #deadlineAt(rank: number): number {
    return decodeNumber(this.#byDeadline.slice(rank, rank + 1)[0]!);
  }

  #onPurged(count: number): void {
    this.#hiddenCount -= count;
    if (this.#hiddenCount === 0) this.#horizonMs = 0;
  }
}
