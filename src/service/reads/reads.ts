/**
 * Runs the read operations of a node. A caller whose reads have an order passes their readers to a {@link SharedRead} of its own.
 *
 * The reads of other callers are shared here, if they are commands on one collection. The first starts at once, and those that arrive
 * before the next microtask form a group. Its quorum read starts once the group is closed, as rule 1 of `shared-read.ts` requires.
 */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import type { Operation, ResultOf } from '../../ops/table.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { Responder } from '../../replication/peer.ts';
import type { Payer } from '../../scheduling/request-terms.ts';
import type { LongReads } from './long-reads.ts';
import { OperationRead } from './operation-read.ts';
import { type Answer, PacedEvaluation } from './paced-evaluation.ts';
import type { ReplyStreams } from './reply-streams.ts';
import { SharedRead } from './shared-read.ts';

const GROUP_READERS_MAX = 128;
/** A client sends its remaining time, so the timeouts in a group may differ by this much. */
const TIMEOUT_STEP_MS = 50;

export interface ReadRequest {
  readonly terms: Payer;
  /** 0 for the default. */
  readonly r: number;
  /** 0 for the default. */
  readonly timeoutMs: number;
}

export type QuorumRead = (key: Uint8Array, request: ReadRequest, responder: Responder) => void;

interface Group {
  readonly name: string;
  /** That of the first reader. */
  readonly request: ReadRequest;
  readonly readers: OperationRead[];
}

export class Reads {
  readonly coordinator: Coordinator;
  /** Without them, no operation may have `pieceBytes`. */
  readonly streams: ReplyStreams | undefined;
  readonly #quorumRead: QuorumRead;
  readonly #evaluation: PacedEvaluation;
  /** The keys that were read since the last microtask, in Latin-1, each with the group that has formed since. */
  readonly #groups = new Map<string, Group | undefined>();

  constructor(
    clock: Clock,
    coordinator: Coordinator,
    quorumRead: QuorumRead,
    streams?: ReplyStreams,
    long?: LongReads,
  ) {
    this.streams = streams;
    this.coordinator = coordinator;
    this.#quorumRead = quorumRead;
    this.#evaluation = new PacedEvaluation(clock, coordinator, streams, long);
  }

  /**
   * Creates the reader of an operation.
   * @param name the stored key in Latin-1.
   * @param submit passes the reader to a {@link SharedRead}, or to `answerInOrder`.
   */
  withReader<O extends Operation>(
    name: string,
    operation: O,
    terms: Payer,
    submit: (reader: OperationRead) => void,
  ): Promise<Answer<ResultOf<O>>> {
    return new Promise<Answer>((resolve, reject) =>
      submit(new OperationRead(this.#evaluation, { name, operation, terms }, resolve, reject)),
    ) as Promise<Answer<ResultOf<O>>>;
  }

  /** A read that need not follow any request in flight. The key is copied. */
  read<O extends Operation>(
    key: Uint8Array,
    operation: O,
    request: ReadRequest,
  ): Promise<Answer<ResultOf<O>>> {
    const name = latin1(key);
    return this.withReader(name, operation, request.terms, (reader) => {
      const mayShare = operation.op === 'readCollection';
      if (mayShare && this.#groups.has(name)) return this.#join(name, request, reader);
      if (mayShare) this.#openGroups(name);
      this.#start({ name, request, readers: [reader] }, key);
    });
  }

  /** {@link read} on the record that a quorum read has just returned. @param key a stored key. It is copied, like the record. */
  readFrom<O extends Operation>(
    key: Uint8Array,
    record: Uint8Array,
    operation: O,
    request: ReadRequest,
  ): Promise<Answer<ResultOf<O>>> {
    const name = latin1(key);
    return this.withReader(name, operation, request.terms, (reader) =>
      this.#sharedRead({ name, request, readers: [reader] }).onRead(0, record, 0, record.length),
    );
  }

  #openGroups(name: string): void {
    if (this.#groups.size === 0) void Promise.resolve().then(() => this.#startAll());
    this.#groups.set(name, undefined);
  }

  #join(name: string, request: ReadRequest, reader: OperationRead): void {
    const group = this.#groups.get(name);
    if (group !== undefined && mayJoin(group, request)) return void group.readers.push(reader);
    this.#groups.set(name, { name, request, readers: [reader] });
    if (group !== undefined) this.#start(group);
  }

  #startAll(): void {
    const groups = [...this.#groups.values()];
    this.#groups.clear();
    for (const group of groups) if (group !== undefined) this.#start(group);
  }

  #start(group: Group, key = latin1Bytes(group.name)): void {
    this.#quorumRead(key, group.request, this.#sharedRead(group));
  }

  #sharedRead({ name, request, readers }: Group): SharedRead {
    const read = new SharedRead(this.coordinator, {
      isOrdered: false,
      holdKey: () => (responder) => this.#quorumRead(latin1Bytes(name), request, responder),
      onFault: (error) => {
        for (const reader of readers) reader.reject(error);
      },
    });
    read.start(readers[0]!);
    for (let i = 1; i < readers.length; i++) read.share(readers[i]!);
    return read;
  }
}

function mayJoin({ request: first, readers }: Group, request: ReadRequest): boolean {
  const [own, other] = [first.terms, request.terms];
  const isAlike =
    first.r === request.r &&
    own.origin === other.origin &&
    own.account === other.account &&
    own.timeout === other.timeout;
  return (
    isAlike &&
    readers.length < GROUP_READERS_MAX &&
    (first.timeoutMs === 0) === (request.timeoutMs === 0) &&
    Math.abs(first.timeoutMs - own.waitedMs - (request.timeoutMs - other.waitedMs)) <= TIMEOUT_STEP_MS
  );
}
