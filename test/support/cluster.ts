/**
 * A cluster in one process and on one virtual clock: real nodes over a virtual network and virtual disks. Nodes can be
 * crashed and come back with their disks, cut off, and given wall clocks of their own; what each of them has stored can
 * be looked at. Everything follows from the seed.
 */

import { KvError } from '../../src/base/errors.ts';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { majority } from '../../src/membership/config/cluster-config.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { defaultOptions } from '../../src/options/table.ts';
import { type Credentials, NO_CREDENTIALS } from '../../src/ports/credentials.ts';
import type { Log, LogFields } from '../../src/ports/log.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { engineKey, RUN_KEY } from '../../src/storage/keyspace.ts';
import { checkRecord } from '../../src/version/record.ts';
import type { Body } from '../../src/wire/body.ts';
import { CHANGE_CLUSTER, STATUS } from '../../src/wire/message-type.ts';
import type { Audit } from './audit/audit.ts';
import { type DecodedRecord, decodeRecord } from './decoded-record.ts';
import { brief, FrameClient } from './frame-client.ts';
import { LARGE_FILES, LogDisk } from './log-disk.ts';
import { Losses } from './losses.ts';
import { believeOwnClock } from './own-clock.ts';
import { randomStream } from './random-stream.ts';
import { remembering } from './remembering-hasher.ts';
import { VirtualClock } from './virtual-clock.ts';
import { VirtualMachine } from './virtual-machine.ts';
import { VirtualNetwork } from './virtual-network.ts';

export interface ClusterOptions {
  readonly seed?: number;
  /** Names; `a`, `b` and `c` by default. */
  readonly nodes?: readonly string[];
  /** What all nodes are told, where it differs from the usual. */
  readonly options?: Partial<NodeOptions>;
  /** The same of single nodes. */
  readonly optionsOf?: (name: string) => Partial<NodeOptions>;
  /** The cluster secrets and passwords of all nodes; none by default. */
  readonly credentials?: Credentials;
  /** By default, a bug that a node survives still fails the test. */
  readonly allowsGatewayFaults?: boolean;
  readonly delayMs?: readonly [number, number];
  /** By default the files are tiny, so that logs rotate and merge all the time. On a slow disk, that delays writes by seconds. */
  readonly hasLargeFiles?: boolean;
  /** See {@link LogDisk.setPageCacheShare}. */
  readonly pageCacheShare?: number;
  /** Each log engine's files are cold in every other period of this length. Default: never. */
  readonly coldPeriodMs?: number;
  /** Checks the nodes' state for as long as the clock runs. */
  readonly audit?: Audit;
  /** Sees every line of the log as it is written. */
  readonly onLog?: (node: string, level: string, message: string, fields: LogFields) => void;
}

/** How long `until` waits before it gives up, in virtual milliseconds. */
const TIMEOUT_MS = 60_000;
// Compiled once and before everything: it is the only thing here that takes real time. Nodes can share it, as each of
// them reads a hash before any other can run.
const keyHasher = remembering(await loadKeyHasher());
const CLIENT_HOST = 'client';
const PORT = 7400;

export class Cluster {
  readonly seed: number;
  readonly clock = new VirtualClock();
  readonly random: SeededRandom;
  readonly network: VirtualNetwork;
  /** Lines of all nodes: `name level message {fields}`. */
  readonly log: string[] = [];
  /** Which nodes have lost something, and must have no vote until they have got it back. */
  readonly losses = new Losses(this.log);
  /** Every kill of a running node, in order. */
  readonly crashes: { readonly node: string; readonly atMs: number }[] = [];
  /** The end of every {@link terminate}, in order. */
  readonly stops: Cluster['crashes'] = [];
  readonly #machines = new Map<string, VirtualMachine>();
  readonly #overrides: (name: string) => Partial<NodeOptions>;
  readonly #hasLargeFiles: boolean;
  readonly #pageCacheShare: number;
  readonly #coldPeriodMs: number;
  readonly #onLog: ClusterOptions['onLog'];
  readonly #credentials: Credentials;
  readonly #allowsGatewayFaults: boolean;
  readonly #audit: Audit | undefined;
  #clients = 0;

  constructor(options: ClusterOptions = {}) {
    this.seed = options.seed ?? 1;
    this.random = new SeededRandom(this.seed);
    const delayMs = options.delayMs ?? [0.1, 1];
    this.network = new VirtualNetwork({ clock: this.clock, seed: this.seed, delayMs });
    this.#overrides = (name) => ({ ...options.options, ...options.optionsOf?.(name) });
    this.#hasLargeFiles = options.hasLargeFiles === true;
    this.#pageCacheShare = options.pageCacheShare ?? 0;
    this.#coldPeriodMs = options.coldPeriodMs ?? Infinity;
    this.#allowsGatewayFaults = options.allowsGatewayFaults === true;
    this.#onLog = options.onLog;
    this.#audit = options.audit;
    this.#audit?.runOn(this.clock);
    this.#credentials = options.credentials ?? NO_CREDENTIALS;
    for (const name of options.nodes ?? ['a', 'b', 'c']) this.add(name);
  }

  /** A cluster whose nodes all serve and are linked to each other. They found it together, as with `--bootstrap-expect`. */
  static async formed(options: ClusterOptions = {}): Promise<Cluster> {
    if (options.nodes?.length === 1) return Cluster.joined(options);
    const cluster = new Cluster(options);
    const founders = { join: cluster.names.map(addressOf), bootstrapExpect: cluster.names.length };
    await cluster.until(Promise.all(cluster.names.map((name) => cluster.machine(name).start(founders))));
    await cluster.linked();
    await cluster.settled();
    return cluster;
  }

  /** The same with a history, at several times the cost: the first node founds it, the others join, and slots move to them. */
  static async joined(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(options);
    for (const name of cluster.names) await cluster.until(cluster.start(name));
    await cluster.linked();
    await cluster.settled();
    return cluster;
  }

  get names(): string[] {
    return [...this.#machines.keys()];
  }

  /** Another machine, with an empty disk. It joins through the first one by default. */
  add(name: string, overrides: Partial<NodeOptions> = {}): void {
    const first = this.names[0];
    const defaults = defaultOptions(name);
    const options: NodeOptions = {
      ...defaults,
      listen: addressOf(name),
      join: first === undefined ? [] : [addressOf(first)],
      tombstoneGraceMs: 60_000,
      excuseAfterMs: defaults.excuseAfter * 1000,
      cacheBytes: 1024 * 1024,
      storage: 'virtual',
      software: 'quoral/test',
      ...this.#overrides(name),
      ...overrides,
    };
    const disk = new LogDisk(randomStream(this.seed, `disk ${name}`));
    // The periods of different machines overlap only partly.
    const periodMs = this.#coldPeriodMs * (1 + this.#machines.size / 8);
    if (this.#hasLargeFiles) disk.engineOptions = LARGE_FILES;
    disk.setPageCacheShare(this.#pageCacheShare);
    disk.onLossKnown = (hasLoss, isExplained) => this.losses.onOpened(name, hasLoss, isExplained);
    disk.setCold((nowMs) => Math.floor(nowMs / periodMs) % 2 === 1);
    const { clock, network } = this;
    const random = randomStream(this.seed, `machine ${name}`);
    const environment = {
      clock,
      network,
      random,
      hasher: keyHasher,
      log: this.#logOf(name),
      audit: this.#audit,
    };
    this.#machines.set(name, new VirtualMachine(name, options, disk, environment));
    this.machine(name).credentials = this.#credentials;
  }

  /** Starts a node that does not run. Resolves when it serves; needs time to pass, see {@link until}. */
  start(name: string): Promise<void> {
    return this.machine(name).start();
  }

  /** Another program listens where a node would, or does not any more: meanwhile it cannot start. */
  takePort(name: string, isTaken = true): void {
    this.machine(name).isPortTaken = isTaken;
  }

  /** Ends a node as `kill -9` does. */
  crash(name: string): void {
    if (this.isRunning(name)) this.crashes.push({ node: name, atMs: this.clock.monotonicMs() });
    this.machine(name).disk.crash();
    this.machine(name).exit();
  }

  /** Ends a node and its machine: what was not synced may be lost, or is, if told so. */
  losePower(name: string, isAllLost = false): void {
    this.crash(name);
    const machine = this.machine(name);
    machine.disk.losePower(isAllLost);
    machine.reboot();
    // After a graceful shutdown nothing can be missing, so nothing is checked.
    if (machine.options.fsync !== 'always' && machine.disk.has(RUN_KEY)) this.losses.note(name);
  }

  /** Kills a node and drops the unsynced writes of its disk, without a reboot. */
  detachVolume(name: string): void {
    this.crash(name);
    this.disk(name).losePower(true);
  }

  /** Ends a node, and gives it an empty disk. */
  loseDisk(name: string): void {
    this.crash(name);
    this.disk(name).lose();
    this.#joinNextTime(name);
    this.losses.note(name);
  }

  /** Another machine comes in the place of one that was removed from the cluster: it runs no program yet, and its disk is empty. */
  renew(name: string): void {
    this.crash(name);
    this.disk(name).lose();
    this.#joinNextTime(name);
  }

  /** Whether a running node knows that it is a member no more. */
  isRemoved(name: string): boolean {
    return this.machine(name).node?.isRemoved === true;
  }

  /** Damages the log of a node, which may be all that it has. */
  damageLog(name: string): void {
    this.disk(name).damageLog();
    this.#joinNextTime(name);
    this.losses.noteDamage(name);
  }

  /** A node without data always joins, even the founder, which would otherwise bootstrap a second cluster. */
  #joinNextTime(name: string): void {
    const machine = this.machine(name);
    const join = this.names.filter((other) => other !== name).map(addressOf);
    machine.options = { ...machine.options, join };
  }

  /** A node stalls, as by SIGSTOP: its connections stay open. */
  pause(name: string): void {
    this.machine(name).clock.pause();
    this.network.pauseHost(name);
  }

  /** It goes on: what came due meanwhile happens late, all at once. */
  resume(name: string): void {
    const { clock } = this.machine(name);
    if (!clock.isPaused) return;
    clock.resume();
    this.network.resumeHost(name);
  }

  /** Ends a node as SIGTERM does. Resolves when its program has ended, also if it is killed meanwhile; needs time to pass. */
  terminate(name: string): Promise<void> {
    const ended = this.machine(name).terminate();
    void ended.then(() => this.stops.push({ node: name, atMs: this.clock.monotonicMs() }));
    return ended;
  }

  /**
   * Stops a node cleanly; timers that it leaves behind stay to be counted until it is started again.
   * @param lingerMs how long its program goes on after that.
   * @returns connections that it had left open then.
   */
  async stop(name: string, lingerMs = 0): Promise<number> {
    const stopped = this.machine(name).node?.stop();
    await this.until(stopped ?? Promise.resolve());
    if (lingerMs > 0) await this.run(lingerMs);
    const sockets = this.network.socketCount(name);
    this.machine(name).exit();
    return sockets;
  }

  /** How full the tables of a running node are, with its timers and its connections; undefined while it does not run. */
  gauges(name: string): Readonly<Record<string, number>> | undefined {
    const { node, clock } = this.machine(name);
    const gauges = node?.gauges();
    if (gauges === undefined) return undefined;
    return { ...gauges, timers: clock.pendingOwnTimers, sockets: this.network.socketCount(name) };
  }

  async restart(name: string): Promise<void> {
    if (this.isRunning(name)) this.crash(name);
    await this.until(this.start(name));
  }

  isRunning(name: string): boolean {
    return this.machine(name).node !== undefined;
  }

  cut(a: string, b: string): void {
    this.network.cut(a, b);
  }

  /** Cuts one node off from all the others, not from clients. */
  isolate(name: string): void {
    for (const other of this.names) if (other !== name) this.network.cut(name, other);
  }

  heal(): void {
    this.network.heal();
  }

  /** Sets how far a node's wall clock is ahead of the true time. */
  skew(name: string, skewMs: number): void {
    this.machine(name).skew(skewMs);
  }

  /** From now on, these nodes go by their own wall clocks instead of the cluster time. */
  believeOwnClocks(): void {
    for (const machine of this.#machines.values()) {
      machine.believesOwnClock = true;
      if (machine.node !== undefined) believeOwnClock(machine.node);
    }
  }

  /** From now on a node's wall clock runs faster than the true time by this rate, or slower. */
  drift(name: string, rate: number): void {
    this.machine(name).drift(rate);
  }

  machine(name: string): VirtualMachine {
    const machine = this.#machines.get(name);
    if (machine === undefined) throw new Error(`no machine named ${name}`);
    return machine;
  }

  disk(name: string): LogDisk {
    return this.machine(name).disk;
  }

  /** A connection of its own to a node. */
  client(name: string): FrameClient {
    const host = `${CLIENT_HOST}${this.#clients++}`;
    return new FrameClient(this.clock, this.network.host(host), this.machine(name).options.listen);
  }

  /** The default W as a request's own. A delete through this node is then a plain write, which always leaves a tombstone. */
  plainWrite(name: string): { readonly quorum: number } {
    const { replicas, members } = this.machine(name).node!.config!;
    return { quorum: majority(Math.min(replicas, members.length)) };
  }

  /** What a node says of itself. */
  async status(name: string): Promise<Body> {
    const client = this.client(name);
    const answer = await this.until(client.call(STATUS, {}));
    client.close();
    if (answer.kind !== 'result') throw new Error(`no status of ${name}: ${JSON.stringify(answer)}`);
    return answer.body;
  }

  /** Has a node change the cluster, as an operator does. @returns the answer in few words. */
  async change(name: string, what: string, fields: Body = {}): Promise<string> {
    const client = this.client(name);
    const answer = await this.until(client.call(CHANGE_CLUSTER, { change: what, ...fields }));
    client.close();
    return answer.kind === 'error' ? `${brief(answer)} ${answer.message}` : 'done';
  }

  /** The counters of a node's coordinator, `inFlight` among them. */
  async requests(name: string): Promise<Record<string, number>> {
    return (await this.status(name)).requests as Record<string, number>;
  }

  /** Lets virtual time pass. */
  run(ms: number): Promise<void> {
    return this.clock.advanceAsync(ms);
  }

  /** Lets time pass until the promise settles. */
  async until<T>(promise: Promise<T>, timeoutMs = TIMEOUT_MS): Promise<T> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    promise.then(settled, settled);
    const giveUpMs = this.clock.monotonicMs() + timeoutMs;
    await this.clock.runUntil(giveUpMs, () => isSettled);
    if (!isSettled) throw new Error(`nothing settled in ${timeoutMs} ms (seed ${this.seed})`);
    return promise;
  }

  /** Lets time pass until every running node sees every other running one as alive. */
  async linked(): Promise<void> {
    const running = this.names.filter((name) => this.isRunning(name));
    await this.eventually(async () => {
      for (const name of running) {
        const members = ((await this.status(name)).members ?? []) as { name: string; state: string }[];
        const alive = members.filter(({ state }) => state === 'alive').map((member) => member.name);
        if (!running.every((other) => other === name || alive.includes(other))) return false;
      }
      return true;
    });
  }

  /** Lets time pass until all running nodes know that nothing is to be moved any more. */
  async settled(): Promise<void> {
    const running = this.names.filter((name) => this.isRunning(name));
    await this.eventually(async () => {
      const seen = await Promise.all(running.map((name) => this.status(name)));
      return seen.every(({ move, epoch }) => move === null && epoch === seen[0]!.epoch);
    });
  }

  /** Lets time pass until `condition` holds. */
  async eventually(condition: () => boolean | Promise<boolean>, timeoutMs = TIMEOUT_MS): Promise<void> {
    const giveUpMs = this.clock.monotonicMs() + timeoutMs;
    while (!(await condition())) {
      if (this.clock.monotonicMs() > giveUpMs) throw new Error(`it never came about (seed ${this.seed})`);
      await this.run(50);
    }
  }

  /** The bytes that a node has stored for a key. */
  storedBytes(name: string, key: string): Uint8Array | undefined {
    return this.disk(name).get(this.engineKey(key));
  }

  /** Gives a machine a record that it has had, or had lost. */
  putStored(name: string, key: string, record: Uint8Array): void {
    this.disk(name).edit(this.engineKey(key), record);
  }

  /** Whether what a node has stored for a key, if anything, is readable and passes its checksum. */
  isSound(name: string, key: string): boolean {
    try {
      const bytes = this.storedBytes(name, key);
      keyHasher.hash(new TextEncoder().encode(key));
      return bytes === undefined || checkRecord(bytes, keyHasher.lo);
    } catch (error) {
      if (error instanceof KvError && error.code === 'STORAGE_FAILED') return false;
      throw error;
    }
  }

  /** The record that a node has stored for a key; undefined: none. */
  stored(name: string, key: string): DecodedRecord | undefined {
    const bytes = this.storedBytes(name, key);
    return bytes === undefined ? undefined : decodeRecord(bytes);
  }

  /** The values that the nodes have stored for a key, `-` for a tombstone, `` for nothing. */
  storedValues(key: string, names: readonly string[] = this.names): string[] {
    return names.map((name) => {
      const record = this.stored(name, key);
      if (record === undefined) return '';
      return record.tombstone ? '-' : new TextDecoder().decode(record.value);
    });
  }

  engineKey(key: string): Uint8Array {
    const bytes = new TextEncoder().encode(key);
    keyHasher.hash(bytes);
    return engineKey(slotOf(keyHasher.hi), bytes);
  }

  #logOf(name: string): Log {
    const write =
      (level: string) =>
      (message: string, fields: LogFields = {}) => {
        this.log.push(`${name} ${level} ${message} ${JSON.stringify(fields)}`);
        this.#onLog?.(name, level, message, fields);
        if (message.endsWith('an internal error') && !this.#allowsGatewayFaults)
          throw new Error(`${name}: ${fields.stack}`);
      };
    return {
      level: 'debug',
      debug: write('debug'),
      info: write('info'),
      warn: write('warn'),
      audit: write('warn'),
      error: write('error'),
    };
  }
}

export function addressOf(name: string): string {
  return `${name}:${PORT}`;
}
