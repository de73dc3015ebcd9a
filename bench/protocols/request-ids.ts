/** Gives the increments of one connection request ids, as the client library does. */
import { NodeClock } from '../../src/client/transport/node-clock.ts';
import { systemRandom } from '../../src/os/system-random.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { Body } from '../../src/wire/body.ts';
import { parseClock, replyTime, requestIdField } from '../../src/wire/request-id.ts';
import { type OpenRequest, RequestIssuer } from '../../src/wire/request-issuer.ts';

/** The connections of one run, which share a clock, are one client. */
const issuers = new WeakMap<Clock, RequestIssuer>();

export class RequestIds {
  readonly #clock: Clock;
  readonly #issuer: RequestIssuer;
  /** By entry in the connection's request table. */
  readonly #open: (OpenRequest | undefined)[] = [];
  #nodeClock: NodeClock | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#issuer = issuers.get(clock) ?? new RequestIssuer(clock, systemRandom());
    issuers.set(clock, this.#issuer);
  }

  /** Takes the node's clock from a WELCOME or a reply, if it is there. */
  readClock(body: Body): void {
    const reading = parseClock(body);
    if (reading !== undefined) this.#nodeClock = new NodeClock(reading, this.#clock.monotonicMs());
    else this.#nodeClock?.observe(replyTime(body));
  }

  /** The id field of a CHANGE. The WELCOME must have arrived. */
  open(entry: number, key: Uint8Array): Body {
    const request = this.#issuer.open(key, this.#nodeClock!.stamp(this.#clock.monotonicMs()));
    this.#open[entry] = request;
    return { request: requestIdField(this.#issuer.attempt(request, false)) };
  }

  /** @returns whether the request was refused, and has to start over. */
  close(entry: number, reply: Body = {}): boolean {
    const request = this.#open[entry];
    this.#open[entry] = undefined;
    if (request !== undefined) this.#issuer.close(request, reply);
    this.readClock(reply);
    return reply.refused === true;
  }
}
