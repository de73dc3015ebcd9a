/** What the two ways of sampling a member's keys have in common. */
import type { EntryHead } from '../../ports/entry-sizes.js';
import type { Slot } from '../../ring/slot.js';
import type { KeySize, SpaceParts } from './key-sizes.js';

export interface Sampling {
  readonly parts: SpaceParts;
  readonly slots: readonly Slot[];
  /** About how many records to read. */
  readonly sampleKeys: number;
  /** Counts the records. @param chanceOf the chance that the key had of being sampled; 0 leaves it out. */
  add<E extends EntryHead>(
    entries: readonly E[],
    chanceOf: (size: KeySize, entry: E) => number,
  ): Promise<void>;
}

export interface SampleOutcome {
  /** Equal plans choose the same keys. */
  readonly plan: string;
  /** Every key was measured. */
  readonly isComplete: boolean;
  readonly mayMissLarge: boolean;
}
