/**
 * Every gateway reports each request here when it replies. The totals, the load tables and the slow log therefore count what clients
 * have sent, however the node has batched, forwarded or repeated it.
 */

import { latin1Bytes } from '../../base/bytes.ts';
import { Histogram } from '../../base/histogram.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import type { Origin, RequestKind } from '../../base/origin.ts';
import { ORIGINS } from '../../base/origin.ts';
import type { Clock } from '../../ports/clock.ts';
import type { ClientLabel } from '../../service/access/client-label.ts';
import { LoadHistory } from './load-history.ts';
import type { RequestTrace } from './request-trace.ts';
import { RuntimeConfig } from './runtime-config.ts';
import { Sampler } from './sampler.ts';
import { groupOf, type Sender } from './sender.ts';
import { SLOW_KEY_BYTES_MAX, SlowLog } from './slow-log.ts';

/** The requests of one kind since the node started. The arrays are indexed by origin. */
export class RequestTotals {
  readonly ok = new Float64Array(ORIGINS.length);
  readonly error = new Float64Array(ORIGINS.length);
  readonly durations = new Histogram();

  count(origin: Origin, hasFailed: boolean): void {
    (hasFailed ? this.error : this.ok)[origin]!++;
  }
}

export class ClientLoad {
  readonly totals: Readonly<Record<RequestKind, RequestTotals>> = {
    get: new RequestTotals(),
    set: new RequestTotals(),
    delete: new RequestTotals(),
    atomic: new RequestTotals(),
    other: new RequestTotals(),
  };
  readonly config = new RuntimeConfig();
  readonly slowLog = new SlowLog(this.config);
  readonly history: LoadHistory;
  readonly #node: string;
  readonly #clock: Clock;
  readonly #sampler: Sampler;
  /** What {@link time} has decided for {@link attribute}. */
  #isSampled = false;
  #isLogged = false;

  constructor(node: string, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
    this.#sampler = new Sampler(clock);
    this.history = new LoadHistory(clock.monotonicMs());
  }

  record(trace: RequestTrace, sender: Sender, elapsedMs: number, hasFailed: boolean): void {
    const totals = this.totals[trace.kind];
    totals.count(sender.origin, hasFailed);
    if (this.time(totals, elapsedMs)) this.attribute(trace, sender, elapsedMs);
  }

  /** For the hot path, which builds a trace only if this returns true, and then calls {@link attribute} at once. */
  time(totals: RequestTotals, elapsedMs: number): boolean {
    totals.durations.record(elapsedMs);
    this.#isSampled = this.#sampler.selects(elapsedMs);
    this.#isLogged = this.slowLog.wants(elapsedMs) && this.slowLog.hasRoom(this.#clock.monotonicMs());
    return this.#isSampled || this.#isLogged;
  }

  attribute(trace: RequestTrace, sender: Sender, elapsedMs: number): void {
    const client = sender.label();
    if (this.#isLogged) this.#log(trace, client, elapsedMs);
    if (!this.#isSampled) return;
    const nowMs = this.#clock.monotonicMs();
    const clientGroup = groupOf(client, nowMs - elapsedMs - sender.openedMs);
    const example = {
      node: this.#node,
      client,
      command: trace.operation ?? trace.command,
      script: trace.script,
      key: trace.keys[0],
    };
    this.history.add(
      { trace, example, clientGroup, elapsedMs, weight: this.#sampler.take(elapsedMs) },
      nowMs,
    );
  }

  onTick(nowMs: number): void {
    this.#sampler.onTick(nowMs);
  }

  status(): NodeStatus['clientRequests'] {
    const { get, set, delete: deletes, atomic, other } = this.totals;
    const requestsOf = (...kinds: RequestTotals[]) =>
      sum(kinds.flatMap(({ ok, error }) => [...ok, ...error]));
    return {
      reads: requestsOf(get),
      writes: requestsOf(set, deletes, atomic),
      others: requestsOf(other),
      failures: sum([get, set, deletes, atomic].flatMap(({ error }) => [...error])),
    };
  }

  #log(
    { command, operation, script, keys }: RequestTrace,
    { address, name, user }: ClientLabel,
    elapsedMs: number,
  ): void {
    const key = keys.length === 0 ? undefined : latin1Bytes(keys[0]!.slice(0, SLOW_KEY_BYTES_MAX));
    const wallMs = this.#clock.wallMs();
    this.slowLog.add({ command, operation, script, key, elapsedMs, wallMs, address, clientName: name, user });
  }
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}
