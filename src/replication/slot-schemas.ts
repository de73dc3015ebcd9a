/** Slots, keys and positions in peer RPCs. */

import { KEY_BYTES_MAX } from '../base/limits.ts';
import { isSlot, type Slot } from '../ring/slot.ts';
import { SLOT_BYTES } from '../storage/keyspace.ts';
import * as s from '../wire/schema.ts';

export const slotSchema = s.matching((wire): wire is Slot => typeof wire === 'number' && isSlot(wire));

/** Storage asserts this limit. */
export const keySchema = s.where(s.bytes, ({ length }) => length <= KEY_BYTES_MAX);

/** A position in the order of engine keys: a slot, and the start of a key. */
export const positionSchema = s.where(s.bytes, ({ length }) => length >= SLOT_BYTES);
