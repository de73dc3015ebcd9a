/**
 * `kvd dev --load`: sends a gentle stream of requests, so that a development cluster has something to show.
 *
 * It reports no errors. Users kill nodes on purpose, and may overwrite a counter with text.
 */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { pause } from '../session.ts';
import { type LoadRequest, nextRequest } from './load-mix.ts';

/** The part of the client library that the load uses. */
export interface LoadClient {
  get(key: string): Promise<unknown>;
  set(key: string, value: string, options: { ttlMs?: number }): Promise<unknown>;
  increment(key: string): Promise<unknown>;
  delete(key: string): Promise<unknown>;
  close(): Promise<void>;
}

export type ConnectLoad = (addresses: readonly string[]) => Promise<LoadClient>;

interface LoadWorld {
  readonly connectLoad: ConnectLoad;
  readonly clock: Clock;
}

/** The average, in requests per second. */
export const LOAD_RATE = 100;
/** The rate follows the sum of these waves, so that a chart of it is not a flat line. */
const WAVES = [
  { periodMs: 170_000, amplitude: 0.2 },
  { periodMs: 37_000, amplitude: 0.1 },
];
const TICK_MS = 50;
/** Further requests are dropped, so that none pile up while the cluster is unavailable. */
export const IN_FLIGHT_MAX = 100;
const RECONNECT_MS = 1000;

/**
 * Runs until `signal` fires, and never rejects.
 * @param addresses returns the addresses of the running nodes.
 */
export async function runLoad(
  addresses: () => readonly string[],
  { connectLoad, clock }: LoadWorld,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const client = await connectLoad(addresses()).catch(() => undefined);
    if (client === undefined) {
      await pause(clock, RECONNECT_MS, signal);
      continue;
    }
    // From here on, the client library follows the members and reconnects.
    await sendRequests(client, clock, signal);
    await client.close().catch(() => {});
  }
}

async function sendRequests(client: LoadClient, clock: Clock, signal: AbortSignal): Promise<void> {
  const random = new SeededRandom(Math.floor(clock.wallMs()));
  let inFlight = 0;
  const onSettled = () => {
    inFlight--;
  };
  // Counts ticks instead of elapsed time, so that no burst follows when the machine wakes from sleep.
  for (let due = 0; !signal.aborted; await pause(clock, TICK_MS, signal)) {
    for (due += (rateAt(clock.monotonicMs()) * TICK_MS) / 1000; due >= 1; due--) {
      if (inFlight === IN_FLIGHT_MAX) continue;
      inFlight++;
      send(client, nextRequest(random)).then(onSettled, onSettled);
    }
  }
}

function rateAt(nowMs: number): number {
  const swings = WAVES.map(
    ({ periodMs, amplitude }) => amplitude * Math.sin((2 * Math.PI * nowMs) / periodMs),
  );
  return LOAD_RATE * swings.reduce((sum, swing) => sum + swing, 1);
}

function send(client: LoadClient, request: LoadRequest): Promise<unknown> {
  if (request.op !== 'set') return client[request.op](request.key);
  const { key, value, ttlMs } = request;
  return client.set(key, value, ttlMs === undefined ? {} : { ttlMs });
}
