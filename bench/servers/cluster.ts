/** A temporary cluster of node processes on loopback. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TrialCertificates } from '../../cli/tls/certificates.ts';
import { definite, messageOf } from '../../src/base/errors.ts';
import type { Address } from '../../src/ports/network.ts';
import { pause } from '../../src/ports/pause.ts';
import type { Shell } from '../harness/shell.ts';
import { ControlConnection } from '../protocols/control-connection.ts';
import type { DelayedLinks } from './delayed-links.ts';
import { freeAddress } from './free-ports.ts';
import { fetchRing } from './node-info.ts';
import { canBootstrapTogether, NodeProcess } from './node-process.ts';
import { fetchState, settlingProblem } from './node-state.ts';

const START_TIMEOUT_MS = 60_000;
const POLL_MS = 100;

export type Fsync = 'always' | 'everysec' | 'never';
export type Storage = 'log' | 'memory';

export interface ClusterOptions {
  /** Default: 3 nodes on the log engine, which fsync before they reply. */
  readonly nodes?: number;
  readonly fsync?: Fsync;
  readonly storage?: Storage;
  /** The parent of the temporary data directory. */
  readonly dataParent: string;
  /** Overrides the data directory of some nodes, by name. */
  readonly dataOf?: Readonly<Record<string, string>>;
  /** The HTTP address of each node, in order. Default: no HTTP. */
  readonly http?: readonly Address[];
  /** Makes the nodes require TLS. The shell's network must trust the authority. */
  readonly tls?: TrialCertificates;
  /** Puts each node in a zone of its own, behind these links. */
  readonly links?: DelayedLinks;
  /** The `kvd.js` of another build. Default: this build's. */
  readonly kvd?: string | undefined;
  /** Further options for every node. */
  readonly flags?: readonly string[];
}

export class Cluster {
  readonly options: ClusterOptions;
  readonly #shell: Shell;
  readonly #nodes: NodeProcess[] = [];
  readonly #tlsFlags: string[] = [];
  #directory: string | undefined;
  #hasStarted = false;
  #stopping: Promise<void> | undefined;

  constructor(options: ClusterOptions, shell: Shell) {
    this.options = options;
    this.#shell = shell;
  }

  /**
   * Starts the nodes, and waits until the cluster has settled, so that no suite measures its formation.
   * @throws KvError `CONNECT_FAILED` with the last output of a node that does not start.
   */
  async start(): Promise<void> {
    const { nodes: count = 3, dataParent, http, kvd } = this.options;
    this.#directory = await mkdtemp(join(dataParent, 'quoral-bench-'));
    for (const [part, pem] of Object.entries(this.options.tls ?? {})) {
      const path = join(this.#directory, `${part}.pem`);
      await writeFile(path, pem);
      this.#tlsFlags.push(`--tls-${part}`, path);
    }
    const nodes: NodeProcess[] = [];
    for (let i = 0; i < count; i++)
      nodes.push(await this.#newNode(`n${i + 1}`, http?.[i] === undefined ? [] : ['--http', http[i]!]));
    if (count > 1 && (await canBootstrapTogether(kvd))) this.#bootstrap(nodes);
    else for (const node of nodes) await this.#join(node);
    await this.#untilReady(() => this.notSettled());
    this.#hasStarted = true;
  }

  get nodes(): readonly NodeProcess[] {
    return this.#nodes;
  }

  /** The pids of the running nodes. */
  get pids(): number[] {
    return this.#nodes.filter(({ hasExited }) => !hasExited).map(({ pid }) => pid);
  }

  /** Does not wait for the node. It gets the others as seeds, because it may have lost its data. @param more arguments for this run. */
  restart(node: NodeProcess, more: readonly string[] = []): void {
    const others = this.#nodes.filter((other) => other !== node);
    this.#start(node, others, more);
  }

  /** Starts another node, and waits until all members report it alive. @param more its extra arguments. */
  async add(name: string, more: readonly string[]): Promise<NodeProcess> {
    const node = await this.#newNode(name, more);
    await this.#join(node);
    return node;
  }

  /** Drops a node that has left or was killed on purpose. */
  forget(node: NodeProcess): void {
    this.#nodes.splice(this.#nodes.indexOf(node), 1);
  }

  get addresses(): Address[] {
    return this.#nodes.map((node) => node.address);
  }

  /** Describes a node that has exited, with its last output. A failed {@link start} reports that itself. */
  get problem(): string | undefined {
    return this.#hasStarted ? this.#nodes.find((node) => node.hasExited)?.exitReport : undefined;
  }

  /** Stops the nodes and removes their data. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #newNode(name: string, more: readonly string[]): Promise<NodeProcess> {
    const { fsync = 'always', storage = 'log', dataOf, kvd, links, flags = [] } = this.options;
    const address = await freeAddress();
    const advertised = await links?.expose(address);
    const region = advertised === undefined ? [] : ['--advertise', advertised, '--zone', name];
    return new NodeProcess({
      name,
      address,
      advertised,
      data: dataOf?.[name] ?? join(this.#directory!, name),
      options: ['--fsync', fsync, '--storage', storage, ...this.#tlsFlags, ...region, ...flags, ...more],
      kvd,
    });
  }

  /** Nodes that bootstrap together own their slots from the first configuration, so nothing has to move. */
  #bootstrap(nodes: readonly NodeProcess[]): void {
    this.#nodes.push(...nodes);
    for (const node of nodes) this.#start(node, nodes, ['--bootstrap-expect', `${nodes.length}`]);
  }

  /** Waits until every node sees all of them as live members. */
  async #join(node: NodeProcess): Promise<void> {
    this.#start(node, this.#nodes.slice(0, 1));
    this.#nodes.push(node);
    for (const member of this.#nodes) await this.#untilReady(() => this.#notAllLive(member));
  }

  /** A node that started after {@link stop} would create its data directory again, and nothing would remove it. */
  #start(node: NodeProcess, seeds: readonly NodeProcess[], more: readonly string[] = []): void {
    if (this.#stopping !== undefined) throw definite('CLOSED', `stopped while starting ${node.name}`);
    node.start(
      seeds.map(({ advertised }) => advertised),
      more,
    );
  }

  /** Polls until `check` returns undefined instead of a reason why the cluster is not ready. */
  async #untilReady(check: () => Promise<string | undefined>): Promise<void> {
    const deadlineMs = this.#shell.clock.monotonicMs() + START_TIMEOUT_MS;
    for (let reason = await check(); reason !== undefined; reason = await check()) {
      const exited = this.#nodes.find((node) => node.hasExited);
      if (exited !== undefined) throw definite('CONNECT_FAILED', exited.exitReport);
      if (this.#shell.clock.monotonicMs() > deadlineMs) {
        const waited = `the cluster was not ready after ${START_TIMEOUT_MS / 1000} s: ${reason}`;
        throw definite('CONNECT_FAILED', `${waited}\n${this.#nodes.at(-1)!.output}`);
      }
      await pause(this.#shell.clock, POLL_MS);
    }
  }

  /** Why the cluster is unhealthy or still changing; undefined once it has settled. */
  async notSettled(): Promise<string | undefined> {
    const names = this.#nodes.map(({ name }) => name);
    const states = await Promise.all(this.addresses.map((address) => fetchState(address, this.#shell)));
    return settlingProblem(names, states);
  }

  /** Why the node does not see the whole cluster; undefined when it does. */
  async #notAllLive(node: NodeProcess): Promise<string | undefined> {
    let control: ControlConnection | undefined;
    try {
      control = await ControlConnection.open(node.address, this.#shell);
      const { members, live } = await fetchRing(control);
      const expected = this.#nodes.length;
      if (members.length === expected && live.length === expected) return undefined;
      return `${node.name} reports ${members.length} members (${live.length} live), expected ${expected}`;
    } catch (error) {
      return `${node.name}: ${messageOf(error)}`;
    } finally {
      control?.close();
    }
  }

  async #stopAll(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.stop(this.#shell)));
    if (this.#directory !== undefined) await rm(this.#directory, { recursive: true, force: true });
  }
}
