/** One long reply, which is made piece by piece from a pinned root as its reader asks. It keeps no pages between two pieces. */

import { assert, definite, type KvError } from '../../base/errors.ts';
import type { Semaphore } from '../../base/semaphore.ts';
import type { CommandArgs, NextPiece } from '../../ops/collections/operations.ts';
import { clientGoneError, type MemoryAccount } from '../../scheduling/memory/account.ts';
import type { Payer } from '../../scheduling/request-terms.ts';
import { ResultMemory } from '../../scheduling/result-memory.ts';
import type { PinnedCollection } from './pinned-collection.ts';

export interface StreamedRead {
  readonly operation: CommandArgs;
  readonly rest: NextPiece;
  /** The stream ends with it. */
  readonly account: MemoryAccount;
}

export interface StreamParts {
  readonly collection: PinnedCollection;
  /** Shared by the streams of a node. */
  readonly turns: Semaphore;
  readonly nextTurn: () => Promise<void>;
  readonly onEnd: () => void;
}

export class ReplyStream {
  /** The number of pieces so far. */
  pieces = 0;
  readonly #read: StreamedRead;
  readonly #parts: StreamParts;
  #rest: NextPiece | undefined;
  #failure: KvError | undefined;
  /** Predicts the next piece, so that a stream waits for memory before it does the work. */
  #lastBytes: number;

  constructor(read: StreamedRead, parts: StreamParts) {
    this.#read = read;
    this.#parts = parts;
    this.#rest = read.rest;
    this.#lastBytes = read.operation.pieceBytes!;
  }

  get isComplete(): boolean {
    return this.#rest === undefined;
  }

  /** The next piece, which may be empty. The last one releases the root. @throws KvError, and then the stream has not advanced. */
  async next(payer: Payer): Promise<Uint8Array> {
    const { operation } = this.#read;
    const { collection, turns, nextTurn, onEnd } = this.#parts;
    const rest = this.#rest;
    assert(rest !== undefined, 'a stream is read only until it is complete');
    const make = async (memory: ResultMemory) => {
      await nextTurn();
      this.#requireOpen();
      memory.cover(this.#lastBytes);
      const piece = await collection.evaluate(rest);
      memory.cover(piece.reply.length);
      return piece;
    };
    const piece = await new ResultMemory(payer).run((memory) => turns.run(1, () => make(memory)));
    if (this.#rest !== rest) throw definite('CONFLICT', 'another request has taken this piece of the reply');
    this.#rest = piece.rest;
    // The margin saves a repetition if the next piece is a little larger.
    this.#lastBytes = Math.min(Math.ceil(1.25 * piece.reply.length), 8 * operation.pieceBytes!);
    this.pieces++;
    if (this.isComplete) onEnd();
    return piece.reply;
  }

  /** Releases the root. Later pieces fail with `cause`. */
  close(cause = clientGoneError()): void {
    this.#failure ??= cause;
    this.#parts.onEnd();
  }

  #requireOpen(): void {
    if (this.#read.account.isClosed) this.close();
    if (this.#failure !== undefined) throw this.#failure;
  }
}
