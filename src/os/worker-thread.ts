/**
 * The worker port on `node:worker_threads`, and the thread's side of it.
 *
 * Both sides send values as slices. The thread waits for a reply to each of its own, and the event loop handles one slice per turn.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  MessageChannel,
  type MessagePort,
  receiveMessageOnPort,
  Worker as Thread,
  workerData,
} from 'node:worker_threads';
import { definite, type KvError, messageOf } from '../base/errors.ts';
import { type Slice, SliceJoiner, slicesOf } from '../base/slices.ts';
import type { ProcessMemory } from '../ports/usage.ts';
import { OutOfMemory, type Worker, type WorkerMain } from '../ports/worker.ts';

export interface WorkerThreadOptions {
  /** A module that calls {@link serveIfWorkerThread}. */
  readonly file: string | URL;
  readonly memory: Pick<ProcessMemory, 'read'>;
  /** Of the whole process; 0 for none. */
  readonly memoryLimit: () => number;
}

interface Link {
  readonly port: MessagePort;
  /** Counts the messages to the thread. */
  readonly signal: Int32Array;
}

type FromThread = { readonly question: unknown } | { readonly result: unknown };

interface Task {
  readonly answer: (question: unknown) => unknown;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** The lowest use of the process since the task began. It falls when the caches yield. */
  lowestBytes: number;
  watch?: NodeJS.Timeout;
}

const MIB = 1024 * 1024;
const IDLE_MS = 30_000;
const IDLE_CHECK_MS = 500;
/** No memory is planned for the thread, so an idle one ends in a process that uses this share of its limit. */
const CROWDED_SHARE = 3 / 4;
const MEMORY_CHECK_MS = 20;
const YOUNG_MIB = 12;
/** Only the end of a thread returns its memory at once. It ends after a task during which the process grew by this much. */
const RETIRE_BYTES = 96 * MIB;
/** It also ends once it has shared this much, or anything at all in a process that uses half of its limit. */
const SHARED_BYTES_MAX = 8 * MIB;
/** A task may take this much even in a process at its limit, where it may be the one that deletes data. */
const GRANTED_BYTES = 96 * MIB;
/** The same in a process without a limit. */
const UNLIMITED_GRANTED_BYTES = 2048 * MIB;
/** For what a task allocates between two checks. */
const HEAP_MARGIN_BYTES = 64 * MIB;
/** A task usually allocates less than this until it has been stopped. */
const STOP_MARGIN_BYTES = 12 * MIB;

export class WorkerThread implements Worker {
  readonly #options: WorkerThreadOptions;
  #started: (Link & { readonly thread: Thread; readonly usedBytes: number }) | undefined;
  /** Resolves when the previous thread has returned its memory. */
  #ended: Promise<unknown> = Promise.resolve();
  #task: Task | undefined;
  /** The memory that the thread has shared with the event loop. An idle thread would never collect it. */
  #sharedBytes = 0;
  #idle: NodeJS.Timeout | undefined;

  constructor(options: WorkerThreadOptions) {
    this.#options = options;
  }

  run(input: unknown, answer: Task['answer']): Promise<unknown> {
    clearTimeout(this.#idle);
    return new Promise((resolve, reject) => {
      const task: Task = { answer, resolve, reject, lowestBytes: Infinity };
      this.#task = task;
      this.#guard(task, async () => {
        await this.#ended;
        if (this.#task !== task) return;
        // Not earlier, because the previous thread can go on allocating until it has ended.
        task.lowestBytes = this.#options.memory.read().usedBytes;
        task.watch = setInterval(() => this.#checkMemory(task), MEMORY_CHECK_MS);
        this.#started ??= this.#start();
        await this.#send(task, input);
      });
    });
  }

  stop(error: unknown): void {
    this.#endThread();
    this.#takeTask()?.reject(error);
  }

  #start() {
    const { file, memory } = this.#options;
    const memoryLimitBytes = this.#options.memoryLimit();
    const { port1: port, port2 } = new MessageChannel();
    const signal = new Int32Array(new SharedArrayBuffer(4));
    // The check of the process must come first: a large allocation at the heap's limit would abort the whole process.
    const heapBytes = Math.max(memoryLimitBytes, RETIRE_BYTES + this.#grantedBytes + HEAP_MARGIN_BYTES);
    let thread: Thread;
    try {
      thread = new Thread(file, {
        workerData: { quoralLink: { port: port2, signal } },
        transferList: [port2],
        // The flags of an embedding program may load other code, or be invalid for a file.
        execArgv: [],
        // Otherwise Node adds listeners to the streams of an embedding program. The thread prints nothing.
        stdout: true,
        stderr: true,
        resourceLimits: { maxOldGenerationSizeMb: heapBytes / MIB, maxYoungGenerationSizeMb: YOUNG_MIB },
      });
    } catch (error) {
      throw failureOf(error);
    }
    const onEnd = (error: unknown): void => {
      if (this.#started?.thread === thread) this.stop(failureOf(error));
    };
    thread.on('error', onEnd).on('exit', onEnd).unref();
    let joiner = new SliceJoiner();
    port.on('message', (slice: Slice) => {
      const task = this.#task;
      if (task === undefined || this.#started?.thread !== thread) return;
      const message = joiner;
      message.add(slice);
      this.#sharedBytes += slice.sharedBytes;
      if (slice.isLast) joiner = new SliceJoiner();
      this.#guard(task, () =>
        slice.isLast ? this.#onMessage(task, message.value as FromThread) : this.#send(task, undefined),
      );
    });
    port.unref();
    return { thread, port, signal, usedBytes: memory.read().usedBytes };
  }

  async #onMessage(task: Task, message: FromThread): Promise<void> {
    if ('question' in message) return this.#send(task, await task.answer(message.question));
    if (this.#holdsTooMuch()) this.#endThread();
    else this.#idleFor(IDLE_MS);
    this.#takeTask();
    await this.#ended;
    task.resolve(message.result);
  }

  #idleFor(leftMs: number): void {
    const { memory, memoryLimit } = this.#options;
    if (leftMs <= 0 || memory.read().usedBytes >= (memoryLimit() || Infinity) * CROWDED_SHARE)
      this.#endThread();
    else this.#idle = setTimeout(() => this.#idleFor(leftMs - IDLE_CHECK_MS), IDLE_CHECK_MS).unref();
  }

  /** A new thread loads and compiles all code again, which costs more than most tasks. */
  #holdsTooMuch(): boolean {
    const { memory } = this.#options;
    const memoryLimitBytes = this.#options.memoryLimit();
    const { usedBytes } = memory.read();
    const hasRoom = memoryLimitBytes === 0 || usedBytes < memoryLimitBytes / 2;
    const sharedBytesMax = hasRoom ? SHARED_BYTES_MAX : 0;
    return this.#sharedBytes > sharedBytesMax || usedBytes - this.#started!.usedBytes > RETIRE_BYTES;
  }

  async #send(task: Task, value: unknown): Promise<void> {
    for (const slice of slicesOf(value)) {
      await nextTurn();
      if (this.#task !== task) return;
      const { port, signal } = this.#started!;
      this.#sharedBytes += slice.sharedBytes;
      port.postMessage(slice, [slice.bytes.buffer as ArrayBuffer]);
      Atomics.add(signal, 0, 1);
      Atomics.notify(signal, 0);
    }
  }

  #guard(task: Task, step: () => Promise<void>): void {
    step().catch((error) => this.#task === task && this.stop(error));
  }

  get #grantedBytes(): number {
    return this.#options.memoryLimit() > 0 ? GRANTED_BYTES : UNLIMITED_GRANTED_BYTES;
  }

  #checkMemory(task: Task): void {
    const { memory, memoryLimit } = this.#options;
    const { usedBytes } = memory.read();
    task.lowestBytes = Math.min(task.lowestBytes, usedBytes);
    if (usedBytes > Math.max(memoryLimit() - STOP_MARGIN_BYTES, task.lowestBytes + this.#grantedBytes))
      this.stop(new OutOfMemory());
  }

  #takeTask(): Task | undefined {
    const task = this.#task;
    this.#task = undefined;
    clearInterval(task?.watch);
    return task;
  }

  #endThread(): void {
    clearTimeout(this.#idle);
    if (this.#started === undefined) return;
    this.#sharedBytes = 0;
    this.#started.port.close();
    this.#ended = this.#started.thread.terminate();
    this.#started = undefined;
  }
}

function failureOf(error: unknown): KvError {
  if ((error as NodeJS.ErrnoException).code === 'ERR_WORKER_OUT_OF_MEMORY') return new OutOfMemory();
  return definite('INTERNAL', `the thread for long requests has failed: ${messageOf(error)}`, error);
}

/** In a thread that {@link WorkerThread} has started, runs its tasks for ever. Elsewhere it does nothing. */
export function serveIfWorkerThread(createMain: () => WorkerMain): void {
  const link: Link | undefined = workerData?.quoralLink;
  if (link === undefined) return;
  // A bundle has initialized all its modules by then.
  setImmediate(() => {
    const main = createMain();
    const ask = (question: unknown): unknown => {
      send(link, { question });
      return receive(link);
    };
    for (;;) send(link, { result: main(receive(link), ask) });
  });
}

function send(link: Link, message: FromThread): void {
  for (const slice of slicesOf(message)) {
    link.port.postMessage(slice, [slice.bytes.buffer as ArrayBuffer]);
    if (!slice.isLast) receive(link);
  }
}

function receive({ port, signal }: Link): unknown {
  const joiner = new SliceJoiner();
  for (;;) {
    const count = Atomics.load(signal, 0);
    const slice: Slice | undefined = receiveMessageOnPort(port)?.message;
    if (slice === undefined) Atomics.wait(signal, 0, count);
    else joiner.add(slice);
    if (slice?.isLast) return joiner.value;
  }
}
