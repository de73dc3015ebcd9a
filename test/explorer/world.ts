/**
 * A small cluster of real nodes in which nothing happens unless it is chosen: which message arrives next, whose timer runs,
 * whose log takes what was written, what a client asks, who crashes. It keeps what the invariants and the checker look at:
 * every request with its answer, and what the disks hold.
 */

import type { NodeOptions } from '../../src/node/options.ts';
import { defaultOptions } from '../../src/options/table.ts';
import type { FsyncPolicy } from '../../src/storage/commit/group-committer.ts';
import { NO_VERSION } from '../../src/version/version.ts';
import { writeBody } from '../../src/wire/body.ts';
import { LENGTH_BYTES } from '../../src/wire/frame.ts';
import {
  APPLIED,
  COMPARED,
  LOOKED_UP,
  READ_RECORD,
  READ_SAME,
  READ_VERSION,
  REPLICA_APPLY,
  REPLICA_COMPARE,
  REPLICA_COMPARE_KEYS,
  REPLICA_LOOKUP,
  REPLICA_PROMISE,
  REPLICA_READ,
  SCAN,
  STALE,
  UNSURE,
} from '../../src/wire/message-type.ts';
import { Audit } from '../support/audit/audit.ts';
import type { Answer } from '../support/frame-client.ts';
import { PageAudit } from '../support/page-audit.ts';
import { ExploredClient } from './explored-client.ts';
import type { SharedTime } from './explored-clock.ts';
import { type ConnectionEnd, ExploredNetwork } from './explored-network.ts';
import { ExploredRedis } from './explored-redis.ts';
import { type Formation, formationOf, hasher } from './formation.ts';
import { answerText, FrameText } from './frame-text.ts';
import { Histories } from './histories.ts';
import { Holdings } from './holdings.ts';
import { Libraries } from './library/libraries.ts';
import type { Ownership } from './ownership.ts';
import { type LastRead, requestNamed } from './requests.ts';
import { Site } from './site.ts';

export interface WorldOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Their names decide which nodes are their replicas. */
  readonly keys: readonly string[];
  readonly clients: number;
  /** How long a request may take. */
  readonly budgetMs: number;
  /** How far each node's wall clock is ahead. */
  readonly skewsMs: readonly number[];
  readonly fsync: FsyncPolicy;
  /** Nodes have been up for long: they know all that can still be in flight. */
  readonly isSettled: boolean;
  /** Clients append, too, not only set and delete. */
  readonly isAtomic: boolean;
  /** The cluster stays below the feature level of receipts, and recognises retries as the released version does. */
  readonly isLevelHeld: boolean;
  /** How long tombstones are kept at least. */
  readonly graceMs: number;
  /** There is one machine more than nodes, and the operator has members join, leave and take other shares. */
  readonly isChanging: boolean;
  /** Redis clients run transactions on several keys; see `transaction-plan.ts`. */
  readonly hasTransactions?: boolean;
  /** The keys hold collections with tiny pages; see `page-plan.ts`. */
  readonly hasPages?: boolean;
  /** Each read of a file is a step, like a write to the log. Nodes read records after a restart. */
  readonly isCold?: boolean;
}

/** Longer than any request can live. */
const LONG_MS = 11_000;
/** How late timers may be while nothing else goes wrong. */
const LATE_MS = 5;
/** A step takes some time, so that what follows another is later. */
const STEP_MS = 0.01;
/** The machine that is not in the cluster yet. */
const SPARE = 'z';
/** Turns of the event loop that may follow from one step. */
const TURNS_MAX = 1000;
const encoder = new TextEncoder();

export class World {
  readonly options: WorldOptions;
  readonly time: SharedTime = { nowMs: 0 };
  readonly network = new ExploredNetwork();
  readonly sites: ReadonlyMap<string, Site>;
  readonly clients: ReadonlyMap<string, ExploredClient>;
  readonly libraries = new Libraries(this);
  readonly redis = new ExploredRedis(this);
  readonly keys: readonly string[];
  /** The client that asks for changes of the cluster. */
  readonly operator: ExploredClient;
  readonly histories: Histories;
  readonly holdings: Holdings;
  /** By node; empty without pages. */
  readonly pageAudits = new Map<string, PageAudit>();
  /** Pairs `a b` of nodes: nothing that a sends arrives at b. */
  readonly heldLinks = new Set<string>();
  /** Nodes whose turn of the event loop has been left open: more may happen in it. */
  readonly openTurns = new Set<string>();
  /** Takes the story, line by line. */
  tell: ((line: string) => void) | undefined;
  readonly #frameText = new FrameText();
  /** By client and key. */
  readonly #lastReads = new Map<string, LastRead>();
  /** {@link holdings} checks the replicas against each other. */
  readonly #audit = new Audit({
    isDurable: false,
    onProblem: (problem) => this.holdings.blame(`audit: ${problem}`),
  });
  #values = 0;

  private constructor(options: WorldOptions, formation: Formation) {
    this.options = options;
    const { time, network } = this;
    const { seed } = options;
    const isCold = options.isCold === true;
    const site = (name: string, i: number): Site =>
      new Site({
        time,
        network,
        hasher,
        seed: seed * 256 + i,
        skewMs: options.skewsMs[i] ?? 0,
        disk: formation.disks.get(name),
        isCold,
        audit: this.#audit,
        node: nodeOptions(name, formation.names, options),
      });
    const names = options.isChanging ? [...formation.names, SPARE] : formation.names;
    this.sites = new Map(names.map((name, i) => [name, site(name, i)]));
    const clients = Array.from({ length: options.clients }, (_, i) => String(i + 1));
    this.clients = new Map(clients.map((name) => [name, new ExploredClient(name, network)]));
    this.keys = options.keys;
    this.histories = new Histories(this.keys);
    this.holdings = new Holdings(this.sites, this.keys);
    for (const { name, disk } of options.hasPages ? this.sites.values() : [])
      this.pageAudits.set(name, new PageAudit(name, disk, (problem) => this.holdings.blame(problem)));
    this.operator = new ExploredClient('operator', network);
  }

  /** A cluster whose nodes serve and are linked. */
  static async formed(options: WorldOptions): Promise<World> {
    const world = new World(options, await formationOf(options));
    for (const { name } of world.members) world.start(name);
    await world.breathe();
    await world.calm(() => world.isWell);
    if (options.isSettled) world.time.nowMs += LONG_MS;
    await world.quiet();
    return world;
  }

  get members(): readonly Site[] {
    return [...this.sites.values()].filter(({ name }) => this.ownership.isMember(name));
  }

  /** The member whose machine does not come back, until it is removed. */
  get buried(): Site | undefined {
    return this.members.find(({ isBuried }) => isBuried);
  }

  /** Whether all members are intact, and none is being removed. */
  get isWhole(): boolean {
    const isLost = ({ name, isBuried }: Site): boolean => isBuried || this.ownership.isBeingRemoved(name);
    const lacksPages = [...this.pageAudits.values()].some((audit) => audit.findIncomplete().length > 0);
    const hasCorruptLog = this.members.some(({ disk }) => disk.hasUnindexedDamage);
    return !this.members.some(isLost) && !lacksPages && !hasCorruptLog && !this.holdings.hasDamage;
  }

  get ownership(): Ownership {
    return this.holdings.ownership;
  }

  /** Whether all nodes serve, and are connected with each other. */
  get isWell(): boolean {
    const sites = [...this.sites.values()].filter(
      ({ name, isRunning }) => isRunning || this.ownership.isMember(name),
    );
    const pairs = (sites.length * (sites.length - 1)) / 2;
    return sites.every(({ isServing }) => isServing) && this.network.linkedPairs >= pairs;
  }

  site(name: string): Site {
    return this.sites.get(name)!;
  }

  /** Whether no client or library waits for an answer. */
  get isIdle(): boolean {
    return this.areClientsIdle && this.libraries.isIdle;
  }

  get areClientsIdle(): boolean {
    return this.redis.waiting.size === 0 && [...this.clients.values()].every(({ isIdle }) => isIdle);
  }

  /** Whether something does not hold that must always hold. */
  get isWrong(): boolean {
    return this.holdings.problems.length > 0;
  }

  newValue(): string {
    return `v${++this.#values}`;
  }

  /** The connections on which something can arrive now. */
  arrivals(): ConnectionEnd[] {
    return this.network
      .deliverable()
      .filter(
        ({ host, peerHost }) => !this.heldLinks.has(`${peerHost} ${host}`) && !this.site(host).isStalled,
      );
  }

  /** Lets a client ask a node. @returns false when it cannot. */
  request(clientName: string, at: string, key: string, kindName: string, words: readonly string[]): boolean {
    const client = this.clients.get(clientName);
    if (client === undefined || !client.isIdle || !this.#isListening(at)) return false;
    const kind = requestNamed(kindName);
    const by = `client ${clientName} at ${at}`;
    const text = `${by}: ${[kind.name, key, ...words].join(' ')}`;
    const answered = this.histories.begin(key, kind, words, by);
    this.tell?.(text);
    return client.ask(
      addressOf(at),
      (outbox, id) => kind.write(outbox, id, encoder.encode(key), words, this.options.budgetMs),
      (answer) => {
        this.tell?.(`${text} → ${answerText(answer)}`);
        this.#noteRead(clientName, key, answer);
        const effect = answered(answer);
        if (effect !== undefined) this.holdings.onAnswered(key, answer, effect);
      },
    );
  }

  lastRead(clientName: string, key: string): LastRead | undefined {
    return this.#lastReads.get(`${clientName} ${key}`);
  }

  #noteRead(clientName: string, key: string, answer: Answer): void {
    const name = `${clientName} ${key}`;
    if (answer.kind === 'value') this.#lastReads.set(name, answer);
    else if (answer.kind === 'absent') this.#lastReads.set(name, { value: '', version: NO_VERSION });
  }

  /** Lets a client ask a node which keys there are. @returns false when it cannot. */
  scan(clientName: string, at: string): boolean {
    const client = this.clients.get(clientName);
    if (client === undefined || !client.isIdle || !this.#isListening(at)) return false;
    const text = `client ${clientName} at ${at}: scan`;
    const answered = this.histories.beginScan(`client ${clientName} at ${at}`);
    this.tell?.(text);
    return client.ask(
      addressOf(at),
      (outbox, id) => writeBody(outbox, SCAN, id, {}),
      (answer) => {
        this.tell?.(`${text} → ${answerText(answer)}`);
        answered(answer);
      },
    );
  }

  #isListening(at: string): boolean {
    return this.site(at).isServing && !this.site(at).isStalled;
  }

  /** @param isStored whether what the node was writing to its log got there. `harm`: what else becomes of its machine. */
  crash(name: string, isStored: boolean, harm?: (site: Site) => void): void {
    const site = this.site(name);
    site.crash(isStored);
    harm?.(site);
    this.openTurns.delete(name);
    for (const client of [...this.clients.values(), this.operator, this.libraries, this.redis])
      client.onCrash(addressOf(name));
    this.holdings.look([name]);
  }

  start(name: string): void {
    this.site(name).start(this.ownership.weightOf(name));
  }

  /** Another machine comes in the place of one that is no member: it runs no program yet, and its disk is empty. */
  remove(name: string): void {
    if (this.site(name).isRunning) this.crash(name, true);
    this.site(name).renew();
    this.holdings.look([name]);
  }

  /**
   * Lets everything happen that follows from the last step without a choice: promises, and the ends of turns.
   * @param acting the nodes whose programs the step has let run; only their disks can have changed.
   */
  async breathe(acting: Iterable<string> = this.sites.keys()): Promise<void> {
    this.time.nowMs += STEP_MS;
    const names = new Set(acting);
    for (let turns = 0; ; turns++) {
      await new Promise((resolve) => setImmediate(resolve));
      let hasEnded = this.libraries.work();
      for (const { name, clock } of this.sites.values()) {
        if (!clock.isWithinTurn || this.openTurns.has(name)) continue;
        clock.endTurn();
        names.add(name);
        hasEnded = true;
      }
      if (!hasEnded) {
        this.holdings.look(names);
        this.#audit.check();
        return;
      }
      if (turns > TURNS_MAX) throw new Error('turns of the event loop follow each other for ever');
    }
  }

  /**
   * Takes steps in the order of a healthy network until `isOver`: what was sent first arrives first, then time passes. Ends as soon
   * as something is wrong.
   */
  async calm(isOver: () => boolean, steps = 100_000): Promise<void> {
    this.openTurns.clear();
    await this.breathe();
    for (let i = 0; !isOver() && !this.isWrong; i++) {
      if (i > steps) throw new Error(`the cluster does not come to rest (seed ${this.options.seed})`);
      const acting = this.#calmStep(Infinity);
      if (acting.length === 0) throw new Error(`nothing is left to happen (seed ${this.options.seed})`);
      await this.breathe(acting);
    }
  }

  /** Lets everything that is on its way arrive; no time passes. */
  async quiet(): Promise<void> {
    this.openTurns.clear();
    await this.breathe();
    await this.advance(() => false);
  }

  /**
   * Lets time pass without faults, but for links that are held.
   * @param ms how much of it, at most.
   * @param what `background`: messages of requests do not arrive, nor what comes behind them.
   * @returns whether `isOver` was true by then.
   */
  async pass(ms: number, isOver = () => false, what: 'all' | 'background' = 'all'): Promise<boolean> {
    const untilMs = this.time.nowMs + ms;
    this.openTurns.clear();
    while (!this.isWrong && !isOver() && (await this.#takeCalmStep(untilMs, what === 'all')));
    if (isOver()) return true;
    this.time.nowMs = Math.max(this.time.nowMs, untilMs);
    return false;
  }

  /** Takes calm steps until `isOver`, or until only timers are left that are not due yet. */
  async advance(isOver: () => boolean): Promise<void> {
    this.openTurns.clear();
    while (!this.isWrong && !isOver() && (await this.#takeCalmStep(this.time.nowMs)));
  }

  /** @returns false when there was none. */
  async #takeCalmStep(untilMs: number, areRequestsDelivered = true): Promise<boolean> {
    const acting = this.#calmStep(untilMs, areRequestsDelivered);
    if (acting.length > 0) await this.breathe(acting);
    return acting.length > 0;
  }

  /**
   * What comes next: all that is on its way to a log, else one message for each node, else their timers.
   * @returns the nodes to which something has happened.
   */
  #calmStep(untilMs: number, areRequestsDelivered = true): readonly string[] {
    const writing = [...this.sites.values()].filter(({ isWriting }) => isWriting);
    for (const site of writing) this.commit(site);
    if (writing.length > 0) return writing.map(({ name }) => name);
    const reached = this.#deliverToEach(areRequestsDelivered);
    return reached.length > 0 ? reached : this.#runTimers(untilMs);
  }

  /** Nodes work beside each other: each gets what was sent to it first. */
  #deliverToEach(areRequestsDelivered: boolean): readonly string[] {
    const first = new Map<string, ConnectionEnd>();
    for (const end of this.arrivals()) {
      const { frame, number } = end.next!;
      if (!areRequestsDelivered && isOfRequest(frame)) continue;
      const before = first.get(end.host);
      if (before === undefined || number < before.next!.number) first.set(end.host, end);
    }
    for (const end of first.values()) {
      this.tellMessage(end);
      end.deliver();
    }
    return [...first.keys()];
  }

  /** Timers may be a little late: so one of each node can run in the same step. */
  #runTimers(untilMs: number): readonly string[] {
    const sites = [...this.sites.values()];
    const nextMs = Math.min(...sites.map(({ nextDueMs }) => nextDueMs));
    if (nextMs > untilMs || nextMs === Infinity) return [];
    const now = this.time.nowMs;
    const lateMs = Math.max(now, Math.min(Math.max(nextMs, now) + LATE_MS, untilMs));
    const due = sites.filter(({ nextDueMs }) => nextDueMs <= lateMs);
    for (const { clock } of due) clock.runTimer();
    return due.map(({ name }) => name);
  }

  /** Writes down what is about to arrive. */
  tellMessage(end: ConnectionEnd): void {
    if (this.tell === undefined) return;
    const { frame, news } = end.next!;
    this.tell(`${end.peerHost} → ${end.host}: ${frame === undefined ? news : this.#frameText.of(frame)}`);
  }

  /** The next batch of a node gets into its log. */
  commit(site: Site): void {
    site.log.shift()!();
    this.holdings.look([site.name]);
  }
}

const REQUEST_TYPES: ReadonlySet<number> = new Set([
  REPLICA_READ,
  REPLICA_COMPARE,
  REPLICA_COMPARE_KEYS,
  COMPARED,
  REPLICA_LOOKUP,
  LOOKED_UP,
  REPLICA_APPLY,
  REPLICA_PROMISE,
  READ_SAME,
  READ_VERSION,
  READ_RECORD,
  APPLIED,
  STALE,
  UNSURE,
]);

/** Between a coordinator and a replica, about keys that clients ask for. */
function isOfRequest(frame: Uint8Array | undefined): boolean {
  return frame !== undefined && REQUEST_TYPES.has(frame[LENGTH_BYTES]!);
}

export function nodeOptions(
  name: string,
  names: readonly string[],
  {
    fsync,
    graceMs,
    isLevelHeld,
    hasPages,
  }: Pick<WorldOptions, 'fsync' | 'graceMs' | 'isLevelHeld' | 'hasPages'>,
): NodeOptions {
  return {
    ...defaultOptions(name),
    listen: addressOf(name),
    join: names.filter((other) => other !== name).map(addressOf),
    fsync,
    tombstoneGraceMs: graceMs,
    holdFeatureLevel: isLevelHeld,
    cacheBytes: 16 * 1024,
    ...(hasPages && { pageBytes: 32 }),
    storage: 'virtual',
    software: 'quoral/test',
  };
}

export function addressOf(name: string): string {
  return `${name}:7400`;
}
