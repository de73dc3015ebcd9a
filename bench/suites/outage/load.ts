/** Writes new keys with a TTL at a fixed rate, and never retries. */
import type { Address } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { LoadDriver, type Tally } from '../../load/driver.ts';
import { RateSchedule } from '../../load/rate-schedule.ts';
import { type Kind, WriteEach } from '../../load/workload.ts';
import { connectionSettings } from '../../protocols/connection.ts';
import { openConnections } from '../../protocols/native-connection.ts';
import { KEYS_END, VALUES } from './witnesses.ts';

const TTL_MS = 2000;
const PIPELINE = 256;
const BATCH_MS = 20;
const DRAIN_MS = 30_000;

/** A system call for each write would take much of the CPU that the nodes need. */
class BatchedSchedule extends RateSchedule {
  override get nextMs(): number {
    return Math.ceil(super.nextMs / BATCH_MS) * BATCH_MS;
  }
}

export class ExpiringLoad implements Tally {
  answered = 0;
  /** By code. */
  readonly errors: Record<string, number> = {};
  #slowestMs = 0;
  #connections: readonly { readonly isOpen: boolean }[] = [];
  #driver: LoadDriver | undefined;

  async start(addresses: readonly Address[], rate: number, host: Host): Promise<void> {
    const { clock } = host.shell;
    const settings = { ...connectionSettings({ ...VALUES, pipeline: PIPELINE }, host.shell), ttlMs: TTL_MS };
    const connections = await openConnections(addresses, addresses.length, settings);
    this.#connections = connections.map((connection) => host.closing(connection));
    const source = new WriteEach(Number.POSITIVE_INFINITY, (position) => KEYS_END + position);
    const schedule = new BatchedSchedule(rate, clock.monotonicMs());
    this.#driver = host.track(
      new LoadDriver({ clock, connections, source, schedule, tally: this, isRelaxed: true }),
    );
    this.#driver.start();
  }

  get isConnected(): boolean {
    return this.#connections.every(({ isOpen }) => isOpen);
  }

  async finish(): Promise<void> {
    const driver = this.#driver!;
    driver.stop();
    if (!(await driver.idle(DRAIN_MS))) this.errors.UNANSWERED = driver.inFlight;
  }

  /** The highest latency since the last call, counted from the scheduled start. */
  takeSlowestMs(): number {
    const slowestMs = this.#slowestMs;
    this.#slowestMs = 0;
    return slowestMs;
  }

  success(_kind: Kind, startMs: number, nowMs: number): void {
    this.answered++;
    this.#slowestMs = Math.max(this.#slowestMs, nowMs - startMs);
  }

  failure(code: string): void {
    this.answered++;
    this.errors[code] = (this.errors[code] ?? 0) + 1;
  }

  sent(): void {}
}
