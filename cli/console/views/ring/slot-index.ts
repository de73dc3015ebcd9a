/** Looks up single slots in a slot map, and describes them in words. */
import {
  type MoveStep,
  SLOT_STATES,
  type SlotMap,
  type SlotMove,
  type SlotState,
} from '../../../../src/base/slot-map.ts';

export const STATE_LABELS: Readonly<Record<SlotState, string>> = {
  in_sync: 'In sync',
  divergent: 'Divergent',
  unbuilt: 'No Merkle tree yet',
  unsynced: 'Recovering',
};

export const STEP_LABELS: Readonly<Record<MoveStep, string>> = {
  queued: 'Waiting to move',
  copying: 'Copying',
  catching_up: 'Catching up',
  moved: 'Moved',
};

export const NOT_MOVING = 'Not moving';

export class SlotIndex {
  readonly map: SlotMap;
  readonly #states = new Map<number, SlotState>();
  readonly #moves = new Map<number, SlotMove>();

  constructor(map: SlotMap) {
    this.map = map;
    for (const state of SLOT_STATES) for (const slot of map.states[state]) this.#states.set(slot, state);
    for (const move of map.moves) for (const slot of move.slots) this.#moves.set(slot, move);
  }

  /** Names, in preference order. */
  replicas(slot: number): string[] {
    return this.#names(this.map.owners[slot] ?? []);
  }

  /** Undefined if the serving node does not store the slot. */
  state(slot: number): SlotState | undefined {
    return this.#states.get(slot);
  }

  step(slot: number): MoveStep | undefined {
    return this.#moves.get(slot)?.step;
  }

  /** Whether the member stores the slot, or is going to. */
  involves(slot: number, name: string): boolean {
    const gaining = this.#moves.get(slot)?.gaining ?? [];
    return this.replicas(slot).includes(name) || this.#names(gaining).includes(name);
  }

  /** Everything about a slot, for screen readers. */
  describe(slot: number): string {
    const state = `${this.map.node}: ${this.describeState(slot)}`;
    return `Slot ${slot} on ${this.replicas(slot).join(', ')}. ${state}. ${this.describeMove(slot)}.`;
  }

  describeState(slot: number): string {
    const state = this.state(slot);
    return state === undefined ? 'Not stored here' : STATE_LABELS[state];
  }

  /** Such as `Copying: n6 replaces n2`. */
  describeMove(slot: number): string {
    const move = this.#moves.get(slot);
    if (move === undefined) return NOT_MOVING;
    const [losing, gaining] = [move.losing, move.gaining].map((each) => this.#names(each).join(' and '));
    const change =
      losing === ''
        ? `${gaining} is added`
        : gaining === ''
          ? `${losing} is dropped`
          : `${gaining} replaces ${losing}`;
    return `${STEP_LABELS[move.step]}: ${change}`;
  }

  #names(indexes: readonly number[]): string[] {
    return indexes.map((index) => this.map.members[index]!);
  }
}
