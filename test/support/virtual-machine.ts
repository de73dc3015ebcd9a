/** One machine of a virtual cluster: a disk and a wall clock that outlive the node process, and that process while it runs. */

import { assert, definite } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { QuoralNode } from '../../src/node/node.ts';
import type { NodeParts } from '../../src/node/node-parts.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { installedLuaBinary } from '../../src/os/lua-binary.ts';
import { type Credentials, NO_CREDENTIALS } from '../../src/ports/credentials.ts';
import type { Log } from '../../src/ports/log.ts';
import type { Network } from '../../src/ports/network.ts';
import type { TlsStatus } from '../../src/ports/tls.ts';
import type { KeyHasher } from '../../src/ring/hash.ts';
import type { Audit } from './audit/audit.ts';
import type { LogDisk } from './log-disk.ts';
import { NodeClock } from './node-clock.ts';
import { believeOwnClock } from './own-clock.ts';
import type { VirtualClock } from './virtual-clock.ts';
import { virtualCrypto } from './virtual-crypto.ts';
import { VirtualLineFile } from './virtual-line-file.ts';
import { VirtualMemory } from './virtual-memory.ts';
import type { VirtualNetwork } from './virtual-network.ts';
import { VirtualWorker } from './virtual-worker.ts';

/** What the cluster provides to a machine. */
export interface MachineEnvironment {
  readonly clock: VirtualClock;
  readonly network: VirtualNetwork;
  readonly random: SeededRandom;
  readonly hasher: KeyHasher;
  readonly log: Log;
  readonly audit: Audit | undefined;
}

export class VirtualMachine {
  readonly disk: LogDisk;
  /** The options of the next start. */
  options: NodeOptions;
  /** Read at each start. The node sees later changes to the object, as it would changes to its files. */
  credentials: Credentials = NO_CREDENTIALS;
  /** The clock of the current or last process. */
  clock: NodeClock;
  node: QuoralNode | undefined;
  /** Those of {@link node}, once its storage is open. */
  parts: NodeParts | undefined;
  /** How far the wall clock was ahead of the true time at the last {@link skew} or {@link drift}. */
  skewMs = 0;
  boots = 1;
  readonly memory = new VirtualMemory();
  /** Read at each start. */
  minorityFile: VirtualLineFile | undefined = new VirtualLineFile('/data/minority-writes.jsonl');
  /** The text of the event history. While `failure` is set, it cannot be saved. */
  readonly eventFile: { text: string; failure?: string | undefined } = { text: '' };
  /** Commit counters by run. They outlive the process, but not a reboot. */
  readonly counters = new Map<string, number>();
  /** Like the counters, it lasts until a reboot. */
  positionNote: Uint8Array | undefined;
  /** Only for the status, because the virtual network has no TLS. */
  certificateExpiresAtMs: number | undefined;
  /** Another program listens on the node's port. */
  isPortTaken = false;
  /** See `own-clock.ts`. Read at each start. */
  believesOwnClock = false;
  readonly #name: string;
  readonly #environment: MachineEnvironment;
  #driftRate = 0;
  #driftSinceMs = 0;
  #onExit: (() => void) | undefined;

  constructor(name: string, options: NodeOptions, disk: LogDisk, environment: MachineEnvironment) {
    this.#name = name;
    this.options = options;
    this.disk = disk;
    this.#environment = environment;
    this.clock = this.#newClock();
  }

  /**
   * Resolves when the node serves.
   * @param overrides apply to this start only.
   */
  async start(overrides: Partial<NodeOptions> = {}): Promise<void> {
    assert(this.node === undefined, `${this.#name} runs already`);
    const { random, log, hasher, audit } = this.#environment;
    this.clock = this.#newClock();
    const options = { ...this.options, ...overrides };
    const engine = this.disk.engine(this.clock);
    const node: QuoralNode = new QuoralNode(options, {
      clock: this.clock,
      random: new SeededRandom(random.u32()),
      network: this.#network(),
      engine,
      disk: this.disk.space(),
      minorityFile: this.minorityFile,
      eventFile: {
        read: async () => this.eventFile.text,
        replace: async (text) => {
          if (this.eventFile.failure !== undefined) throw new Error(this.eventFile.failure);
          if (this.node === node) this.eventFile.text = text;
        },
      },
      log,
      hasher,
      memory: this.memory,
      memoryLimit: () => this.memory.limitBytes ?? options.memoryLimitBytes ?? 0,
      tlsStatus: () => this.#tlsStatus()!,
      usage: () => ({ userUs: 0, systemUs: 0, rssBytes: 0 }),
      crypto: virtualCrypto(this.clock),
      luaBinary: installedLuaBinary,
      worker: new VirtualWorker(this.clock),
      credentials: this.credentials,
      bootId: `boot-${this.boots}`,
      positionNote: {
        read: () => this.positionNote,
        write: (position) => {
          this.positionNote = position;
        },
      },
      commitCounters: {
        read: (runId) => this.counters.get(runId),
        write: (runId, seq) => void this.counters.set(runId, seq),
        remove: (runId) => void this.counters.delete(runId),
      },
    });
    this.node = node;
    node.onComposed = (parts) => {
      if (this.node === node) this.parts = parts;
      audit?.attach(this.#name, parts, engine, () => this.node === node);
    };
    if (this.believesOwnClock) believeOwnClock(node);
    try {
      await node.start();
    } catch (error) {
      // `kvd` also stops a node that failed to start.
      await node.stop().catch(() => undefined);
      throw error;
    }
  }

  /** Shuts the node down gracefully. Resolves when the process has exited, even if it is killed in the meantime. */
  terminate(): Promise<void> {
    const { node } = this;
    return new Promise((resolve) => {
      this.#onExit = resolve;
      const exit = (): void => {
        if (this.node === node) this.exit();
      };
      if (node === undefined) exit();
      else node.stop().then(exit, exit);
    });
  }

  /** Ends the process: its timers never fire, and its connections break. */
  exit(): void {
    this.node = undefined;
    this.parts = undefined;
    this.clock.kill();
    this.#environment.network.crashHost(this.#name);
    const onExit = this.#onExit;
    this.#onExit = undefined;
    onExit?.();
  }

  /** Starts a new boot, which forgets what the machine kept in memory. The disk stays as it is. */
  reboot(): void {
    this.boots++;
    this.counters.clear();
    this.positionNote = undefined;
  }

  /** Sets how far the wall clock is ahead of the true time. */
  skew(skewMs: number): void {
    this.skewMs = skewMs;
    this.#driftSinceMs = this.#environment.clock.monotonicMs();
  }

  /** From now on the wall clock runs fast by `rate` (0.01 is 1 %), or slow if it is negative. */
  drift(rate: number): void {
    this.skew(this.#aheadMs());
    this.#driftRate = rate;
  }

  #aheadMs(): number {
    return this.skewMs + this.#driftRate * (this.#environment.clock.monotonicMs() - this.#driftSinceMs);
  }

  #newClock(): NodeClock {
    return new NodeClock(this.#environment.clock, () => this.#aheadMs());
  }

  #tlsStatus(): TlsStatus | undefined {
    const { certificateExpiresAtMs: expiresAtMs } = this;
    if (expiresAtMs === undefined) return undefined;
    const expiry = { expiresAtMs, expiresInMs: expiresAtMs - this.clock.wallMs(), expiresSoon: true };
    return {
      mode: 'required',
      clientAuth: false,
      fingerprint: '',
      plaintextConnections: 0,
      problem: '',
      ...expiry,
    };
  }

  #network(): Network {
    const host = this.#environment.network.host(this.#name);
    return {
      connect: host.connect,
      listen: async (address, onConnection) => {
        if (this.isPortTaken) throw definite('CONNECT_FAILED', `cannot listen on ${address}: taken`);
        return host.listen(address, onConnection);
      },
    };
  }
}
