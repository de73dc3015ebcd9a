/**
 * Schedules hint delivery. Shortly after a target comes back, it runs one session at a time for it (`hint-session.ts`)
 * until no hints are left. It also loads the hints of the previous run, and drops those for former or excused members.
 */
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { Work } from '../../scheduling/scheduler.ts';
import type { HintTarget } from '../../storage/hints/hint-store.ts';
import { HintSession, type HintSessionOptions } from './hint-session.ts';
import type { Hints } from './hints.ts';

/**
 * How long a target must stay up before delivery starts. This gives a restarted node time to start up, and skips
 * flapping nodes.
 */
const LIVE_MS_MIN = 900;
/** The delay after the end of a session that delivered nothing. */
const RETRY_MS = 2000;
/**
 * If the target refused most hints, the delay is this many times the session's length. Replay continues, because a full
 * target still accepts tombstones.
 */
const REFUSED_RETRY_FACTOR = 9;
const REFUSED_RETRY_MS_MAX = 300_000;

interface Retry {
  readonly atMs: number;
  /** The target was short of disk or memory, so the delay ends as soon as it has room. */
  readonly awaitsRoom: boolean;
}

export interface HintDrainerOptions extends Omit<HintSessionOptions, 'store'> {
  readonly hints: Hints;
  readonly log: Log;
}

export class HintDrainer {
  readonly #options: HintDrainerOptions;
  /** By target identity. */
  readonly #sessions = new Map<string, HintSession>();
  readonly #liveSinceMs = new Map<string, number>();
  /** A target that was dropped passes no delay on to the next one of its identity. */
  readonly #retries = new WeakMap<HintTarget, Retry>();
  readonly #inFlight = new Set<Promise<void>>();
  #isLoading = false;
  #isStopped = false;
  readonly #pace = (work: Work): Promise<void> => this.#options.scheduler.turn('hints', work);

  constructor(options: HintDrainerOptions) {
    this.#options = options;
    options.hints.isDraining = ({ identity }) => this.#sessions.has(identity);
  }

  start(): void {
    this.#load();
  }

  /** Called at every heartbeat interval. */
  onTick(nowMs: number): void {
    const { store } = this.#options.hints;
    if (this.#isStopped) return;
    if (!store.isLoaded) return this.#load();
    for (const target of [...store.targets()]) this.#checkTarget(target, nowMs);
  }

  /** Resets the target's uptime, even if the link is back by the next tick. */
  onLinkDown(identity: string): void {
    this.#liveSinceMs.delete(identity);
  }

  /** Resolves when all work in flight has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const session of this.#sessions.values()) session.end();
    await Promise.all(this.#inFlight);
  }

  #checkTarget(target: HintTarget, nowMs: number): void {
    const { hints, peer, epoch, log } = this.#options;
    const { identity } = target;
    const name = hints.nameOf(target);
    if (name === undefined) {
      if (epoch() === 0) return; // The member list is not known yet.
      const member = hints.lastNameOf(target) ?? 'a former member';
      log.info(`dropping the hints for ${member}: it was excused, replaced or removed`, {
        hints: target.hints,
      });
      this.#sessions.get(identity)?.end();
      this.#liveSinceMs.delete(identity);
      return this.#track(hints.store.dropTarget(target, () => this.#isStopped, this.#pace));
    }
    if (peer(name)?.isLive !== true) return void this.#liveSinceMs.delete(identity);
    const sinceMs = this.#liveSinceMs.getOrInsert(identity, nowMs);
    if (target.hints === 0 || this.#sessions.has(identity)) return;
    if (nowMs - sinceMs < LIVE_MS_MIN || this.#isDelayed(target, name, nowMs)) return;
    this.#drain(target, name, nowMs);
  }

  #isDelayed(target: HintTarget, name: string, nowMs: number): boolean {
    const retry = this.#retries.get(target);
    return retry !== undefined && nowMs < retry.atMs && (!retry.awaitsRoom || this.#isShort(name));
  }

  #isShort(name: string): boolean {
    return this.#options.peer(name)?.shortage !== undefined;
  }

  #drain(target: HintTarget, name: string, startedMs: number): void {
    const { hints, log, clock } = this.#options;
    const session = new HintSession(target, name, { ...this.#options, store: hints.store });
    this.#sessions.set(target.identity, session);
    this.#retries.delete(target);
    const before = target.replayed;
    const run = session.run().finally(() => {
      this.#sessions.delete(target.identity);
      const sent = target.replayed - before;
      if (sent > 0)
        log.info(`this node sent ${name} writes that it had missed`, {
          event: 'repair',
          sent,
          left: target.hints,
        });
      const isRefused = session.refused > sent;
      if (sent > 0 && !isRefused) return;
      const nowMs = clock.monotonicMs();
      const backoffMs = isRefused
        ? Math.min(REFUSED_RETRY_FACTOR * (nowMs - startedMs), REFUSED_RETRY_MS_MAX)
        : 0;
      this.#retries.set(target, {
        atMs: nowMs + Math.max(RETRY_MS, backoffMs),
        awaitsRoom: this.#isShort(name),
      });
    });
    this.#track(run);
  }

  #load(): void {
    if (this.#isLoading) return;
    this.#isLoading = true;
    const { store } = this.#options.hints;
    // The engine may be closed right now; the next tick retries.
    const loading = Promise.resolve()
      .then(() => store.load(() => this.#isStopped, this.#pace))
      .finally(() => {
        this.#isLoading = false;
      });
    this.#track(loading);
  }

  #track(work: Promise<void>): void {
    const watched: Promise<void> = work
      .catch((error) => {
        this.#options.log.debug('hinted handoff task ended early', {
          error: messageOrCrash(this.#options.clock, error),
        });
      })
      .finally(() => this.#inFlight.delete(watched));
    this.#inFlight.add(watched);
  }
}
