/**
 * The keys of an MGET or EXISTS, and their values at one instant. `value-passes.ts` reads them as GET does. If that does not suffice, a
 * snapshot follows, which holds back writers. Where that cannot either, the command must run as a transaction.
 */

import { storedKey } from '../../../base/databases.ts';
import { definite } from '../../../base/errors.ts';
import { CLAIMED_KEYS_MAX } from '../../../base/limits.ts';
import {
  type Collection,
  isCollection,
  isPaged,
  isTypedCollection,
  type Value,
} from '../../../collections/collection.ts';
import { EMPTY } from '../../../ops/string-value.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import { ResultMemory } from '../../../scheduling/result-memory.ts';
import type { CallContext } from '../../../service/call-context.ts';
import { shouldReadAgain } from '../../../service/reads/rereads.ts';
import { flatten } from '../../../service/reads/whole-values.ts';
import { UNWANTED } from '../../../transactions/snapshot.ts';
import type { TransactionView } from '../../../transactions/view.ts';
import type { RequestArguments } from '../../../wire/resp/request-parser.ts';
import type { Counters } from '../statistics/statistics.ts';
import type { CommandContext, HeldValue } from './command-context.ts';
import { type PassOutcome, ValuePasses, type Wanted } from './value-passes.ts';

/** The maximum total size of the values in one reply. */
const REPLY_BYTES_MAX = 256 * 1024 * 1024;

type Execute = <const O extends Operation>(key: Uint8Array, operation: O) => Promise<ResultOf<O>>;

export class ManyValues {
  readonly args: RequestArguments;
  readonly #context: CommandContext;
  readonly #wantsValues: boolean;
  readonly #distinct: Wanted[] = [];
  readonly #inOrder: Wanted[] = [];

  /** @param args every argument after the command's name is a key. They are copied. */
  constructor(context: CommandContext, args: RequestArguments, wantsValues: boolean) {
    this.args = args.clone();
    this.#context = context;
    this.#wantsValues = wantsValues;
    const byKey = new Map<string, Wanted>();
    for (let argument = 1; argument < args.count; argument++) {
      const key = args.text(argument);
      let wanted = byKey.get(key);
      if (wanted === undefined) {
        wanted = { argument, mentions: 0, chunk: undefined, start: 0, length: 0 };
        byKey.set(key, wanted);
        this.#distinct.push(wanted);
      }
      wanted.mentions++;
      this.#inOrder.push(wanted);
    }
  }

  /** One for each argument, once they have been read. */
  get values(): readonly HeldValue[] {
    return this.#inOrder;
  }

  /**
   * @param resultOf reads the key if there is only one.
   * @returns false if the keys keep changing, and must be read in a transaction.
   * @throws the first error of any key.
   */
  read(resultOf: Execute): Promise<boolean> {
    if (this.#distinct.length === 1) return this.#readOnlyKey(resultOf);
    const call = this.#context.callContext();
    return new ResultMemory(call.terms).run((memory) => this.#readAll(memory, call));
  }

  async #readAll(memory: ResultMemory, call: CallContext): Promise<boolean> {
    let outcome: PassOutcome | undefined;
    try {
      outcome = await new ValuePasses({
        context: this.#context,
        args: this.args,
        keys: this.#distinct,
        wantsValues: this.#wantsValues,
        memory,
        requireSize: (bytes) => this.#requireSize(bytes),
      }).run();
    } finally {
      if (outcome !== 'done') this.#hold([]);
    }
    if (outcome === 'changing' && this.#distinct.length > CLAIMED_KEYS_MAX) return false;
    if (outcome !== 'done') {
      const values = await this.#readSnapshot(memory, call);
      if (values === undefined) return false;
      this.#hold(values);
    }
    this.#countLookUps(this.#context.host.statistics);
    return true;
  }

  async #readSnapshot(memory: ResultMemory, call: CallContext): Promise<(Value | undefined)[] | undefined> {
    const { session, host } = this.#context;
    const keys = this.keys();
    const wants = (value: Value) => this.#wantsValues && !isTypedCollection(value);
    for (let rereads = 0; ; rereads++) {
      const found = await session.store.readTogether(keys, { memory, wants }, call);
      if (found === undefined) return undefined;
      const values = found.map(({ value }) => value);
      const paged = [...values.keys()].filter((i) => isPaged(values[i]) && values[i].isString);
      if (!this.#wantsValues || paged.length === 0) return values;
      const bytes = values.reduce(
        (sum, value) => sum + (value === undefined || isTypedCollection(value) ? 0 : value.length),
        0,
      );
      this.#requireSize(bytes);
      memory.cover(bytes);
      try {
        for (const i of paged)
          values[i] = await flatten(
            host.service.reads.coordinator,
            storedKey(call.database, keys[i]!),
            values[i] as Collection,
            memory,
          );
        return values;
      } catch (error) {
        if (!shouldReadAgain(error, rereads)) throw error;
      }
    }
  }

  /** The values are valid only during the run. @throws KvError */
  readFrom(view: TransactionView, counters: Counters): void {
    const values = this.keys().map((key) => (this.#wantsValues ? view.readWhole(key) : view.read(key)).value);
    view.checkLimit(() => this.#hold(values));
    this.#countLookUps(counters);
  }

  /** The total size of {@link values}, in which a key counts as often as it is named. */
  get valuesBytes(): number {
    return this.#distinct.reduce((sum, { length, mentions }) => sum + length * mentions, 0);
  }

  /** A command on one key may be part of a sequence, or be ordered within its pipeline. */
  async #readOnlyKey(resultOf: Execute): Promise<true> {
    const key = this.args.view(1);
    if (this.#wantsValues) {
      const { entry } = await resultOf(key, { op: 'get', anyType: true, contentsMax: 0 });
      this.#hold([entry?.isCollection === true ? undefined : entry?.value]);
    } else this.#hold([(await resultOf(key, { op: 'describe' })).exists ? EMPTY : undefined]);
    return true;
  }

  /** Each once. */
  keys(): Uint8Array[] {
    return this.#distinct.map(({ argument }) => this.args.view(argument));
  }

  /** @param values one for each distinct key. They are not copied. */
  #hold(values: readonly (Value | undefined)[]): void {
    for (const [i, wanted] of this.#distinct.entries()) {
      const value = values[i];
      wanted.chunk =
        isCollection(value) || value === UNWANTED ? (this.#wantsValues ? undefined : EMPTY) : value;
      wanted.start = 0;
      wanted.length = this.#wantsValues ? (wanted.chunk?.length ?? 0) : 0;
    }
    this.#requireSize(this.valuesBytes);
  }

  #requireSize(bytes: number): void {
    const bytesMax = Math.min(REPLY_BYTES_MAX, this.#context.host.service.memory.ledger.requestBytesMax);
    if (bytes > bytesMax)
      throw definite('TOO_LARGE', `the values exceed ${bytesMax} bytes; ask for fewer keys`);
  }

  #countLookUps(counters: Counters): void {
    for (const { chunk } of this.#distinct) counters.onLookUp(chunk === undefined);
  }
}
