/**
 * A run beyond the tolerated faults. Each round writes while one node lags, lets any number of nodes lose data, restarts them in stages
 * behind partitions, and ends with all nodes up. See `../README.md`.
 */
import { messageOf } from '../../../src/base/errors.ts';
import { OWNERS } from '../../../src/wire/message-type.ts';
import { pick } from '../fault.ts';
import { isVoting, setFlags, untilReport } from '../restarts.ts';
import type { LineSink } from '../transcript.ts';
import { Aftermath, type Key } from './aftermath.ts';
import type { Exception } from './exceptions.ts';
import { strikeLosses } from './losses.ts';
import { Register } from './register.ts';
import { type ReadCounts, Requests } from './requests.ts';
import { type Shape, Site } from './site.ts';

export interface BeyondResult {
  readonly seed: number;
  readonly shape: Shape;
  readonly violations: readonly string[];
  readonly reads: ReadCounts;
  readonly faults: ReadonlyMap<string, number>;
  /** One entry for each key and round in which it applied. */
  readonly exceptions: readonly Exception[];
  readonly hash: string;
}

const ROUNDS = 2;
const KEYS = 6;
/** Not checked. Its writes fill data files, so that the other keys get into old ones. */
const FILLER = 'filler';
/** Peers learn of a write within this time. */
const REPORT_MS = 1400;
/** A node that is still joining after this time is waiting for absent nodes. */
const START_MS = 5000;
/** The gaps between the requests of a stage. Their sum outlasts the waits of recovery and of corruption repair. */
const PAUSES_MS = [1000, 11_000, 3000];
const OVERWRITE_AFTER_MS = 30_000;
const RECOVERY_MS = 150_000;

export async function runBeyond(
  seed: number,
  given: Partial<Shape> = {},
  onLine?: LineSink,
): Promise<BeyondResult> {
  const site = new Site(seed, given, onLine);
  const run = new Run(site);
  try {
    await run.form();
    for (let round = 0; round < ROUNDS && !run.isOver; round++) await run.round();
  } catch (error) {
    site.onViolation(`the run broke off: ${error instanceof Error ? error.stack : String(error)}`);
  }
  const { shape, violations, faults, transcript } = site;
  const { requests, exceptions } = run;
  return { seed, shape, violations, reads: requests.reads, faults, exceptions, hash: transcript.digest() };
}

class Run {
  readonly requests: Requests;
  readonly exceptions: Exception[] = [];
  readonly #site: Site;
  #keys: readonly Key[] = [];

  constructor(site: Site) {
    this.#site = site;
    this.requests = new Requests(site);
  }

  get isOver(): boolean {
    return this.#site.violations.length > 0 || this.exceptions.includes('forked cluster');
  }

  /** The first node stores the keys alone, and then the others join. */
  async form(): Promise<void> {
    const site = this.#site;
    const { cluster } = site;
    const [founder, ...others] = cluster.names as [string, ...string[]];
    await cluster.until(cluster.start(founder));
    const keys = Array.from({ length: KEYS }, (_, i) => ({
      name: `k${i}`,
      owners: [],
      register: new Register(),
    }));
    await this.#all(keys.map((key) => this.requests.set(key)));
    if (others.length > 0 && site.chance(0.6)) await site.takeCopy(founder, true);
    for (const name of others) await cluster.until(cluster.start(name));
    await cluster.linked();
    await cluster.settled();
    for (const name of cluster.names) if (site.chance(0.7)) await cluster.restart(name);
    await cluster.linked();
    await cluster.eventually(() => cluster.names.every((name) => isVoting(cluster, name)));
    this.#keys = keys;
  }

  async round(): Promise<void> {
    const site = this.#site;
    const { cluster, random } = site;
    await this.#findOwners();
    await this.#write();
    const since = cluster.log.length;
    const aftermath = new Aftermath(site, this.#keys);
    aftermath.losses = await strikeLosses(site, pick(this.#keys, random).name);
    this.requests.aftermath = aftermath;
    for (let stages = 1 + random.below(2); stages > 0; stages--) await this.#stage(aftermath);
    await this.#recover(aftermath);
    this.requests.aftermath = undefined;
    const isLogged = cluster.log
      .slice(since)
      .some((line) => /^\w+ error .*may be permanently lost/.test(line));
    for (const [key, exceptions] of aftermath.exceptions) {
      this.exceptions.push(...exceptions);
      const mustLog =
        exceptions.size === 1 && exceptions.has('all copies lost') && this.requests.lost.has(key);
      if (mustLog && !isLogged) site.onViolation(`silent loss: no node has logged the loss of ${key.name}`);
    }
    this.requests.lost.clear();
  }

  async #findOwners(): Promise<void> {
    const { cluster } = this.#site;
    const client = cluster.client(cluster.names[0]!);
    const finding = this.#keys.map(async (key) => {
      const answer = await client.call(OWNERS, {}, key.name);
      if (answer.kind !== 'result') throw new Error(`no owners of ${key.name}`);
      return { ...key, owners: (answer.body.owners as { name: string }[]).map(({ name }) => name) };
    });
    this.#keys = await this.#all(finding);
    client.close();
  }

  /** Writes with all nodes up, and then while one is partitioned or down. It stays so. */
  async #write(): Promise<void> {
    const site = this.#site;
    const { cluster, random } = site;
    await this.#beat(1);
    await this.#copySome();
    await this.#beat(0.5);
    site.lagging = undefined;
    if (cluster.names.length > 2 && site.chance(0.85)) {
      const name = pick(cluster.names, random);
      site.lagging = name;
      const isDown = site.chance(0.4);
      if (isDown) cluster.crash(name);
      else cluster.isolate(name);
      site.onFault(isDown ? 'down' : 'partition', name);
    }
    await this.#copySome();
    for (let beats = pick([1, 2, 7], random); beats > 0; beats--) await this.#beat(0.5);
    if (site.chance(0.3)) await this.#beat(0.5, false);
    else if (site.chance(0.5)) await cluster.run(4000);
  }

  async #copySome(): Promise<void> {
    for (const name of this.#site.running) if (this.#site.chance(0.45)) await this.#site.takeCopy(name);
  }

  /** Writes a share of the keys, and by default waits until the peers have learnt the new positions. */
  async #beat(share: number, waits = true): Promise<void> {
    const site = this.#site;
    const { cluster, random } = site;
    const { requests } = this;
    const stored = (name: string) => this.#keys.map((key) => cluster.storedBytes(name, key.name)).join(' ');
    const before = new Map(site.running.map((name) => [name, stored(name)]));
    // A partitioned node would only let the request time out.
    const via = site.running.filter((name) => site.reachable(name).length > 0);
    requests.nodes = via.length > 0 ? via : undefined;
    const writing = this.#keys
      .filter(() => site.chance(share))
      .map((key) =>
        requests[pick(['set', 'set', 'increment', 'increment', 'increment', 'delete'] as const, random)](key),
      );
    await this.#all([...writing, this.#fill()]);
    requests.nodes = undefined;
    for (const [name, held] of before) if (stored(name) !== held) site.onProgress(name);
    if (!waits) return;
    await cluster.run(REPORT_MS);
    site.onReported();
  }

  async #fill(): Promise<void> {
    await this.requests.ask(`set ${FILLER}`, (client) => client.set(FILLER, 'x'.repeat(6000)));
  }

  /** Changes the partition, restarts witnesses, and starts some of the nodes that are down, with requests in between. */
  async #stage(aftermath: Aftermath): Promise<void> {
    const site = this.#site;
    const { cluster, random } = site;
    for (const name of site.running) {
      if (!site.chance(0.4)) continue;
      if (site.chance(0.5)) cluster.crash(name);
      else await cluster.until(cluster.terminate(name));
      site.onFault('witness-restart', name);
    }
    cluster.heal();
    // The others are most likely to go wrong without an intact node, especially one that has the last writes.
    const intact = cluster.names.filter((name) => !aftermath.losses.has(name));
    const current = intact.filter((name) => name !== site.lagging);
    const best = [current, intact].find((names) => names.length > 0 && site.chance(0.7)) ?? cluster.names;
    const apart = cluster.names.length > 1 && site.chance(0.8) ? pick(best, random) : undefined;
    const isAbsent = site.chance(0.4);
    if (apart !== undefined) {
      if (isAbsent) cluster.crash(apart);
      else cluster.isolate(apart);
      site.onFault(isAbsent ? 'down' : 'partition', apart);
    }
    aftermath.onConnected();
    for (const name of site.shuffled(cluster.names)) {
      if (cluster.isRunning(name) || (name === apart && isAbsent)) continue;
      if (aftermath.losses.has(name) && site.chance(0.35)) await this.#interruptedStart(name, aftermath);
      await this.#start(name, aftermath);
      if (site.chance(0.5)) await this.#probe();
    }
    for (const pauseMs of PAUSES_MS) {
      await cluster.run(pauseMs);
      await this.#probe();
    }
  }

  /** Reads or increments some keys. The others stay untouched, because a read repairs its key. */
  async #probe(): Promise<void> {
    const site = this.#site;
    const keys = this.#keys.filter(() => site.chance(0.5));
    await this.#all(
      keys.map(async (key) => void (await this.requests[site.chance(0.5) ? 'get' : 'increment'](key))),
    );
  }

  /** Starts a node's process. Resolves with whether it serves; a node that refuses to start has exited by then. */
  #launch(name: string, aftermath: Aftermath): Promise<boolean> {
    const { cluster, transcript } = this.#site;
    const [machine, disk] = [cluster.machine(name), cluster.disk(name)];
    disk.onOpened = () => {
      aftermath.onOpened(name);
      aftermath.onConnected();
    };
    transcript.tell('operator', `start ${name}`);
    aftermath.onStarting(name);
    const started = cluster.start(name);
    const { node } = machine;
    return started.then(
      () => true,
      (error) => {
        transcript.tell('operator', `${name} cannot start: ${messageOf(error)}`);
        if (machine.node === node) cluster.crash(name);
        return false;
      },
    );
  }

  async #start(name: string, aftermath: Aftermath): Promise<void> {
    const { cluster, nowMs } = this.#site;
    let isOver = false;
    void this.#launch(name, aftermath).then((isServing) => {
      isOver = true;
      if (!isServing) return;
      aftermath.onStarted(name);
      setFlags(cluster, name, { restored: false });
    });
    await cluster.clock.runUntil(nowMs + START_MS, () => isOver);
  }

  /** A start that ends with a kill just after the node's first report, or some time after its writes have failed. */
  async #interruptedStart(name: string, aftermath: Aftermath): Promise<void> {
    const site = this.#site;
    const { cluster, random } = site;
    const disk = cluster.disk(name);
    const { writeMs } = disk;
    disk.writeMs = [20, 40];
    void this.#launch(name, aftermath);
    await untilReport(cluster, name, site.chance(0.6) ? 3000 : random.below(400));
    if (site.chance(0.5)) {
      await cluster.run(2);
      site.onFault('early-kill', name);
    } else {
      site.onFault('failed-writes', name);
      disk.failure = 'input/output error';
      await cluster.run(200);
      disk.failure = undefined;
      await cluster.run(2500);
    }
    cluster.crash(name);
    disk.writeMs = writeMs;
    const loss = aftermath.losses.get(name);
    // With another policy, this would be a further loss.
    if (loss?.kind !== 'rollback' || site.shape.fsync !== 'always' || site.chance(0.5)) return;
    cluster.losePower(name);
    loss.isRebooted = true;
    site.onFault('early-reboot', name);
  }

  /** With all nodes up, each must vote again, and each key must be readable, or else be corrupt and accept a write. */
  async #recover(aftermath: Aftermath): Promise<void> {
    const site = this.#site;
    const { cluster } = site;
    site.transcript.tell('operator', 'heal the network, and start all nodes');
    cluster.heal();
    aftermath.onConnected();
    const kept = cluster.names.filter((name) => aftermath.losses.get(name)?.kind !== 'wipe');
    // The last directory may list one member. Its node then refuses to start with --join, and tells the operator to omit it.
    if (kept.length === 1) setFlags(cluster, kept[0]!, { join: false });
    const startMs = site.nowMs;
    const isCorrupt = (key: string) => cluster.names.some((name) => !cluster.isSound(name, key));
    for (;;) {
      for (const name of site.shuffled(cluster.names))
        if (!cluster.isRunning(name)) await this.#start(name, aftermath);
      if (aftermath.mayHaveForked) return void this.exceptions.push('forked cluster');
      await cluster.run(3000);
      const waiting = cluster.names.filter((name) => !isVoting(cluster, name));
      const isLate = site.nowMs - startMs > OVERWRITE_AFTER_MS;
      if (waiting.length > 0 && !isLate) continue;
      const reading = this.#keys.map((key) => this.requests.get(key, key.owners.length));
      const isRead = await this.#all(reading);
      const failing = this.#keys.filter((_, i) => !isRead[i]);
      if (waiting.length + failing.length === 0) break;
      if (site.nowMs - startMs > RECOVERY_MS) {
        const keys = failing.map(({ name }) => name);
        return site.onViolation(`no recovery: non-voting nodes [${waiting}], unreadable keys [${keys}]`);
      }
      if (!isLate) continue;
      await this.#all(failing.filter(({ name }) => isCorrupt(name)).map((key) => this.requests.set(key)));
      if (isCorrupt(FILLER)) await cluster.until(this.#fill());
    }
    await cluster.linked();
    await cluster.settled();
  }

  #all<T>(requests: readonly Promise<T>[]): Promise<T[]> {
    return this.#site.cluster.until(Promise.all(requests));
  }
}
