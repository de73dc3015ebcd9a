/** What the event loop and the worker exchange during a long run. All of it is plain data (`ports/worker.ts`). */

import { definite, type ErrorCode, type KvError } from '../../base/errors.ts';
import {
  Collection,
  decodeValue,
  isCollection,
  isPaged,
  recordBytesOf,
} from '../../collections/collection.ts';
import type { NamedPage, PageRef } from '../../collections/tree/page-source.ts';
import type { EventOnKey, KeyEvent } from '../../ops/key-events.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { LimitError, type SizeLimits } from '../limits.ts';
import type { ListingQuery, ListingSource } from '../listings/listing.ts';

export interface RunTask {
  readonly program: unknown;
  readonly lent: readonly Uint8Array[];
  readonly isScript: boolean;
  /** The same for all runs of a transaction. */
  readonly seed: number;
  readonly nowMs: number;
  readonly isReadOnly: boolean;
  readonly limits: SizeLimits;
  /** Apart from those that the run earns. */
  readonly steps: number;
  /** All keys of the transaction, with or without a state. */
  readonly keyCount: number;
  /** The keys that have a state, in the blocks in which the worker asks for them. */
  readonly blocks: readonly (readonly string[])[];
  /** By block, what it costs to read its dropped values again. */
  readonly reloadSteps: readonly number[];
  readonly hasPredictions: boolean;
  readonly missingMin: number | undefined;
  /** The run may ask for the unlocked states of other keys. */
  readonly mayPeek: boolean;
  /** Otherwise it may guess that they are absent. */
  readonly mayGuess: boolean;
  readonly enabledEvents?: readonly KeyEvent[] | undefined;
  readonly paging: {
    readonly pageBytes: number;
    readonly plainStringBytesMax: number;
    /** New pages count from here. */
    readonly serial: readonly [hi: number, lo: number];
  };
}

/** Keys are stored keys in Latin-1. */
export interface Questions {
  block(index: number): readonly PlainState[];
  /** Undefined if another transaction holds the key. */
  peek(key: string): PlainState | undefined;
  pages(key: string, refs: readonly PageRef[]): readonly Uint8Array[];
  /** The low half of the key's hash. */
  hash(key: string): number;
  /** Reserves memory for this total of what the run keeps. */
  keep(bytes: number): void;
  listing: ListingSource['find'];
  positions: ListingSource['positionsOf'];
  randomPosition: ListingSource['randomPosition'];
  program(question: unknown): unknown;
}

export interface RunReport {
  /** Of a void run: the keys to add. */
  readonly missing?: readonly string[];
  /** Of any other run: the keys to add. It counts only if they are absent. */
  readonly guessed?: readonly string[];
  /** The listings that it lacked. */
  readonly wanted?: readonly ListingQuery[];
  readonly writes: readonly PlainWrite[];
  /** The writes count these after the lent buffers. */
  readonly buffers?: readonly Uint8Array[];
  readonly events?: readonly EventOnKey[] | undefined;
  readonly result?: unknown;
  readonly error?: PlainError;
}

export type PlainState = readonly [
  bytes: Uint8Array | undefined,
  holdsCollection: boolean,
  expiryMs: number,
  versionTime: number,
  versionNode: number,
  freshPages: readonly NamedPage[] | undefined,
];

/** A string within a lent buffer has only its position. */
export type PlainWrite =
  | readonly [key: string, state: PlainState]
  | readonly [key: string, expiryMs: number, buffer: number, start: number, length: number];

export type PlainError = readonly [code: ErrorCode, message: string, limit: keyof SizeLimits | undefined];

/** @param state its pages have names. */
export function plainState({ value, expiryMs, version }: FoundKey): PlainState {
  const pages = isPaged(value) ? value.freshPages : undefined;
  return [value && recordBytesOf(value), isCollection(value), expiryMs, version.time, version.node, pages];
}

export function stateOf([bytes, holdsCollection, expiryMs, time, node, pages]: PlainState): FoundKey {
  const value = bytes && (pages ? Collection.withPages(bytes, pages) : decodeValue(bytes, holdsCollection));
  return { value, expiryMs, version: { time, node } };
}

export function plainError(error: KvError): PlainError {
  return [error.code, error.message, error instanceof LimitError ? error.limit : undefined];
}

export function errorOf([code, message, limit]: PlainError, limits: SizeLimits): KvError {
  return limit === undefined ? definite(code, message) : new LimitError(limit, limits);
}
