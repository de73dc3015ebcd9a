/** Loads at a fixed rate, whose data keeps a constant size. */
import { messageOf } from '../../../src/base/errors.ts';
import { type Address, splitAddress } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { connectIoredis } from '../../protocols/ioredis.ts';
import { dataOf, JOB_NAME, loadBullmq } from '../queue/client.ts';

const QUEUE = 'steady';
const STREAM = 'steady:stream';
const GROUP = 'readers';
/** Finished jobs that the queue keeps, and the length of its event stream and of the other stream. */
const KEPT = 1000;
/** One job in this many is delayed, and one fails once. */
const SPECIAL_EVERY = 10;
const DELAY_MS = 2000;
const CONCURRENCY = 10;
const ENTRY_TEXT = 'x'.repeat(400);
const TICK_MS = 200;
const TIMEOUT_MS = 60_000;

export class SteadyLoads {
  jobs = 0;
  entries = 0;
  errors = 0;
  readonly #host: Host;
  readonly #running: Promise<void>[] = [];
  #isStopped = false;

  constructor(host: Host) {
    this.#host = host;
  }

  async startQueue(producer: Address, consumer: Address, perSecond: number): Promise<void> {
    const { Queue, Worker } = await loadBullmq();
    const options = { connection: splitAddress(producer), streams: { events: { maxLen: KEPT } } };
    const queue = this.#host.closing(new Queue(QUEUE, options).on('error', this.#onError));
    const worker = new Worker(
      QUEUE,
      async ({ data, attemptsMade }) => {
        if (data.serial % SPECIAL_EVERY === 1 && attemptsMade === 0)
          throw new Error('the first attempt fails');
      },
      { connection: splitAddress(consumer), concurrency: CONCURRENCY, removeOnComplete: { count: KEPT } },
    );
    worker.on('completed', () => this.jobs++).on('error', this.#onError);
    this.#host.track({ stop: () => worker.close(true) });
    this.#atRate(perSecond, (serial) =>
      queue.add(JOB_NAME, dataOf(serial), {
        attempts: 2,
        delay: serial % SPECIAL_EVERY === 0 ? DELAY_MS : 0,
      }),
    );
  }

  async startStream(producer: Address, consumer: Address, perSecond: number): Promise<void> {
    const writer = await connectIoredis(producer, TIMEOUT_MS, this.#host);
    const reader = await connectIoredis(consumer, TIMEOUT_MS, this.#host);
    await writer.xgroup('CREATE', STREAM, GROUP, '$', 'MKSTREAM');
    this.#atRate(perSecond, () => writer.xadd(STREAM, 'MAXLEN', '~', KEPT, '*', 'text', ENTRY_TEXT));
    this.#repeat(async () => {
      const reply = await reader.xreadgroup('GROUP', GROUP, 'reader', 'BLOCK', 1000, 'STREAMS', STREAM, '>');
      const ids = (reply as [string, [string][]][] | null)?.[0]?.[1].map(([id]) => id) ?? [];
      if (ids.length > 0) this.entries += await reader.xack(STREAM, GROUP, ...ids);
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  #atRate(perSecond: number, send: (serial: number) => Promise<unknown>): void {
    const { clock } = this.#host.shell;
    const schedule = new RateSchedule(perSecond, clock.monotonicMs());
    let serial = 0;
    this.#repeat(async () => {
      const due = Array.from({ length: schedule.overdue(clock.monotonicMs()) }, () => schedule.take());
      await Promise.all(due.map(() => send(++serial)));
    });
  }

  #repeat(step: () => Promise<void>): void {
    const run = async () => {
      while (!this.#isStopped)
        await Promise.all([step().catch(this.#onError), pause(this.#host.shell.clock, TICK_MS)]);
    };
    this.#running.push(run());
  }

  readonly #onError = (error: unknown): void => {
    if (this.errors++ === 0) this.#host.shell.say(messageOf(error));
  };
}
