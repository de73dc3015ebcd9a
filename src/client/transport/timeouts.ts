/** A client's timeouts. They grow with the round trip between the cluster's members, which the nodes report with the ring. */
import { defaultTimeoutMs } from '../../base/limits.js';
import type { Settings } from './settings.js';

export const SILENCE_MS = 500;
/** An atomic operation through a node in another region takes three. */
const SILENCE_ROUND_TRIPS = 4;
const PING_ROUND_TRIPS = 2;

export class Timeouts {
  /** The timeout of an operation that has none of its own. */
  requestMs: number;
  /** A node that sends nothing for this long while a request is waiting becomes suspect. It is pinged, and new writes avoid it. */
  silenceMs = SILENCE_MS;
  /** How long it then has to reply, before repeatable requests fail over. */
  pingMs = 0;
  readonly #isGiven: boolean;

  constructor({ timeoutMs, isTimeoutGiven }: Settings) {
    this.requestMs = timeoutMs;
    this.#isGiven = isTimeoutGiven;
  }

  adopt(roundTripMs: number): void {
    if (!this.#isGiven) this.requestMs = defaultTimeoutMs(roundTripMs);
    this.silenceMs = Math.max(SILENCE_MS, SILENCE_ROUND_TRIPS * roundTripMs);
    this.pingMs = PING_ROUND_TRIPS * roundTripMs;
  }
}
