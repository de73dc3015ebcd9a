/**
 * What has become of the requests that one member has forwarded to this process. The member numbers them within a *session*, which
 * this process has opened. So a request above every number that has arrived has run nowhere, and it can be fenced.
 */
import { definite, indefinite, KvError } from '../../base/errors.ts';
import { RecencyMap } from '../../base/recency-map.ts';
import type { Outcome } from './rpcs.ts';

/** Beyond this, the oldest outcomes are dropped although their sender may still ask for them. */
const BYTES_MAX = 1024 * 1024;
const ENTRY_BYTES = 200;

export const NEVER: Outcome = { step: 'never' };
export const UNKNOWN: Outcome = { step: 'unknown' };

interface Entry {
  readonly outcome: Promise<Outcome>;
  bytes: number;
}

export class ReplyLog {
  readonly session: string;
  /** By number, in ascending order. */
  readonly #entries = new RecencyMap<number, Entry>();
  #bytes = 0;
  #highestArrived = 0;
  #highestFenced = 0;

  constructor(session: string) {
    this.session = session;
  }

  /**
   * Runs a request unless it is fenced, and keeps its outcome.
   * @param lowestOpen the sender no longer asks about lower numbers.
   * @throws KvError
   */
  run<R>(
    number: number,
    lowestOpen: number,
    execute: () => Promise<R>,
    encode: (reply: R) => Uint8Array,
  ): Promise<R> {
    if (number <= this.#highestArrived) throw indefinite('PROTOCOL', 'a forwarded request is out of order');
    this.#highestArrived = number;
    const running = this.isFenced(number)
      ? Promise.reject(definite('TIMEOUT', 'the sender has taken the request back'))
      : execute();
    const onReply = (result: R): Outcome => {
      const reply = encode(result);
      if (this.#entries.has(number)) this.#charge(entry, reply.length, 0);
      return { step: 'replied', reply };
    };
    const onError = (error: unknown) => (error instanceof KvError && error.definite ? NEVER : UNKNOWN);
    const entry: Entry = { outcome: running.then(onReply, onError), bytes: 0 };
    this.#entries.set(number, entry);
    this.#charge(entry, ENTRY_BYTES, lowestOpen);
    return running;
  }

  isFenced(number: number): boolean {
    return number <= this.#highestFenced;
  }

  /** Waits for a request that is running. One that has not arrived will never run. */
  outcomeOf(number: number): Outcome | Promise<Outcome> {
    if (number <= this.#highestArrived) return this.#entries.get(number)?.outcome ?? UNKNOWN;
    this.#highestFenced = Math.max(this.#highestFenced, number);
    return NEVER;
  }

  #charge(entry: Entry, bytes: number, lowestOpen: number): void {
    entry.bytes += bytes;
    this.#bytes += bytes;
    for (let oldest = this.#entries.oldest; oldest !== undefined; oldest = oldest.newer) {
      if (oldest.key >= lowestOpen && this.#bytes <= BYTES_MAX) return;
      this.#bytes -= oldest.value.bytes;
      this.#entries.delete(oldest.key);
    }
  }
}
