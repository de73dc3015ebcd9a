/** Runs the load under one limit, and samples the servers until the cache has turned over. */
import { messageOf } from '../../../src/base/errors.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { growthPer } from '../../harness/statistics.ts';
import { MIB, type Plan } from './options.ts';
import { type Outcome, progressLine, type Sample } from './outcome.ts';
import { type Rig, startRig } from './rig.ts';

const TICK_MS = 2000;
const SAMPLE_MS = 10_000;

type Statuses = Awaited<ReturnType<Rig['statuses']>>;

const total = (statuses: Statuses, field: 'evicted' | 'spared' | 'examined') =>
  statuses.reduce((sum, { eviction }) => sum + (eviction?.[field] ?? 0), 0);

export async function runLimit(plan: Plan, host: Host): Promise<Outcome> {
  const rig = await startRig(plan, host);
  if (plan.down === 'start') await rig.killNode();
  const run = new Run(plan, rig, host);
  const { load } = rig;
  await Promise.all(
    [load.run(), run.watch()].map((work) =>
      work.finally(() => {
        load.isStopped = true;
      }),
    ),
  );
  return { ...run.summary(), ...(await load.losses()) };
}

class Run {
  readonly #plan: Plan;
  readonly #rig: Rig;
  readonly #host: Host;
  readonly #startMs: number;
  readonly #samples: Sample[] = [];
  readonly #cpu = { filling: { us: 0, keys: 0 }, evicting: { us: 0, keys: 0 } };
  #isFull = false;
  #capacity = 0;

  constructor(plan: Plan, rig: Rig, host: Host) {
    this.#plan = plan;
    this.#rig = rig;
    this.#host = host;
    this.#startMs = host.shell.clock.monotonicMs();
  }

  async watch(): Promise<void> {
    const { turnover, minutes, down } = this.#plan;
    const { load } = this.#rig;
    const isLate = () => this.#elapsedMs > minutes * 60_000;
    const isDone = () => this.#isFull && load.tally.written >= turnover * this.#capacity;
    let sampleAtMs = SAMPLE_MS;
    while (!load.isStopped) {
      this.#host.checkNotInterrupted();
      try {
        const wasFull = this.#isFull;
        const statuses = await this.#tick();
        const hasFilled = this.#isFull && !wasFull;
        if (hasFilled && down === 'full') await this.#rig.killNode();
        if (!hasFilled && !isDone() && !isLate() && this.#elapsedMs < sampleAtMs) continue;
        sampleAtMs = this.#elapsedMs + SAMPLE_MS;
        await this.#sample(statuses);
      } catch (error) {
        // One failed sample must not waste a long run.
        if (isDone() || isLate()) throw error;
        this.#host.shell.say(`no sample: ${messageOf(error)}`);
      }
      if (isDone() || isLate()) return;
    }
  }

  summary() {
    const { limit, rate, sizeMib, turnover } = this.#plan;
    const { tally, firstError } = this.#rig.load;
    const perKey = ({ us, keys }: { us: number; keys: number }) => (us > 0 && keys > 0 ? us / keys : null);
    return {
      limit,
      wanted: { rate, turnover, bytes: limit === 'size' ? sizeMib * MIB : null },
      samples: this.#samples,
      capacity: this.#capacity,
      cpuUs: { filling: perKey(this.#cpu.filling), evicting: perKey(this.#cpu.evicting) },
      refused: tally.refused,
      failed: tally.failed,
      firstError,
    };
  }

  get #elapsedMs(): number {
    return this.#host.shell.clock.monotonicMs() - this.#startMs;
  }

  /** Meters the CPU only between samples, because a sample reads thousands of records. */
  async #tick(): Promise<Statuses> {
    const rig = this.#rig;
    const [startUs, startKeys, wasFull] = [rig.cpuUs(), rig.load.tally.written, this.#isFull];
    await pause(this.#host.shell.clock, TICK_MS);
    const [us, keys] = [growthPer(startUs, rig.cpuUs()) ?? 0, rig.load.tally.written - startKeys];
    const statuses = await rig.statuses();
    this.#isFull = total(statuses, 'evicted') > 0;
    if (startKeys > 0 && wasFull === this.#isFull) {
      const phase = this.#cpu[wasFull ? 'evicting' : 'filling'];
      phase.us += us;
      phase.keys += keys;
    }
    return statuses;
  }

  async #sample(statuses: Statuses): Promise<void> {
    const { load, reference } = this.#rig;
    const progress = { seconds: this.#elapsedMs / 1000, ...load.tally };
    const sample: Sample = {
      ...progress,
      ...(await this.#rig.contents()),
      redisKeys: await reference.keys(),
      evicted: total(statuses, 'evicted'),
      spared: total(statuses, 'spared'),
      examined: total(statuses, 'examined'),
      slowestMs: load.slowestMs,
      nodes: statuses.map(({ eviction, memory, storage }) => ({
        state: eviction?.state ?? 'unknown',
        resource: eviction?.resource ?? '',
        memoryBytes: memory?.usedBytes ?? 0,
        diskBytes: storage?.diskBytes ?? 0,
      })),
    };
    load.slowestMs = 0;
    this.#samples.push(sample);
    this.#capacity = Math.max(this.#capacity, sample.capacity);
    this.#host.shell.say(progressLine(this.#plan.limit, sample));
    if (this.#isFull) await reference.resize(sample.capacity);
  }
}
