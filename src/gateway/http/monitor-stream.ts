/** The command feed as a body of server-sent events. Lines are converted only when the client can take them, within the work budget. */
import type { KvError } from '../../base/errors.ts';
import { spend } from '../../base/work-meter.ts';
import type { FeedReader } from '../../features/notify/command-feed/command-feed.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CallerAccess } from '../../service/access/caller-access.ts';
import { monitorJson } from '../../wire/resp/monitor-line.ts';
import type { HttpContext } from './context.ts';
import { eventHead, eventOf, RETRY_FIELD } from './event-stream.ts';
import { chunksOf } from './json-stream.ts';
import { problemOf } from './problem.ts';

/** An idle stream gets a comment, which keeps proxies from closing it, and notices a shutdown. */
const IDLE_MS = 1000;
const HEARTBEAT = Buffer.from(':\n\n');
/** Besides one for each byte. */
const LINE_STEPS = 300;

export class MonitorStream implements FeedReader {
  readonly access: CallerAccess;
  unreadBytes = 0;
  readonly #context: HttpContext;
  readonly #clock: Clock;
  #batches: string[] = [];
  #error: KvError | undefined;
  #wake: (() => void) | undefined;

  constructor(context: HttpContext) {
    this.#context = context;
    this.#clock = context.host.clock;
    this.access = context.session().access;
    context.memory.account.setSubscriber(true);
  }

  onLines(lines: string): void {
    if (!this.#context.memory.account.admitEvent()) return;
    this.#batches.push(lines);
    this.#count(lines.length);
    this.#wake?.();
  }

  onEnd(error: KvError): void {
    const { client } = this.#context.request;
    this.#error = error;
    // A client that does not read would never get the error, and would keep its backlog in memory.
    if (!client.isCaughtUp) client.disconnect();
    this.#wake?.();
  }

  async *body(): AsyncGenerator<Uint8Array> {
    const { node, work } = this.#context;
    yield Buffer.concat([RETRY_FIELD, eventOf('ready', {})]);
    while (this.#error === undefined && !node.isStopping) {
      if (this.#batches.length > 0) yield* chunksOf(work, this.#events());
      else if (await this.#staysIdle()) yield HEARTBEAT;
    }
    if (this.#error !== undefined) yield eventOf('problem', problemOf(this.#error));
  }

  *#events(): Generator<string> {
    for (const lines of this.#batches.splice(0)) {
      for (const line of lines.split('\n')) {
        spend(LINE_STEPS + line.length);
        const command = monitorJson(line);
        if (command !== undefined) yield `${eventHead('command', undefined)}${JSON.stringify(command)}\n\n`;
      }
      this.#count(-lines.length);
    }
  }

  #staysIdle(): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(IDLE_MS, () => resolve(true));
      this.#wake = () => {
        this.#wake = undefined;
        this.#clock.clearTimer(timer);
        resolve(false);
      };
    });
  }

  #count(bytes: number): void {
    this.unreadBytes += bytes;
    this.#context.memory.addUnsent(bytes);
  }
}
