/** Another client's small requests. They run in a thread of their own, because parsing a large reply blocks the main one. */
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { messageOf } from '../../../src/base/errors.ts';
import { type Address, splitAddress } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { systemShell } from '../../harness/shell.ts';
import { LatencyHistogram, type LatencySummary } from '../../load/histogram.ts';
import { loadIoredis } from '../../protocols/ioredis.ts';

export const PROBE_INTERVAL_MS = 20;
const SCRIPT = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])";

export interface ProbeResult {
  readonly latencyUs: LatencySummary;
  /** The first error. */
  readonly problem?: string | undefined;
}

/** Resolves once each kind of request has run, with a function that ends the measurement. */
export async function startProbe(address: Address, host: Host): Promise<() => Promise<ProbeResult>> {
  const thread = new Worker(new URL(import.meta.url), { workerData: { probed: address } });
  host.track({ stop: async () => void (await thread.terminate()) });
  await once(thread, 'message');
  return async () => {
    thread.postMessage('stop');
    return (await once(thread, 'message'))[0];
  };
}

async function probe(address: Address): Promise<ProbeResult> {
  const { clock } = systemShell();
  const redis = new (await loadIoredis())({ ...splitAddress(address), retryStrategy: null });
  // The pending request reports the failure.
  redis.on('error', () => {});
  const requests = [
    () => redis.set('probe', 1),
    () => redis.get('probe'),
    () => redis.eval(SCRIPT, 2, 'probe:a', 'probe:b'),
  ];
  for (const request of requests) await request();
  const histogram = new LatencyHistogram();
  let problem: string | undefined;
  let isStopped = false;
  parentPort!.once('message', () => (isStopped = true)).postMessage('ready');
  for (let sent = 0; !isStopped; sent++) {
    const startMs = clock.monotonicMs();
    await requests[sent % requests.length]!().catch((error) => (problem ??= messageOf(error)));
    const delayMs = clock.monotonicMs() - startMs;
    // A stall also counts for the requests that were due during it.
    for (let ms = delayMs; ms > 0; ms -= PROBE_INTERVAL_MS) histogram.record(ms);
    await pause(clock, Math.max(0, PROBE_INTERVAL_MS - delayMs));
  }
  return { latencyUs: histogram.summary(), problem };
}

if (!isMainThread && workerData?.probed !== undefined)
  parentPort!.postMessage(await probe(workerData.probed));
