/** Runs a pipeline's command alone. GET and SET use the store's callbacks instead of an operation, and so allocate nothing. */

import { latin1 } from '../../../base/bytes.ts';
import { storedKey } from '../../../base/databases.ts';
import type { ErrorCode } from '../../../base/errors.ts';
import type { Operation, ResultOf } from '../../../ops/table.ts';
import type { Payer } from '../../../scheduling/request-terms.ts';
import type { Message } from '../../../service/channels.ts';
import type { Executed } from '../../../service/execution/executor.ts';
import { executeAnyLength } from '../../../service/programs/long-writes.ts';
import type { Reader } from '../../../service/reads/in-order.ts';
import type { OperationRead } from '../../../service/reads/operation-read.ts';
import type { Answer } from '../../../service/reads/paced-evaluation.ts';
import type { Reads } from '../../../service/reads/reads.ts';
import type { Responder, ServiceSession } from '../../../service/session.ts';
import { holdsCollection, holdsPagedString, isAbsent, valueStart } from '../../../version/record.ts';
import { errorText, WRONG_TYPE } from '../errors.ts';
import type { CommandContext, Session } from '../execution/command-context.ts';
import type { Exchange } from '../execution/invocation.ts';
import { OperationRunner } from '../execution/operation-runner.ts';
import { type Reply, replyEntry } from '../replies.ts';
import type { Role } from './pipeline-rule.ts';

export interface OrderedExchange extends Exchange {
  readonly terms: Payer;
  readonly role: Role;
  readonly copiedKey: Uint8Array;
  readonly invocation: CommandContext;
  /** Performs the single store access of a command whose role is `read`. */
  readInOrder(responder: Responder): void;
}

const GET = { op: 'get' } as const;

export class DirectRunner extends OperationRunner implements Reader {
  readonly terms: Payer;
  readonly #store: ServiceSession;
  readonly #entry: OrderedExchange;
  #stringReader: OperationRead | undefined;
  /** That of a GET which is not read in order. */
  #r = 0;

  constructor(session: Session, entry: OrderedExchange) {
    super(session);
    this.terms = entry.terms;
    this.#store = session.store;
    this.#entry = entry;
  }

  override get(_context: CommandContext, r: number): void {
    this.#stringReader = undefined;
    if (this.#entry.role === 'read') this.#entry.readInOrder(this);
    else {
      this.#r = r;
      this.#store.get(this.#entry.key, r, 0, this, 0);
    }
  }

  override publish(context: CommandContext, message: Message): void {
    context.host.notify.pubsub.requireRoom();
    super.publish(context, message);
  }

  override put(
    _context: CommandContext,
    value: Uint8Array | undefined,
    start: number,
    length: number,
    expiryMs: number,
    w: number,
  ): void {
    this.#store.put(this.#entry.key, value, start, length, expiryMs, w, 0, this, 0);
  }

  protected override execute<O extends Operation>(
    context: CommandContext,
    key: Uint8Array,
    operation: O,
  ): Promise<Executed<ResultOf<O>>> {
    if (operation.op === 'changeCollection') {
      const writing = executeAnyLength(this.#store, { key, operation }, context.callContext());
      return writing as Promise<Executed<ResultOf<O>>>;
    }
    if (this.#entry.role !== 'read') return super.execute(context, key, operation);
    const name = latin1(storedKey(this.#store.database, key));
    return this.#reads.withReader(name, operation, this.terms, (reader) => this.#entry.readInOrder(reader));
  }

  stringReader(): OperationRead {
    if (this.#stringReader === undefined)
      this.#replyWith(
        this.#reads.withReader(latin1(this.#storedKey), GET, this.terms, (reader) => {
          this.#stringReader = reader;
        }),
      );
    return this.#stringReader!;
  }

  #replyWith(reading: Promise<Answer<ResultOf<typeof GET>>>): void {
    const reply = reading.then(({ result: { entry } }): Reply => {
      this.counters.onLookUp(entry === null);
      return (writer) => replyEntry(writer, entry);
    });
    this.#entry.invocation.replyWith(reply);
  }

  get #reads(): Reads {
    return this.#entry.invocation.host.service.reads;
  }

  get #storedKey(): Uint8Array {
    return storedKey(this.#store.database, this.#entry.copiedKey);
  }

  onRead(_token: number, bytes: Uint8Array, start: number, length: number): void {
    const isMissing = isAbsent(bytes, start, length);
    if (!isMissing && holdsPagedString(bytes, start)) {
      const request = { terms: this.terms, r: this.#r, timeoutMs: 0 };
      return this.#replyWith(
        this.#reads.readFrom(this.#storedKey, bytes.subarray(start, start + length), GET, request),
      );
    }
    this.counters.onLookUp(isMissing);
    if (!isMissing && holdsCollection(bytes, start)) return this.#entry.invocation.fail(WRONG_TYPE);
    if (isMissing) this.#entry.beginReply().nil();
    else {
      const at = valueStart(bytes, start);
      this.#entry.beginReply().bulk(bytes, at, start + length - at);
    }
    this.#entry.endReply(false);
  }

  onWritten(): void {
    this.#entry.beginReply().status('OK');
    this.#entry.endReply(false);
  }

  onError(_token: number, code: ErrorCode, message: string, definite: boolean): void {
    this.#entry.invocation.fail(errorText(code, message, definite), definite);
  }
}
