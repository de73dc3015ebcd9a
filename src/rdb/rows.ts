/** A *row* is one element of a collection, as the decoder yields it. This file turns rows into the values that Quoral stores. */
import { definite } from '../base/errors.ts';
import { FIELD_DEADLINE_MS_MAX } from '../base/limits.ts';
import type { Collection, CollectionType } from '../collections/collection.ts';
import { HashEditor, ListEditor, SetEditor, SortedSetEditor } from '../collections/editors.ts';
import { requireTimedName } from '../collections/hash/layout.ts';
import { FragmentBuilder } from '../collections/stream/fragment.ts';

export interface Row {
  /** An element, a member, a field, or the key of a stream's row. */
  readonly name: string;
  /** Of a field, or of a stream's row. */
  readonly value?: string;
  /** A member's score, a field's deadline or 0, or the section of a stream's row. */
  readonly number?: number;
}

export interface Builder {
  /** @returns false if it already had the member or the field. */
  add(row: Row): boolean;
  /** Undefined if it is empty. @param isWhole it has all rows of the collection. */
  seal(isWhole: boolean): Collection | undefined;
}

/** @param nowMs fields with a deadline up to this are left out. */
export function builderFor(type: CollectionType, nowMs: number): Builder {
  switch (type) {
    case 'list': {
      const list = new ListEditor();
      return { add: ({ name }) => grows(list, () => list.insert(list.size, name)), seal: () => list.seal() };
    }
    case 'set': {
      const set = new SetEditor();
      return { add: ({ name }) => set.add(name), seal: () => set.seal() };
    }
    case 'zset': {
      const sortedSet = new SortedSetEditor();
      return {
        add: ({ name, number }) => grows(sortedSet, () => sortedSet.set(name, number!)),
        seal: () => sortedSet.seal(),
      };
    }
    case 'hash': {
      const hash = new HashEditor(undefined, true);
      return { add: (row) => addField(hash, row, nowMs), seal: () => hash.seal() };
    }
    case 'stream': {
      const stream = new FragmentBuilder();
      return {
        add: ({ name, value, number }) => stream.add(number!, [name, value!]),
        seal: (isWhole) => (isWhole ? stream.complete() : stream.seal()),
      };
    }
  }
}

function grows(editor: ListEditor | SortedSetEditor, edit: () => void): boolean {
  const { size } = editor;
  edit();
  return editor.size > size;
}

function addField(hash: HashEditor, { name, value, number: deadlineMs = 0 }: Row, nowMs: number): boolean {
  if (deadlineMs !== 0 && deadlineMs <= nowMs) return true;
  if (!hash.set(name, value!)) return false;
  if (deadlineMs === 0) return true;
  if (deadlineMs > FIELD_DEADLINE_MS_MAX) {
    const latest = new Date(FIELD_DEADLINE_MS_MAX).toISOString().slice(0, 10);
    throw definite('BAD_REQUEST', `a field expires after ${latest}; shorten or remove its TTL`);
  }
  requireTimedName(name);
  return hash.setDeadline(name, deadlineMs);
}
