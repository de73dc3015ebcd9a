/** A client's timeouts. They grow with the round trip between the cluster's members, which the nodes report with the ring. */
import { defaultTimeoutMs } from '../../base/limits.ts';
import type { Settings } from './settings.ts';

export const SILENCE_MS = 500;
/** An atomic operation through a node in another region takes three. */
const SILENCE_ROUND_TRIPS = 4;
const PING_ROUND_TRIPS = 2;

export class Timeouts {
  /** The round trip between distant members; 0 on a LAN. */
  roundTripMs = 0;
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

  /** The default timeout of the nodes, whatever the client's own is. */
  get clusterDefaultMs(): number {
    return defaultTimeoutMs(this.roundTripMs);
  }

  /** The floor, or `count` round trips if that is more. */
  waitMs(floorMs: number, count: number): number {
    return Math.max(floorMs, count * this.roundTripMs);
  }

  adopt(roundTripMs: number): void {
    this.roundTripMs = roundTripMs;
    if (!this.#isGiven) this.requestMs = defaultTimeoutMs(roundTripMs);
    this.silenceMs = this.waitMs(SILENCE_MS, SILENCE_ROUND_TRIPS);
    this.pingMs = PING_ROUND_TRIPS * roundTripMs;
  }
}
