/** Orders the members by their clockwise distance from the start of each slot. */

import { SLOT_COUNT, type Slot, slotStart } from './slot.ts';
import type { TokenRing } from './tokens.ts';

/**
 * Returns all members for every slot, nearest first. The list for slot s starts at `s × memberCount`. Every member must
 * have a token.
 *
 * It walks the ring backwards and moves each token's member to the front of a list. At the start of a slot, the list is
 * that slot's order. The cost is therefore linear in the tokens, however they are distributed.
 */
export function clockwiseMembers(tokens: TokenRing, memberCount: number): Uint16Array {
  const nearest = new Uint16Array(SLOT_COUNT * memberCount);
  const list = Uint16Array.from({ length: memberCount }, (_, member) => member);
  const last = tokens.hi.length - 1;
  // The last slots wrap around the ring, so a first pass initializes the list.
  for (let token = last; token >= 0; token--) moveToFront(list, tokens.member[token]!);
  let token = last;
  for (let slot = SLOT_COUNT - 1; slot >= 0; slot--) {
    const start = slotStart(slot as Slot);
    for (; token >= 0 && tokens.hi[token]! >= start; token--) moveToFront(list, tokens.member[token]!);
    nearest.set(list, slot * memberCount);
  }
  return nearest;
}

function moveToFront(list: Uint16Array, member: number): void {
  const position = list.indexOf(member);
  list.copyWithin(1, 0, position);
  list[0] = member;
}
