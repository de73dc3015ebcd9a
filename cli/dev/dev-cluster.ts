/**
 * `kvd dev`: a local development cluster, with one process per node.
 *
 * States: starting → up → stopping. While starting, one node bootstraps the cluster or restarts from its data, and the
 * others join it. A node that dies in this state stops the whole cluster. A node that dies while the cluster is up is
 * not restarted, so that users can experiment with failures.
 */
import { join } from 'node:path';
import { messageOf } from '../../src/base/errors.ts';
import type { Clock } from '../../src/ports/clock.ts';
import { onStopSignals, type SignalSource } from '../node/stop-signals.ts';
import type { Colour } from '../output/colour.ts';
import type { Output } from '../output/output.ts';
import { renderTable } from '../output/table.ts';
import { pause } from '../session.ts';
import { shellWord } from '../text/shell-word.ts';
import { absentNote, type FetchMembers, highestNode } from './absent-members.ts';
import { renderBanner } from './banner.ts';
import type { SpawnNode } from './child-node.ts';
import type { AddResult, ListenForAdd } from './control.ts';
import { DevNode, describeExit } from './dev-node.ts';
import { DevRegions } from './dev-regions.ts';
import { EventFilter } from './event-filter.ts';
import { type ConnectLoad, runLoad } from './load.ts';
import { readLogLine } from './log-line.ts';
import {
  CLUSTER_PORT_STEP,
  freeBasePort,
  HTTP_PORT_STEP,
  type IsPortFree,
  PORT_MAX,
  takenPort,
} from './ports.ts';
import type { Programs } from './programs.ts';
import { awaitLinks, awaitReplication, type FetchStatuses } from './replication-wait.ts';
import { secureAlias } from './secure-banner.ts';
import { type SecureFiles, secureNodeOptions } from './secure-files.ts';

export interface DevOptions {
  readonly nodes: number;
  readonly basePort: number;
  readonly data: string;
  /** Command-line arguments passed to every node. */
  readonly nodeOptions: readonly string[];
  /** The sentinel port of the first node. The others use the following ports. */
  readonly sentinelPort?: number | undefined;
  /** Show all log lines, instead of those that {@link EventFilter} selects. */
  readonly verbose: boolean;
  /** Send a gentle stream of requests while the cluster is up. */
  readonly load?: boolean;
  /** The round trip between two nodes, each of which then has its own zone. */
  readonly latencyMs?: number | undefined;
  /** With these files, the nodes require TLS, the cluster secret and a password. */
  readonly secure?: SecureFiles;
}

export interface DevWorld {
  readonly output: Output;
  readonly clock: Clock;
  readonly spawn: SpawnNode;
  readonly isPortFree: IsPortFree;
  readonly signals: SignalSource;
  /** Lists a directory; empty if it does not exist. */
  readonly list: (directory: string) => Promise<string[]>;
  readonly programs: Programs;
  readonly listenForAdd: ListenForAdd;
  readonly fetchMembers: FetchMembers;
  readonly fetchStatuses: FetchStatuses;
  readonly connectLoad: ConnectLoad;
}

const HOST = '127.0.0.1';
/**
 * How long new nodes wait for an existing member to serve. Limited, because that member may itself be waiting for them.
 */
const HEAD_START_MS = 5000;
const START_MS_MAX = 60_000;
/** Nodes still running after this long are killed, so that shutdown takes less than five seconds. */
const STOP_MS_MAX = 4000;

/** Resolves with the exit code: 0 after a stop request, 1 if the cluster failed to start or all nodes died. */
export async function runDevCluster(options: DevOptions, world: DevWorld): Promise<number> {
  const range = { host: HOST, basePort: options.basePort, count: options.nodes };
  const port = await takenPort(range, world.isPortFree);
  if (port === undefined) {
    const { sentinelPort } = options;
    const taken = sentinelPort && (await takenPort({ ...range, basePort: sentinelPort }, world.isPortFree));
    if (taken !== undefined) {
      world.output.note(
        `kvd dev: port ${taken} on ${HOST} is taken by another program; stop it, or change --sentinel-port`,
      );
      return 1;
    }
    const http = await freeOptionalPort(HTTP_PORT_STEP, 'HTTP', options, world);
    const cluster = await freeOptionalPort(CLUSTER_PORT_STEP, 'Redis cluster mode', options, world);
    return new DevCluster(options, world, { http, cluster }).run();
  }
  const basePort = await freeBasePort(range, world.isPortFree);
  // The other program is often a cluster that is using this data directory.
  const other = `--base-port ${basePort ?? 'PORT'} --data ${shellWord(`${options.data}-${basePort ?? 'PORT'}`)}`;
  world.output.note(
    `kvd dev: port ${port} on ${HOST} is taken by another program; stop it, or use other ports: ${other}`,
  );
  return 1;
}

/** The first node's optional ports. The other nodes use the following ones. */
interface OptionalPorts {
  readonly http: number | undefined;
  readonly cluster: number | undefined;
}

/** The first port of an optional service. If any of its ports is unavailable, the nodes run without it. */
async function freeOptionalPort(
  step: number,
  service: string,
  { basePort, nodes, sentinelPort }: DevOptions,
  { isPortFree, output }: DevWorld,
): Promise<number | undefined> {
  const first = basePort + step;
  const range = { host: HOST, basePort: first, count: nodes };
  const last = first + nodes - 1;
  const isFree: IsPortFree = async (host, port) =>
    !(sentinelPort !== undefined && port >= sentinelPort && port < sentinelPort + nodes) &&
    isPortFree(host, port);
  const port = last > PORT_MAX ? last : await takenPort(range, isFree);
  if (port === undefined) return first;
  output.note(`kvd dev: port ${port} on ${HOST} is unavailable, so ${service} is disabled`);
  return undefined;
}

class DevCluster {
  readonly #options: DevOptions;
  readonly #world: DevWorld;
  readonly #httpPort: number | undefined;
  readonly #clusterPort: number | undefined;
  readonly #regions: DevRegions | undefined;
  readonly #events: EventFilter;
  readonly #nodes: DevNode[] = [];
  readonly #stopRequested: Promise<'stop'>;
  #requestStop: (reason: 'stop') => void = () => {};
  /** Aborted when startup has finished or been cancelled. */
  readonly #waiting = new AbortController();
  readonly #stopping = new AbortController();
  #phase: 'starting' | 'up' | 'stopping' = 'starting';

  constructor(options: DevOptions, world: DevWorld, ports: OptionalPorts) {
    this.#options = options;
    this.#world = world;
    this.#httpPort = ports.http;
    this.#clusterPort = ports.cluster;
    this.#events = new EventFilter(world.clock);
    this.#regions = options.latencyMs === undefined ? undefined : new DevRegions(options.latencyMs);
    this.#stopRequested = new Promise((resolve) => {
      this.#requestStop = resolve;
    });
  }

  async #nodeAt(i: number, { http: httpPort, cluster }: OptionalPorts): Promise<DevNode> {
    const { basePort, data, nodeOptions, secure, sentinelPort } = this.#options;
    const name = `n${i + 1}`;
    const http = httpPort === undefined ? [] : ['--http', `${HOST}:${httpPort + i}`];
    const address = `${HOST}:${basePort + i}`;
    const { listen = address, options: regional = [] } = (await this.#regions?.place(name, address)) ?? {};
    const options = [
      ...regional,
      ...http,
      ...(sentinelPort === undefined ? [] : ['--sentinel-listen', `${HOST}:${sentinelPort + i}`]),
      ...(cluster === undefined ? [] : ['--redis-cluster-listen', `${HOST}:${cluster + i}`]),
      ...nodeOptions,
      ...(secure === undefined ? [] : secureNodeOptions(secure)),
    ];
    return new DevNode({ name, address, listen, data: join(data, name), options });
  }

  async run(): Promise<number> {
    for (let i = 0; i < this.#options.nodes; i++)
      this.#nodes.push(await this.#nodeAt(i, { http: this.#httpPort, cluster: this.#clusterPort }));
    const stopListening = onStopSignals({
      source: this.#world.signals,
      signals: ['SIGINT', 'SIGTERM', 'SIGHUP'],
      clock: this.#world.clock,
      onStop: () => this.#requestStop('stop'),
      onForce: () => this.#killAll(),
    });
    const ended = await Promise.race([this.#stopRequested, this.#startAndWatch()]);
    await this.#stopAll();
    this.#regions?.close();
    stopListening();
    return ended === 'stop' ? 0 : 1;
  }

  get #isUp(): boolean {
    return this.#phase === 'up';
  }

  /** Resolves when startup fails or the last node exits. */
  async #startAndWatch(): Promise<'failed'> {
    const { output } = this.#world;
    await this.#startAll();
    this.#waiting.abort();
    if (this.#phase === 'stopping') return 'failed';
    await this.#warnOfAbsentMembers();
    const missing = this.#nodes.filter((node) => !node.hasLeft && !(node.isServing && node.isRunning));
    if (missing.length > 0) {
      // If a node exited, that was already reported, and it cut short the wait for the others.
      const isTimedOut = missing.every((node) => node.isRunning);
      const names = missing.map((node) => node.name).join(', ');
      if (isTimedOut) output.note(`kvd dev: ${names} did not start within ${START_MS_MAX / 1000} s`);
      return 'failed';
    }
    if (!(await this.#awaitLinks())) return 'failed';
    await this.#awaitReplication();
    if (this.#stopping.signal.aborted) return 'failed';
    this.#phase = 'up';
    const control = await this.#listenForAdd();
    if (this.#options.load) void runLoad(() => this.#runningAddresses, this.#world, this.#stopping.signal);
    await output.write(this.#welcome());
    // Loop, because `kvcli dev add` may have added nodes in the meantime.
    while (this.#nodes.some((node) => node.isRunning))
      await Promise.all(this.#nodes.map((node) => node.ended()));
    control?.close();
    // During shutdown this is expected.
    if (this.#isUp) output.note('kvd dev: all nodes have exited');
    return 'failed';
  }

  get #runningAddresses(): string[] {
    return this.#nodes.filter((node) => node.isRunning).map(({ address }) => address);
  }

  /** Returns whether the nodes have connected to each other. */
  async #awaitLinks(): Promise<boolean> {
    const { signal } = this.#stopping;
    const problems = await awaitLinks(this.#runningAddresses, this.#world, signal);
    if (problems.length > 0 && !signal.aborted) {
      const advice = "run it with --verbose to see the nodes' logs";
      this.#world.output.note(`kvd dev: the cluster did not form: ${problems.join('; ')}; ${advice}`);
    }
    return problems.length === 0;
  }

  async #awaitReplication(): Promise<void> {
    const { signal } = this.#stopping;
    const problems = await awaitReplication(this.#runningAddresses, this.#world, signal);
    if (problems.length > 0 && !signal.aborted)
      this.#world.output.note(`kvd dev: the cluster is not healthy yet: ${problems.join('; ')}`);
  }

  async #warnOfAbsentMembers(): Promise<void> {
    const { output, list, fetchMembers } = this.#world;
    const started = this.#nodes.map(({ name }) => name);
    const serving = this.#nodes.find((node) => node.isServing && node.isRunning)?.address;
    const note = await absentNote({ data: this.#options.data, started, list, fetchMembers, serving });
    if (note !== undefined) output.note(`kvd dev: ${note}`);
  }

  /** Resolves when every node is serving or has exited, when one fails, or on timeout. */
  async #startAll(): Promise<void> {
    const { clock } = this.#world;
    const { signal } = this.#waiting;
    const timeout = pause(clock, START_MS_MAX, signal);
    const existing = await this.#withData();
    const fresh = this.#nodes.filter((node) => !existing.includes(node));
    this.#restart(existing);
    if (fresh.length > 0)
      this.#startTogether(fresh, existing.length > 0 ? await this.#memberAmong(existing) : undefined);
    const oneFailed = Promise.race(this.#nodes.map((node) => node.failed()));
    await Promise.race([Promise.all(this.#nodes.map((node) => node.settled)), oneFailed, timeout]);
  }

  /** The nodes with data from an earlier run. They start first, because an empty node would bootstrap a new cluster. */
  async #withData(): Promise<DevNode[]> {
    const contents = await Promise.all(this.#nodes.map((node) => this.#world.list(node.data)));
    return this.#nodes.filter((_, i) => contents[i]!.length > 0);
  }

  /**
   * The ports may have changed since the last run, and any node may have left, so each node gets the addresses of all
   * the others. The first gets none: if the last run ended before it had bootstrapped the cluster, it must do so now.
   */
  #restart(nodes: readonly DevNode[]): void {
    if (this.#phase === 'stopping') return;
    for (const node of nodes) {
      const others = nodes.filter((other) => other !== node).map(({ address }) => address);
      this.#start(node, node === nodes[0] ? [] : others);
    }
  }

  /**
   * Starts the nodes concurrently, since loading code dominates startup. All join `member`, which starts without
   * `--join`.
   */
  #startTogether(nodes: readonly DevNode[], member = nodes[0]!): void {
    if (this.#phase === 'stopping') return;
    for (const node of nodes) this.#start(node, node === member ? [] : [member.address]);
  }

  /** The first serving node, or else one that is still running. Undefined if all have left the cluster. */
  async #memberAmong(existing: readonly DevNode[]): Promise<DevNode | undefined> {
    const { signal } = this.#waiting;
    const serving = existing.map((node) => node.settled.then(() => node.isServing || Promise.reject(node)));
    const noneLeft = Promise.any(serving).catch(() => {});
    await Promise.race([noneLeft, pause(this.#world.clock, HEAD_START_MS, signal)]);
    return existing.find((node) => node.isServing) ?? existing.find((node) => node.isRunning);
  }

  /** The control socket is optional: if it cannot be opened, the cluster runs without it. */
  #listenForAdd(): Promise<{ close(): void } | undefined> {
    const { listenForAdd, output } = this.#world;
    const add = () => this.#add().catch((error) => ({ problem: messageOf(error) }));
    return listenForAdd(this.#options.basePort, add).catch((error) => {
      output.note(`kvd dev: "kvcli dev add" cannot reach this cluster: ${messageOf(error)}`);
      return undefined;
    });
  }

  /** Starts another node, with a name that has not been used before. */
  async #add(): Promise<AddResult> {
    const { clock, isPortFree } = this.#world;
    const { basePort, sentinelPort } = this.#options;
    const member = this.#nodes.find((node) => node.isServing && node.isRunning);
    if (!this.#isUp || member === undefined) return { problem: 'the cluster is stopping' };
    const number = await this.#highestNumber();
    for (const port of [basePort, sentinelPort].flatMap((first) =>
      first === undefined ? [] : first + number,
    ))
      if (port > PORT_MAX || !(await isPortFree(HOST, port)))
        return { problem: `port ${port} on ${HOST}, needed for the next node, is unavailable` };
    const ifFree = async (first: number | undefined) =>
      first !== undefined && (await isPortFree(HOST, first + number)) ? first : undefined;
    const ports = { http: await ifFree(this.#httpPort), cluster: await ifFree(this.#clusterPort) };
    const node = await this.#nodeAt(number, ports);
    this.#nodes.push(node);
    this.#start(node, [member.address]);
    await Promise.race([node.settled, pause(clock, START_MS_MAX, this.#stopping.signal)]);
    const { name, address, pid = 0 } = node;
    if (!node.isServing || !node.isRunning)
      return { problem: `${name} did not start; see the output of "kvd dev"` };
    this.#report(name, `(pid ${pid}) joined at ${address}`);
    return { name, address, pid, data: node.data };
  }

  /** The highest node number used by this run or an earlier one. */
  async #highestNumber(): Promise<number> {
    const onDisk = await highestNode(this.#options.data, this.#world.list);
    return Math.max(onDisk, ...this.#nodes.map(({ name }) => Number(name.slice(1))));
  }

  #start(node: DevNode, join: readonly string[]): void {
    node.start(this.#world.spawn, join, (line) => this.#onLog(node, line));
    void node.ended().then(() => this.#onEnd(node));
  }

  #onLog({ name }: DevNode, line: string): void {
    const event = this.#options.verbose
      ? { node: name, text: readLogLine(line).text }
      : this.#events.read(name, line, this.#isUp);
    if (event !== undefined) this.#report(event.node, event.text);
  }

  #onEnd(node: DevNode): void {
    if (this.#phase === 'stopping' || node.exit === undefined) return;
    const { output } = this.#world;
    this.#events.onExit(node.name);
    if (node.hasLeft) {
      this.#report(node.name, `has left the cluster; delete ${node.data} to let it join again`);
      return;
    }
    this.#report(node.name, `(pid ${node.pid ?? 'none'}) ${describeExit(node.exit)}`);
    if (!this.#isUp) return;
    const live = this.#nodes.find((other) => other !== node && other.isRunning);
    const command = node.command(this.#world.programs.kvd, live === undefined ? [] : [live.address]);
    output.note(`restart it with:\n  ${command}`);
  }

  #welcome(): string {
    const { colour } = this.#world.output;
    const columns = [
      { title: 'NODE' },
      { title: 'ADDRESS' },
      { title: 'PID', align: 'right' },
      { title: 'DATA' },
    ] as const;
    const present = this.#nodes.filter((node) => node.isRunning);
    const rows = present.map((node) => [
      this.#coloured(node.name, colour),
      node.address,
      String(node.pid),
      node.data,
    ]);
    const first = present[0] ?? this.#nodes[0]!;
    const { secure, latencyMs, sentinelPort } = this.#options;
    const { alias, kvcli } = this.#world.programs;
    const addressesFrom = (port: number | undefined) =>
      port === undefined ? undefined : present.map((node) => `${HOST}:${port + this.#nodes.indexOf(node)}`);
    const banner = renderBanner({
      nodes: present.length,
      address: first.address,
      httpAddress:
        this.#httpPort === undefined ? undefined : `${HOST}:${this.#httpPort + this.#nodes.indexOf(first)}`,
      alias: secure === undefined ? alias : secureAlias(kvcli, secure),
      secure,
      hasLoad: this.#options.load === true,
      latencyMs,
      sentinels: addressesFrom(sentinelPort),
      clusterPorts: addressesFrom(this.#clusterPort),
    });
    return `${renderTable(columns, rows, { colour })}\n${banner}`;
  }

  async #stopAll(): Promise<void> {
    this.#phase = 'stopping';
    this.#stopping.abort();
    this.#waiting.abort();
    for (const node of this.#nodes) node.kill('SIGTERM');
    const { clock } = this.#world;
    const timer = clock.setTimer(STOP_MS_MAX, () => this.#killAll());
    await Promise.all(this.#nodes.map((node) => node.ended()));
    clock.clearTimer(timer);
  }

  #killAll(): void {
    for (const node of this.#nodes) node.kill('SIGKILL');
  }

  #report(name: string, text: string): void {
    const { output } = this.#world;
    const width = `n${this.#nodes.length}`.length;
    output.note(`${this.#coloured(name, output.errorColour, width)} │ ${text}`);
  }

  #coloured(name: string, colour: Colour, width = 0): string {
    const paints = [colour.cyan, colour.magenta, colour.yellow, colour.green, colour.blue];
    // A member that was started by hand is not listed, and gets the last colour.
    const paint = paints.at(this.#nodes.findIndex((node) => node.name === name) % paints.length)!;
    return paint(name.padEnd(width));
  }
}
