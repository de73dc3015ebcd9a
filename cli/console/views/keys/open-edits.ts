/** Edits that are neither saved nor cancelled. They outlive their editor, so that opening another key loses no text. */

import { session } from '../../session/session.ts';
import { Store, useStore } from '../../store.ts';
import { type Draft, draftOf } from './draft.ts';
import type { Entry } from './key-requests.ts';
import { usePlace } from './place.ts';
import type { TtlChoice } from './ttl-choice.ts';

export interface Edit {
  /** The escaped key. */
  readonly name: string;
  /** What the key must still be for the save to succeed. Null means absent. */
  readonly base: Entry | null;
  /** A save found `base` in place of what the user started from. */
  readonly hasConflict: boolean;
  readonly draft: Draft;
  readonly ttl: TtlChoice;
  readonly isTouched: boolean;
}

const edits = new Store<ReadonlyMap<string, Edit>>(new Map());
let owner: string | undefined;

session.subscribe((current) => {
  if (current.state !== 'signed-in' || current.identity.user === owner) return;
  owner = current.identity.user;
  edits.set(new Map());
});
addEventListener('beforeunload', (event) => {
  if ([...edits.value.values()].some(({ isTouched }) => isTouched)) event.preventDefault();
});

export function newEdit(name: string, base: Entry | null): Edit {
  const draft = draftOf(base?.value ?? new Uint8Array());
  return { name, base, hasConflict: false, draft, ttl: { mode: 'keep', duration: '' }, isTouched: false };
}

/** @param name the escaped key, or empty for the form for a new key. */
export function useEdit(name: string): [Edit | undefined, (edit: Edit | undefined) => void] {
  const id = `${usePlace().db} ${name}`;
  const setEdit = (edit: Edit | undefined): void => {
    const next = new Map(edits.value);
    if (edit === undefined) next.delete(id);
    else next.set(id, edit);
    edits.set(next);
  };
  return [useStore(edits).get(id), setEdit];
}
