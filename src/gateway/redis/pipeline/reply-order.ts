/**
 * Sends replies in request order, whatever order the commands complete in.
 *
 * The command at the head of the queue writes directly to the outbox. A later command writes to a reorder buffer, which
 * is copied to the outbox when the command reaches the head. Replies suppressed by CLIENT REPLY are discarded.
 *
 * The reorder buffer empties only when no reply waits, which may never happen in a long pipeline. Replies that do not fit in its first
 * bytes therefore move to buffers of their own.
 */
import type { MemoryAccount } from '../../../scheduling/memory/account.js';
import type { Outbox } from '../../../wire/outbox.js';
import { HeldBytes } from '../../../wire/resp/held-bytes.js';
import type { ByteSink } from '../../../wire/resp/reply-writer.js';
import type { CommandContext } from '../execution/command-context.js';

/** The maximum number of commands in flight per connection. Must be a power of two. */
export const PIPELINE_DEPTH_MAX = 128;
const INDEX_MASK = PIPELINE_DEPTH_MAX - 1;
const COMMON_BYTES_MAX = 32 * 1024;
const COPIED_BYTES_MAX = 64 * 1024;

export class ReplyOrder {
  readonly #outbox: Outbox;
  readonly #contexts: (CommandContext | undefined)[] = new Array(PIPELINE_DEPTH_MAX).fill(undefined);
  readonly #held = new HeldBytes();
  readonly #discarded = new HeldBytes();
  readonly #memory: MemoryAccount;
  readonly #separate = new Map<CommandContext, Uint8Array>();
  #separateBytes = 0;
  /** The number of replies in `#held`. */
  #heldCount = 0;
  #lastIndex = 0;
  #head = 0;
  #count = 0;
  #running = 0;

  constructor(outbox: Outbox, memory: MemoryAccount) {
    this.#memory = memory;
    this.#outbox = outbox;
  }

  /** Commands whose replies have not been written to the client. */
  get count(): number {
    return this.#count;
  }

  /** Commands that have no reply yet. */
  get running(): number {
    return this.#running;
  }

  /** Bytes of the replies that wait for an earlier one. */
  get heldBytes(): number {
    return this.#held.length + this.#separateBytes;
  }

  get isFull(): boolean {
    return this.#count === PIPELINE_DEPTH_MAX;
  }

  /** Appends a command. The queue must not be full. */
  push(context: CommandContext): void {
    this.#contexts[(this.#head + this.#count) & INDEX_MASK] = context;
    context.replyIndex = ++this.#lastIndex;
    this.#count++;
    this.#running++;
  }

  /** Returns the sink for the command's reply. */
  begin(context: CommandContext): ByteSink {
    if (context.isSilent) return this.#discarded;
    if (this.#contexts[this.#head] === context) return this.#outbox;
    context.heldStart = this.#held.length;
    return this.#held;
  }

  /**
   * Completes a reply. If the command is at the head, sends the completed replies behind it too, and calls `onDequeued`
   * for each.
   */
  end(context: CommandContext, onDequeued: (context: CommandContext) => void): void {
    context.isDone = true;
    context.heldEnd = this.#held.length;
    this.#running--;
    if (context.isSilent) this.#discarded.release();
    if (this.#contexts[this.#head] !== context) {
      if (context.isSilent) return;
      if (context.heldEnd > COMMON_BYTES_MAX) this.#moveOut(context);
      else this.#heldCount++;
      return;
    }
    this.#dequeue(onDequeued);
    while (this.#count > 0 && this.#contexts[this.#head]!.isDone) {
      const next = this.#contexts[this.#head]!;
      if (!next.isSilent) this.#send(next);
      this.#dequeue(onDequeued);
    }
    if (this.#held.length > 0 && this.#heldCount === 0) this.#held.release();
  }

  #moveOut(context: CommandContext): void {
    const reply = this.#held.take(context.heldStart);
    this.#separate.set(context, reply);
    this.#separateBytes += reply.length;
    this.#memory.addReordered(reply.length, context.replyIndex);
  }

  #send(context: CommandContext): void {
    const { heldStart, heldEnd } = context;
    if (heldEnd <= COMMON_BYTES_MAX) {
      this.#heldCount--;
      return this.#copy(this.#held.bytes.subarray(heldStart, heldEnd));
    }
    const reply = this.#separate.get(context)!;
    this.#separate.delete(context);
    this.#separateBytes -= reply.length;
    this.#memory.addReordered(-reply.length, context.replyIndex);
    if (reply.length <= COPIED_BYTES_MAX) this.#copy(reply);
    else this.#outbox.sendShared(reply);
  }

  #copy(reply: Uint8Array): void {
    const at = this.#outbox.reserve(reply.length);
    this.#outbox.bytes.set(reply, at);
  }

  #dequeue(onDequeued: (context: CommandContext) => void): void {
    const context = this.#contexts[this.#head]!;
    this.#contexts[this.#head] = undefined;
    this.#head = (this.#head + 1) & INDEX_MASK;
    this.#count--;
    onDequeued(context);
  }
}
