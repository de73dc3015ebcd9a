/** What a caller asks of a transaction, and what it gets back. */

import type { DeletedKeys } from '../base/deleted-keys.ts';
import { assert } from '../base/errors.ts';
import type { EventOnKey, PublicationId } from '../ops/key-events.ts';
import type { Watch } from '../ops/sequence.ts';
import type { ListingQuery } from './listings/listing.ts';
import type { TransactionId } from './protocol/intent.ts';
import type { TransactionView } from './view.ts';

export interface TransactionRequest<R> {
  /** May be empty, or repeat a key. A run that touches another key is repeated with that key added. */
  readonly keys: readonly Uint8Array[];
  /** In place of very many `keys`, whose arrays would take more memory: the stored keys in Latin-1. */
  readonly keyNames?: ReadonlySet<string> | undefined;
  /** By stored key in Latin-1. The transaction does nothing if one of them has changed. */
  readonly watched?: ReadonlyMap<string, Watch> | undefined;
  /** The listings that it is known to need. Loading them first saves an attempt. */
  readonly listings?: readonly ListingQuery[] | undefined;
  /** It runs on a snapshot, and a write throws. */
  readonly isReadOnly?: boolean | undefined;
  /** Its result contains versions that it has read. On one key, it then shares its step with no earlier write. */
  readonly returnsVersions?: boolean | undefined;
  /** Its client has claimed the keys, so it must not wait for claims. */
  readonly hasClaim?: boolean | undefined;
  /** On one key, it leaves a receipt, from which it learns the outcome of an indeterminate write. */
  readonly settles?: boolean | undefined;
  /** It serves a blocked client, and so yields to none. */
  readonly isForWaiter?: boolean | undefined;
  /** 0 or absent for the default. */
  readonly timeoutMs?: number | undefined;
  /** It fails instead of becoming large, because its caller can split it. */
  readonly staysSmall?: boolean | undefined;
  /**
   * It only deletes its keys, and its caller deletes them one by one after a definite error. It therefore locks no absent key,
   * copies no value into an intent on a full disk, and does not wait for replicas to return. It ends once its keys are released.
   */
  readonly isSplittableDelete?: boolean | undefined;
  /** It has proved long as an atomic operation, so it starts on the worker. It needs a program. */
  readonly startsOnWorker?: boolean | undefined;
  /** For a request that can be very long. */
  readonly inputSize?: InputSize | undefined;
  /** Lets the transaction be forwarded while nodes contend for its keys, and lets a long run leave the event loop. */
  readonly program?: Program<R> | undefined;
  /** Its first script, for reports. */
  readonly script?: { readonly sha: string; readonly functionName?: string | undefined } | undefined;
  /** Set if a run may have messages to publish. */
  readonly publisher?: Publisher<R> | undefined;
  /** It is known to publish, so it needs an attempt even for one key. */
  readonly publishes?: boolean | undefined;
  /** Set if another member has forwarded it. */
  readonly sender?: Sender | undefined;
  /**
   * Pure: it may run several times, and only the last run counts. If that run throws, nothing is written. The result
   * must not refer to values of the view.
   */
  run(view: TransactionView): R;
}

/** Sends a run's messages. Resolves when the subscribers' nodes have confirmed them, or have failed to. Never rejects. */
export interface Publication {
  (id?: PublicationId): Promise<unknown>;
  /** The run has later requests of a pipeline, whose writes must stay invisible until the delivery. */
  readonly precedesWrites?: boolean;
}

export interface Publisher<R> {
  /** Whether its messages need not wait for anything else of its client. Only then may the arbiter publish them. */
  isNext(): boolean;
  /** Called directly after each run. If it throws, the run counts as one that has thrown. @returns undefined if there are no messages. */
  publicationOf(result: R): Publication | undefined;
}

export interface InputSize {
  /** The scripts among its commands. */
  readonly scripts?: number;
  /** Of its keys and values. It will probably write as much. */
  readonly bytes: number;
  /** What the caller's account counts for it while it runs. */
  readonly heldBytes: number;
}

/** Not committed: a watched key has changed. */
export type TransactionOutcome<R> =
  { readonly isCommitted: true; readonly result: R } | { readonly isCommitted: false };

/** For a transaction without watched keys. */
export function resultOf<R>(outcome: TransactionOutcome<R>): R {
  assert(outcome.isCommitted, 'a transaction without watched keys commits or throws');
  return outcome.result;
}

/** A transaction's function as data, so that another node or the worker can run it. */
export interface Program<R> {
  /** Includes the caller's identity. Undefined if the function cannot run elsewhere. */
  encode(): Uint8Array | undefined;
  /** Takes the place of the last run, once that is known to count. */
  decodeResult(bytes: Uint8Array): R;
  /** Called once a run has proved long. @throws KvError, definite. */
  forWorker(): WorkerProgram<R>;
}

/** A program for this node's worker thread. Its size has no limit. All that crosses is plain data (`ports/worker.ts`). */
export interface WorkerProgram<R> {
  readonly input: unknown;
  /** Buffers that never change. A value that a run writes from one of them returns as its position, and needs no further copy. */
  readonly lent?: readonly Uint8Array[];
  /** The name of the user for which it runs. */
  readonly user: string;
  /** SCRIPT KILL may end it. */
  readonly isScript: boolean;
  /** The first stored function that it calls. */
  readonly functionName?: string | undefined;
  /** Serves a question that the program asks of its node. */
  answer(question: unknown): unknown;
  /** @throws what the function would have thrown. */
  resultOf(result: unknown): R;
}

/** The member that has forwarded a transaction. */
export interface Sender {
  readonly name: string;
  /** Whether this node may publish the transaction's messages. */
  readonly mayPublish: boolean;
  /** Set if the sender repeats the events and messages when this node does not report back. */
  readonly publicationId: PublicationId | undefined;
  /** The transaction shares a key with transactions from these members. */
  onMet(sources: ReadonlySet<string | undefined>): void;
  /** The committed run has deleted these keys. */
  onDeleted(deleted: DeletedKeys): void;
  /** Whether the sender agrees that this round of this attempt commits the outcome. Never rejects. */
  offer(
    id: TransactionId,
    round: number,
    outcome: TransactionOutcome<unknown>,
    events?: readonly EventOnKey[],
  ): Promise<boolean>;
}
