/** `kvcli import redis://…` and `kvcli export redis://…`: connects to both sides, runs the migration, and reports its outcome. */
import { formatBytes, plural } from '../../src/base/quantity.ts';
import { OutputClosed } from '../output/output.ts';
import { startProgress } from '../output/progress.ts';
import { writeWarning } from '../output/warning.ts';
import { ABSENT, DONE, type ExitCode, FAILED, type Session } from '../session.ts';
import { hiddenKeysWarning, incompleteCopy } from '../transfer/cluster-view.ts';
import { checkCompatibility } from '../transfer/compatibility/check.ts';
import { type Compatibility, warningsOf } from '../transfer/compatibility/compatibility.ts';
import { AtomicFile } from '../transfer/files.ts';
import { DIFFERENCES, Findings, isFailure } from '../transfer/migration/findings.ts';
import { FinishRequest } from '../transfer/migration/follow/finish-request.ts';
import { Follower } from '../transfer/migration/follow/follower.ts';
import { Migration, type MigrationOptions, workOf } from '../transfer/migration/migration.ts';
import {
  noClusterWarning,
  type OpenSides,
  openSides,
  type SidesOptions,
} from '../transfer/migration/open-sides.ts';
import { type Outcome, report, stopReason, type Tally } from '../transfer/migration/report.ts';
import type { Scope, Store } from '../transfer/migration/store.ts';
import { hiddenOnEitherSide } from '../transfer/migration/views.ts';
import { parseRedisUrl, type RedisUrl } from '../transfer/redis/url.ts';
import { Leftovers } from '../transfer/redis/write-fence.ts';
import { UsageError } from '../usage-error.ts';
import { checkRejects, type RejectsOptions } from './import.ts';

export interface MigrateOptions
  extends MigrationOptions,
    RejectsOptions,
    Omit<SidesOptions, 'url' | 'scope' | 'retries'> {
  /** In Latin-1. */
  readonly prefix: string;
  readonly attempts: number;
  readonly quiet: boolean;
  readonly finishFile: string | undefined;
  readonly finishTimeoutMs: number;
}

const LABELS = { source: 'import', target: 'export' } as const;

export async function migrate(session: Session, text: string, options: MigrateOptions): Promise<ExitCode> {
  const url = parseRedisUrl(text, options.role);
  const scope = scopeOf(session, url, options);
  await checkRejects(options);
  return runAndReport(session, options, (findings) =>
    new Run(session, { ...options, url, scope }, findings).run(),
  );
}

/** Gives `run` the findings that fill the rejects file, and prints its outcome. */
export async function runAndReport(
  session: Session,
  options: RejectsOptions,
  run: (findings: Findings) => Promise<Outcome>,
): Promise<ExitCode> {
  const rejects = options.rejects === undefined ? undefined : await AtomicFile.create(options.rejects);
  try {
    const outcome = await run(new Findings(rejects));
    // A reader that stops early, such as `head`, must not turn a failure into a success.
    await report(session, outcome).catch((error: unknown) => {
      if (!(error instanceof OutputClosed)) throw error;
    });
    await rejects?.commit();
    return exitCodeOf(outcome);
  } finally {
    await rejects?.discard();
  }
}

function scopeOf({ db }: Session, { database }: RedisUrl, { role, prefix }: MigrateOptions): Scope {
  if (role === 'source' && db !== undefined && database === undefined)
    throw new UsageError(`database ${db} of the cluster is selected, but the source's URL names none`, {
      advice: `copy one database into it with redis://HOST/${db}, or select none to copy all`,
    });
  return { database: database ?? db, prefix };
}

class Run {
  readonly #session: Session;
  readonly #options: MigrateOptions & Omit<SidesOptions, 'retries'>;
  readonly #leftovers = new Leftovers();
  readonly #findings: Findings;
  readonly #warnings = new Set<string>();
  /** The last connections. */
  #sides: OpenSides | undefined;
  /** The evictions that earlier connections saw. */
  #evicted = 0;
  #resent = 0;
  #isFiltered = false;

  constructor(session: Session, options: MigrateOptions & Omit<SidesOptions, 'retries'>, findings: Findings) {
    this.#session = session;
    this.#options = options;
    this.#findings = findings;
  }

  async run(): Promise<Outcome> {
    const { clock } = this.#session;
    const { mode, role, follows, finishFile } = this.#options;
    const request =
      follows && mode === 'copy' ? await FinishRequest.open(this.#session, finishFile) : undefined;
    const sides = await this.#connect();
    const startedMs = clock.monotonicMs();
    try {
      const { warnings, functionLibraries } = sides.redis.survey;
      // A dry run compares them with the cluster's.
      if (functionLibraries > 0 && role === 'source' && mode !== 'dry-run')
        this.#warn(functionsWarning(functionLibraries));
      for (const warning of warnings) this.#warn(warning);
      if (!sides.hasCluster) this.#warn(noClusterWarning(this.#session));
      this.#warnOfReplica();
      await this.#checkViews();
      if (follows && !this.#options.isShard && sides.hasCluster) await this.#warnOfKeysIn(sides.target);
      const ended = await (request === undefined ? this.#runOnce(sides) : this.#follow(sides, request));
      const tally = ended.stopped === undefined ? await this.#confirmed(ended) : ended;
      const compatibility = await this.#checkCompatibility(tally);
      const { condition } = this.#sides!.redis;
      for (const warning of condition.warnings()) this.#warn(warning);
      this.#warnOfReplica();
      return {
        mode,
        role,
        tally,
        compatibility,
        findings: this.#findings,
        warnings: [...this.#warnings],
        filtered: this.#isFiltered,
        evicted: condition.evicted === undefined ? undefined : condition.evicted + this.#evicted,
        resent: this.#resent,
        elapsedMs: clock.monotonicMs() - startedMs,
      };
    } finally {
      this.#sides!.close();
    }
  }

  async #connect(): Promise<OpenSides> {
    const retries = { attempts: this.#options.attempts, onRetry: () => this.#resent++ };
    const sides = await openSides(this.#session, { ...this.#options, retries }, this.#leftovers);
    this.#evicted += this.#sides?.redis.condition.evicted ?? 0;
    this.#sides = sides;
    return sides;
  }

  async #runOnce(sides: OpenSides): Promise<Tally> {
    const [session, options] = [this.#session, this.#options];
    const { mode, role, follows: willFollow, quiet } = options;
    if (willFollow) (await sides.source.openFeed()).close();
    const label = mode === 'copy' ? LABELS[role] : mode;
    const progress = startProgress({ ...session, label, totalBytes: workOf(sides, options), quiet });
    const migration = new Migration(
      { session, sides, progress, findings: this.#findings, warn: (warning) => this.#warn(warning) },
      { ...options, willFollow, listsExtraKeys: willFollow && sides.hasCluster },
    );
    await migration.run().finally(() => progress.stop());
    const freeBytes = Math.max(0, sides.redis.condition.headroomBytes);
    if (role === 'target' && mode === 'dry-run' && migration.bytes > freeBytes)
      this.#warn(
        `the values have ${formatBytes(migration.bytes)}, but the target has only ${formatBytes(freeBytes)} free; raise its maxmemory`,
      );
    return migration;
  }

  #follow(sides: OpenSides, request: FinishRequest): Promise<Tally> {
    const parts = {
      session: this.#session,
      request,
      findings: this.#findings,
      reconnect: () => this.#connect(),
    };
    const options = { ...this.#options, label: LABELS[this.#options.role] };
    return new Follower({ ...parts, warn: (warning) => this.#warn(warning) }, options).run(sides);
  }

  /** It comes last, because a proxy may close the connection at a command that it does not know. */
  async #checkCompatibility({ stopped }: Tally): Promise<Compatibility | undefined> {
    const { mode, role } = this.#options;
    if (mode !== 'dry-run' || role !== 'source' || stopped !== undefined) return undefined;
    const found = await checkCompatibility(
      (commands) => this.#sides!.redis.send(undefined, commands),
      this.#session,
    );
    for (const warning of warningsOf(found)) this.#warn(warning);
    return found;
  }

  async #warnOfKeysIn(target: Store): Promise<void> {
    for await (const page of target.pages())
      if (page.length > 0)
        return this.#warn(
          `${target.name} is not empty, and --follow deletes only what it has written; remove any keys of a rehearsal or an earlier move first`,
        );
  }

  /** @throws UsageError if access rules could make the copy incomplete. */
  async #checkViews(): Promise<void> {
    for (const hidden of await hiddenOnEitherSide(this.#session, this.#sides!, this.#options)) {
      this.#isFiltered = true;
      if (hidden.failsCopy) throw incompleteCopy(hidden);
      this.#warn(hiddenKeysWarning(hidden));
    }
  }

  /** The rules may have become narrower during the run. */
  async #confirmed(tally: Tally): Promise<Tally> {
    try {
      await this.#checkViews();
      return tally;
    } catch (error) {
      const { keys, passed, gone, follow } = tally;
      return { keys, passed, gone, ...(follow && { follow }), stopped: stopReason(error) };
    }
  }

  #warnOfReplica(): void {
    if (this.#options.follows && this.#sides!.redis.condition.isReplica)
      this.#warn(
        'the source is a replica, so a write counts only if it has reached the replica before you finish',
      );
  }

  #warn(warning: string): void {
    if (this.#warnings.has(warning)) return;
    this.#warnings.add(warning);
    if (!this.#session.settings.json) writeWarning(this.#session, warning);
  }
}

function functionsWarning(count: number): string {
  const libraries = plural(count, 'function library', 'function libraries');
  return `the source has ${libraries} (FUNCTION LIST); functions are not copied, so load them with FUNCTION LOAD`;
}

function exitCodeOf({ mode, role, tally, findings: { total, counts }, evicted }: Outcome): ExitCode {
  const hasFailure = [...counts.keys()].some(isFailure);
  // A following run replaces an evicted key, or lists it.
  const hasLostCopies = role === 'target' && mode === 'copy' && tally.follow === undefined && evicted;
  if (tally.stopped !== undefined || hasFailure || hasLostCopies) return FAILED;
  if (total === 0) return DONE;
  return mode !== 'copy' || [...counts.keys()].every((reason) => DIFFERENCES.includes(reason))
    ? ABSENT
    : FAILED;
}
