/** The machines of a run beyond the tolerated faults, and the evidence that exists of each one's log position. */

import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { FsyncPolicy } from '../../../src/storage/commit/group-committer.ts';
import { Audit } from '../../support/audit/audit.ts';
import { Cluster } from '../../support/cluster.ts';
import { pick } from '../fault.ts';
import { FSYNC_POLICIES } from '../options.ts';
import { type LineSink, Transcript } from '../transcript.ts';

export type LossKind = 'wipe' | 'damage' | 'corrupt' | 'power' | 'rollback';

export interface Shape {
  readonly nodes: number;
  readonly replicas: number;
  readonly fsync: FsyncPolicy;
  /** Strikes these losses wherever they apply; by default any. */
  readonly losses?: readonly LossKind[];
}

/** A copy of a data directory. */
export interface Copy {
  readonly atMs: number;
  readonly wasRunning: boolean;
  /** Its configuration has one member, and the cluster has grown since. */
  readonly isAlone: boolean;
  readonly putBack: () => void;
}

const NAMES = ['a', 'b', 'c', 'd', 'e'];

export class Site {
  readonly shape: Shape;
  readonly cluster: Cluster;
  readonly random: SeededRandom;
  readonly transcript: Transcript;
  /** How often each kind of fault struck. */
  readonly faults = new Map<string, number>();
  readonly violations: string[] = [];
  readonly copies = new Map<string, Copy[]>();
  /** The node that was partitioned or down during the last writes. */
  lagging: string | undefined;
  /** By node, the times at which it stored new records, at least a second apart. */
  readonly #progress = new Map<string, number[]>();
  /** By `witness>node`, the last progress of the node that the witness has had time to learn. */
  readonly #witnessed = new Map<string, number>();

  constructor(seed: number, given: Partial<Shape>, onLine?: LineSink) {
    const random = new SeededRandom(seed + 2 ** 32);
    this.random = random;
    this.shape = {
      nodes: pick([1, 2, 3, 3, 3, 3, 3, 3, 4, 5], random),
      replicas: pick([2, 3, 3, 3, 3, 3, 3, 5], random),
      fsync: pick(FSYNC_POLICIES, random),
      ...given,
    };
    const { nodes, replicas, fsync } = this.shape;
    this.cluster = new Cluster({
      seed,
      nodes: NAMES.slice(0, nodes),
      audit: new Audit({ isDurable: false, onProblem: (problem) => this.onViolation(`audit: ${problem}`) }),
      options: { replicas, fsync },
      onLog: (node, level, message, fields) => {
        if (level !== 'debug') this.transcript.tell(node, `${level}: ${message} ${JSON.stringify(fields)}`);
      },
    });
    this.transcript = new Transcript(this.cluster.clock, onLine);
    this.transcript.tell('run', JSON.stringify({ seed, ...this.shape }));
  }

  get nowMs(): number {
    return this.cluster.clock.monotonicMs();
  }

  get running(): string[] {
    return this.cluster.names.filter((name) => this.cluster.isRunning(name));
  }

  chance(share: number): boolean {
    return this.random.next() < share;
  }

  shuffled<T>(items: readonly T[]): T[] {
    const left = [...items];
    return items.map(() => left.splice(this.random.below(left.length), 1)[0]!);
  }

  onFault(kind: string, name: string, detail = ''): void {
    this.faults.set(kind, (this.faults.get(kind) ?? 0) + 1);
    this.transcript.tell('fault', `${kind} ${name} ${detail}`);
  }

  onViolation(what: string): void {
    this.violations.push(`${what} (at ${(this.nowMs / 1000).toFixed(3)} s)`);
    this.transcript.tell('checker', what);
  }

  /** The running nodes that this one can reach. */
  reachable(name: string): string[] {
    return this.running.filter((peer) => peer !== name && !this.cluster.network.isCut(name, peer));
  }

  /** Copies a node's directory, after a graceful shutdown or while it runs. */
  async takeCopy(name: string, isAlone = false): Promise<void> {
    const { cluster } = this;
    const isStopped = cluster.isRunning(name) && this.chance(0.5);
    if (isStopped) await cluster.stop(name);
    const copy = { atMs: this.nowMs, wasRunning: !isStopped, isAlone, putBack: cluster.disk(name).copy() };
    this.copies.set(name, [...(this.copies.get(name) ?? []), copy]);
    this.transcript.tell('operator', `copy ${name}, ${isStopped ? 'stopped' : 'running'}`);
    if (!isStopped) return;
    await cluster.until(cluster.start(name));
    await cluster.run(1000);
  }

  onProgress(name: string): void {
    this.#progress.set(name, [...(this.#progress.get(name) ?? []), this.nowMs]);
  }

  /** Call when nothing has changed for long enough that each node has reported its position. */
  onReported(): void {
    for (const name of this.running)
      for (const peer of this.reachable(name))
        this.#witnessed.set(`${peer}>${name}`, this.#progress.get(name)?.at(-1) ?? 0);
  }

  /** A lower bound on the seconds of writes that a copy lacks. With a witness, of those that it has learnt by `untilMs`. */
  secondsLacking(name: string, copy: Copy, witness?: string, untilMs = Infinity): number {
    const knownMs = witness === undefined ? Infinity : (this.#witnessed.get(`${witness}>${name}`) ?? 0);
    const endMs = Math.min(knownMs, untilMs);
    return (this.#progress.get(name) ?? []).filter((atMs) => atMs > copy.atMs && atMs <= endMs).length;
  }
}
