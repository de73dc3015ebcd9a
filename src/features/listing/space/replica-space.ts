/** Serves the space RPCs from this node's records, for the slots on which it votes. */

import { latin1 } from '../../../base/bytes.ts';
import { definite } from '../../../base/errors.ts';
import { spend } from '../../../base/work-meter.ts';
import { type Slot, slotOf } from '../../../ring/slot.ts';
import type { StoreParts } from '../../../service/cluster/parts.ts';
import { engineKey } from '../../../storage/keyspace.ts';
import { handle, type ReplyOf } from '../../../wire/peer-rpc.ts';
import { readHeads, type SpaceParts, STEPS_PER_ENTRY, sizeOf } from './key-sizes.ts';
import { SURVEY_SPACE, type Survey, type SurveyRequest, VALUE_SIZES } from './rpc.ts';
import { type SurveyLimits, survey } from './survey.ts';

/** Surveys run one at a time, which bounds their memory. This includes the running one. */
const QUEUED_MAX = 8;

export type ReplicaSpaceParts = Omit<SpaceParts, 'work'> &
  StoreParts<'committer' | 'coordinator' | 'self' | 'votes'>;

export class ReplicaSpace {
  readonly handlers = [
    handle(SURVEY_SPACE, (request) => this.#enqueue(request)),
    handle(VALUE_SIZES, ({ keys }) => this.#valueSizes(keys)),
  ];
  readonly #parts: ReplicaSpaceParts & SpaceParts;
  readonly #limits: SurveyLimits | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #queued = 0;

  constructor(parts: ReplicaSpaceParts, limits?: SurveyLimits) {
    this.#parts = { ...parts, work: parts.coordinator.work };
    this.#limits = limits;
  }

  slotOfKey(key: Uint8Array): Slot {
    const { hasher } = this.#parts;
    hasher.hash(key);
    return slotOf(hasher.hi);
  }

  async #enqueue(request: SurveyRequest): Promise<Survey> {
    if (this.#queued === QUEUED_MAX) throw definite('BUSY', 'it is busy with other space reports');
    this.#queued++;
    const result = this.#last.then(() => this.#survey(request));
    this.#last = result.catch(() => {}).then(() => this.#queued--);
    return result;
  }

  async #survey(request: SurveyRequest): Promise<Survey> {
    await this.#parts.committer.whenCommitted();
    const slots = request.slots.filter((slot) => this.#votesOn(slot));
    const skipped = request.slots.filter((slot) => !this.#votesOn(slot));
    const found = await survey(this.#parts, { ...request, slots }, this.#limits);
    if (!slots.every((slot) => this.#votesOn(slot)))
      throw definite('SYNCING', 'its slots changed while it measured them');
    return { ...found, skipped };
  }

  async #valueSizes(keys: readonly Uint8Array[]): Promise<ReplyOf<typeof VALUE_SIZES>> {
    const { committer, clock, work } = this.#parts;
    await committer.whenCommitted();
    const slots = keys.map((key) => this.slotOfKey(key));
    const skipped = new Set(slots.filter((slot) => !this.#votesOn(slot)));
    const engineKeys = keys.flatMap((key, i) => (skipped.has(slots[i]!) ? [] : [engineKey(slots[i]!, key)]));
    const sizes = new Map<string, number>();
    for await (const heads of readHeads(this.#parts, engineKeys))
      await work.forEach(heads, (head) => {
        spend(STEPS_PER_ENTRY);
        const size = sizeOf(head, clock.wallMs());
        if (size !== undefined) sizes.set(latin1(size.key), size.valueBytes);
      });
    return { skipped: [...skipped], sizes: keys.map((key) => sizes.get(latin1(key)) ?? null) };
  }

  #votesOn(slot: Slot): boolean {
    const { votes, coordinator, self } = this.#parts;
    return votes.onSlot(slot) === 'granted' && coordinator.placement.owners(slot).includes(self);
  }
}
