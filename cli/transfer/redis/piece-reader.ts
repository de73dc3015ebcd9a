/** Requests the pieces of one collection, and chooses their sizes. */

import type { Collection, CollectionType } from '../../../src/collections/collection.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import type { StoreKey } from '../migration/store.ts';
import { accepted } from './key-replies.ts';
import { type Command, itemsIn } from './pipeline.ts';
import { type RedisServer, WORD_BYTES } from './server.ts';

export interface Shape {
  readonly type: CollectionType;
  readonly count: number;
  /** An estimate; undefined if there is none. */
  readonly bytes: number | undefined;
}

export interface Piece {
  /** A lower bound on its stored size. */
  readonly bytesMin: number;
  /** The items that it adds to a whole reply, beyond one for each element. */
  readonly nestedItems: number;
  /** Undefined if it is empty. @throws KeyProblem */
  convert(): Promise<Collection | undefined>;
}

export const PIECE_BYTES = 256 * 1024;
const PIECE_ELEMENTS_MAX = 1000;
/** One element can be most of a collection, so a piece counts as the whole, or as this if that size is unknown. */
const UNKNOWN_BYTES = 16 * 1024 * 1024;

export class PieceReader {
  readonly key: string;
  readonly #source: RedisServer;
  readonly #database: number;
  readonly #replyBytes: number;
  readonly #averageBytes: number;

  constructor(source: RedisServer, { database, name }: StoreKey, { count, bytes }: Shape) {
    this.key = name;
    this.#source = source;
    this.#database = database;
    this.#replyBytes = bytes ?? UNKNOWN_BYTES;
    this.#averageBytes = (bytes ?? 0) / (count || 1);
  }

  /** @throws KeyChanged or KeyProblem */
  async ask(command: Command): Promise<readonly Reply[]> {
    return itemsIn(accepted((await this.#source.send(this.#database, [command], this.#replyBytes))[0]));
  }

  /**
   * The elements to ask for after a piece of `count`. Small elements at the start say nothing about later ones, so the average
   * size bounds a piece too.
   */
  nextCount(count: number, { bytesMin, nestedItems }: Piece, averageBytes = this.#averageBytes): number {
    const elementBytes = Math.max((bytesMin + nestedItems * WORD_BYTES) / count, averageBytes);
    return Math.min(8 * count, Math.ceil(pieceBytes(this.#source) / elementBytes), PIECE_ELEMENTS_MAX);
  }
}

export function pieceBytes({ condition }: RedisServer): number {
  return Math.min(PIECE_BYTES, condition.windowBytes);
}
