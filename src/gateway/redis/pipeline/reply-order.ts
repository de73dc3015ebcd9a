/**
 * Sends replies in request order, whatever order the commands complete in.
 *
 * The command at the head of the queue writes directly to the outbox. A later command writes to a reorder buffer, which
 * is copied to the outbox when the command reaches the head. Replies suppressed by CLIENT REPLY are discarded.
 *
 * The reorder buffer empties only when no reply waits, which may never happen in a long pipeline. Replies that do not fit in its first
 * bytes therefore move to buffers of their own.
 */
import type { MemoryAccount } from '../../../scheduling/memory/account.ts';
import type { Outbox } from '../../../wire/outbox.ts';
import { HeldBytes } from '../../../wire/resp/held-bytes.ts';
import type { ByteSink } from '../../../wire/resp/reply-writer.ts';
import type { PipelineEntry } from './pipeline-entry.ts';
import { PIPELINE_DEPTH_MAX } from './pipeline-rule.ts';

const INDEX_MASK = PIPELINE_DEPTH_MAX - 1;
const COMMON_BYTES_MAX = 32 * 1024;
const COPIED_BYTES_MAX = 64 * 1024;

export class ReplyOrder {
  readonly #outbox: Outbox;
  readonly #entries: (PipelineEntry | undefined)[] = new Array(PIPELINE_DEPTH_MAX).fill(undefined);
  readonly #held = new HeldBytes();
  readonly #discarded = new HeldBytes();
  readonly #memory: MemoryAccount;
  readonly #separate = new Map<PipelineEntry, Uint8Array>();
  #separateBytes = 0;
  #onHead: Map<PipelineEntry, () => void> | undefined;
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

  /** The reply index of the latest command. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** The earliest command that has no reply yet. */
  get oldest(): PipelineEntry | undefined {
    return this.#entries[this.#head];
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
  push(entry: PipelineEntry): void {
    this.#entries[(this.#head + this.#count) & INDEX_MASK] = entry;
    entry.terms.replyIndex = ++this.#lastIndex;
    this.#count++;
    this.#running++;
  }

  /** Resolves once all earlier replies have been written. */
  async untilHead(entry: PipelineEntry): Promise<void> {
    if (this.#entries[this.#head] === entry) return;
    this.#onHead ??= new Map();
    await new Promise<void>((resolve) => this.#onHead!.set(entry, resolve));
    this.#onHead.delete(entry);
  }

  /** Returns the sink for the command's reply. */
  begin(entry: PipelineEntry): ByteSink {
    if (entry.isSilent) return this.#discarded;
    if (this.#entries[this.#head] === entry) return this.#outbox;
    entry.heldStart = this.#held.length;
    return this.#held;
  }

  /**
   * Completes a reply. If the command is at the head, sends the completed replies behind it too, and calls `onDequeued`
   * for each.
   */
  end(entry: PipelineEntry, onDequeued: (entry: PipelineEntry) => void): void {
    entry.isDone = true;
    entry.heldEnd = this.#held.length;
    this.#running--;
    if (entry.isSilent) this.#discarded.release();
    if (this.#entries[this.#head] !== entry) {
      if (entry.isSilent) return;
      if (entry.heldEnd > COMMON_BYTES_MAX) this.#moveOut(entry);
      else this.#heldCount++;
      return;
    }
    this.#dequeue(onDequeued);
    while (this.#count > 0 && this.#entries[this.#head]!.isDone) {
      const next = this.#entries[this.#head]!;
      if (!next.isSilent) this.#send(next);
      this.#dequeue(onDequeued);
    }
    if (this.#held.length > 0 && this.#heldCount === 0) this.#held.release();
    this.#onHead?.get(this.#entries[this.#head]!)?.();
  }

  #moveOut(entry: PipelineEntry): void {
    const reply = this.#held.take(entry.heldStart);
    this.#separate.set(entry, reply);
    this.#separateBytes += reply.length;
    this.#memory.addReordered(reply.length, entry.terms.replyIndex);
  }

  #send(entry: PipelineEntry): void {
    const { heldStart, heldEnd } = entry;
    if (heldEnd <= COMMON_BYTES_MAX) {
      this.#heldCount--;
      return this.#copy(this.#held.bytes.subarray(heldStart, heldEnd));
    }
    const reply = this.#separate.get(entry)!;
    this.#separate.delete(entry);
    this.#separateBytes -= reply.length;
    this.#memory.addReordered(-reply.length, entry.terms.replyIndex);
    if (reply.length <= COPIED_BYTES_MAX) this.#copy(reply);
    else this.#outbox.sendShared(reply);
  }

  #copy(reply: Uint8Array): void {
    const at = this.#outbox.reserve(reply.length);
    this.#outbox.bytes.set(reply, at);
  }

  #dequeue(onDequeued: (entry: PipelineEntry) => void): void {
    const entry = this.#entries[this.#head]!;
    this.#entries[this.#head] = undefined;
    this.#head = (this.#head + 1) & INDEX_MASK;
    this.#count--;
    onDequeued(entry);
  }
}
