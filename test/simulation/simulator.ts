/**
 * One run: a cluster of real nodes on a virtual clock, clients, faults, and then recovery. All of it follows from the
 * seed. When the faults are over every key must be readable and writable again at every node; then all nodes are stopped,
 * and the checkers look at what is left.
 */

import { slotOfEngineKey } from '../../src/storage/keyspace.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import { OWNERS } from '../../src/wire/message-type.ts';
import { Audit } from '../support/audit/audit.ts';
import { CrashImages } from '../support/audit/crash-images.ts';
import type { Cluster } from '../support/cluster.ts';
import type { DecodedRecord } from '../support/decoded-record.ts';
import type { FrameClient } from '../support/frame-client.ts';
import { randomStream } from '../support/random-stream.ts';
import { abandonPromises } from './abandoned-promises.ts';
import { Admin } from './admin.ts';
import { aimAtSteps } from './aim.ts';
import { BackupTaker } from './backup-taker.ts';
import { reportsBug } from './checkers/logged-bugs.ts';
import { findReplicaDifferences } from './checkers/replicas.ts';
import { ALL_CHECKERS } from './checkers.ts';
import { clusterOf } from './cluster-of.ts';
import { ConfigWatch } from './config-watch.ts';
import { writeAcrossCutover } from './crossing-writes.ts';
import { Evictions } from './evictions.ts';
import type { Stage } from './fault.ts';
import { CLOCK_FAULTS, Nemesis } from './faults.ts';
import { FieldWorkload } from './fields/workload.ts';
import type { FinishedRun, Leftovers, Settled } from './finished-run.ts';
import { Flushes } from './flushes.ts';
import { GaugeWatch, limitsOf } from './gauge-watch.ts';
import { History } from './history.ts';
import { type Keys, keysOf } from './keys.ts';
import { LIST_CLIENTS, LIST_KEY, ListClient } from './list-client.ts';
import { flipIndexBits, upgradeNodes } from './listings/index-faults.ts';
import { IndexWatch } from './listings/index-watch.ts';
import { FINAL_QUERIES, ListingWorkload } from './listings/workload.ts';
import { Mishaps } from './mishaps.ts';
import { Operator } from './operator.ts';
import {
  drawOptions,
  type GivenOptions,
  replicasMax,
  roundTripMs,
  type SimulationOptions,
} from './options.ts';
import { OutageWorkload } from './outages/workload.ts';
import { PageWatch } from './pages/page-watch.ts';
import { simulatePipelines } from './pipelines/alone.ts';
import { PipelineWorkload } from './pipelines/workload.ts';
import { Publishers } from './publishers.ts';
import { QueueWorkload } from './queues/workload.ts';
import { renewKeys } from './renewals.ts';
import type { SimulationResult } from './result.ts';
import { Retirements } from './retirements.ts';
import { SHORT_WORKLOADS } from './short-workloads.ts';
import { watchSlots } from './slot-watch.ts';
import { drawSlowCase, findWaits } from './slow/waits.ts';
import { findProvisional, provisionalKeys } from './transactions/at-rest.ts';
import { groupsOf } from './transactions/groups.ts';
import { TransactionWorkload } from './transactions/workload.ts';
import { type LineSink, MessageWatch, Transcript } from './transcript.ts';
import { named, nameOf, Values, valueNamed } from './values.ts';
import { WatchWorkload } from './watches.ts';
import { Client, type Protocol, type WorkloadContext } from './workload.ts';

export interface SimulationHooks {
  /** Takes the lines of the transcript. */
  readonly onLine?: LineSink;
  /** Messages between nodes and clients as lines, too. */
  readonly messages?: boolean;
  /** Turns the audit off, to show that it changes nothing. */
  readonly skipsAudit?: boolean;
}

/**
 * After the faults, every key must be readable and writable at every node within this, in virtual milliseconds. What is
 * found damaged by the last reads of all, some fifteen seconds after the faults, needs eleven more until it may be fetched.
 */
export const RECOVERY_MS = 40_000;
/** After the faults, all replicas must hold the same within this, read or not, in virtual milliseconds. */
export const CONVERGENCE_MS = 60_000;
/** A write that is on its way arrives within this. */
const WRITTEN_MS = 200;
/** How long what was asked last may be in flight. */
const QUIET_MS = 11_000;
/** Enough for what travels between healthy nodes to arrive. */
const CALM_MS = 500;
/** How long a read may be refused because of the other final reads. */
const CROWDED_MS = 5000;
const RETRY_MS = 200;
/** Most requests may have less time than they need. */
const PREPARING_TRIES_MAX = 100;
const CLIENT_TIMEOUT_MS = 120_000;
const APPENDER = 830;
const CORRUPTING_FAULTS = [
  'bit-flip',
  'damaged-log',
  'lost-disk-beside-damage',
  'lost-fsync',
  'failed-reads',
  'name-flip',
];
/** In a mix, damage prefers the keys that requests will soon meet. */
const BUSY_WEIGHT = 5;
const LONG_FAULT_SHARE = 0.015;
/** Faults after which every replica still has what it had. Any other may make one forget. */
const KEEPING: ReadonlySet<string> = new Set([
  ...['slow-link', 'reset', 'torn', 'one-way', 'cut', 'halves', 'ring', 'bridge', 'isolate', 'swizzle'],
  ...['crash', 'stop', 'pause', 'slow-node', 'slow-disk', 'slow-reads', 'new-address', ...CLOCK_FAULTS],
]);

/** Runs one seed. Never rejects: what goes wrong is a failure. */
export async function simulate(
  seed: number,
  given: GivenOptions = {},
  hooks: SimulationHooks = {},
): Promise<SimulationResult> {
  if (given.isAlone) return simulatePipelines(seed, given, hooks);
  const simulation = new Simulation(drawOptions(seed, given), hooks);
  return simulation.run();
}

class Simulation {
  readonly #options: SimulationOptions;
  readonly #cluster: Cluster;
  readonly #transcript: Transcript;
  readonly #history: History;
  readonly #keys: Keys;
  readonly #owners = new Map<string, readonly string[]>();
  readonly #damagedSince = new Map<string, number>();
  readonly #lost = new Set<string>();
  readonly #unrecovered: string[] = [];
  readonly #divergent: string[] = [];
  readonly #wrongStates: string[] = [];
  readonly #values = new Values();
  readonly #configs = new ConfigWatch();
  readonly #indexes: IndexWatch;
  readonly #pages: PageWatch | undefined;
  /** In a run whose only trees are paged strings. It only audits them. */
  readonly #pagedStrings: PageWatch | undefined;
  readonly #images: readonly CrashImages[];
  /** The nodes in whose ordered index a bit was flipped. */
  readonly #flipped = new Set<string>();
  readonly #endMs: number;
  #nemesis: Nemesis | undefined;
  #queues: QueueWorkload | undefined;
  #outages: OutageWorkload | undefined;
  #backups: BackupTaker | undefined;
  readonly #audit: Audit | undefined;
  #stopAiming = (): void => {};
  #stopMishaps = (): void => {};
  #loggedBug: string | undefined;
  #healedAt = 0;
  /** It grows by the time that the final transactions take, up to their allowance. */
  #recoveryMs = RECOVERY_MS;
  #convergedMs: number | undefined;

  constructor(options: SimulationOptions, hooks: SimulationHooks) {
    this.#options = options;
    this.#keys = keysOf(options);
    this.#history = new History(replicasMax(options));
    const audit = new Audit({
      isDurable: true,
      checksSteps: options.auditsSteps === true,
      onProblem: (problem) => this.#onWrongState(problem),
    });
    this.#history.onCommitted = (key, version) => audit.onAcknowledged(key, version);
    if (options.auditsSteps) this.#history.onAbsent = (key, calledAt) => audit.onAbsent(key, calledAt);
    this.#audit = hooks.skipsAudit === true ? undefined : audit;
    this.#cluster = clusterOf(options, {
      ...(hooks.skipsAudit !== true && { audit }),
      onLog: (node, level, message, fields) => {
        const line = `${message} ${JSON.stringify(fields)}`;
        this.#transcript.tell(node, `${level}: ${line}`);
        if (reportsBug(fields)) this.#loggedBug ??= `caught bug: ${node} logs ${line}`;
        if (message === 'cluster configuration') this.#onAdopted(node);
      },
    });
    this.#transcript = new Transcript(this.#cluster.clock, hooks.onLine);
    const { network } = this.#cluster;
    network.onPiece = (from, to, bytes) => this.#transcript.onPiece(from, to, bytes);
    if (hooks.messages === true) {
      const watch = new MessageWatch(this.#transcript);
      network.onWrite = (socket, bytes) => watch.onWrite(socket, bytes);
    }
    this.#indexes = new IndexWatch(
      this.#cluster,
      this.#keys.stored,
      (name) =>
        this.#flipped.has(name) || CORRUPTING_FAULTS.some((fault) => this.#nemesis!.struck.has(fault)),
    );
    this.#pages =
      options.pages && new PageWatch(this.#cluster, [...this.#keys.lockable, ...this.#keys.growing]);
    this.#pagedStrings = options.pagedStrings ? new PageWatch(this.#cluster, []) : undefined;
    this.#images = (options.auditsSteps && hooks.skipsAudit !== true ? this.#cluster.names : []).map(
      (name) => new CrashImages(name, this.#cluster.disk(name), options.fsync === 'always'),
    );
    this.#endMs = options.virtualSeconds * 1000;
  }

  #onAdopted(node: string): void {
    const cluster = this.#cluster;
    this.#configs.onAdopted(cluster, node);
    const isUnderLoad = this.#nemesis !== undefined && this.#healedAt === 0;
    if (this.#options.crossesCutovers && isUnderLoad)
      cluster.clock.defer(() => writeAcrossCutover(cluster, node));
  }

  #onWrongState(problem: string): void {
    this.#transcript.tell('audit', problem);
    this.#wrongStates.push(`audit: ${problem} (at ${(this.#now / 1000).toFixed(3)} s)`);
  }

  async run(): Promise<SimulationResult> {
    let failures: string[];
    const stopWatching = this.#audit?.watchRequests();
    try {
      failures = await this.#play();
    } catch (error) {
      failures = [`the run broke off: ${error instanceof Error ? error.stack : String(error)}`];
    }
    this.#stopMishaps();
    this.#stopAiming();
    stopWatching?.();
    for (const name of this.#cluster.losses.unexplained)
      this.#onWrongState(`recovery: the engine of ${name} reports a loss, but its disk has lost nothing`);
    for (const images of this.#images) {
      const problem = await images.verify();
      if (problem !== undefined) this.#onWrongState(problem);
    }
    failures.unshift(...this.#wrongStates);
    if (this.#loggedBug !== undefined) failures.push(this.#loggedBug);
    const history = this.#history;
    for (const failure of failures) this.#transcript.tell('checker', failure);
    return {
      options: this.#options,
      ok: failures.length === 0,
      failures,
      offending: new Map([...history.byKey].filter(([key]) => failures.some((text) => names(text, key)))),
      operations: history.operations,
      outcomes: history.outcomes,
      faults: this.#nemesis?.struck ?? new Map(),
      pageActivity: new Map(Object.entries(this.#pages?.activity ?? {})),
      queueActivity: this.#queues?.activity ?? new Map(),
      outageActivity: this.#outages?.activity ?? new Map(),
      backupActivity: this.#backups?.activity ?? new Map(),
      virtualMs: this.#cluster.clock.monotonicMs(),
      pieces: this.#transcript.pieces,
      convergedMs: this.#convergedMs,
      transcriptHash: this.#transcript.digest(),
    };
  }

  async #play(): Promise<string[]> {
    const cluster = this.#cluster;
    this.#transcript.tell('run', JSON.stringify(this.#options));
    for (const name of cluster.names) await cluster.until(cluster.start(name));
    await cluster.linked();
    await cluster.settled();
    const start = cluster.clock.monotonicMs();
    const context: WorkloadContext = {
      options: this.#options,
      cluster,
      keys: this.#keys,
      history: this.#history,
      transcript: this.#transcript,
      endMs: start + this.#endMs,
    };
    await this.#prepare(context);
    await cluster.run(CALM_MS);
    const watch = new GaugeWatch(cluster);
    watch.start();
    const backups = new BackupTaker(context);
    this.#backups = backups;
    const transactions = this.#options.transactions
      ? new TransactionWorkload(context, this.#values)
      : undefined;
    if (transactions !== undefined) await cluster.until(transactions.open());
    const watches = this.#options.watch ? new WatchWorkload(context) : undefined;
    const length = watches === undefined ? 0 : LIST_CLIENTS;
    const lists = Array.from({ length }, (_, i) => new ListClient(i, context, this.#values));
    const listings = this.#options.ordered ? new ListingWorkload(context, this.#values) : undefined;
    const queues = this.#options.queues && new QueueWorkload(context, RECOVERY_MS);
    this.#queues = queues;
    if (queues !== undefined) await cluster.until(queues.open());
    const fields = this.#options.fields && new FieldWorkload(context, this.#values);
    const flushes = this.#options.flushes ? new Flushes(context, this.#values) : undefined;
    const publishers = this.#options.pubsub && new Publishers(context);
    const pipelines = this.#options.pipelines && new PipelineWorkload(context, () => this.#nemesis!);
    const evictions = this.#options.evictions ? new Evictions(context) : undefined;
    const retirements = this.#keys.retired.length > 0 ? new Retirements(context, this.#values) : undefined;
    const short = (this.#options.shortWorkloads ?? []).map((name) => new SHORT_WORKLOADS[name](context));
    await this.#trouble(
      context,
      [
        backups,
        transactions,
        watches,
        listings,
        queues,
        fields,
        flushes,
        publishers,
        pipelines,
        evictions,
        retirements,
        ...lists,
        ...short,
      ].filter((each) => each !== undefined),
    );
    this.#wrongStates.push(...short.flatMap(({ problems }) => problems));
    await watches?.awaitLatest('after the faults', this.#healedAt + RECOVERY_MS);
    const all = this.#keys.all;
    const read = all.filter((_, i) => i % 3 === 0);
    await this.#everywhere(read, async (name, client, key) => {
      await this.#readAgain(name, client, key);
    });
    await this.#converge();
    const wrongOutages = (await this.#outages?.finish(this.#healedAt + CONVERGENCE_MS)) ?? [];
    const unresolved = await this.#awaitSweep();
    const settled = [await this.#settle('after the faults')];
    // The last writes would hide a key that the follower has missed.
    const wrongBackups = await cluster.until(backups.finish(), RECOVERY_MS * 10);
    if (transactions !== undefined) {
      const startMs = this.#now;
      const allowanceMs = () => transactions.finalRoundTrips * roundTripMs(this.#options);
      const isTooLate = (problem: string) => {
        this.#recoveryMs = RECOVERY_MS + allowanceMs();
        return this.#isTooLate(problem);
      };
      await cluster.until(transactions.useEverywhere(isTooLate), (RECOVERY_MS + allowanceMs()) * 4);
      // Unused time could hide a stuck key in the writes that follow.
      this.#recoveryMs = RECOVERY_MS + Math.min(allowanceMs(), Math.ceil(this.#now - startMs));
    }
    await this.#everywhere(all, (name, client, key) => this.#writeAgain(name, client, key));
    await watches?.awaitLatest('after the last writes', this.#now + QUIET_MS);
    watches?.close();
    if (listings !== undefined)
      this.#unrecovered.push(...(await cluster.until(listings.listEverywhere(this.#now + RECOVERY_MS))));
    const wrongQueues = queues === undefined ? [] : await cluster.until(queues.finish());
    const hasClockSkew = this.#nemesis!.strikes.some(({ fault }) => CLOCK_FAULTS.includes(fault));
    const wrongFields =
      fields === undefined ? [] : await cluster.until(fields.finish(hasClockSkew), RECOVERY_MS * 10);
    const wrongFlushes = flushes === undefined ? [] : await cluster.until(flushes.finish());
    const wrongMessages =
      publishers === undefined ? [] : await cluster.until(publishers.finish(), RECOVERY_MS * 10);
    const wrongPipelines =
      pipelines === undefined ? [] : await cluster.until(pipelines.finish(), RECOVERY_MS * 10);
    await cluster.run(QUIET_MS);
    settled.push(await this.#settle('in the end'));
    await cluster.run(CALM_MS);
    const wrongTrees = (await this.#pages?.finish(backups.taken)) ?? this.#pagedStrings?.problems ?? [];
    const wrongIndexes = await this.#indexes.finish();
    await this.#awaitEqual([...(lists.length > 0 ? [LIST_KEY] : []), ...this.#keys.lockable]);
    const growth = await watch.finish(limitsOf(this.#options, this.#keys, this.#history));
    const isSound = this.#keys.stored.every((key) =>
      cluster.names.every((name) => cluster.isSound(name, key)),
    );
    // What is damaged on a disk, and was read from memory until now, is a difference.
    const repair = () =>
      watchSlots((slots) => cluster.until(new Operator(context).repairInTheEnd(slots), CLIENT_TIMEOUT_MS));
    const repaired = isSound ? await repair() : [];
    // Last, because it writes keys that the other checkers do not know.
    const slowCase = drawSlowCase(this.#options, cluster.names);
    if (slowCase !== undefined) {
      this.#unrecovered.push(...(await cluster.until(findWaits(cluster, slowCase))));
      // A node keeps the records of its last transactions for a while, to reuse them.
      if (this.#keys.lockable.length > 0) await cluster.run(QUIET_MS);
    }
    const leftovers = await this.#stop();
    return this.#check({
      replicas: replicasMax(this.#options),
      forgotAt: this.#nemesis!.strikes.filter(({ fault }) => !KEEPING.has(fault))
        .map(({ atMs }) => atMs)
        .concat(this.#configs.droppingAt)
        .sort((a, b) => a - b),
      histories: this.#history.byKey,
      weakReads: this.#history.weakReads,
      sightings: this.#history.sightings,
      transactions: this.#history.transactions,
      groups: groupsOf(this.#options),
      hasClockSkew,
      glimpses: this.#history.glimpses,
      unresolved: [...unresolved, ...(this.#keys.lockable.length === 0 ? [] : findProvisional(cluster))],
      scans: this.#history.scans,
      pages: this.#history.pages,
      listingsMin: listings === undefined ? 0 : FINAL_QUERIES.length * cluster.names.length,
      wrongIndexes,
      wrongTrees,
      wrongBackups,
      wrongQueues,
      cells: this.#history.cells,
      wrongFields,
      opaqueKeys: this.#keys.opaque,
      wrongFlushes,
      wrongMessages,
      wrongPipelines,
      wrongOutages,
      backups: backups.taken,
      watches: watches?.recorded ?? [],
      outdatedWatches: watches?.problems ?? [],
      damagedSince: this.#damagedSince,
      settled,
      growth,
      leftovers,
      unrecovered: this.#unrecovered,
      divergent: this.#divergent,
      repaired,
      forkedConfigs: this.#configs.problems,
    });
  }

  /** Learns who keeps each key, and writes those that stay as they are. */
  async #prepare(context: WorkloadContext): Promise<void> {
    const cluster = this.#cluster;
    const asker = cluster.client(cluster.names[0]!);
    for (const key of this.#keys.stored) {
      const answer = await cluster.until(asker.call(OWNERS, {}, key));
      const owners = answer.kind === 'result' ? (answer.body.owners as { name: string }[]) : [];
      this.#owners.set(
        key,
        owners.map(({ name }) => name),
      );
    }
    asker.close();
    const writer = new Client(0, context, this.#values);
    await cluster.until(writer.open('frames'));
    for (const key of this.#keys.still) {
      if (!(await cluster.until(writer.setUntilDone(key, PREPARING_TRIES_MAX))))
        throw new Error(`${key} could not be prepared`);
    }
    await writer.close();
  }

  async #trouble(context: WorkloadContext, others: readonly { run(): Promise<void> }[]): Promise<void> {
    const cluster = this.#cluster;
    const options = this.#options;
    const { stored, hot, growing, large } = this.#keys;
    const stage: Stage = {
      cluster,
      random: randomStream(options.seed, 'faults'),
      keys: stored,
      targets:
        options.mix === undefined
          ? stored
          : [...stored, ...[...hot, ...growing, ...large].flatMap((key) => Array(BUSY_WEIGHT).fill(key))],
      isSynced: options.fsync === 'always',
      countsFailedWrites: options.mix !== undefined,
      owners: (key) => this.#owners.get(key)!,
      replicas: (key) => this.#configs.replicasOf(slotOfEngineKey(cluster.engineKey(key))),
      // A transaction record, the list or a pipeline's key may be on any node.
      isAnyoneAlone:
        options.replicas === 1 &&
        (options.changeEveryMs > 0 ||
          options.watch === true ||
          options.pipelines === true ||
          this.#keys.lockable.length > 0),
      lost: this.#lost,
      off: new Set(),
      nameless: new Set(),
      copies: new Map(),
      identityOf: (name) => this.#configs.member(name)?.identity,
      damagedSince: this.#damagedSince,
      lacksPages: (name, key) => this.#pages?.lacksPages(name, key) === true,
      tell: (text) => this.#transcript.tell('fault', text),
      blame: (problem) => this.#onWrongState(`recovery: ${problem}`),
      isOver: () => this.#healedAt > 0,
    };
    const clients = Array.from(
      { length: options.clients },
      (_, i) => new Client(i + 1, context, this.#values),
    );
    for (const [i, client] of clients.entries()) await cluster.until(client.open(this.#protocolOf(i)));
    const appender = new Client(APPENDER, context, this.#values);
    const operator = new Operator(context);
    const admin = new Admin(context, stage);
    const nemesis = new Nemesis(stage, options.faults, options.faultEveryMs, options.faultForMs);
    if (options.mix !== undefined) nemesis.longShare = LONG_FAULT_SHARE;
    this.#nemesis = nemesis;
    const outages =
      options.outages &&
      new OutageWorkload(context, this.#values, apart(stage, 'outages'), this.#configs, admin);
    this.#outages = outages;
    if (outages !== undefined) await cluster.until(outages.open(), CLIENT_TIMEOUT_MS);
    nemesis.start();
    if (options.aims)
      this.#stopAiming = aimAtSteps({
        stage: apart(stage, 'aim'),
        strike: (aim, fault) => nemesis.strikeAt(aim, fault),
        changeCluster: (name) => admin.changeNow(name),
      });
    if (options.mishaps) this.#stopMishaps = new Mishaps(apart(stage, 'mishaps')).start();
    cluster.clock.setTimer(Math.max(0, context.endMs - this.#now), () => {
      this.#stopMishaps();
      this.#stopAiming();
      nemesis.finish();
      this.#healedAt = cluster.clock.monotonicMs();
    });
    const timeoutMs = context.endMs + CLIENT_TIMEOUT_MS;
    await cluster.until(
      Promise.all([
        ...[...clients, operator, admin, ...others].map((each) => each.run()),
        outages?.run(),
        options.renewals && this.#keys.brief.length > 0 && renewKeys(context, this.#values),
        options.pagedStrings &&
          growing.length > 0 &&
          appender.open('frames').then(() => appender.runAppends()),
        options.abandonsPromises && abandonPromises(context),
        ...(options.ordered ? this.#stressIndexes(stage, context.endMs) : []),
        ...(this.#pages && options.faults.includes('bit-flip')
          ? [this.#pages.harmUntil(apart(stage, 'pages'), context.endMs)]
          : []),
      ]),
      timeoutMs,
    );
    this.#unrecovered.push(...operator.unanswered, ...(await cluster.until(admin.restore(), timeoutMs)));
  }

  #stressIndexes(stage: Stage, endMs: number): Promise<void>[] {
    const { upgrade, faults } = this.#options;
    return [
      this.#indexes.runUntil(endMs),
      ...(upgrade ? [upgradeNodes(apart(stage, 'upgrade'), this.#endMs / 2)] : []),
      ...(faults.includes('bit-flip')
        ? [flipIndexBits(apart(stage, 'indexes'), endMs, (name) => this.#flipped.add(name))]
        : []),
    ];
  }

  #protocolOf(client: number): Protocol {
    if (client < this.#options.redisClients) return 'redis';
    return client % 3 === 2 ? 'library' : 'frames';
  }

  /** Something with these keys at every node, all at once: it must succeed in time. */
  async #everywhere(
    keys: readonly string[],
    operate: (name: string, client: FrameClient, key: string) => Promise<void>,
  ): Promise<void> {
    const cluster = this.#cluster;
    const clients = cluster.names.map((name) => [name, cluster.client(name)] as const);
    const all = clients.flatMap(([name, client]) => keys.map((key) => operate(name, client, key)));
    await cluster.until(Promise.all(all), RECOVERY_MS * 4);
    for (const [, client] of clients) client.close();
  }

  /** @returns whether it could. */
  async #readAgain(name: string, client: FrameClient, key: string, quorum = 0): Promise<boolean> {
    const by = `last@${name}`;
    const startMs = this.#now;
    for (;;) {
      const calledAt = this.#now;
      const answer = named(await client.get(key, { quorum }));
      if (answer.kind !== 'error') {
        const [value, version] = answer.kind === 'value' ? [answer.value, answer.version] : ['', NO_VERSION];
        this.#history.add(key, { kind: 'read', value, calledAt, returnedAt: this.#now, by }, version);
        return true;
      }
      // The reads of all keys at once can exceed a node's limit on requests, whenever they start.
      const isCrowded = answer.code === 'BUSY' && this.#now < startMs + CROWDED_MS;
      if (!isCrowded && this.#isTooLate(`${name} cannot read ${key}: ${answer.code} ${answer.message}`))
        return false;
      await this.#pause();
    }
  }

  async #writeAgain(name: string, client: FrameClient, key: string): Promise<void> {
    if (this.#keys.still.includes(key)) return;
    const by = `last@${name}`;
    for (;;) {
      const value = this.#values.next();
      const calledAt = this.#now;
      const answer = await client.set(key, valueNamed(value));
      if (answer.kind === 'done' || (answer.kind === 'error' && !answer.definite)) {
        const returnedAt = answer.kind === 'done' ? this.#now : Infinity;
        const version = answer.kind === 'done' ? answer.version : NO_VERSION;
        this.#history.add(key, { kind: 'write', value, calledAt, returnedAt, by }, version);
        if (answer.kind === 'done') return;
      }
      const problem = answer.kind === 'error' ? `${answer.code} ${answer.message}` : answer.kind;
      if (this.#isTooLate(`${name} cannot write ${key}: ${problem}`)) return;
      await this.#pause();
    }
  }

  #isTooLate(problem: string): boolean {
    if (this.#now < this.#healedAt + this.#recoveryMs) return false;
    this.#unrecovered.push(`${problem}, ${this.#recoveryMs} ms after the last fault`);
    return true;
  }

  /** Lets time pass until all disks agree, though two keys of three are never read. */
  async #converge(): Promise<void> {
    let differences: string[];
    do {
      await this.#cluster.run(CALM_MS);
      const { stored, owners } = this.#look('', this.#keys.stored);
      differences = [...findReplicaDifferences(stored, owners), ...this.#unpurgedDamage()];
      if (differences.length === 0) {
        this.#convergedMs = this.#now - this.#healedAt;
        this.#transcript.tell(
          'run',
          `all replicas are equal ${Math.round(this.#convergedMs)} ms after the last fault`,
        );
        return;
      }
    } while (this.#now < this.#healedAt + CONVERGENCE_MS);
    this.#divergent.push(...differences.map((text) => `${text}, ${CONVERGENCE_MS} ms after the last fault`));
  }

  /** The cache may still restore such a record before it is purged. */
  #unpurgedDamage(): string[] {
    const cluster = this.#cluster;
    return [...this.#owners].flatMap(([key, owners]) =>
      cluster.names
        .filter((name) => !owners.includes(name) && !cluster.isSound(name, key))
        .map((name) => `${name} has a damaged record of ${key}, and is none of its replicas`),
    );
  }

  /** Lets time pass until the sweeper has resolved the intents that no client has met. @returns those that remain. */
  async #awaitSweep(): Promise<string[]> {
    for (;;) {
      const locked = provisionalKeys(this.#cluster, this.#keys.lockable);
      if (locked.length === 0 || this.#now >= this.#healedAt + CONVERGENCE_MS)
        return locked.map((text) => `${text} ${CONVERGENCE_MS} ms after the last fault`);
      await this.#cluster.run(CALM_MS);
    }
  }

  /**
   * The last reads from all replicas leave out these keys. A replica may still be resolving an abandoned promise on one, or wait for
   * anti-entropy, which skips versions that are ahead of the clock. The final repair reports a difference that outlasts this wait.
   */
  async #awaitEqual(keys: readonly string[]): Promise<void> {
    const cluster = this.#cluster;
    const differs = (key: string): boolean => {
      const versions = cluster.names
        .filter((name) => cluster.isSound(name, key))
        .flatMap((name) => cluster.stored(name, key)?.version ?? []);
      return new Set(versions.map(({ time, node }) => `${time}.${node}`)).size > 1;
    };
    for (let waitedMs = 0; waitedMs < QUIET_MS && keys.some(differs); waitedMs += CALM_MS)
      await cluster.run(CALM_MS);
  }

  /** Reads every key from all of its replicas, and looks at what is on the disks then. */
  async #settle(when: string): Promise<Settled> {
    const cluster = this.#cluster;
    await cluster.run(CALM_MS);
    const name = cluster.names.at(-1)!;
    const client = cluster.client(name);
    const keys: string[] = [];
    const reads = this.#keys.all.map(async (key) => {
      if (await this.#readAgain(name, client, key, this.#owners.get(key)!.length)) keys.push(key);
    });
    await cluster.until(Promise.all(reads), RECOVERY_MS * 4);
    client.close();
    const seen = this.#look(when, keys);
    if (findReplicaDifferences(seen.stored, seen.owners).length === 0) return seen;
    // A replica may be rewriting the key just now, to resolve an abandoned promise.
    await cluster.run(WRITTEN_MS);
    return this.#look(when, keys);
  }

  /** What is on the disks of these keys. */
  #look(when: string, keys: readonly string[]): Settled {
    const cluster = this.#cluster;
    // A record that was damaged on the disk, and that memory stood in for, is no difference.
    const soundOwners = (key: string): string[] =>
      this.#owners.get(key)!.filter((owner) => cluster.isSound(owner, key));
    const stored = new Map(cluster.names.map((node) => [node, this.#storedAt(node)]));
    return { when, stored, owners: new Map(keys.map((key) => [key, soundOwners(key)])) };
  }

  #storedAt(node: string): Map<string, DecodedRecord> {
    const records = new Map<string, DecodedRecord>();
    for (const key of this.#keys.stored) {
      const record = this.#cluster.isSound(node, key) ? this.#cluster.stored(node, key) : undefined;
      if (record !== undefined) records.set(key, this.#keys.large.includes(key) ? shortened(record) : record);
    }
    return records;
  }

  async #stop(): Promise<Leftovers[]> {
    const cluster = this.#cluster;
    const sockets = new Map<string, number>();
    for (const name of cluster.names) sockets.set(name, await cluster.stop(name, CALM_MS));
    return cluster.names.map((node) => ({
      node,
      timers: cluster.machine(node).clock.pendingTimers,
      sockets: sockets.get(node)!,
    }));
  }

  #check(run: FinishedRun): string[] {
    return ALL_CHECKERS.flatMap((checker) => checker.check(run).map((text) => `${checker.name}: ${text}`));
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#cluster.clock.setTimer(RETRY_MS, resolve));
  }

  get #now(): number {
    return this.#cluster.clock.monotonicMs();
  }
}

/** The same stage, for a source of faults with its own random stream. */
function apart(stage: Stage, name: string): Stage {
  return { ...stage, random: randomStream(stage.cluster.seed, name) };
}

/** With the name of its value in the place of the value. */
function shortened(record: DecodedRecord): DecodedRecord {
  return { ...record, value: Buffer.from(nameOf(Buffer.from(record.value).toString())) };
}

/** Whether a failure speaks of a key: as a word of its own. */
function names(text: string, key: string): boolean {
  return text.split(/[^\w]+/).includes(key);
}
