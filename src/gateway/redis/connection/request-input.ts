/**
 * The input of a Redis connection: feeds the parser, counts its bytes against the memory budget, and applies backpressure.
 *
 * A request that must wait stays in the parser, which delivers it again later, and the socket is paused.
 */

import { UNRESERVED_BYTES_MAX } from '../../../scheduling/memory/ledger.ts';
import { REQUEST_LIMITS } from '../../../wire/resp/limits.ts';
import { type RequestHandler, RequestParser } from '../../../wire/resp/request-parser.ts';
import type { Session } from '../execution/command-context.ts';
import type { PipelineInput } from '../pipeline/pipeline.ts';

/** Before an indeterminate outcome is reported, requests are received until none arrives for one interval, within these limits. */
const BACKLOG_INTERVAL_MS = 20;
const BACKLOG_INTERVALS_MAX = 25;
const BACKLOG_BYTES_MAX = 8 * 1024 * 1024;

interface InputSession extends Session, RequestHandler {
  hasHeldInput(): boolean;
}

export class RequestInput implements PipelineInput {
  readonly parser: RequestParser;
  /** Total bytes received. */
  receivedOffset = 0;
  /** The connection is closing, and takes no more requests. */
  isStopped = false;
  /** No further input will arrive. The requests that have arrived still run. */
  hasEnded = false;
  /** A request waits in the parser. */
  isWaiting = false;
  readonly #session: InputSession;
  /** Indeterminate outcomes that are not sent yet, a blocked command and a streamed reply. */
  #backlogReaders = 0;
  /** The requests that wait in the parser, as last reported to the memory account. */
  #parkedBytes = 0;
  /** The parser is delivering the requests that had to wait. */
  #isResuming = false;
  #isSocketPaused = false;

  constructor(session: InputSession) {
    this.#session = session;
    this.parser = new RequestParser(session, REQUEST_LIMITS);
  }

  get bytes(): number {
    return this.parser.pendingBytes + this.parser.heldBytes;
  }

  /** The client may be unable to send the rest of its pipeline. */
  get isSocketPaused(): boolean {
    return this.#isSocketPaused;
  }

  /** Whether the client has ended its input, and every request has been delivered. */
  get isExhausted(): boolean {
    return this.hasEnded && !this.isWaiting && !this.#isResuming;
  }

  /** Whether the rest of a request has yet to arrive. */
  get isReceivingRequest(): boolean {
    return this.parser.hasPartialRequest && !this.isWaiting && !this.#session.hasHeldInput();
  }

  push(bytes: Uint8Array): void {
    this.receivedOffset += bytes.length;
    this.#session.host.statistics.inputBytes += bytes.length;
    this.parser.push(bytes);
    this.countMemory();
    // The parser keeps the input received so far. Further input stays in the socket.
    if (this.isWaiting && !this.#isReadingBacklog()) {
      this.#isSocketPaused = true;
      this.#session.connection.pause();
    }
  }

  countMemory(): void {
    const { account } = this.#session.memory;
    const { pendingBytes, heldBytes } = this.parser;
    // The budget waits for running requests to end. Those behind a blocked command may never start, so they count as incomplete.
    const isBlocked = this.#session.waiting !== undefined;
    account.setReceiving(pendingBytes + (isBlocked ? heldBytes : 0), this.#session.transaction.heldBytes);
    const parkedBytes = heldBytes > UNRESERVED_BYTES_MAX && !isBlocked ? heldBytes : 0;
    if (parkedBytes !== this.#parkedBytes) account.addRunning(parkedBytes - this.#parkedBytes);
    this.#parkedBytes = parkedBytes;
  }

  /** Delivers the waiting requests again. */
  resume(): void {
    this.isWaiting = false;
    this.#isResuming = true;
    this.parser.resume();
    this.countMemory();
    this.#isResuming = false;
    if (!this.isWaiting) this.#resumeSocket();
  }

  stop(): void {
    this.isStopped = true;
    this.parser.stop();
  }

  /** Until {@link endBacklog}, the socket is read even while a request waits. */
  beginBacklog(): void {
    this.#backlogReaders++;
    if (this.#isReadingBacklog()) this.#resumeSocket();
  }

  endBacklog(): void {
    this.#backlogReaders--;
  }

  /** Receives the requests that a paused socket has held up in the network. */
  receiveBacklog(onReceived: () => void): void {
    const awaitSilence = (intervals: number, offset: number): void => {
      this.#session.clock.setTimer(BACKLOG_INTERVAL_MS, () => {
        const isSilent = this.receivedOffset === offset && !this.#session.hasHeldInput();
        if (isSilent || intervals === 1) onReceived();
        else awaitSilence(intervals - 1, this.receivedOffset);
      });
    };
    if (this.isStopped || this.hasEnded) onReceived();
    else awaitSilence(BACKLOG_INTERVALS_MAX, this.receivedOffset);
  }

  #isReadingBacklog(): boolean {
    return this.#backlogReaders > 0 && this.parser.heldBytes < BACKLOG_BYTES_MAX;
  }

  #resumeSocket(): void {
    if (!this.#isSocketPaused) return;
    this.#isSocketPaused = false;
    this.#session.connection.resume();
  }
}
