/**
 * A kind of step of an exploration. A step is a line of words: its kind, whom it concerns, and what was drawn for it; so a
 * schedule can be read, written down, and taken again. What cannot be done when it comes up is left out.
 */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { World } from '../world.ts';

/** Something that could happen next. */
export interface Offer {
  readonly kind: StepKind;
  /** The words that follow the kind's name, as far as they are not drawn when it is chosen. */
  readonly words: readonly string[];
  /** The node at which it would happen; '' for none in particular. */
  readonly node: string;
  /** Of a message: who sent it. */
  readonly from: string;
  /** Of a message: a read or another repair brings a record that the replica is behind with. */
  readonly isWriteBack: boolean;
}

export interface StepKind {
  readonly name: string;
  /** How often it is chosen, against the others, each time that it can be. */
  readonly weight: number;
  /** Adds what of this kind can be done now. */
  offer(world: World, offers: Offer[]): void;
  /** Draws what is left open. */
  draw?(world: World, offer: Offer, random: SeededRandom): string[];
  /** @returns false when it cannot be done now. */
  take(world: World, words: readonly string[]): boolean | Promise<boolean>;
}

/** An offer that is no message. */
export function offerAt(kind: StepKind, node: string, words: readonly string[] = [node]): Offer {
  return { kind, words, node, from: '', isWriteBack: false };
}
