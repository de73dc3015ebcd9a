/** The real client library in an exploration: its timers run on the explored clock, and its attempts wait in a {@link LibraryProxy}. */
import { KvError } from '../../../src/base/errors.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { KvClient } from '../../../src/client/kv-client.ts';
import { resolveSettings } from '../../../src/client/transport/settings.ts';
import type { Answer } from '../../support/frame-client.ts';
import { ExploredClock, type SharedTime } from '../explored-clock.ts';
import { hasher } from '../formation.ts';
import { LibraryProxy, type ProxyHost, type Reply } from './proxy.ts';

export interface LibraryOptions {
  readonly time: SharedTime;
  readonly host: ProxyHost;
  readonly seed: number;
  readonly addresses: readonly string[];
  readonly timeoutMs: number;
  /** How far its wall clock is ahead. */
  readonly skewMs: number;
}

/** More than the default, so that one operation can meet several failures. */
const RETRIES = 4;

export class ExploredLibrary {
  readonly clock: ExploredClock;
  readonly proxy: LibraryProxy;
  /** Operations that have not returned. */
  inFlight = 0;
  readonly #client: KvClient;
  #lastReply: Reply | undefined;

  constructor({ time, host, seed, addresses, timeoutMs, skewMs }: LibraryOptions) {
    this.clock = new ExploredClock(time);
    this.clock.skewMs = skewMs;
    this.proxy = new LibraryProxy(host);
    const ports = { clock: this.clock, network: this.proxy, random: new SeededRandom(seed), hasher };
    this.#client = new KvClient(ports, addresses, resolveSettings({ timeoutMs, retries: RETRIES }));
    // Without the ring, the library sends to the addresses that it was given.
    this.#client.learn().catch(() => {});
  }

  /** Whether no operation is in flight, and no node is working on an attempt. */
  get isIdle(): boolean {
    return this.inFlight === 0 && this.proxy.running.size === 0;
  }

  /** Starts an operation. `onAnswer` gets the library's error, or else the reply from which the library took its result. */
  run(operation: (client: KvClient) => Promise<unknown>, onAnswer: (answer: Answer) => void): void {
    const end = (answer: Answer): void => {
      this.inFlight--;
      onAnswer(answer);
    };
    this.inFlight++;
    operation(this.#client).then(
      () => end(this.#lastReply!.answer),
      (error: unknown) => {
        if (!(error instanceof KvError)) throw error;
        end({ kind: 'error', code: error.code, message: error.message, definite: error.definite });
      },
    );
  }

  /** Delivers a reply. The operation that it ends must have returned before the next one is delivered. */
  answer(reply: Reply): void {
    this.#lastReply = reply;
    this.proxy.answer(reply);
  }

  /** Runs the timers that are due, and what was deferred. @returns whether there was anything. */
  work(): boolean {
    const { clock } = this;
    const isDue = clock.nextDueMs <= clock.monotonicMs();
    if (!isDue && !clock.isWithinTurn) return false;
    if (isDue) clock.runTimer();
    clock.endTurn();
    return true;
  }
}
