/**
 * A cluster of real `kvd` processes on this machine, with real sockets and disks: its nodes can be killed, stopped,
 * paused and started again by their names. Everything ends and is removed with the test; the nodes' logs are shown when
 * it failed.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { type ConnectOptions, connect, type KvClient, type StatusView } from '../../src/client/index.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import { STATUS } from '../../src/wire/message-type.ts';
import { freePorts, HOST } from '../process/ports.ts';
import { Program, type ProgramName, until } from '../process/program.ts';
import { FrameClient } from './frame-client.ts';

const STATUS_MS_MAX = 10_000;
/** For clients: other programs may use the CPU, and no test is about how fast this is. */
export const PATIENT = { timeoutMs: 10_000 };
/** For a first start only: restarts behave as a user's do. Releases without the option ignore the variable. */
export const NO_FOUNDER_WAIT = { QUORAL_FOUNDER_WAIT: '0' };

export interface NodeSpec {
  readonly name: string;
  /** `host:port`; a free one by default. */
  readonly address?: string;
  /** A directory of its own by default. */
  readonly data?: string;
  /** Addresses to join by; none founds a cluster. */
  readonly join?: readonly string[];
  /** Further words of the command line. */
  readonly options?: readonly string[];
  /** `kvd` as it was built here by default. */
  readonly program?: ProgramName;
}

/** With which `--join` a node is started again: as it was first, without, or with these addresses. */
export type JoinWords = 'as before' | 'none' | readonly string[];

/** One node: a command line, and its process when it runs. */
export class RealNode {
  readonly name: string;
  readonly address: string;
  readonly data: string;
  readonly #join: readonly string[];
  readonly #options: readonly string[];
  readonly #program: ProgramName;
  readonly #lives: Program[] = [];
  #isRetired = false;

  constructor(spec: Required<NodeSpec>) {
    this.name = spec.name;
    this.address = spec.address;
    this.data = spec.data;
    this.#join = spec.join;
    this.#options = spec.options;
    this.#program = spec.program;
  }

  /** Its latest process. */
  get program(): Program {
    const program = this.#lives.at(-1);
    if (program === undefined) throw new Error(`${this.name} was never started`);
    return program;
  }

  get isRunning(): boolean {
    return this.#lives.length > 0 && this.program.exit === undefined;
  }

  /** It is started no more: a test that has failed may still be on its way to do so. */
  retire(): void {
    this.#isRetired = true;
  }

  /** Starts its process, and does not wait for it. */
  start(join: JoinWords = 'as before', env: Readonly<Record<string, string>> = {}): void {
    if (this.isRunning) throw new Error(`${this.name} runs already`);
    if (this.#isRetired) throw new Error(`the test of ${this.name} is over`);
    const args = [...this.#args(join), '--exit-with-parent'];
    this.#lives.push(new Program(this.#program, args, { hasChannel: true, env }));
  }

  /** Resolves when it serves. */
  async serves(): Promise<void> {
    await this.program.says(new RegExp(`^kvd: ${this.name} serves on `, 'm'));
  }

  /** Starts its process, and waits until it serves. */
  async up(join: JoinWords = 'as before', env: Readonly<Record<string, string>> = {}): Promise<void> {
    this.start(join, env);
    await this.serves();
  }

  /** Sends a signal that ends it, and waits until its process is gone. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (!this.isRunning) return;
    this.program.kill(signal);
    await this.program.exited;
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.program.kill(signal);
  }

  /** The last words of each of its lives. */
  logs(): string {
    return this.#lives.map((program) => program.tail()).join('\n');
  }

  #args(join: JoinWords): string[] {
    const own = ['--name', this.name, '--listen', this.address, '--data', this.data];
    const seeds = join === 'as before' ? this.#join : join === 'none' ? [] : join;
    return [...own, ...(seeds.length > 0 ? ['--join', seeds.join(',')] : []), ...this.#options];
  }
}

/** Nodes in one temporary directory. */
export class RealCluster {
  readonly directory: string;
  readonly #nodes = new Map<string, RealNode>();
  /** The nodes, and all others that were ever made. */
  readonly #made: RealNode[] = [];
  readonly #clients = new Set<KvClient>();
  readonly #clock = new SystemClock();
  #isOver = false;
  readonly #network = new TcpNetwork();

  private constructor(directory: string) {
    this.directory = directory;
  }

  /** An empty cluster outside a test. The caller must call {@link stop}. */
  static async create(): Promise<RealCluster> {
    return new RealCluster(await mkdtemp(join(tmpdir(), 'quoral-')));
  }

  /** A place for nodes, without any yet. */
  static async empty(t: Test): Promise<RealCluster> {
    const cluster = await RealCluster.create();
    t.teardown(async () => {
      if (!t.passing()) process.stderr.write(`${cluster.logs()}\n`);
      await cluster.stop();
    });
    return cluster;
  }

  /**
   * Nodes `n1` to `n<count>`, all of which serve and see each other. Nodes of this build form their cluster with `--bootstrap-expect`, so
   * that no slots move. Afterwards `n1` restarts without `--join`, and the others with its address.
   */
  static async start(
    t: Test,
    count: number,
    options: readonly string[] = [],
    program: ProgramName = 'kvd',
  ): Promise<RealCluster> {
    const cluster = await RealCluster.empty(t);
    await cluster.#form(count, { options, program });
    return cluster;
  }

  get nodes(): readonly RealNode[] {
    return [...this.#nodes.values()];
  }

  get addresses(): string[] {
    return this.nodes.map(({ address }) => address);
  }

  node(name: string): RealNode {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    return node;
  }

  /** Adds a node, which does not run yet; in the place of an earlier one of its name, if there is one. */
  async add(spec: NodeSpec): Promise<RealNode> {
    const node = await this.make(spec);
    this.#nodes.set(spec.name, node);
    return node;
  }

  /** Nodes that have left: they are no longer checked. */
  forget(...names: string[]): void {
    for (const name of names) this.#nodes.delete(name);
  }

  /** A node that does not run, and is none of the cluster's: one that it will not let in. */
  async make(spec: NodeSpec): Promise<RealNode> {
    if (this.#isOver) throw new Error('the test is over');
    const address = spec.address ?? `${HOST}:${(await freePorts(1))[0]}`;
    const data = spec.data ?? join(this.directory, spec.name);
    const node = new RealNode({ join: [], options: [], program: 'kvd', ...spec, address, data });
    this.#made.push(node);
    return node;
  }

  /** Ends nodes as a crash would. */
  async kill(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => this.node(name).end('SIGKILL')));
  }

  /** Starts nodes that have ended, on their data. Resolves when they serve. */
  async restart(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => this.node(name).up()));
  }

  /** Waits until the nodes that run see exactly each other alive, under one configuration, and no data moves any more. */
  async agree(): Promise<void> {
    const names = this.nodes.filter(({ isRunning }) => isRunning).map(({ name }) => name);
    await until('nothing moves', async () => {
      await this.see(names, names);
      const views = await Promise.all(names.map((name) => this.status(name)));
      return views.every(({ move, epoch }) => move === null && epoch === views[0]!.epoch);
    });
  }

  /** Waits until each of `observers` sees exactly the nodes `live` alive, and all of them name one epoch. */
  async see(observers: readonly string[], live: readonly string[]): Promise<void> {
    const expected = [...live].sort().join(' ');
    await until(`${observers.join(', ')} see ${expected} alive`, async () => {
      const views = await Promise.all(observers.map((name) => this.status(name)));
      const wrong = views.find((view) => liveIn(view) !== expected || view.epoch !== views[0]!.epoch);
      if (wrong !== undefined) throw new Error(`${wrong.name} sees ${liveIn(wrong)} at epoch ${wrong.epoch}`);
      return true;
    });
  }

  /** What the node says of itself. Asked without the library, which would make itself a picture of the cluster each time. */
  async status(name: string): Promise<StatusView> {
    const client = new FrameClient(this.#clock, this.#network, this.node(name).address);
    const timer = setTimeout(() => client.close(), STATUS_MS_MAX);
    const answer = await client.call(STATUS, {});
    clearTimeout(timer);
    client.close();
    if (answer.kind === 'result') return answer.body as StatusView;
    throw new Error(`no status of ${name}: ${answer.kind === 'error' ? answer.message : answer.kind}`);
  }

  /** A client of the whole cluster, closed at the end. */
  async client(options?: ConnectOptions): Promise<KvClient> {
    const client = await connect(this.addresses, { ...PATIENT, ...options });
    this.#clients.add(client);
    return client;
  }

  logs(): string {
    return this.#made.map((node) => node.logs()).join('\n');
  }

  /** Ends all nodes and removes what they stored. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all([...this.#clients].map((client) => client.close()));
    await this.#clear();
    await rm(this.directory, { recursive: true, force: true });
  }

  async #form(count: number, how: Pick<NodeSpec, 'options' | 'program'>): Promise<void> {
    const ports = await freePorts(count);
    const [founder, ...others] = ports.map((port, i) => ({ name: `n${i + 1}`, address: `${HOST}:${port}` }));
    const first = await this.add({ ...founder!, ...how });
    for (const other of others) await this.add({ ...other, ...how, join: [first.address] });
    for (const node of this.nodes)
      if (count > 1 && how.program === 'kvd')
        node.start(this.addresses, { QUORAL_BOOTSTRAP_EXPECT: `${count}` });
      else node.start('as before', NO_FOUNDER_WAIT);
    await Promise.all(this.nodes.map((node) => node.serves()));
    await this.agree();
  }

  async #clear(): Promise<void> {
    for (const node of this.#made) node.retire();
    await Promise.all(this.#made.map((node) => node.end('SIGKILL')));
    await Promise.all(this.#made.map(({ data }) => rm(data, { recursive: true, force: true })));
    this.#made.length = 0;
    this.#nodes.clear();
  }
}

/** The names that a status calls alive, sorted; itself included. */
function liveIn(status: StatusView): string {
  const members = (status.members ?? []) as readonly { name: string; state: string }[];
  return members
    .filter(({ state }) => state === 'alive' || state === 'self')
    .map(({ name }) => name)
    .sort()
    .join(' ');
}
