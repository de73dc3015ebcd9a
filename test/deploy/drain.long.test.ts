/**
 * Drains every pod of a simulated cluster as Kubernetes would: an eviction waits only for the readiness probes, and clients
 * write through the ready pods. Each scenario also runs with plain `/readyz`, to show that it can fail writes.
 */
import t from 'tap';
import { answerOf, HttpRig } from '../gateway/http/rig.ts';
import type { Cluster } from '../support/cluster.ts';
import { printed, statefulSetOf } from './printed.ts';

const PROBE = statefulSetOf(await printed('kubernetes')).spec.template.spec.containers[0]!.readinessProbe;
const STEP_MS = 250;
/** The pod's `preStop` hook. */
const PRE_STOP_MS = 5000;
const RESCHEDULE_MS = 8000;
const DNS_LAG_MS = 30_000;
const DRAIN_MS_MAX = 600_000;

interface Scenario {
  /** Runs while the pod is down. */
  readonly onStopped?: (cluster: Cluster, name: string) => Promise<void> | void;
  readonly onStarting?: (cluster: Cluster, name: string) => void;
}

class Drain {
  readonly failures: string[] = [];
  writes = 0;
  readonly #rig: HttpRig;
  readonly #path: string;
  /** The ready pods, with the time at which each will be unready unless a probe succeeds. */
  readonly #ready = new Map<string, number>();
  #terminating: string | undefined;
  readonly #pending: Promise<void>[] = [];

  constructor(rig: HttpRig, path: string) {
    this.#rig = rig;
    this.#path = path;
  }

  async run({ onStopped, onStarting }: Scenario): Promise<void> {
    const { cluster } = this.#rig;
    for (const name of cluster.names) {
      await this.#untilAllReady();
      this.#terminating = name;
      this.#ready.delete(name);
      await this.#pass(PRE_STOP_MS);
      await cluster.until(cluster.terminate(name));
      await onStopped?.(cluster, name);
      await this.#pass(RESCHEDULE_MS);
      this.#terminating = undefined;
      onStarting?.(cluster, name);
      // With a probe that passes too early, the pod can be evicted again before it has started.
      cluster.start(name).catch(() => undefined);
    }
    await this.#untilAllReady();
    await cluster.until(Promise.all(this.#pending));
  }

  async #untilAllReady(): Promise<void> {
    const { clock, names } = this.#rig.cluster;
    const untilMs = clock.monotonicMs() + DRAIN_MS_MAX;
    while (this.#ready.size < names.length) {
      if (clock.monotonicMs() > untilMs) throw new Error(`only ${[...this.#ready.keys()]} became ready`);
      await this.#pass(STEP_MS);
    }
  }

  async #pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      for (const name of this.#rig.cluster.names) if (name !== this.#terminating) await this.#probe(name);
      for (const name of this.#ready.keys()) this.#pending.push(this.#write(name));
      await this.#rig.cluster.run(STEP_MS);
    }
  }

  /** Kubernetes may happen to probe at the first moment at which the probe passes, so this probes at every step. */
  async #probe(name: string): Promise<void> {
    const nowMs = this.#rig.cluster.clock.monotonicMs();
    const { status } = await this.#rig.askNode(name, `GET ${this.#path}`);
    if (status === 200) this.#ready.set(name, nowMs + PROBE.failureThreshold * PROBE.periodSeconds * 1000);
    else if (nowMs > (this.#ready.get(name) ?? 0)) this.#ready.delete(name);
  }

  async #write(name: string): Promise<void> {
    const line = `PUT /v1/kv/key${this.writes++}`;
    const { status, text } = await answerOf(this.#rig.gateway(name), line, { body: 'value' });
    if (status >= 300) this.failures.push(`${name}: ${text}`);
  }
}

/** Copying takes a round trip for each batch of slots, so a slow network stands in for much data. */
function slowDown(cluster: Cluster, name: string): void {
  for (const other of cluster.names) cluster.network.setDelay(name, other, [140, 150]);
}

const SCENARIOS: Record<string, () => Scenario> = {
  'a lost volume': () => ({
    onStopped(cluster, name) {
      if (name !== 'a') return;
      cluster.loseDisk(name);
      slowDown(cluster, name);
    },
  }),
  'a resync': () => ({
    async onStopped(cluster, name) {
      if (name !== 'a') return;
      const client = cluster.client('b');
      const keys = Array.from({ length: 500 }, (_, i) => `deleted${i}`);
      await cluster.run(3000);
      await cluster.until(Promise.all(keys.map((key) => client.set(key, 'value'))));
      await cluster.until(Promise.all(keys.map((key) => client.delete(key))));
      await cluster.eventually(() => keys.every((key) => cluster.stored('b', key) === undefined));
      slowDown(cluster, name);
    },
  }),
  // Either end can open a link, so two pods stay apart until the name of the one that moved first resolves.
  'slow DNS': () => {
    const resolvesAtMs = new Map<string, number>();
    return {
      onStarting({ clock, network }, name) {
        const nowMs = clock.monotonicMs();
        for (const [other, atMs] of resolvesAtMs) {
          if (atMs <= nowMs) continue;
          network.cut(name, other);
          clock.setTimer(atMs - nowMs, () => network.heal(name, other));
        }
        resolvesAtMs.set(name, nowMs + DNS_LAG_MS);
      },
    };
  },
};

async function drained(path: string, scenario: Scenario, excuses: boolean): Promise<Drain> {
  const options = excuses ? { tombstoneGraceMs: 4000, excuseAfterMs: 20_000, excuseAboveBytes: 0 } : {};
  const drain = new Drain(await HttpRig.formed({ options }), path);
  await drain.run(scenario);
  return drain;
}

for (const [name, scenario] of Object.entries(SCENARIOS))
  t.test(`a drain with ${name} fails no write`, async (t) => {
    const { failures, writes } = await drained(PROBE.httpGet.path, scenario(), name === 'a resync');
    t.strictSame(failures.slice(0, 3), [], `of ${writes} writes`);
    t.ok(writes > 300);
    const plain = await drained('/readyz', scenario(), name === 'a resync');
    t.ok(plain.failures.length > 0, `plain /readyz fails ${plain.failures.length} of ${plain.writes} writes`);
  });
