/**
 * Decides where a write runs. While several coordinators contend for a key, each forwards its writes to the key's first responsive replica, where
 * they share one queue. The writes that wait for a key travel as one batch, and one batch per key is in flight at a time.
 * A node also forwards single commands on a paged collection whose pages it would have to fetch.
 *
 * Writes with an id are never forwarded: the client library sends them to the first replica itself, at once or after a redirect.
 */

import { copyBytes, latin1 } from '../../base/bytes.ts';
import { definite, type ErrorCode, indefinite } from '../../base/errors.ts';
import { isVersionPair } from '../../ops/keys.ts';
import { areMaps, encodedBytesMax } from '../../ops/sequence.ts';
import type { Operation, ResultOf } from '../../ops/table.ts';
import { NODE_TERMS } from '../../scheduling/request-terms.ts';
import { arrayField, type Body } from '../../wire/body.ts';
import { handle } from '../../wire/peer-rpc.ts';
import { type Executed, type Execution, type Executor, RequestRedirected } from './executor.ts';
import {
  ANSWER_BYTES_MAX,
  CHANGES,
  forwardingTarget,
  forwardTimeoutMs,
  treeTarget,
} from './forwarded-batch.ts';
import type { ReceiptForwarder } from './receipt-forwarder.ts';

interface Waiting {
  readonly operation: Operation;
  readonly execution: Execution;
  /** Monotonic. */
  deadlineMs: number;
  /** Its deadline passes only between batches, and starts over after each one that does not fail. */
  readonly followsProgress: boolean;
  readonly resolve: (executed: Executed | Promise<Executed>) => void;
  readonly reject: (error: unknown) => void;
  /** It is in a batch that has been sent, so it may have taken effect. */
  isSent: boolean;
}

/** With less time left, a write runs locally. */
const TIME_LEFT_MS_MIN = 200;
/** Larger operations run locally too, because sending them twice costs more than the contention. */
const OPERATION_BYTES_MAX = 4096;
/** Room for the fields around a sequence's operations, or around its answers. */
const SEQUENCE_ENVELOPE_BYTES = 128;
const BATCH_MAX = 500;
/** Beyond this many waiting writes, further ones run locally, where they count against the coordinator's limits. */
const WAITING_MAX = 20_000;
const SWEEP_MS = 50;
const OVERDUE = 'the forwarded atomic operation timed out';
/** They have no account. With a client's own, the whole batch would be dropped when that client leaves. */
const RETRY_TERMS = NODE_TERMS.with({ timeout: 'retry' });

export class Forwarding {
  readonly handlers = [handle(CHANGES, (request, { name }) => this.#forwarder.onChanges(request, name))];
  readonly #executor: Executor;
  readonly #forwarder: ReceiptForwarder;
  /** By key, the writes that wait for the batch in flight. */
  readonly #queues = new Map<string, Waiting[]>();
  /** All writes that have not been answered. */
  readonly #unanswered = new Set<Waiting>();
  #willSweep = false;

  constructor(executor: Executor, forwarder: ReceiptForwarder) {
    this.#executor = executor;
    this.#forwarder = forwarder;
  }

  /** Executes a write on this node, or on the key's forwarding target. */
  write<O extends Operation>(
    key: Uint8Array,
    operation: O,
    execution: Execution,
  ): Promise<Executed<ResultOf<O>>> {
    const executor = this.#executor;
    if (execution.identity?.mayRedirect === true) {
      const redirect = (bytes: Uint8Array) =>
        forwardingTarget(executor, bytes) && Promise.reject(new RequestRedirected());
      return redirect(key) ?? executor.write(key, operation, execution, redirect);
    }
    if (execution.identity !== undefined) return executor.write(key, operation, execution);
    const deadlineMs = this.#deadlineIn(execution.timeoutMs);
    const forward = (bytes: Uint8Array) => this.#forward(bytes, operation, execution, deadlineMs);
    return (
      (forward(key) as Promise<Executed<ResultOf<O>>> | undefined) ??
      executor.write(key, operation, execution, forward)
    );
  }

  /** @param timeoutMs 0 for the default. */
  #deadlineIn(timeoutMs: number): number {
    const { clock, coordinator } = this.#executor;
    return clock.monotonicMs() + (timeoutMs || coordinator.roundTrips.requestTimeoutMs);
  }

  /** Undefined if the write should run here. */
  #forward(
    key: Uint8Array,
    whole: Operation,
    execution: Execution,
    deadlineMs: number,
  ): Promise<Executed> | undefined {
    const hasTarget =
      forwardingTarget(this.#executor, key) !== undefined || this.#lacksPages(key, whole, execution);
    if (!hasTarget || this.#unanswered.size >= WAITING_MAX) return undefined;
    if (deadlineMs - this.#executor.clock.monotonicMs() < TIME_LEFT_MS_MIN) return undefined;
    const operation = partToForward(whole);
    if (encodedBytesMax(operation) > OPERATION_BYTES_MAX) return undefined;
    const followsProgress = execution.timeoutMs === 0 && !execution.terms.counts('slow replicas');
    return new Promise((resolve, reject) => {
      const waiting = { operation, execution, deadlineMs, followsProgress, resolve, reject, isSent: false };
      this.#unanswered.add(waiting);
      this.#sweepLater();
      const name = latin1(key);
      const queue = this.#queues.get(name);
      if (queue !== undefined) queue.push(waiting);
      else void this.#drain(name, copyBytes(key), [waiting]);
    });
  }

  /**
   * A single command would fetch its pages level by level, so a replica runs it sooner. A sequence fetches them for all
   * its commands together. Writes with an `order` stay, because a local one could overtake a forwarded one.
   */
  #lacksPages(key: Uint8Array, { op }: Operation, { order }: Execution): boolean {
    if (op !== 'changeCollection' || order !== undefined) return false;
    const executor = this.#executor;
    const { remoteTrees } = executor.coordinator.pages;
    return (
      !remoteTrees.isEmpty &&
      remoteTrees.onRequest(executor.keyRef(key), 'write') &&
      treeTarget(executor, key) !== undefined
    );
  }

  async #drain(name: string, key: Uint8Array, queue: Waiting[]): Promise<void> {
    this.#queues.set(name, queue);
    // The writes of a local batch are handed over one by one. If the first left alone, the rest would wait for its reply.
    await Promise.resolve();
    while (queue.length > 0) {
      const nowMs = this.#executor.clock.monotonicMs();
      const taken = queue.splice(0, batchLength(queue));
      for (const waiting of taken) if (waiting.deadlineMs <= nowMs) this.#expire(waiting);
      const batch = taken.filter((waiting) => this.#unanswered.has(waiting));
      if (batch.length === 0) continue;
      try {
        queue.unshift(...(await this.#send(key, batch, nowMs)));
        const deadlineMs = this.#deadlineIn(0);
        for (const waiting of queue) if (waiting.followsProgress) waiting.deadlineMs = deadlineMs;
      } catch (error) {
        // The target may have committed the batch, and died before it published the events.
        this.#executor.coordinator.events?.onLoss([name]);
        for (const waiting of batch) if (this.#unanswered.delete(waiting)) waiting.reject(error);
      }
    }
    this.#queues.delete(name);
  }

  /** @returns the writes that the target left out, and that wait for the next batch. */
  async #send(key: Uint8Array, batch: readonly Waiting[], nowMs: number): Promise<readonly Waiting[]> {
    for (const waiting of batch) waiting.isSent = true;
    const deadlinesMs = batch.map(({ deadlineMs }) => deadlineMs);
    const reply = await this.#forwarder.forward(
      {
        key,
        changes: batch.map(({ operation }) => operation),
        wantsVersion: wantsVersion(batch.at(-1)!),
        retryTerms: batch.some(({ followsProgress }) => followsProgress) ? RETRY_TERMS : undefined,
      },
      Math.min(forwardTimeoutMs(this.#executor), Math.ceil((Math.min(...deadlinesMs) - nowMs) / 2)),
      Math.max(...deadlinesMs),
    );
    const answers = reply === undefined ? [] : arrayField(reply, 'answers');
    if (!areMaps(answers) || answers.length > batch.length) throw malformed();
    for (const [i, answer] of answers.entries()) this.#answer(batch[i]!, answer);
    const rest = batch.slice(answers.length);
    for (const waiting of rest) waiting.isSent = false;
    if (answers.length > 0) return rest;
    // Either nothing could be forwarded, or the first result alone is too large for a batch.
    for (const waiting of rest.splice(0, reply === undefined ? rest.length : 1)) this.#runHere(key, waiting);
    return rest;
  }

  #answer(waiting: Waiting, { version, ...result }: Body): void {
    if (!isVersionPair(version)) throw malformed();
    if (!this.#unanswered.delete(waiting)) return;
    if (result.code !== undefined) waiting.reject(definite(result.code as ErrorCode, String(result.message)));
    else waiting.resolve({ result, version: { time: version[0], node: version[1] } });
  }

  #runHere(key: Uint8Array, waiting: Waiting): void {
    if (!this.#unanswered.delete(waiting)) return;
    const timeoutMs = waiting.followsProgress
      ? 0
      : Math.max(1, waiting.deadlineMs - this.#executor.clock.monotonicMs());
    waiting.resolve(this.#executor.write(key, waiting.operation, { ...waiting.execution, timeoutMs }));
  }

  #sweepLater(): void {
    if (this.#willSweep || this.#unanswered.size === 0) return;
    this.#willSweep = true;
    this.#executor.clock.setTimer(SWEEP_MS, () => this.#sweep());
  }

  /**
   * Writes in one batch or queue have different deadlines. The sweep is deliberately late, because the executing node's
   * error is more informative.
   */
  #sweep(): void {
    this.#willSweep = false;
    const overdueMs = this.#executor.clock.monotonicMs() - SWEEP_MS;
    for (const waiting of this.#unanswered)
      if (!waiting.followsProgress && waiting.deadlineMs <= overdueMs) this.#expire(waiting);
    this.#sweepLater();
  }

  #expire(waiting: Waiting): void {
    if (this.#unanswered.delete(waiting))
      waiting.reject((waiting.isSent ? indefinite : definite)('QUORUM_TIMEOUT', OVERDUE));
  }
}

/** A sequence that may end early is cut to what can be forwarded, unless nothing of it can. */
function partToForward(operation: Operation): Operation {
  if (operation.op !== 'sequence' || operation.answerBytesMax === undefined) return operation;
  let bytes = SEQUENCE_ENVELOPE_BYTES;
  const end = operation.operations.findIndex((each) => {
    bytes += encodedBytesMax(each);
    return bytes > OPERATION_BYTES_MAX;
  });
  if (end === 0) return operation;
  return {
    ...operation,
    operations: end < 0 ? operation.operations : operation.operations.slice(0, end),
    answerBytesMax: Math.min(operation.answerBytesMax, ANSWER_BYTES_MAX - SEQUENCE_ENVELOPE_BYTES),
  };
}

/** A batch ends with the first write that needs a version of its own. */
function batchLength(queue: readonly Waiting[]): number {
  for (let i = 0; i < Math.min(queue.length, BATCH_MAX); i++) if (wantsVersion(queue[i]!)) return i + 1;
  return BATCH_MAX;
}

function wantsVersion({ execution }: Waiting): boolean {
  return execution.wantsVersion === true;
}

function malformed(): Error {
  return indefinite('PROTOCOL', 'the reply to forwarded operations is malformed');
}
