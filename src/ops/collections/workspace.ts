/** The keys of one run of a command. The command edits their collections, and the caller stores the changes if it succeeds. */

import { definite, errorFor, wrongType } from '../../base/errors.ts';
import { VALUE_BYTES_MAX } from '../../base/limits.ts';
import { SeededRandom } from '../../base/seeded-random.ts';
import {
  type Collection,
  type CollectionType,
  isTypedCollection,
  typeOf,
  type ValueType,
} from '../../collections/collection.ts';
import type { Editor } from '../../collections/editor.ts';
import { EDITORS, type EditorOf, HashEditor } from '../../collections/editors.ts';
import { type EventOnKey, isKeyEvent, type KeyEvent } from '../key-events.ts';
import { ABSENT, type KeyState } from '../key-view.ts';
import { NOTHING, type Reply } from './reply.ts';

/** What a run takes from the node that received the command, so that it gives the same result anywhere. */
export type RunSettings = {
  /** No collection may grow beyond this encoded size. */
  readonly bytesMax: number;
  /** For the commands that choose elements at random. */
  readonly seed: number;
  /** A field's new TTL starts this much later, while the cluster time is in doubt (`src/docs/time.md`). */
  readonly ttlLeadMs?: number | undefined;
  /** A scan with COUNT gives pages even of a collection that fits in one reply. */
  readonly obeysCount?: boolean;
  /** Only for a peer of the previous release, which otherwise records no polls of a stream's consumers. */
  readonly hasConsumerTimes?: boolean | undefined;
  /** Every member can read a hash that remembers the order of its fields. */
  readonly keepsOrder?: boolean | undefined;
  /** The reply lists fields and members by their bytes, and not in Redis's order. */
  readonly isSorted?: boolean | undefined;
};

/** Makes the next piece of a reply (`long-replies.ts`) from the state that the command has read. It is pure, like the command. */
export type Continuation = (keys: Workspace) => Reply;

interface OpenKey {
  readonly key: string;
  readonly before: KeyState;
  readonly editor: Editor;
  readonly isReplaced: boolean;
}

export class Workspace {
  /** Unix time, by the clock of the node that runs the command. */
  readonly nowMs: number;
  /** Set if the reply may come in pieces: a run should read about this many bytes. */
  pieceBytes: number | undefined;
  /** Set if the reply of this run is incomplete. */
  rest: Continuation | undefined;
  readonly #load: (key: string) => KeyState;
  readonly #settings: RunSettings;
  #first: OpenKey | undefined;
  /** Most commands have one key, and need no map. */
  #others: Map<string, OpenKey> | undefined;
  #random: SeededRandom | undefined;
  readonly #notified: EventOnKey[] | undefined;

  /** @param load called with keys in Latin-1. */
  constructor(load: (key: string) => KeyState, settings: RunSettings, nowMs: number, listsEvents = false) {
    this.#notified = listsEvents ? [] : undefined;
    this.nowMs = Math.floor(nowMs);
    this.#load = load;
    this.#settings = settings;
  }

  get ttlStartMs(): number {
    return this.nowMs + (this.#settings.ttlLeadMs ?? 0);
  }

  get obeysCount(): boolean {
    return this.#settings.obeysCount === true;
  }

  get isSorted(): boolean {
    return this.#settings.isSorted === true;
  }

  get random(): SeededRandom {
    this.#random ??= new SeededRandom(this.#settings.seed);
    return this.#random;
  }

  /** Only if {@link pieceBytes} is set. @returns an empty piece. */
  continueWith(rest: Continuation): Reply {
    this.rest = rest;
    return NOTHING;
  }

  /** The type before this run; undefined if the key is absent. */
  typeOf(key: string): ValueType | undefined {
    const { value } = this.#load(key);
    return value && typeOf(value);
  }

  /** An absent key is an empty collection. @throws KvError `WRONG_TYPE` */
  open<Type extends CollectionType>(key: string, type: Type): EditorOf<Type> {
    let open = this.#opened(key);
    if (open === undefined) {
      const before = this.#load(key);
      const { value } = before;
      if (value !== undefined && !(isTypedCollection(value) && value.type === type)) throw wrongType();
      const editor =
        type === 'hash' ? new HashEditor(value, this.#settings.keepsOrder) : new EDITORS[type](value);
      open = { key, before, editor, isReplaced: false };
      this.#keep(open);
    } else if (open.editor.type !== type) throw wrongType();
    return open.editor as EditorOf<Type>;
  }

  /** Discards the key's value and expiry, whatever its type. @param value flat, and possibly empty. @returns its size. */
  replace(key: string, value: Collection): number {
    this.#keep({ key, before: this.#load(key), editor: new EDITORS[value.type](value), isReplaced: true });
    return value.size;
  }

  /** The keys as they were before this run. */
  unchanged(): Workspace {
    return new Workspace(this.#load, this.#settings, this.nowMs);
  }

  /** The new states of the keys that have changed. @throws KvError `TOO_LARGE` */
  changes(): [key: string, state: KeyState][] {
    const changes: [string, KeyState][] = [];
    if (this.#first !== undefined) this.#addChange(this.#first, changes);
    if (this.#others !== undefined) for (const open of this.#others.values()) this.#addChange(open, changes);
    return changes;
  }

  /** Names an event of an open key. A command needs this only if the default of {@link events} is not what Redis does. */
  notify(key: string, event: KeyEvent): void {
    this.#notified?.push([key, event]);
  }

  /**
   * The events of this run; undefined unless the caller has asked for them. If the command has named none, each changed key has the event with
   * the command's name, if there is one. `new` precedes a key's first event, and `del` follows its last.
   */
  events(command: string, changes: readonly [key: string, state: KeyState][]): EventOnKey[] | undefined {
    let own = this.#notified;
    if (own === undefined) return undefined;
    const name = command.replace('|', '-');
    if (own.length === 0 && isKeyEvent(name)) own = changes.map(([key]) => [key, name]);
    const events: EventOnKey[] = [];
    for (const [i, [key, event]] of own.entries()) {
      const { before, editor, isReplaced } = this.#opened(key)!;
      const [existed, { exists }] = [before.value !== undefined, editor];
      // HSETEX with a past deadline creates a key and deletes it.
      const held = existed || (!isReplaced && changes.some(([changed]) => changed === key));
      if (!existed && (exists || held) && own[i - 1]?.[0] !== key) events.push([key, 'new']);
      if (exists || (held && !isReplaced)) events.push([key, event]);
      if (held && !exists && own[i + 1]?.[0] !== key) events.push([key, 'del']);
    }
    return events;
  }

  #opened(key: string): OpenKey | undefined {
    return key === this.#first?.key ? this.#first : this.#others?.get(key);
  }

  #keep(open: OpenKey): void {
    if (this.#first === undefined || this.#first.key === open.key) this.#first = open;
    else {
      this.#others ??= new Map();
      this.#others.set(open.key, open);
    }
  }

  #addChange({ key, before, editor, isReplaced }: OpenKey, changes: [string, KeyState][]): void {
    if (!editor.isChanged && !(isReplaced && (editor.exists || before.value !== undefined))) return;
    const value = editor.seal();
    // A collection above a lowered limit can still shrink.
    if (value !== undefined && (isReplaced || value.length > (before.value?.length ?? 0)))
      requireCollectionSize(value.length, Math.floor(this.#settings.bytesMax * (1 - editor.reservedShare)));
    changes.push([key, value === undefined ? ABSENT : { value, expiryMs: isReplaced ? 0 : before.expiryMs }]);
  }
}

/** For a collection that one request stores whole. @throws KvError `TOO_LARGE` */
export function requireWholeSize(bytes: number, bytesMax: number, isLowerBound = false): void {
  requireCollectionSize(bytes, bytesMax, isLowerBound);
  if (bytes > VALUE_BYTES_MAX)
    throw definite(
      'TOO_LARGE',
      `one request can store a collection of at most ${VALUE_BYTES_MAX} bytes; add the rest with commands`,
    );
}

/** @throws KvError `TOO_LARGE` */
export function requireCollectionSize(bytes: number, bytesMax: number, isLowerBound = false): void {
  if (bytes <= bytesMax) return;
  throw errorFor('collectionTooLarge', bytes, bytesMax, isLowerBound);
}
