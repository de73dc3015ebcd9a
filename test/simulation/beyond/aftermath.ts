/** The oracle's record of one set of losses: what each disk kept, and which evidence each node had in reach when it started. */
import { compareVersions, type Version } from '../../../src/version/version.ts';
import { type Exception, exceptionFor, type ReplicaFacts } from './exceptions.ts';
import type { Loss } from './losses.ts';
import type { Register } from './register.ts';
import type { Site } from './site.ts';

export interface Key {
  readonly name: string;
  readonly owners: readonly string[];
  readonly register: Register;
}

interface LastWrite {
  /** The highest version on a majority; undefined if that has no record. */
  readonly version: Version | undefined;
  readonly holders: readonly string[];
  readonly isCollected: boolean;
  readonly ageMs: number;
  /** By node with a loss, once its disk is open. */
  readonly kept: Map<string, ReplicaFacts['has']>;
}

/** With `everysec`, anything older is on disk. */
const SYNCED_MS = 2500;
/** A copy of a running node that lacks fewer seconds of writes looks like a power loss. */
const TAIL_SECONDS = 5;

export class Aftermath {
  losses: ReadonlyMap<string, Loss> = new Map();
  /** The exceptions that have applied to each key. */
  readonly exceptions = new Map<Key, Set<Exception>>();
  readonly #site: Site;
  readonly #atMs: number;
  readonly #writes = new Map<Key, LastWrite>();
  /** Keys that a majority has held since the losses. */
  readonly #confirmed = new Set<Key>();
  readonly #opened = new Set<string>();
  /** Rolled-back nodes that have completed a start with evidence in reach. */
  readonly #exposed = new Set<string>();
  readonly #unwitnessed = new Set<string>();
  /** Pairs of nodes that have been connected, as `a>b`. */
  readonly #met = new Set<string>();

  /** Call just before the losses. */
  constructor(site: Site, keys: readonly Key[]) {
    this.#site = site;
    this.#atMs = site.nowMs;
    for (const key of keys) this.#writes.set(key, this.#lastWrite(key));
  }

  /** An empty node may have joined a one-member copy that served alone. The two then have their own history of configurations. */
  get mayHaveForked(): boolean {
    const wiped = [...this.losses].filter(([, { kind }]) => kind === 'wipe');
    return [...this.#unwitnessed].some(
      (name) => this.#isAlone(name) && wiped.some(([peer]) => this.#met.has(`${name}>${peer}`)),
    );
  }

  /** Call when a node has opened its disk, before it receives anything. */
  onOpened(name: string): void {
    if (!this.losses.has(name) || this.#opened.has(name)) return;
    this.#opened.add(name);
    for (const [key, write] of this.#writes) write.kept.set(name, this.#keptOf(name, key, write));
  }

  /** Call before each start of a node. */
  onStarting(name: string): void {
    const loss = this.losses.get(name);
    if (loss?.kind !== 'rollback' || this.#exposed.has(name) || this.#hasEvidence(name, loss)) return;
    this.#unwitnessed.add(name);
    this.#site.transcript.tell('oracle', `${name} starts with no evidence of its rollback in reach`);
  }

  /** Call when a start has completed with a working disk. */
  onStarted(name: string): void {
    if (!this.#unwitnessed.has(name)) this.#exposed.add(name);
  }

  /** Call after each start, and each change of the network. */
  onConnected(): void {
    const site = this.#site;
    for (const name of site.running)
      for (const peer of site.reachable(name)) this.#met.add(`${name}>${peer}`);
    for (const [key, write] of this.#writes) {
      const exception = this.#exceptionFor(key, write);
      const known = this.exceptions.get(key) ?? new Set();
      if (exception === undefined || known.has(exception)) continue;
      this.exceptions.set(key, known.add(exception));
      site.transcript.tell('oracle', `${key.name} is excused: ${exception}`);
    }
  }

  /** A quorum has returned or stored the right value, so these losses can no longer take it. */
  onConfirmed(key: Key): void {
    this.#confirmed.add(key);
  }

  #exceptionFor(key: Key, write: LastWrite): Exception | undefined {
    const { nodes, fsync } = this.#site.shape;
    if (nodes === 1 && this.losses.get(key.owners[0]!)?.kind === 'wipe') return 'no cluster to join';
    if ([...this.#unwitnessed].some((name) => this.#isAlone(name))) return 'unwitnessed rollback';
    if (this.#confirmed.has(key)) return undefined;
    const replicas = key.owners.map((name): ReplicaFacts => {
      const had = write.holders.includes(name);
      const intact = had ? 'record' : 'nothing';
      return {
        had,
        has: this.losses.has(name) ? (write.kept.get(name) ?? 'unknown') : intact,
        loss: this.#lossOf(name),
        hasMetAll: key.owners.every((peer) => peer === name || this.#met.has(`${name}>${peer}`)),
      };
    });
    const isCopied = key.owners.some(
      (name) => this.#lossOf(name) === 'tail' && this.losses.get(name)?.kind === 'rollback',
    );
    const isUnsynced = fsync === 'never' || write.ageMs < SYNCED_MS || isCopied;
    return exceptionFor({ replicas, isUnsynced, isCollected: write.isCollected });
  }

  #isAlone(name: string): boolean {
    const loss = this.losses.get(name);
    return loss?.kind === 'rollback' && loss.copy.isAlone;
  }

  #lossOf(name: string): ReplicaFacts['loss'] {
    const site = this.#site;
    const loss = this.losses.get(name);
    if (loss === undefined) return 'none';
    if (loss.kind === 'power') return site.shape.fsync === 'always' ? 'none' : 'tail';
    if (loss.kind !== 'rollback') return loss.kind === 'wipe' ? 'outright' : 'partial';
    if (this.#unwitnessed.has(name)) return 'unwitnessed';
    if (loss.isDeclared || !loss.copy.wasRunning) return 'outright';
    return site.shape.fsync === 'never' || site.secondsLacking(name, loss.copy) < TAIL_SECONDS
      ? 'tail'
      : 'outright';
  }

  #hasEvidence(name: string, { copy, isRebooted, isDeclared }: Loss & { kind: 'rollback' }): boolean {
    const site = this.#site;
    const peers = site.reachable(name);
    if (isDeclared) return true;
    if (copy.isAlone) {
      const hasJoin = site.cluster.machine(name).options.join.length > 0;
      // It refuses to serve alone if it knows of both its loss and its peers.
      if (hasJoin && !isRebooted) return true;
      return (hasJoin || !isRebooted) && peers.some((peer) => this.losses.get(peer)?.kind !== 'wipe');
    }
    if (!isRebooted) return true;
    // The node itself sees a power loss in such a copy, and only a witness of many more writes shows that it is worse.
    const { fsync } = site.shape;
    const isTail = copy.wasRunning && fsync !== 'always';
    if (isTail && (fsync === 'never' || site.secondsLacking(name, copy) < TAIL_SECONDS)) return true;
    return peers.some(
      (peer) =>
        site.secondsLacking(name, copy, peer, this.#remembersUntil(peer)) >= (isTail ? TAIL_SECONDS : 1),
    );
  }

  /** The time of the last write of a peer that this node is sure to remember. */
  #remembersUntil(name: string): number {
    const { kind } = this.losses.get(name) ?? {};
    const { fsync } = this.#site.shape;
    if (kind === undefined || (kind === 'power' && fsync === 'always')) return Infinity;
    return kind === 'power' && fsync === 'everysec' ? this.#atMs - 2 * SYNCED_MS : 0;
  }

  #lastWrite({ name, owners, register }: Key): LastWrite {
    const versionAt = (owner: string) => this.#site.cluster.stored(owner, name)?.version;
    const versions = owners.map(versionAt).filter((version) => version !== undefined);
    const version = versions.sort(compare).reverse()[Math.floor(owners.length / 2)];
    const isCollected = register.current === 0 && versions.length < owners.length;
    const holders = owners.filter((owner) => {
      const held = versionAt(owner);
      return held === undefined ? isCollected : version === undefined || compare(held, version) >= 0;
    });
    return { version, holders, isCollected, ageMs: this.#atMs - register.changedMs, kept: new Map() };
  }

  #keptOf(node: string, { name, register }: Key, write: LastWrite): ReplicaFacts['has'] {
    const { cluster } = this.#site;
    const { kind } = this.losses.get(node)!;
    const had = write.holders.includes(node);
    if (!cluster.isSound(node, name)) return kind === 'corrupt' && had ? 'corrupt' : 'nothing';
    const record = cluster.stored(node, name);
    if (record === undefined)
      return had && write.isCollected && this.#lossOf(node) === 'none' ? 'record' : 'nothing';
    const value = record.tombstone ? 0 : Number(new TextDecoder().decode(record.value));
    const isRecent = write.version === undefined || compare(record.version, write.version) >= 0;
    return isRecent && register.allows(value) ? 'record' : 'nothing';
  }
}

function compare(a: Version, b: Version): number {
  return compareVersions(a.time, a.node, b.time, b.node);
}
