/**
 * Decides whether the history of one key is linearizable with respect to `model.ts`, by just-in-time linearization (Lowe 2017).
 * The register checker in `support/linearizability.ts` cannot express a conditional write or an increment as one step.
 *
 * The search walks through the starts and ends of operations, and keeps every state that the key can be in. When an operation ends,
 * each state must apply it, possibly after other operations in flight. Three reductions keep the states few and lose no valid order:
 *
 * 1. An operation that changed nothing is applied as soon as the value fits its reply.
 * 2. Values that no client observed are equivalent if their lengths are equal, and so are the commands that write them.
 * 3. A state is dropped if an otherwise equal one has used only a subset of its operations of unknown outcome.
 */
import type { Operation } from './history.ts';
import { type Command, changedNothing, execute, isInteger, type Reply, type Value } from './model.ts';

export type Verdict =
  | { readonly kind: 'linearizable' }
  /** The search exceeded its budget. */
  | { readonly kind: 'inconclusive' }
  /** No order explains the reply of `operation`. Before it ended, the key can have held `values`. */
  | { readonly kind: 'violation'; readonly operation: Operation; readonly values: readonly Value[] };

const STEPS_MAX = 2_000_000;

interface State {
  readonly value: Value;
  /** One bit for each operation in flight that has been applied. */
  readonly applied: bigint;
  /** One bit for each operation of unknown outcome that has been applied. */
  readonly used: bigint;
}

interface InFlight {
  readonly command: Command;
  readonly reply: Reply;
  readonly bit: bigint;
}

/** The key starts absent. Operations that failed definitely are left out, so any effect of theirs is a violation. */
export function search(history: readonly Operation[], stepsMax = STEPS_MAX): Verdict {
  return new Search(history.filter(isRelevant), stepsMax).run();
}

function isRelevant({ command, outcome }: Operation): boolean {
  if (outcome.status !== 'ok') return outcome.status === 'unknown' && command.kind !== 'get';
  // Repair may give a value a new version, so compareAndSet may be refused at any time.
  return command.kind !== 'compareAndSet' || outcome.reply !== false;
}

class Search {
  readonly #history: readonly Operation[];
  readonly #observed: readonly string[];
  readonly #canonical = new Map<string, string>();
  readonly #inFlight = new Map<Operation, InFlight>();
  /** Started operations of unknown outcome, in groups of equivalent commands. */
  readonly #unknown = new Map<string, { readonly command: Command; readonly bits: bigint[] }>();
  #nextUnknownBit = 1n;
  #inFlightBits = 0n;
  #stepsLeft: number;

  constructor(history: readonly Operation[], stepsMax: number) {
    this.#history = history;
    this.#observed = [...new Set(history.flatMap(observedBy))];
    this.#stepsLeft = stepsMax;
  }

  run(): Verdict {
    let states: State[] = [{ value: null, applied: 0n, used: 0n }];
    for (const { operation, isEnd } of eventsOf(this.#history)) {
      if (!isEnd) {
        this.#start(operation);
        continue;
      }
      const next = this.#end(operation, states);
      if (this.#stepsLeft < 0) return { kind: 'inconclusive' };
      if (next.length === 0)
        return { kind: 'violation', operation, values: [...new Set(states.map(({ value }) => value))] };
      states = next;
    }
    return { kind: 'linearizable' };
  }

  #start(operation: Operation): void {
    const { command, outcome } = operation;
    if (outcome.status === 'ok') {
      const bit = ~this.#inFlightBits & (this.#inFlightBits + 1n);
      this.#inFlightBits |= bit;
      this.#inFlight.set(operation, { command, reply: outcome.reply, bit });
      return;
    }
    const signature = JSON.stringify(this.#canonicalCommand(command));
    const group = this.#unknown.get(signature) ?? { command, bits: [] };
    this.#unknown.set(signature, group);
    group.bits.push(this.#nextUnknownBit);
    this.#nextUnknownBit <<= 1n;
  }

  /** The states in which `operation` has been applied. */
  #end(operation: Operation, states: readonly State[]): State[] {
    const { bit } = this.#inFlight.get(operation)!;
    const [visited, results] = [new StateSet(), new StateSet()];
    const queue = [...states];
    for (let i = 0; i < queue.length && this.#stepsLeft-- > 0; i++) {
      const state = this.#withReadsApplied(queue[i]!);
      if ((state.applied & bit) !== 0n) results.add({ ...state, applied: state.applied ^ bit });
      else if (visited.add(state)) queue.push(...this.#successors(state));
    }
    this.#inFlight.delete(operation);
    this.#inFlightBits ^= bit;
    return results.states;
  }

  #withReadsApplied(state: State): State {
    let { applied } = state;
    for (const { command, reply, bit } of this.#inFlight.values())
      if (changedNothing(command, reply) && execute(command, state.value).reply === reply) applied |= bit;
    return { ...state, applied };
  }

  *#successors({ value, applied, used }: State): Generator<State> {
    for (const { command, reply, bit } of this.#inFlight.values()) {
      if ((applied & bit) !== 0n) continue;
      const next = execute(command, value);
      if (next.reply === reply)
        yield { value: this.#canonicalValue(next.value), applied: applied | bit, used };
    }
    for (const { command, bits } of this.#unknown.values()) {
      const bit = bits.find((each) => (used & each) === 0n);
      if (bit !== undefined)
        yield { value: this.#canonicalValue(execute(command, value).value), applied, used: used | bit };
    }
  }

  /** A value that no append can turn into an observed one matters only by its length. */
  #canonicalValue(value: Value): Value {
    if (value === null || isInteger(value)) return value;
    let canonical = this.#canonical.get(value);
    if (canonical === undefined) {
      canonical = this.#observed.some((seen) => seen.startsWith(value)) ? value : '?'.repeat(value.length);
      this.#canonical.set(value, canonical);
    }
    return canonical;
  }

  #canonicalCommand(command: Command): Command {
    if (!('value' in command) || isInteger(command.value)) return command;
    const isObserved = this.#observed.some((seen) => seen.includes(command.value));
    return isObserved ? command : { ...command, value: '?'.repeat(command.value.length) };
  }
}

/** States without those that reduction 3 drops. */
class StateSet {
  readonly #groups = new Map<string, State[]>();

  get states(): State[] {
    return [...this.#groups.values()].flat();
  }

  /** @returns false if the state is redundant. */
  add(state: State): boolean {
    const key = `${state.applied}${state.value === null ? '' : `:${state.value}`}`;
    const group = this.#groups.get(key) ?? [];
    if (group.some(({ used }) => (used & state.used) === used)) return false;
    this.#groups.set(key, [...group.filter(({ used }) => (used & state.used) !== state.used), state]);
    return true;
  }
}

/** The values that an operation returned, or compared the key with. */
function observedBy({ command, outcome }: Operation): string[] {
  if (command.kind === 'compareAndSet') return [command.expected];
  if (command.kind === 'release') return [command.value];
  return outcome.status === 'ok' && typeof outcome.reply === 'string' ? [outcome.reply] : [];
}

/** In the order of time. Operations that touch at one instant count as concurrent. */
function eventsOf(history: readonly Operation[]): { operation: Operation; isEnd: boolean }[] {
  const starts = history.map((operation) => ({ operation, isEnd: false, atMs: operation.startMs }));
  const ends = history
    .filter(({ outcome }) => outcome.status === 'ok')
    .map((operation) => ({ operation, isEnd: true, atMs: operation.endMs }));
  return [...starts, ...ends].sort((a, b) => a.atMs - b.atMs);
}
