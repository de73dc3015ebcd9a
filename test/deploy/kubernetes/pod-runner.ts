/**
 * Stands in for the kubelet and the client service: runs a `kvd` process for each pod, reports its readiness probe to the API
 * server, and writes through the ready pods.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { DeployedCluster } from '../deployed-cluster.ts';
import type { Pod } from '../printed.ts';
import type { ControlPlane } from './control-plane.ts';

export const PODS = '/api/v1/namespaces/default/pods';
const STEP_MS = 250;

export interface PodObject {
  readonly metadata: { readonly name: string; readonly uid: string };
  readonly spec: Pod;
}

export class PodRunner {
  /** By pod number, the uid of the pod whose process was started. */
  readonly started = new Map<number, string>();
  readonly ready = new Set<number>();
  readonly failures: string[] = [];
  writes = 0;
  /** Runs between the end of a pod's process and the start of its successor's. */
  onStopped: (index: number) => void = () => {};
  readonly #plane: ControlPlane;
  readonly #cluster: DeployedCluster;
  #isStopped = false;
  readonly #running: Promise<void>;

  constructor(plane: ControlPlane, cluster: DeployedCluster) {
    this.#plane = plane;
    this.#cluster = cluster;
    this.#running = this.#run();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; await delay(STEP_MS)) {
      const pods = await this.#plane.list<PodObject>(PODS);
      // The pods are bound to no host, so the API server deletes them without waiting for their processes.
      for (const [index, uid] of this.started)
        if (!pods.some(({ metadata }) => metadata.uid === uid)) await this.#end(index);
      for (const pod of pods) await this.#runPod(pod);
      await Promise.all([...this.ready].map((index) => this.#write(index)));
    }
  }

  async #end(index: number): Promise<void> {
    this.ready.delete(index);
    await this.#cluster.stop(index);
    this.started.delete(index);
    this.onStopped(index);
  }

  async #runPod({ metadata: { name, uid }, spec }: PodObject): Promise<void> {
    const index = Number(name.split('-').at(-1));
    const isNew = !this.started.has(index);
    if (isNew) this.#cluster.start(index);
    this.started.set(index, uid);
    const probe = this.#cluster.httpUrl(index) + spec.containers[0]!.readinessProbe.httpGet.path;
    const isReady = (await this.#fetch(probe)).status === 200;
    if (!isNew && isReady === this.ready.has(index)) return;
    // The budget lets a pending pod go unchecked, so the phase matters too.
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] };
    await this.#plane.send('PATCH', `${PODS}/${name}/status`, { metadata: { uid }, status });
    if (isReady) this.ready.add(index);
    else this.ready.delete(index);
  }

  async #write(index: number): Promise<void> {
    const authorization = `Basic ${btoa(`default:${this.#cluster.credential('password')}`)}`;
    const url = `${this.#cluster.httpUrl(index)}/v1/kv/key${this.writes++}?timeout=10s`;
    const { status, text } = await this.#fetch(url, { method: 'PUT', headers: { authorization }, body: 'x' });
    if (status === 0 || status >= 300) this.failures.push(`pod ${index}: ${text}`);
  }

  #fetch(url: string, init?: RequestInit): Promise<{ status: number; text: string }> {
    return fetch(url, init)
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch((error: Error) => ({ status: 0, text: String(error.cause) }));
  }
}
