/**
 * The work of a following run on one set of connections (`src/docs/migration.md`). A round hears the source's changes and copies
 * them, advances any pass over all keys, and then reads back what has been written in the target.
 */
import type { Session } from '../../../session.ts';
import { Copier, type CopierParts } from '../copier.ts';
import { KeyBusy, type KeyProblem } from '../findings.ts';
import { mayPass } from '../key-refused.ts';
import { KeyTasks } from '../key-tasks.ts';
import type { MigrationOptions } from '../migration.ts';
import { type ChangeFeed, FeedRefused, idOf, type Sides, type StoreKey } from '../store.ts';
import { GroupWatch } from './group-watch.ts';
import type { KeyStates } from './key-states.ts';
import { LossGuard } from './loss-guard.ts';
import { Mirror, type Update } from './mirror.ts';
import { Pass } from './pass.ts';

export interface RoundsParts extends Pick<CopierParts, 'largeValues'> {
  readonly session: Pick<Session, 'clock' | 'signal'>;
  readonly sides: Sides;
  readonly keys: KeyStates;
  readonly options: Omit<MigrationOptions, 'mode'>;
  /** A comparison of all keys begins, for this cause. */
  readonly onGap: (cause: string) => void;
  readonly warn: (warning: string) => void;
}

export interface Round {
  /** The keys that had changed in the source, other than by expiry. */
  readonly changed: readonly StoreKey[];
  /** The sides agreed when the round began, except on the keys that it has copied or that have a problem. */
  readonly isComplete: boolean;
  /** A request has failed that may succeed later. */
  readonly hasFailures: boolean;
}

/** A pass gets no more of a round however long the changes take. Otherwise each round would leave more of them to the next. */
const SLICE_MS = 500;

export class Rounds {
  /** Undefined once all keys have been compared. */
  pass: Pass | undefined;
  readonly #parts: RoundsParts;
  readonly #mirror: Mirror;
  readonly #tasks: KeyTasks;
  readonly #groups: { readonly source: GroupWatch; readonly target: GroupWatch };
  #sourceFeed: ChangeFeed | undefined;
  #lossGuard: LossGuard | undefined;
  #targetFeed: ChangeFeed | 'refused' | undefined;
  #round = { changed: [] as StoreKey[], hasFailures: false };

  /** The caller must close it. */
  constructor(parts: RoundsParts) {
    const { session, keys, options } = parts;
    const { clock } = session;
    const copier = new Copier({ ...parts, ttlToleranceMs: options.ttlToleranceMs });
    this.#parts = parts;
    const requireNoLoss = () => this.#lossGuard!.hear();
    this.#mirror = new Mirror({ ...options, copier, ledger: keys.ledger, clock, requireNoLoss });
    this.#tasks = new KeyTasks(options.concurrency, (key, problem) => this.#onProblem(key, problem));
    const watch = () => new GroupWatch({ streams: keys.streams, copier, tasks: this.#tasks, clock });
    this.#groups = { source: watch(), target: watch() };
  }

  /** @param isFirst nothing has been copied yet, so the first pass need not read the target. */
  async open(isFirst: boolean): Promise<void> {
    const { sides, keys, session } = this.#parts;
    const { source } = sides;
    const feed = await source.openFeed();
    this.#sourceFeed = feed;
    this.#lossGuard = new LossGuard({ source, feed, ledger: keys.ledger, clock: session.clock });
    await this.#lossGuard.requireKeysKept();
    if (isFirst) this.pass = new Pass('copying', [[source, this.#task((key) => this.#mirror.copy(key))]]);
    else await this.#beginComparison();
  }

  /** @param isFinal the writers are said to have stopped, so no key waits. */
  async run(isFinal: boolean): Promise<Round> {
    const { sides, keys } = this.#parts;
    this.#round = { changed: [], hasFailures: false };
    await Promise.all([sides.source.check(), sides.target.check()]);
    await this.#copyChanges(isFinal);
    const hadPass = this.pass !== undefined;
    await this.#advance();
    await this.#confirmWrites(isFinal);
    return { ...this.#round, isComplete: !hadPass && this.pass === undefined && keys.unconfirmed.size === 0 };
  }

  /** Resolves when no task is in flight. */
  async close(): Promise<void> {
    this.#sourceFeed?.close();
    if (this.#targetFeed !== 'refused') this.#targetFeed?.close();
    this.#parts.sides.close();
    await this.#tasks.finish().catch(() => {});
  }

  async #copyChanges(isFinal: boolean): Promise<void> {
    const { backlog, problems } = this.#parts.keys;
    const changes = await this.#lossGuard!.next();
    await this.#onGap(changes.gap);
    for (const key of changes.keys) backlog.add(key);
    for (const key of await this.#groups.source.changedStreams(this.#sourceFeed!, changes, isFinal))
      backlog.add(key);
    const copy = async (key: StoreKey) => {
      const isRetry = problems.has(idOf(key));
      const update = await this.#mirror.copy(key);
      if (update.isChange && !isRetry) this.#round.changed.push(key);
      return update;
    };
    await this.#tasks.runAll(backlog.take(isFinal), this.#task(copy));
  }

  async #advance(): Promise<void> {
    const { pass } = this;
    if (pass === undefined || !(await pass.advance(this.#tasks, this.#parts.session.clock, SLICE_MS))) return;
    if (pass.kind === 'copying') return this.#beginComparison();
    this.#parts.keys.ledger.endPass();
    this.pass = undefined;
  }

  async #confirmWrites(isFinal: boolean): Promise<void> {
    const { unconfirmed, problems } = this.#parts.keys;
    // The comparison reads everything back.
    if (this.pass?.kind === 'copying') return unconfirmed.clear();
    const feed = this.#targetFeed!;
    if (feed !== 'refused') {
      const changes = await feed.next();
      await this.#onGap(changes.gap);
      const streams = await this.#groups.target.changedStreams(feed, changes, isFinal);
      for (const key of [...changes.keys, ...streams]) unconfirmed.set(idOf(key), key);
    }
    const written = [...unconfirmed.values()];
    unconfirmed.clear();
    const confirm = (key: StoreKey) =>
      problems.has(idOf(key)) ? this.#mirror.reconcile(key) : this.#mirror.confirm(key);
    await this.#tasks.runAll(written, this.#task(confirm));
  }

  async #onGap(cause: string | undefined): Promise<void> {
    if (cause === undefined || this.pass?.kind === 'copying') return;
    this.#parts.onGap(cause);
    await this.#beginComparison();
  }

  /** The target's feed opens only now, because it would report every key of the first pass. */
  async #beginComparison(): Promise<void> {
    const { sides, keys, warn } = this.#parts;
    this.#targetFeed ??= await sides.target.openFeed().catch((error: unknown) => {
      if (!(error instanceof FeedRefused)) throw error;
      warn(`${error.message}, so a write of another client to ${sides.target.name} may go unnoticed`);
      return 'refused' as const;
    });
    keys.ledger.beginPass();
    // Such a key may have left both sides unnoticed.
    const known = [...keys.problems.values(), ...keys.streams.values()].map(({ key }) => key);
    this.pass = new Pass('comparing', [
      [sides.source, this.#task((key) => this.#mirror.reconcile(key))],
      [sides.target, this.#task((key) => this.#mirror.checkTargetKey(key))],
      [{ pages: () => [known] }, this.#task((key) => this.#mirror.checkRemoved(key))],
    ]);
  }

  #task(update: (key: StoreKey) => Promise<Update | undefined>): (key: StoreKey) => Promise<void> {
    return async (key) => {
      const result = await update(key);
      if (result !== undefined) this.#parts.keys.onUpdate(key, result);
    };
  }

  #onProblem(key: StoreKey, problem: KeyProblem): void {
    if (problem instanceof KeyBusy) this.#round.changed.push(key);
    else if (mayPass(problem)) this.#round.hasFailures = true;
    this.#parts.keys.onProblem(key, problem);
  }
}
